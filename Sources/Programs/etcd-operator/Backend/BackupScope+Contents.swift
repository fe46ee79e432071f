import Adapters
import ArgumentParser
import Backup
import BackupJobs
import ClusterAPI
import ClusterModel
import Controller
import DiskIO
import FoundationEssentials
import Libc
import ProcessesAndFiles
import Synchronization
import Verbs

extension BackupScope {
    /// The cluster's data at a past point in time.
    func past(_ moment: PointInTime) async throws -> RestorePlan {
        let (name, spec, uid, known) = (try name, try spec, try uid, try directory())
        let past = try await resolve(moment, of: known) { () throws(OperatorError) in
            try RestorePlan(at: moment, of: name, spec, uid: uid, known)
        }
        announceResolution(of: past)
        return past
    }

    /// The cluster's data at a past point in time, or its current data for `now`.
    func snapshot(_ moment: String) async throws -> ClusterSnapshot {
        switch ClusterSnapshot.Moment(moment) {
        case .past(let point):
            let found = try await past(point)
            if let gap = found.gap { warn(of: gap) }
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

/// Makes a plan once the delta log has its point, and warns of what it may lack.
///
/// - Parameter known: Nil if the cluster is unknown on this machine.
func resolve(
    _ moment: PointInTime,
    of known: ClusterDirectory?,
    with plan: () throws(OperatorError) -> RestorePlan
) async throws -> RestorePlan {
    let line = StatusLine()
    let saved = try await known?.whenSaved(moment.wanted, tell: { line.show($0) }) {
        () throws(OperatorError) in
        line.end()
        return try plan()
    }
    let found = try saved ?? plan()
    warn(of: found.outage)
    let label = Terminal.standardError.paint("warning:", .yellow)
    if let caveat = found.caveat { Terminal.standardError.write("\(label) \(caveat)\n") }
    return found
}

/// Says which revision a point in time is. Standard output may be data, so this avoids it.
func announceResolution(of past: RestorePlan, _ suffix: String = "") {
    Terminal.standardError.write("note: resolved to \(past.resolution())\(suffix)\n")
    guard let moment = past.moment, moment.isRough, let after = moment.after else { return }
    let label = Terminal.standardError.paint("warning:", .yellow)
    Terminal.standardError.write(
        "\(label) the next timestamp is \(after.time), so revisions up to \(after.revision) may "
            + "have existed at that time; see `backup log`, and name a revision\n"
    )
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

/// Streams a file of any size to standard output.
///
/// - Parameter escaping: False for data that must stay byte-exact.
private func printFile(_ output: any DiskFile, escaping: Bool = false) throws {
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

extension BackupScope {
    func workPath(of path: String) -> String { RestorePlan.workPath(of: path) }

    /// Like `snapshot`, but also takes the absolute path of a file or a data directory.
    func inspected(_ moment: String) async throws -> ClusterSnapshot {
        guard moment.hasPrefix("/") else { return try await snapshot(moment) }
        let file = try FileSnapshot(moment)
        if let caveat = file.caveat { Terminal.standardError.write("warning: \(caveat)\n") }
        return .file(file)
    }

    /// Nil for an external etcd, whose spec does not state it.
    private var quota: Int64? {
        get throws {
            let spec = try resource.spec
            return spec.isExternal ? nil : spec.storage.quota.bytes
        }
    }

    func export(_ moment: String, to path: String) async throws
        -> (name: String, bump: RevisionBump)
    {
        let snapshot = try await snapshot(moment)
        let bump = try bump(for: snapshot)
        let line = StatusLine()
        defer { line.end() }
        if Sudo.isActive {
            try await exportForRoot(snapshot, to: path, line)
        } else {
            removeWhenInterrupted([path, workPath(of: path)])
            try await snapshot.export(to: path, quota: try quota) { line.show($0) }
        }
        return (snapshot.name, bump)
    }

    /// Builds the file in a temporary directory, because the store's owner may not reach `path`.
    private func exportForRoot(_ snapshot: ClusterSnapshot, to path: String, _ line: StatusLine)
        async throws
    {
        let partial = workPath(of: path)
        try await withTemporaryDirectory { folder in
            let built = folder + "/export.db"
            try await snapshot.export(to: built, quota: try quota) { line.show($0) }
            let disk = FileDisk()
            try onDisk { () throws(DiskError) in
                let source = try disk.open(built, .read)
                defer { source.close() }
                try Sudo.asRoot { () throws(DiskError) in
                    try disk.copy(source, to: partial)
                    try disk.rename(partial, to: path)
                    try disk.syncDirectory(path.parent)
                }
            }
        } whenInterrupted: {
            _ = Sudo.asRoot { unsafe unlink(partial) }
        }
    }

    private func bump(for snapshot: ClusterSnapshot) throws -> RevisionBump {
        let cluster = try directory()
        let record = try cluster?.record()
        var known: [Int64?] = (record?.origins ?? []).map { $0.firstRevision }
        known += [record?.raftPosition?.revision, record?.inheritance?.revision]
        do throws(OperatorError) {
            if let status = try cluster?.status() {
                known += status.members.map { $0.revision }
                known += [status.backup?.revision, status.backup?.log?.revision]
            }
        } catch {
            Terminal.standardError.write("warning: cannot read the current revision: \(error)\n")
        }
        // The revision of the current data is not known yet, and its export needs no store.
        guard case .past(let past) = snapshot, let contents = past.listed?.contents else {
            return RevisionBump(of: 0, beyond: known.compactMap(\.self))
        }
        known += contents.timelines.map { $0.revision }
        known += (contents.backups + contents.damaged).map { $0.revision }
        return RevisionBump(of: past.revision, beyond: known.compactMap(\.self))
    }

    /// Goes through a temporary file, so that nothing is written before it has been verified.
    func exportToStandardOutput(_ moment: String, withBump: Bool) async throws -> RevisionBump {
        let snapshot = try await snapshot(moment)
        let bump = try bump(for: snapshot)
        let content = try await produce { folder, line in
            let path = folder + "/export.db"
            try await snapshot.export(to: path, quota: try quota) { line.show($0) }
            return try FileDisk().open(path, .read)
        }
        guard !withBump || Terminal.standardOutput.write(bytes: bump.header) else {
            throw CommandFailure(.failed, "cannot write to standard output")
        }
        try printFile(content)
        return bump
    }

    func show(_ key: String, at moment: String) async throws {
        let snapshot = try await inspected(moment)
        let value = try await produce { folder, line in
            try await snapshot.value(of: key, in: folder) { line.show($0) }
        }
        try printFile(value, escaping: Terminal.standardOutput.isInteractive)
    }

    func compare(_ from: String, _ to: String, prefix: String, asJSON: Bool) async throws {
        let (old, new) = (try await inspected(from), try await inspected(to))
        let text = try await produce { folder, line in
            try await old.difference(to: new, prefix: prefix, asJSON: asJSON, in: folder) {
                line.show($0)
            }
        }
        try printFile(text, escaping: true)
    }

    /// Creates a file in a temporary directory, showing a transient progress line meanwhile.
    func produce(_ make: (_ folder: String, StatusLine) async throws -> any DiskFile) async throws
        -> any DiskFile
    {
        let line = StatusLine()
        defer { line.end() }
        return try await withTemporaryDirectory { try await make($0, line) }
    }
}
