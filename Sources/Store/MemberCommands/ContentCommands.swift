import EtcdProto
import FoundationEssentials
import Keyspace
import Member
import Server

/// `snapshot get` and `snapshot diff`: read a snapshot file without a server.
enum ContentCommands {
    static let get = Command(
        name: "snapshot get",
        operands: "FILE KEY",
        operandCount: 2...2,
        meaning: "Print the value of a key in a snapshot file.",
        flags: [
            Flag(
                "creations",
                .boolean,
                "false",
                "Instead, list the keys with this prefix that have no lease, and the revisions at "
                    + "which they were created, as JSON."
            )
        ],
        examples: [
            "etcd-member snapshot get backup.db /registry/pods/default/web",
            "etcd-member snapshot get -- backup.db --a-key-that-looks-like-a-flag",
        ]
    ) { call throws(Fatal) in
        let key = call.flags.operands[1]
        if call.flags.isOn("creations") {
            let keyspace = try keyspace(in: call.operand, call)
            try printCreations(of: SortedKeys(of: keyspace, beginningWith: key))
            return .stopped
        }
        guard !key.isEmpty, let found = try newest(Array(key.utf8), call) else {
            throw Fatal(
                .failure,
                "\(MemberWords.missingKey) \(key)",
                remedy: "specify the full key, not a prefix"
            )
        }
        try print(Array(found.value) + [UInt8(ascii: "\n")])
        return .stopped
    }

    static let diff = Command(
        name: "snapshot diff",
        operands: "OLD NEW",
        operandCount: 2...2,
        meaning:
            """
            List the keys that were added (+), deleted (-) or changed (~) between two snapshot \
            files.
            """,
        flags: [
            Flag("prefix", .text, "", "Compare only keys with this prefix."), Command.writeOut,
        ],
        examples: [
            "etcd-member snapshot diff before.db after.db --prefix /registry/pods/",
            "etcd-member snapshot diff before.db after.db -w json",
        ]
    ) { call throws(Fatal) in
        let prefix = call.flags.value("prefix")
        let paths = call.flags.operands.map(call.path)
        var old = try SortedKeys(of: keyspace(in: paths[0], call), beginningWith: prefix)
        var new = try SortedKeys(of: keyspace(in: paths[1], call), beginningWith: prefix)
        while let difference = try nextDifference(&old, &new) {
            try print(Array(difference.text(call.format).utf8))
        }
        return .stopped
    }

    /// Needs no index, because the rows are in the order of their revisions.
    private static func newest(_ key: [UInt8], _ call: Command.Call) throws(Fatal) -> Record? {
        var found: Record?
        try SnapshotCommands.forEachRecord(in: call) { row, record in
            if record.key.elementsEqual(key) { found = row.isTombstone ? nil : record }
        }
        return found
    }

    private static func printCreations(of all: SortedKeys) throws(Fatal) {
        var keys = all
        while let found = keys.first {
            let key = found.key.base64EncodedString()
            let line = "{\"key\":\"\(key)\",\"createRevision\":\(found.createRevision)}\n"
            if found.lease == 0 { try print(Array(line.utf8)) }
            try keys.removeFirst()
        }
    }

    private static func keyspace(
        in path: String,
        _ call: Command.Call
    ) throws(Fatal) -> Keyspace {
        let file = try call.open(path)
        try SnapshotAtCommand.refuseDamaged(file)
        let view = try SnapshotCommands.view(of: file)
        do throws(KeyspaceError) {
            return try Keyspace(backend: ReadOnlyBackend(view))
        } catch {
            throw .keyspace(error)
        }
    }

    fileprivate static func read(
        _ request: RangeRequest,
        _ keyspace: Keyspace
    ) throws(Fatal) -> RangeResponse {
        do throws(EtcdError) {
            return try keyspace.range(request)
        } catch {
            throw Fatal(.failure, error.message, remedy: "use another snapshot file")
        }
    }

    /// Fails on a write error, because truncated output would look complete.
    static func print(_ bytes: [UInt8]) throws(Fatal) {
        guard StandardStream.output.write(bytes) else {
            throw Fatal(
                .diskFailure,
                "cannot write to standard output",
                remedy: "check that the destination has free space"
            )
        }
    }

    /// A key that differs between the two snapshots.
    private struct Difference {
        let key: Data
        let before: KeyValue?
        let after: KeyValue?

        func text(_ format: OutputFormat) -> String {
            let sign = before == nil ? "+" : after == nil ? "-" : "~"
            guard format == .json else { return "\(sign) \(name(of: key))\n" }
            // Keys and values are binary, so they are Base64-encoded, as in etcdctl.
            let values = [("key", key), ("before", before?.value), ("after", after?.value)]
                .compactMap { name, bytes in
                    bytes.map { "\"\(name)\":\"\($0.base64EncodedString())\"" }
                }
            // A caller that restores keys needs to know whether each was modified since, and
            // whether it has a lease.
            let lease = [before, after].compactMap { $0?.lease }.first { $0 != 0 }
            let numbers = [("modRevision", before?.modRevision), ("lease", lease)]
                .compactMap { name, number in number.map { "\"\(name)\":\($0)" } }
            var fields = (values + numbers).joined(separator: ",")
            if let before, let after, before.createRevision != after.createRevision {
                fields += ",\"recreated\":true"
            }
            return "{\"change\":\"\(sign)\",\(fields)}\n"
        }
    }

    /// The key on one line, safe for a terminal. Bytes that are not text are escaped, as in `\x0a`.
    static func name(of key: Data) -> String {
        let isText = key.allSatisfy { $0 >= 0x20 && $0 != 0x7F }
        if isText, let text = String(validating: key, as: UTF8.self) { return text }
        return key.map { byte in
            if 0x20..<0x7F ~= byte { return String(UnicodeScalar(byte)) }
            return (byte < 0x10 ? "\\x0" : "\\x") + String(byte, radix: 16)
        }
        .joined()
    }

    private static func nextDifference(
        _ old: inout SortedKeys,
        _ new: inout SortedKeys
    ) throws(Fatal) -> Difference? {
        while true {
            let keys = [old.first?.key, new.first?.key].compactMap(\.self)
            guard let key = keys.min(by: { $0.lexicographicallyPrecedes($1) }) else { return nil }
            let before = old.first?.key == key ? old.first : nil
            let after = new.first?.key == key ? new.first : nil
            if before != nil { try old.removeFirst() }
            if after != nil { try new.removeFirst() }
            if before?.value != after?.value {
                return Difference(key: key, before: before, after: after)
            }
        }
    }
}

/// Iterates over a snapshot's keys and values in order, a page at a time.
private struct SortedKeys {
    private let keyspace: Keyspace
    private var page: ArraySlice<KeyValue> = []
    private var request = RangeRequest()
    private var hasMore = true

    /// Kept small, because a page is held in memory and each value may be several megabytes.
    private static let pageSize: Int64 = 100

    init(of keyspace: Keyspace, beginningWith prefix: String) throws(Fatal) {
        self.keyspace = keyspace
        request.key = prefix.isEmpty ? Data([0]) : Data(prefix.utf8)
        request.rangeEnd = SortedKeys.end(of: Data(prefix.utf8))
        request.limit = SortedKeys.pageSize
        try fill()
    }

    var first: KeyValue? { page.first }

    mutating func removeFirst() throws(Fatal) {
        guard let last = page.popFirst() else { return }
        // The smallest key after the last one.
        request.key = last.key + [0]
        if page.isEmpty, hasMore { try fill() }
    }

    private mutating func fill() throws(Fatal) {
        let answer = try ContentCommands.read(request, keyspace)
        page = answer.kvs[...]
        hasMore = answer.more
    }

    /// The range end for a prefix. A single zero byte means no upper bound.
    private static func end(of prefix: Data) -> Data {
        var end = prefix
        while let last = end.popLast() {
            if last < 0xFF { return end + [last + 1] }
        }
        return Data([0])
    }
}
