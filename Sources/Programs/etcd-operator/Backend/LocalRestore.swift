import Adapters
import ArgumentParser
import Backup
import BackupJobs
import ClusterAPI
import ClusterModel
import Controller
import DiskIO
import Libc
import MachineOperator
import ProcessesAndFiles
import Verbs

struct LocalRestore: LocalBackend, RestoreTarget {
    /// For the kubectl plugin: prints `spec.restore` as JSON, instead of editing a file.
    @Flag(help: .private)
    var printRequest = false

    @OptionGroup var file: SpecFileEdit

    func validate(_ options: RestoreOptions) throws {
        try options.checkEditsSpec(if: file.dryRun, "--dry-run")
        try options.checkEditsSpec(if: file.filename != nil, "--filename")
    }

    func restore(_ options: RestoreOptions) async throws {
        try await RestoreRun(options: options, file: file, printRequest: printRequest).run()
    }
}

struct RestoreRun {
    let options: RestoreOptions
    let file: SpecFileEdit
    let printRequest: Bool

    func run() async throws {
        let name = try file.namespace.name(in: file.words)
        let state = try file.state.open()
        _ = try state.resource(name)
        let directory = state.cluster(name)
        if options.restoresKeys { return try await restoreKeys(in: directory) }
        if let obstacle = try directory.record()?.obstacleToRestore {
            throw CommandFailure(.unsafe, "cannot restore: \(obstacle)")
        }
        // A damaged status must not prevent a restore; the operator repeats the check.
        let status: ClusterStatus? = try? directory.status()
        if let obstacle = status?.floorRefusal {
            throw CommandFailure(.unsafe, "cannot restore: \(obstacle)")
        }
        var goal = options.goal
        goal.wanted.id = options.newID()
        if try directory.record()?.hasRestored(goal.wanted.id) == true {
            throw CommandFailure(
                .unsafe,
                "restore \(goal.wanted.id) has already been performed",
                remedy: "use a different --id"
            )
        }
        if let fromFile = options.fromFile {
            let isScheduled = try await withTemporaryDirectory { scratch in
                guard let file = try receive(fromFile, for: directory, scratch: scratch) else {
                    return false
                }
                try await restore(goal.wanted, from: file, scratch, directory)
                return true
            }
            if isScheduled { return }
            let path = absolutePath(fromFile)
            let hasEtcd = try directory.resource()?.spec.isEmbedded == false
            if let data = try RestoreSourceCheck.dataToSalvage(at: path, hasEtcd: hasEtcd),
                try await restore(goal.wanted, fromData: data, directory)
            {
                return
            }
            Terminal.standardError.write(
                "note: the operator will read \(path); keep it until the restore has finished\n"
            )
            (goal.wanted.backup, goal.wanted.file) = (nil, path)
        } else if let fromUrl = try options.readURL() {
            (goal.wanted.backup, goal.wanted.url) = (nil, fromUrl)
        } else if options.undo {
            try choose(&goal.wanted, in: directory)
        }
        // Check that the source exists before editing the spec file.
        let found = try await find(goal, directory, in: state)
        let isContinuous = try directory.resource()?.spec.backup.continuous.isEnabled == true
        if let found, !options.plan {
            announceResolution(
                of: found,
                goal.isLatest && isContinuous ? ", plus later writes" : ""
            )
        }
        // The plugin asks its user itself.
        if !printRequest, found != nil, isContinuous {
            try options.confirmUnlessPointIsNamed(isPreview: options.plan || file.dryRun)
        }
        let wanted = found?.wanted ?? goal.wanted
        var snapshot: RestorePreflight.LocalSnapshot?
        if let path = wanted.file {
            do {
                snapshot = try await withTemporaryDirectory { scratch in
                    try await RestorePreflight.LocalSnapshot.read(
                        path,
                        named: path,
                        scratch: scratch
                    )
                }
            } catch {
                guard options.undo, !options.plan else { throw error }
                // The operator may be moving the saved data to the store, and will find it there.
                Terminal.standardError.write("warning: cannot inspect \(path): \(error)\n")
            }
        }
        try schedule(wanted, from: source(of: wanted), found, snapshot, directory) {}
    }

    var isPreview: Bool { options.plan || file.dryRun }

    /// Edits the spec file, or with --plan explains the restore.
    ///
    /// - Parameter beforeEdit: Runs once every check has passed.
    func schedule(
        _ wanted: ClusterSpec.Restore,
        from source: String,
        _ found: RestorePlan?,
        _ snapshot: RestorePreflight.LocalSnapshot?,
        _ directory: ClusterDirectory,
        beforeEdit: () throws -> Void
    ) throws {
        let preflight = try RestorePreflight(
            named: source,
            backup: found?.backup,
            snapshot: snapshot,
            in: directory
        )
        if options.plan {
            try preflight.check(against: try directory.resource()?.spec ?? ClusterSpec())
            return try explain(source, found, snapshot?.facts, directory)
        }
        if let gap = found?.gap { warn(of: gap) }
        if printRequest {
            try preflight.check(against: try directory.resource()?.spec ?? ClusterSpec())
            try beforeEdit()
            Terminal.standardOutput.write(bytes: JSON.encode(wanted.tree, pretty: false))
            return
        }
        // The file may have edits that the operator has not accepted yet.
        try file.set(.restore(wanted)) { edit, _ in
            if options.undo { try checkUndo(declared: edit.before.restore, in: directory) }
            try preflight.check(against: edit.before)
            try beforeEdit()
        } story: { _ in
            let isPointInTime = wanted.time != nil || wanted.revision != nil
            return "scheduled for restore \(isPointInTime ? "to" : "from") \(source)"
        }
    }

    private func checkUndo(declared: ClusterSpec.Restore?, in directory: ClusterDirectory) throws {
        guard let obstacle = try directory.record()?.obstacleToUndo(declared: declared) else {
            return
        }
        throw CommandFailure(.unsafe, "cannot undo: \(obstacle)")
    }

    private func source(of wanted: ClusterSpec.Restore) -> String {
        if let time = wanted.time { return "\(time)" }
        if let revision = wanted.revision { return "revision \(revision)" }
        if let timeline = wanted.timeline { return "the end of timeline \(timeline)" }
        if let name = wanted.backup {
            return name == "latest" ? "the latest backup" : "backup \(name)"
        }
        return wanted.file ?? wanted.url.map { WebFile($0) { _ in }.place } ?? ""
    }

    /// Points the request at the data that was saved before the last restore.
    private func choose(
        _ wanted: inout ClusterSpec.Restore,
        in directory: ClusterDirectory
    ) throws {
        try checkUndo(declared: try directory.resource()?.spec.restore, in: directory)
        guard let last = try directory.record()?.restores?.last else {
            throw CommandFailure(.notFound, "nothing to undo: \(directory.name) was never restored")
        }
        guard let saved = try directory.saved(before: last) else {
            throw CommandFailure(
                .notFound,
                "cannot undo restore \(last.id): the data saved before it no longer exists",
                remedy: "see `etcd-operator backup list \(directory.name.argument)`"
            )
        }
        (wanted.file, wanted.backup) = (saved.file, saved.backup)
    }

    /// The plan that the operator will make. Nil for a URL or a file; a file must exist.
    private func find(
        _ goal: PointInTime,
        _ directory: ClusterDirectory,
        in state: StateDirectory
    ) async throws -> RestorePlan? {
        if let file = goal.wanted.file {
            do throws(DiskError) {
                try FileDisk().open(file, .read).close()
            } catch {
                throw CommandFailure(.notFound, "cannot open \(file): \(error.reason)")
            }
            return nil
        }
        if goal.wanted.url != nil { return nil }
        let plan = try await resolve(goal, of: directory) { () throws(OperatorError) in
            try RestorePlan(previewing: goal, of: directory.name, in: state)
        }
        guard let listed = plan.listed, goal.wanted.backup == "latest" else { return plan }
        let label = Terminal.standardError.paint("warning:", .yellow)
        for (name, problem) in listed.contents.problems.sorted(by: { $0.key < $1.key })
        where listed.backup.mayPrecede(name) {
            Terminal.standardError.write("\(label) skipping backup \(name): \(problem)\n")
        }
        return plan
    }
}
