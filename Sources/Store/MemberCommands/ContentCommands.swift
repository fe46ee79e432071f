import EtcdProto
import FoundationEssentials
import Keyspace
import Member
import Server

/// `snapshot get`: reads a snapshot file without a server.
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
