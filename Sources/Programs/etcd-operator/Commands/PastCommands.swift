import ArgumentParser
import Backup
import BackupJobs
import ClusterAPI
import DiskIO
import FoundationEssentials
import Glibc
import Machine
import StateFiles
import Synchronization

extension BackupScope {
    /// What the cluster held at some moment.
    func past(_ moment: PastSnapshot.Moment) throws -> PastSnapshot {
        let past = try PastSnapshot(
            at: moment,
            of: try name,
            try spec,
            uid: try uid,
            try directory()
        )
        warn(of: past.outage)
        if let caveat = past.caveat { Terminal.standardError.write("warning: \(caveat)\n") }
        return past
    }

    /// The same, or what it holds now.
    func snapshot(_ moment: ClusterSnapshot.Moment) throws -> ClusterSnapshot {
        switch moment {
        case .past(let moment):
            let found = try past(moment)
            if let gap = found.target?.gap { warn(of: gap) }
            return .past(found)
        case .now:
            guard filename == nil else {
                throw CommandFailure(
                    .usage,
                    "`now` reads from the running cluster and cannot be used with --filename",
                    remedy: "omit --filename, or use another point in time, such as latest"
                )
            }
            let directory = try state.open()
            let known = try directory.resource(try name)
            return .present(try PresentSnapshot(of: directory.cluster(known.name)))
        }
    }
}

/// Warns that `latest` stops at a gap in the delta log.
func warn(of gap: DeltaGap) {
    let label = Terminal.standardError.paint("warning:", .yellow)
    let reached = gap.revisions.lowerBound - 1
    Terminal.standardError.write("\(label) latest stops at revision \(reached): \(gap)\n")
}

/// Warns that only one of two stores could be listed.
func warn(of outage: BackupSeries.Contents.Outage?) {
    guard let outage else { return }
    let label = Terminal.standardError.paint("warning:", .yellow)
    Terminal.standardError.write("\(label) \(outage)\n")
}

/// What a program that is interrupted in the middle of something has to say; nil: nothing.
let lastWord = Mutex<String?>(nil)

/// From here on a signal that ends the program removes these files before: they hold secrets, or
/// half of something that would look like all.
///
/// - Parameter first: What is ended before that.
func removeWhenInterrupted(_ paths: [String], first: @escaping @Sendable () -> Void = {}) {
    let interruption = Interruption()
    Task {
        await interruption.first()
        first()
        if let word = lastWord.withLock({ $0 }) { Terminal.standardError.write(word + "\n") }
        for path in paths { try? FileManager.default.removeItem(atPath: path) }
        // Without what is done at the end: other threads are still at work.
        _exit(CommandFailure.Code.failed.rawValue)
    }
}

/// Prints what a program has left in a file, however much that is.
///
/// - Parameter escaping: False for data that must stay byte-exact.
private func show(_ output: any DiskFile, escaping: Bool = false) throws {
    defer { output.close() }
    var offset: Int64 = 0
    while true {
        var piece = try output.read(at: offset, count: 1 << 20)
        if piece.isEmpty { return }
        // Stopping at a line feed avoids splitting a character.
        if escaping, let end = piece.lastIndex(of: 0x0A) { piece = Array(piece[...end]) }
        let terminal = Terminal.standardOutput
        let bytes = escaping ? terminal.rendered(String(decoding: piece, as: UTF8.self)) : piece
        guard terminal.write(bytes: bytes) else {
            throw CommandFailure(.failed, "cannot write to standard output")
        }
        offset += Int64(piece.count)
    }
}

/// Runs with a folder for files that nobody needs afterwards. It is gone when this returns: whoever
/// prints may be ended by a reader that has seen enough.
///
/// - Parameter whenInterrupted: Ends what still uses them.
func withFolder<Result>(
    _ body: (String) async throws -> Result,
    whenInterrupted: @escaping @Sendable () -> Void = {}
) async throws -> Result {
    let folder = FileManager.default.temporaryDirectory.path + "/etcd-operator-\(UUID().uuidString)"
    try FileManager.default.createDirectory(
        atPath: folder,
        withIntermediateDirectories: false,
        attributes: [.posixPermissions: 0o700]
    )
    removeWhenInterrupted([folder], first: whenInterrupted)
    defer { try? FileManager.default.removeItem(atPath: folder) }
    return try await body(folder)
}

struct BackupExport: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "export",
        abstract: "Export a backup or point in time as an etcd snapshot file.",
        discussion: """
            The file has the format that `etcdctl snapshot save` writes, and is not encrypted.

            EXAMPLES
              # Export the latest backup and restore it with etcd's own tools
              etcd-operator backup export quickstart latest quickstart.db
              etcdutl snapshot restore quickstart.db --data-dir restored

              # Export a point in time
              etcd-operator backup export quickstart 2026-11-22T10:15:00Z before.db

              # Take a snapshot of the running cluster
              etcd-operator backup export quickstart now now.db

              # Compress it on the way
              etcd-operator backup export quickstart now - | gzip > now.db.gz
            """
    )

    @OptionGroup var scope: BackupScope
    @OptionGroup var export: ExportArguments

    func run() async throws {
        let (moment, file) = (export.moment.value, export.file)
        if export.isToStandardOutput { return try await exportToStandardOutput() }
        let path = absolutePath(file)
        let work = PastSnapshot.workPath(of: path)
        for taken in [path, work] where try FileDisk().status(taken) != nil {
            throw CommandFailure(.failed, "\(taken) already exists", remedy: "choose another file")
        }
        let snapshot = try scope.snapshot(moment)
        let line = StatusLine()
        defer { line.end() }
        removeWhenInterrupted([path, work])
        try await snapshot.write(to: path) { line.show($0) }
        line.end()
        Terminal.standardOutput.write("exported \(snapshot.name) to \(file)\n")
    }

    /// Goes through a temporary file, so that nothing is written before it has been verified.
    private func exportToStandardOutput() async throws {
        try export.checkNoTerminal()
        let snapshot = try scope.snapshot(export.moment.value)
        let line = StatusLine()
        defer { line.end() }
        let content = try await withFolder { (folder: String) async throws -> any DiskFile in
            let path = folder + "/export.db"
            try await snapshot.write(to: path) { line.show($0) }
            return try FileDisk().open(path, .read)
        }
        line.end()
        try show(content)
    }
}

struct BackupCat: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "cat",
        abstract: "Print a key's value from a backup or point in time.",
        discussion: """
            Nothing is restored, and the cluster is not changed.

            EXAMPLES
              # Print a value from the latest backup
              etcd-operator backup cat quickstart latest /registry/pods/default/web

              # Print the value that a key had at a point in time
              etcd-operator backup cat quickstart 2026-11-22T10:15:00Z settings

              # Print its value 12 revisions after a backup
              etcd-operator backup cat quickstart full-20261122-101500-1f2e3d4c+12 settings
            """
    )

    @OptionGroup var scope: BackupScope
    @OptionGroup var cat: CatArguments

    func run() async throws {
        let snapshot = try scope.snapshot(cat.moment.value)
        let line = StatusLine()
        defer { line.end() }
        let value = try await withFolder { folder in
            try await snapshot.value(of: cat.key, in: folder) { line.show($0) }
        }
        line.end()
        try show(value, escaping: Terminal.standardOutput.isInteractive)
    }
}

struct BackupDiff: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "diff",
        abstract: "List the keys that differ between two points in time.",
        discussion: """
            Prints one line for each key that was added (+), removed (-) or changed (~).

            EXAMPLES
              # Show what has changed since a point in time
              etcd-operator backup diff quickstart 2026-11-22T10:15:00Z now

              # Compare a backup with the latest one
              etcd-operator backup diff quickstart full-20261122-101500-1f2e3d4c latest

              # Compare two revisions under one prefix, as JSON
              etcd-operator backup diff quickstart 1200 1300 --prefix /app/ -o json
            """
    )

    @OptionGroup var scope: BackupScope
    @OptionGroup var diff: DiffArguments

    func run() async throws {
        let (old, new) = (try scope.snapshot(diff.from.value), try scope.snapshot(diff.to.value))
        let line = StatusLine()
        defer { line.end() }
        let text = try await withFolder { folder in
            try await old.difference(
                to: new,
                prefix: diff.prefix,
                asJSON: diff.format == .json,
                in: folder
            ) {
                line.show($0)
            }
        }
        line.end()
        try show(text, escaping: true)
    }
}
