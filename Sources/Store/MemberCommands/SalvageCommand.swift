import DiskIO
import EtcdProto
import Keyspace
import Member
import NIOCore
import Raft
import Server
import Storage

/// `snapshot salvage`: writes a snapshot from a copy of a single member's data directory.
enum SalvageCommand {
    static let salvage = Command(
        name: "snapshot salvage",
        operands: "",
        operandCount: 0...0,
        meaning:
            """
            Write a snapshot from a member's data directory after quorum loss, including WAL \
            entries not known to be committed. On the most up-to-date surviving member, these are \
            the entries that a new leader would commit. Needs no other member and no network. Run \
            it on a copy: it modifies the directory, and no member can start from it afterwards. \
            It also reads the directory of upstream etcd.
            """,
        flags: [
            Flag("data-dir", .text, "", "Path to a copy of a member's data directory."),
            Flag("output", .text, "", "Snapshot file to create; it must not exist."),
            Flag(
                "skip-damage",
                .boolean,
                "false",
                "Use what is left of a damaged WAL or database. The last writes may be missing."
            ),
            Flag(
                "drop-damaged",
                .boolean,
                "false",
                "Like --skip-damage, but also leave out the keys of damaged records, and name them."
            ),
            Command.writeOut,
        ],
        examples: [
            "etcd-member snapshot salvage --data-dir /tmp/copy.etcd --output salvaged.db -w json"
        ]
    ) { call throws(Fatal) in
        let path = try call.requiredPath("data-dir")
        let output = try call.requiredPath("output")
        try AtomicFile.refuseExisting(output, on: call.disk)
        let stamp = RetiredMarker(
            why: "a snapshot was salvaged from this directory, treating its whole WAL as committed",
            when: WallClock.text(milliseconds: WallClock.milliseconds()),
            incarnation: "the snapshot \(output)"
        )
        let dropsDamaged = call.flags.isOn("drop-damaged")
        let skipsDamage = dropsDamaged || call.flags.isOn("skip-damage")
        let directory = try DataDirectory(
            salvaging: path,
            stamp: stamp,
            converts: !skipsDamage,
            on: call.disk
        )
        let source = try SalvageSource(directory, call)
        let salvage: SurvivorReplay
        var dropped: DroppedData?
        if dropsDamaged {
            (salvage, dropped) = try source.replayDroppingDamage()
        } else if skipsDamage {
            salvage = try source.replayAroundDamage()
        } else {
            salvage = try source.replay()
        }
        defer { salvage.backend.close() }
        let status = try AtomicFile.make(output, on: call.disk) { file throws(Fatal) in
            try SnapshotCommands.damaged { () throws(SnapshotError) in
                try salvage.write(to: file)
            }
        }
        for line in dropped?.lines ?? [] { StandardStream.error.write("lost: \(line)\n") }
        var values = try row(salvage, status).values
        if let dropped, let summary = dropped.summary, call.format == .json {
            values.append(.init("lost", "lost", text: summary))
            values.append(.init("newest revision", "newestRevision", dropped.loss.newestRevision))
        }
        StandardStream.output.write(OutputRow(values: values).text(call.format))
        return .stopped
    }

    private static func row(
        _ salvage: SurvivorReplay,
        _ status: SnapshotStatus
    ) throws(Fatal) -> OutputRow {
        let hash: KeyspaceHash
        do {
            hash = try salvage.keyspace.hashKV(at: 0)
        } catch {
            throw Fatal(
                .failure,
                error.message,
                remedy: "this is a bug in etcd-member; please report it"
            )
        }
        let raise = salvage.raise
        return OutputRow(values: [
            .init("revision", "revision", salvage.keyspace.revision),
            .init("compact revision", "compactRevision", hash.compactRevision),
            .init("raft term", "raftTerm", Int64(clamping: raise.lastTerm.rawValue)),
            .init("raft index", "raftIndex", Int64(clamping: raise.lastIndex.rawValue)),
            .init("entries committed", "entriesCommitted", Int64(clamping: raise.entries)),
            .init("keys", "keys", Int64(salvage.keyspace.keyCount)),
            .init("rows", "totalKey", Int64(status.rowCount)),
            .init("size", "totalSize", status.size, shown: ByteText.readable(status.size)),
            .init("hash", "hash", Int64(status.hash), shown: String(status.hash, radix: 16)),
            .init("hash of keys", "hashKV", Int64(hash.hash)),
            .init("member", "memberID", text: salvage.memberID.description),
            .init("cluster", "clusterID", text: salvage.clusterID.description),
        ])
    }
}
