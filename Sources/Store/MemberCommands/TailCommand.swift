import DiskIO
import EtcdProto
import Keyspace
import Server
import SwiftProtobuf

/// `tail`: the last revision and changes in a stopped member's database. It reads only the rows
/// that it needs.
enum TailCommand {
    static let tail = Command(
        name: "tail",
        operands: "PATH",
        operandCount: 1...1,
        meaning:
            """
            Print the last revision of a stopped member's data directory or of a snapshot file, \
            and optionally write its last changes as a delta log segment.
            """,
        flags: [
            Flag("output", .text, "", "File to write the changes to."),
            Flag("after", .unsigned, "0", "Write only the changes after this revision."),
            Command.writeOut,
        ],
        examples: ["etcd-member tail /var/lib/etcd --after 1234 --output last.delta"]
    ) { call throws(Fatal) in
        guard let after = Int64(call.flags.value("after")),
            after == 0 || call.flags.nonEmpty("output") != nil
        else {
            let what = "--after needs --output, and a value below 2^63"
            throw Fatal(.configuration, what, remedy: "see etcd-member tail --help")
        }
        let view = try StorePath.view(of: call)
        defer { view.close() }
        let mark = try InspectCommand.value(of: MetaKey.scheduledCompaction, in: .meta, view)
        let compacted: Int64 = RecordKey(mark.span)?.revision.main ?? 0
        let revision = max(compacted, try lastRevision(in: view))
        if let output = call.flags.nonEmpty("output") {
            let start = min(max(after, compacted, 1), revision)
            try write(changes(in: view, after: start, upTo: revision), to: output, call)
        }
        let index = try InspectCommand.value(of: MetaKey.consistentIndex, in: .meta, view)
        let applied: Int64 = index.reduce(0) { $0 << 8 | Int64($1) }
        let auth = try InspectCommand.authStore(in: view).revision
        let values = [
            OutputRow.Value("revision", "revision", revision),
            OutputRow.Value("auth revision", "authRevision", Int64(clamping: auth)),
            OutputRow.Value("applied index", "appliedIndex", applied),
        ]
        StandardStream.output.write(OutputRow(values: values).text(call.format))
        return .stopped
    }

    /// The changes are held in memory, here and in the job that stores them.
    private static let mostBytes = 32 << 20

    private static func firstKey(of revision: Int64) -> [UInt8] {
        RecordKey(Revision(main: revision, sub: 0)).bytes
    }

    /// A binary search, because a view only scans forward.
    private static func lastRevision(in view: any BackendView) throws(Fatal) -> Int64 {
        var (low, high) = (Int64(1), Int64.max)
        while high - low > 1 {
            let middle = low + (high - low) / 2
            var hasRow = false
            try inBackend { () throws(BackendError) in
                try view.scan(.key, from: firstKey(of: middle)) { _, _ in
                    hasRow = true
                    return false
                }
            }
            if hasRow { low = middle } else { high = middle }
        }
        return low
    }

    /// The events that a watch would have delivered.
    private static func changes(
        in view: any BackendView,
        after start: Int64,
        upTo end: Int64
    ) throws(Fatal) -> Delta {
        var delta = Delta()
        (delta.first, delta.last) = (start + 1, end)
        var size = 0
        var isDamaged = false
        try inBackend { () throws(BackendError) in
            try view.scan(.key, from: firstKey(of: start + 1)) { key, value in
                guard let row = RecordKey(key),
                    let pair = try? KeyValue(serializedBytes: [UInt8](copying: value))
                else {
                    isDamaged = true
                    return false
                }
                var event = Event()
                event.type = row.isTombstone ? .delete : .put
                event.kv = pair
                event.kv.modRevision = row.revision.main
                delta.encodedEvents.append(event)
                size += key.count + value.count
                return size <= mostBytes
            }
        }
        if isDamaged {
            let what = "a row after revision \(start) cannot be decoded"
            throw Fatal(.corruption, what, remedy: "use another copy of the data")
        }
        guard size <= mostBytes else {
            let what = "the changes after revision \(start) exceed \(mostBytes >> 20) MiB"
            throw Fatal(.failure, what, remedy: "take a full backup instead")
        }
        delta.leases = try terms(of: Set(delta.encodedEvents.map(\.kv.lease)), in: view)
        return delta
    }

    /// Leases that have ended are left out.
    private static func terms(
        of leases: Set<Int64>,
        in view: any BackendView
    ) throws(Fatal) -> [LeaseTerm] {
        var terms: [LeaseTerm] = []
        try inBackend { () throws(BackendError) in
            try view.scan(.lease, from: []) { _, value in
                let lease = try? LeasepbLease(serializedBytes: [UInt8](copying: value))
                guard let lease, leases.contains(lease.id) else { return true }
                var term = LeaseTerm()
                term.id = lease.id
                term.ttl = lease.ttl
                terms.append(term)
                return true
            }
        }
        return terms
    }

    private static func write(_ delta: Delta, to path: String, _ call: Command.Call) throws(Fatal) {
        let bytes: [UInt8]
        do {
            bytes = try delta.serializedBytes()
        } catch {
            fatalError("cannot encode a delta log segment: \(error)")
        }
        try onDisk { () throws(DiskError) in try call.disk.replace(call.path(path), with: bytes) }
    }
}
