import FoundationEssentials
import Keyspace
import Server

/// `snapshot usage`: which prefixes fill a database.
enum UsageCommand {
    static let usage = Command(
        name: "snapshot usage",
        operands: "FILE",
        operandCount: 1...1,
        meaning:
            """
            List the keys, live bytes, history bytes and recent writes of each prefix in a \
            snapshot file, the largest first.
            """,
        flags: [
            Flag("prefix", .text, "", "Count only keys with this prefix."),
            Flag(
                "depth",
                .unsigned,
                "2",
                "How many parts between slashes make a prefix. Unless it is given, Kubernetes' "
                    + "keys are grouped by resource and namespace."
            ),
            Flag("recent", .unsigned, "10000", "How many of the last revisions count as recent."),
            Command.writeOut,
        ],
        examples: ["etcd-member snapshot usage backup.db --prefix /registry/ --depth 3"]
    ) { call throws(Fatal) in
        var counter = UsageCounter(
            prefix: Array(call.flags.value("prefix").utf8),
            depth: call.flags.isGiven("depth") ? Int(call.flags.value("depth")) ?? .max : nil,
            recent: Int64(call.flags.value("recent")) ?? .max
        )
        try SnapshotCommands.forEachRecord(in: call) { counter.add($1, at: $0) }
        for (prefix, totals) in counter.results {
            try ContentCommands.print(Array(totals.line(for: prefix, call.format).utf8))
        }
        return .stopped
    }
}

/// Adds up the rows of a database, which come in the order of their revisions.
private struct UsageCounter {
    struct Totals {
        var keys: Int64 = 0
        var liveBytes: Int64 = 0
        /// The size of replaced values, deleted keys and their tombstones.
        var historyBytes: Int64 = 0
        var recentWrites: Int64 = 0

        func line(for prefix: [UInt8], _ format: OutputFormat) -> String {
            let numbers: KeyValuePairs = [
                "keys": keys, "liveBytes": liveBytes, "historyBytes": historyBytes,
                "recentWrites": recentWrites,
            ]
            guard format == .json else {
                let name = ContentCommands.name(of: Data(prefix))
                return ([name] + numbers.map { "\($0.value)" }).joined(separator: ", ") + "\n"
            }
            let fields = numbers.map { ",\"\($0.key)\":\($0.value)" }.joined()
            return "{\"prefix\":\"\(Data(prefix).base64EncodedString())\"\(fields)}\n"
        }
    }

    private let prefix: [UInt8]
    private let depth: Int?
    private let recent: Int64
    private var totals: [(prefix: [UInt8], totals: Totals)] = []
    private var positions: [[UInt8]: Int] = [:]
    /// The size of each key that exists so far, with its value.
    private var sizes: [[UInt8]: Int64] = [:]
    /// The recent writes, after some that no longer are.
    private var writes: [(revision: Int64, position: Int)] = []
    private var revision: Int64 = 0

    /// The prefixes of kube-apiserver and OpenShift.
    private static let registries: [[UInt8]] = ["/registry/", "/kubernetes.io/", "/openshift.io/"]
        .map { (prefix: String) in Array(prefix.utf8) }

    init(prefix: [UInt8], depth: Int?, recent: Int64) {
        (self.prefix, self.depth, self.recent) = (prefix, depth, recent)
    }

    mutating func add(_ record: Record, at row: RecordKey) {
        revision = row.revision.main
        let key = Array(record.key)
        // A restore raises the revision with an empty row, which is no key.
        guard !key.isEmpty, key.starts(with: prefix) else { return }
        let group = group(of: key)
        let position = positions[group] ?? totals.count
        if position == totals.count {
            positions[group] = position
            totals.append((group, Totals()))
        }
        let size = Int64(key.count + record.value.count)
        let replaced =
            row.isTombstone ? sizes.removeValue(forKey: key) : sizes.updateValue(size, forKey: key)
        totals[position].totals.keys += (row.isTombstone ? 0 : 1) - (replaced == nil ? 0 : 1)
        totals[position].totals.liveBytes += (row.isTombstone ? 0 : size) - (replaced ?? 0)
        totals[position].totals.historyBytes += (row.isTombstone ? size : 0) + (replaced ?? 0)
        writes.append((revision, position))
        let half = writes.count / 2
        if revision - writes[half].revision >= recent { writes.removeFirst(half) }
    }

    /// The key up to its slash number `depth`, or its last. A leading slash does not count.
    private func group(of key: [UInt8]) -> [UInt8] {
        // An object's key ends with its name, after its group, resource and namespace.
        let depth = depth ?? (Self.registries.contains { key.starts(with: $0) } ? 4 : 2)
        let slash = UInt8(ascii: "/")
        var (end, parts) = (key.first == slash ? 1 : 0, 0)
        for index in key.indices.dropFirst() where key[index] == slash && parts < depth {
            (end, parts) = (index + 1, parts + 1)
        }
        return Array(key[..<end])
    }

    var results: [(prefix: [UInt8], totals: Totals)] {
        var results = totals
        for write in writes.reversed().prefix(while: { revision - $0.revision < recent }) {
            results[write.position].totals.recentWrites += 1
        }
        func size(_ totals: Totals) -> Int64 { totals.liveBytes + totals.historyBytes }
        return results.sorted { left, right in
            size(left.totals) == size(right.totals)
                ? left.prefix.lexicographicallyPrecedes(right.prefix)
                : size(left.totals) > size(right.totals)
        }
    }
}
