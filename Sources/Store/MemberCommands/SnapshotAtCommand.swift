import DiskIO
import EtcdProto
import Keyspace
import Member
import Server
import SwiftProtobuf

/// `snapshot at` and `snapshot compact`, which derive one snapshot from another.
enum SnapshotAtCommand {
    static let snapshot = Command(
        name: "snapshot at",
        operands: "FILE [DELTA...]",
        operandCount: 1...Int.max,
        meaning:
            """
            Write a snapshot as of a given revision, by truncating a later snapshot or by \
            replaying delta log segments from `etcd-operator` onto an earlier one. All keys keep \
            their revisions and versions. The last DELTA may be from `snapshot users`.
            """,
        flags: [
            Flag("revision", .unsigned, "0", "Last revision to include; 0 means the latest."),
            Flag(
                "revoke-leases-at",
                .unsigned,
                "0",
                "First delete FILE's leases and their keys, and raise its revision to this one."
            ),
            Flag("compact", .boolean, "false", "Leave out all history and alarms."),
            Flag("output", .text, "", "Snapshot file to create; it must not exist."),
            Command.writeOut,
        ],
        examples: [
            "etcd-member snapshot at backup.db --revision 1234 --output past.db",
            "etcd-member snapshot at backup.db 1.delta 2.delta --output latest.db -w json",
        ]
    ) { call throws(Fatal) in
        let output = try call.requiredPath("output")
        let asked = try call.revision("revision")
        let raised = try call.revision("revoke-leases-at")
        let file = try call.open(call.operand)
        defer { file.close() }
        try refuseDamaged(file)
        let saved = try SnapshotCommands.view(of: file)
        let base = try inBackend { () throws(BackendError) -> any BackendView in
            if raised == 0 { return saved }
            return try LeasesRevokedView(of: saved, raisedTo: raised)
        }
        let deltas = DeltaFiles(paths: try paths(of: call))
        let past = try inBackend { () throws(BackendError) -> any BackendView in
            var last = Delta()
            if let path = deltas.paths.last { last = try DeltaFiles.read(path, on: call.disk) }
            let limit = asked == 0 ? Int64.max : asked
            let all = deltas.each(on: call.disk)
            let view = try PointInTimeView(of: base, all, at: limit, usersOf: last)
            return call.flags.isOn("compact") ? try CompactedView(of: view) : view
        }
        let status = try AtomicFile.make(output, on: call.disk) { target throws(Fatal) in
            try SnapshotCommands.damaged { () throws(SnapshotError) in
                try SnapshotFile.save(past, to: target).status
            }
        }
        StandardStream.output.write(status.row.text(call.format))
        return .stopped
    }

    static let compact = Command(
        name: "snapshot compact",
        operands: "FILE",
        operandCount: 1...1,
        meaning:
            """
            Write a snapshot without history and without alarms. All keys keep their revisions \
            and versions.
            """,
        flags: [
            Flag(
                "above",
                .unsigned,
                "0",
                "Write nothing if FILE has no alarm, and at most this many bytes."
            ),
            Flag("output", .text, "", "Snapshot file to create; it must not exist."),
        ],
        examples: ["etcd-member snapshot compact backup.db --output small.db"]
    ) { call throws(Fatal) in
        let output = try call.requiredPath("output")
        let limit = try call.revision("above")
        let file = try call.open(call.operand)
        defer { file.close() }
        let size = try onDisk { () throws(DiskError) in try file.size() }
        let saved = try SnapshotCommands.view(of: file)
        var hasAlarm = false
        try inBackend { () throws(BackendError) in
            try saved.scan(.alarm, from: []) { _, _ in
                hasAlarm = true
                return false
            }
        }
        guard hasAlarm || size > limit else { return .stopped }
        try refuseDamaged(file)
        let compacted = try inBackend { () throws(BackendError) in try CompactedView(of: saved) }
        _ = try AtomicFile.make(output, on: call.disk) { target throws(Fatal) in
            try SnapshotCommands.damaged { () throws(SnapshotError) in
                try SnapshotFile.save(compacted, to: target).status
            }
        }
        return .stopped
    }

    /// Rejects a file with a wrong checksum, since output derived from it would look intact.
    static func refuseDamaged(_ file: any DiskFile) throws(Fatal) {
        let checksum = try onDisk { () throws(DiskError) in try SnapshotChecksum(of: file) }
        guard case .wrong = checksum else { return }
        throw Fatal(
            .corruption,
            "\(file.path) does not match its checksum",
            remedy: "use another snapshot file"
        )
    }

    /// The paths of the delta files. A directory stands for all its files, in name order.
    static func paths(of call: Command.Call) throws(Fatal) -> [String] {
        var paths: [String] = []
        try onDisk { () throws(DiskError) in
            for path in call.flags.operands.dropFirst().map(call.path) {
                let isFolder = try call.disk.status(path)?.isDirectory == true
                paths += isFolder ? try call.disk.list(path).map { "\(path)/\($0)" } : [path]
            }
        }
        return paths
    }
}

/// Files that hold one `Delta` each, in order.
struct DeltaFiles: Sendable {
    let paths: [String]

    /// A generous size limit: segments are cut at 8 MiB, and one transaction is smaller than this.
    private static let mostBytes = 1 << 28

    func each(on disk: any Disk) -> PointInTimeView.Deltas {
        { [paths] body throws(BackendError) in
            for path in paths { try body(try DeltaFiles.read(path, on: disk)) }
        }
    }

    static func read(_ path: String, on disk: any Disk) throws(BackendError) -> Delta {
        let bytes: [UInt8]
        do throws(DiskError) {
            bytes = try disk.read(path, maxSize: mostBytes)
        } catch {
            throw flaw(path, error.description)
        }
        do {
            return try Delta(serializedBytes: bytes)
        } catch {
            throw flaw(path, "not a delta log segment")
        }
    }

    private static func flaw(_ path: String, _ what: String) -> BackendError {
        BackendError(
            kind: .corrupted,
            operation: "read delta log segment",
            path: path,
            detail: what
        )
    }
}
