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
import Synchronization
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

private struct RestoreRun {
    let options: RestoreOptions
    let file: SpecFileEdit
    let printRequest: Bool

    func run() async throws {
        let name = try file.namespace.name(in: file.words)
        let state = try file.state.open()
        _ = try state.resource(name)
        let directory = state.cluster(name)
        if !options.prefixes.isEmpty { return try await restoreKeys(in: directory) }
        if let obstacle = try directory.record()?.obstacleToRestore {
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
        if let fromFile = options.fromFile,
            let descriptor = RestoreInput.descriptor(named: fromFile)
        {
            return try await restore(goal.wanted, from: descriptor, directory)
        } else if let fromFile = options.fromFile {
            let path = absolutePath(fromFile)
            if let snapshot = try RestoreInput.openSnapshot(path) {
                defer { snapshot.close() }
                return try await restore(goal.wanted, from: snapshot, at: path, directory)
            }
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
        } else if let fromUrl = options.fromUrl {
            (goal.wanted.backup, goal.wanted.url) = (nil, fromUrl)
        } else if options.undo {
            try choose(&goal.wanted, in: directory)
        }
        // Check that the source exists before editing the spec file.
        let found = try find(goal, directory)
        if let found, !options.plan {
            let isOpenEnded = goal.isLatest && found.spec.continuous.isEnabled
            announceResolution(of: found, isOpenEnded ? ", plus later writes" : "")
        }
        // The plugin asks its user itself.
        if !printRequest, found?.spec.continuous.isEnabled == true {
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

    private var isPreview: Bool { options.plan || file.dryRun }

    private func restore(
        _ request: ClusterSpec.Restore,
        from descriptor: Int32,
        _ directory: ClusterDirectory
    ) async throws {
        let name = descriptor == 0 ? "standard input" : "the pipe"
        guard isatty(descriptor) == 0 else {
            throw CommandFailure(.usage, "\(name) is a terminal", remedy: "pipe a snapshot into it")
        }
        try await withTemporaryDirectory { scratch in
            let received = scratch + "/received"
            try KeptSnapshot.receive(from: descriptor, to: received)
            try await restore(request, from: received, named: name, scratch, directory)
        }
    }

    private func restore(
        _ request: ClusterSpec.Restore,
        from source: any DiskFile,
        at path: String,
        _ directory: ClusterDirectory
    ) async throws {
        try await withTemporaryDirectory { scratch in
            var readable = path
            // The tools that check the snapshot run as the state directory's owner.
            if unsafe access(path, R_OK) != 0 {
                readable = scratch + "/received"
                try onDisk { () throws(DiskError) in try FileDisk().copy(source, to: readable) }
            }
            let names: [String] = Sudo.asRoot { StoredNames.around(path) }
            try await restore(
                request,
                from: readable,
                named: path,
                storedAs: names,
                scratch,
                directory
            )
        }
    }

    /// Reads the directory now, so that data which cannot be read is refused at once. Returns false
    /// if this command lacks the room or the tool, which the operator may have.
    private func restore(
        _ request: ClusterSpec.Restore,
        fromData data: String,
        _ directory: ClusterDirectory
    ) async throws -> Bool {
        try await withTemporaryDirectory { scratch in
            let snapshot: String
            do throws(OperatorError) {
                snapshot = try await RestoreSourceCheck.salvage(data, scratch: scratch)
            } catch {
                guard error.lacksSpace == true || error.code == .binaryMissing else { throw error }
                RestorePreflight.warn("cannot inspect \(data): \(error)")
                return false
            }
            try await restore(request, from: snapshot, named: data, scratch, directory)
            return true
        }
    }

    /// Checks a snapshot file, and schedules the restore from a copy of it.
    ///
    /// - Parameter names: See `StoredNames`.
    private func restore(
        _ request: ClusterSpec.Restore,
        from path: String,
        named name: String,
        storedAs names: [String] = [],
        _ scratch: String,
        _ directory: ClusterDirectory
    ) async throws {
        let plain = try RestoreSourceCheck.decrypted(
            path,
            named: name,
            storedAs: names + options.storedName,
            for: directory,
            scratch: scratch
        )
        let snapshot = try await RestorePreflight.LocalSnapshot.read(
            plain,
            named: name,
            scratch: scratch
        )
        if snapshot.size?.isMultiple(of: 512) == true {
            Terminal.standardError.write(
                "warning: \(name) is a bare database file, so it may lack the last writes, which "
                    + "only the WAL has; use the whole data directory if you have it\n"
            )
        }
        let copy = KeptSnapshot(for: directory)
        var wanted = request
        (wanted.backup, wanted.file) = (nil, copy.path)
        do {
            try schedule(wanted, from: name, nil, snapshot, directory) {
                if isPreview { return }
                let source = try FileDisk().open(plain, .read)
                defer { source.close() }
                try copy.keep(source)
            }
        } catch let error as OperatorError where error.code == .refused {
            try copy.discard()
            throw error
        }
        if !isPreview { try copy.removeOthers() }
    }

    /// Edits the spec file, or with --plan explains the restore.
    ///
    /// - Parameter beforeEdit: Runs once every check has passed.
    private func schedule(
        _ wanted: ClusterSpec.Restore,
        from source: String,
        _ found: PastSnapshot?,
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
        if let gap = found?.target?.gap { warn(of: gap) }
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

    private func past(at goal: PointInTime, in cluster: ClusterDirectory) throws -> PastSnapshot {
        let spec = try cluster.resource()?.spec.backup ?? ClusterSpec.Backup()
        let uid = try cluster.record()?.uid
        return try PastSnapshot(at: goal, of: cluster.name, spec, uid: uid, cluster)
    }

    /// Finds the backup to restore. Nil for a URL or a file; a file must exist.
    private func find(
        _ goal: PointInTime,
        _ directory: ClusterDirectory
    ) throws -> PastSnapshot? {
        if let file = goal.wanted.file {
            do throws(DiskError) {
                try FileDisk().open(file, .read).close()
            } catch {
                throw CommandFailure(.notFound, "cannot open \(file): \(error.reason)")
            }
            return nil
        }
        if goal.wanted.url != nil { return nil }
        let past = try self.past(at: goal, in: directory)
        warn(of: past.outage)
        let label = Terminal.standardError.paint("warning:", .yellow)
        if let caveat = past.caveat { Terminal.standardError.write("\(label) \(caveat)\n") }
        if let problem = past.contents.problems[past.backup.name] {
            throw CommandFailure(
                .notFound,
                "backup \(past.backup.name) cannot be used: \(problem)",
                remedy: "see `etcd-operator backup list \(directory.name.argument)`"
            )
        }
        for (name, problem) in past.contents.problems.sorted(by: { $0.key < $1.key })
        where goal.wanted.backup == "latest" && past.backup.mayPrecede(name) {
            Terminal.standardError.write("\(label) skipping backup \(name): \(problem)\n")
        }
        if !options.allowOldUsers { try past.checkUsers() }
        return past
    }

    private func explain(
        _ source: String,
        _ found: PastSnapshot?,
        _ facts: SnapshotFacts?,
        _ directory: ClusterDirectory
    ) throws {
        let status = try directory.status()
        let layout = Layout(width: Terminal.standardOutput.columns)
        var lines = [layout.pair("Cluster", "\(directory.name)")]
        if let found {
            let backup = found.backup
            let time = Timestamp(seconds: backup.time.seconds)
            if found.point.timeline != backup.timeline {
                lines.append(layout.pair("Restore to", found.source))
            } else if let target = found.target {
                lines += explain(target, try target.written(found.series, found.spec), layout)
                if !target.deltas.isEmpty {
                    let since = found.usersTime ?? backup.time
                    lines.append(layout.pair("Users, roles", "as of \(since)"))
                }
            } else {
                lines.append(layout.pair("Restore to", "\(backup.name), taken at \(time)"))
                lines.append(layout.pair("Revision", "\(backup.revision)"))
            }
            lines.append(
                layout.pair("Restorable", found.contents.reach(of: "\(found.point.timeline)"))
            )
            if backup.incarnation == status?.incarnation, let now = status?.revision {
                let what = "all later writes (kept for --undo); the current revision is \(now)"
                lines.append(layout.pair("Reverts", what))
            }
            let size = backup.object.size + (found.target?.deltas.reduce(0) { $0 + $1.size } ?? 0)
            lines.append(layout.pair("Download", Quantity(bytes: size).rounded))
        } else {
            lines.append(layout.pair("Restore to", source))
            if let facts {
                let content = "\(facts.hashRevision), with \(counted(Int(facts.keys), "key"))"
                lines.append(layout.pair("Revision", content))
            }
        }
        if let record = try directory.record() {
            lines.append(layout.pair("Leases", leases(found, facts, revokes: record.revokesLeases)))
        }
        var steps = [
            "fetch and verify the backup, and build new members from it, while the cluster serves",
            "stop all members and keep their current data for --undo",
            "start the new members, with a new cluster ID",
        ]
        if try directory.resource()?.spec.backup.store.isThere == true {
            steps.append("take a full backup of the restored cluster")
        }
        let text = steps.enumerated().map { "\($0.offset + 1). \($0.element)\n" }.joined()
        lines.append(layout.section("Steps", text))
        Terminal.standardOutput.write(lines.joined())
    }

    private func explain(
        _ target: LogTarget,
        _ written: String?,
        _ layout: Layout
    ) -> [String] {
        var lines = [layout.pair("Restore to", "revision \(target.revision)")]
        if let gap = target.gap { lines.append(layout.pair("Incomplete", gap.description)) }
        if let written { lines.append(layout.pair("Written", written)) }
        if let moment = target.moment {
            lines.append(layout.pair("Observed at", "\(moment.before.time)"))
            if let after = moment.after, after.revision > target.revision {
                let next = "revision \(after.revision) was observed at \(after.time)"
                lines.append(layout.pair("After that", next))
            }
        }
        let count = target.deltas.count
        let changes = count == 0 ? "" : " and \(counted(count, "delta log segment"))"
        lines.append(layout.pair("Source", "\(target.base.name)\(changes)"))
        return lines
    }

    private func leases(_ found: PastSnapshot?, _ facts: SnapshotFacts?, revokes: Bool) -> String {
        var count = "all"
        if let known = found?.backup.leases ?? facts?.leases {
            // The exact number would take a download and a replay.
            let isReplayed = found?.target != nil || found?.legs.isEmpty == false
            count = isReplayed ? "all (\(known) in the full backup)" : "\(known)"
        }
        if revokes { return "\(count) will be revoked, and their keys deleted" }
        return "\(count) will be kept; stop their holders first, or set spec.healing.leases: Revoke"
    }

    /// Restores the keys under `prefix` by writing them to the running cluster.
    private func restoreKeys(in cluster: ClusterDirectory) async throws {
        let past = try self.past(at: options.goal, in: cluster)
        announceResolution(of: past)
        let line = StatusLine()
        defer { line.end() }
        let each = options.prefixes.map { ("had prefix \($0)", [KeySpan(prefix: Array($0.utf8))]) }
        let keys = try await withTemporaryDirectory { folder in
            try await PrefixRestore(
                of: cluster,
                to: past,
                spans: KeySpan.merging(each.flatMap(\.1)),
                guarded: each,
                in: folder
            ) { line.show($0) }
        }
        guard options.plan else {
            if let backup = try await keys.backUp(tell: { line.show($0) }) {
                line.end()
                Terminal.standardError.write(
                    "note: to undo this, run it again with --to \(backup)\n"
                )
            }
            lastWord.withLock {
                $0 = "interrupted: some keys are not restored yet; rerun the command to finish"
            }
            let outcome = try await keys.apply { line.show($0) }
            line.end()
            Terminal.standardOutput.write("\(outcome)\n")
            lastWord.withLock { $0 = "interrupted: the keys are restored; restart their clients" }
            if let leases = try await keys.handleLeases(options.revokeLeases ? .revoke : .keep) {
                Terminal.standardError.write("note: \(leases)\n")
            }
            return
        }
        line.end()
        var reader = keys.reader()
        while let change = try reader.next() {
            guard Terminal.standardOutput.write("\(change)\n") else {
                throw CommandFailure(.failed, "cannot write to standard output")
            }
        }
        if let leases = try await keys.handleLeases(options.revokeLeases ? .plan : .keep) {
            Terminal.standardError.write("note: \(leases)\n")
        }
    }
}
