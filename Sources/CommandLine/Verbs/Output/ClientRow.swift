import ArgumentParser
import ClusterAPI
import Controller
import EtcdProto

/// A user at an address, as `top` prints it: summed over the members, and per second.
struct ClientRow: Printable {
    enum Column: String, CaseIterable, ExpressibleByArgument {
        case requests, errors, logins, received, sent, time, watches, leases

        /// The floor for a column's total, so that having all of a negligible load does not rank a
        /// client as busy.
        fileprivate var modestTotal: Double {
            switch self {
            case .requests, .watches, .leases: 1_000
            case .errors: 100
            case .logins, .time: 5
            case .received, .sent: 1_048_576
            }
        }
    }

    let user: String
    let address: String
    /// `NAMESPACE/NAME`.
    var pod: String?
    private var values: [Column: Double] = [:]
    private var prefixes: [String: Int64] = [:]

    private init(user: String, address: String) {
        self.user = user
        self.address = address
    }

    /// The busiest first: by one column, or else by the largest share of any column's total.
    static func ranked(_ responses: [TopResponse], by column: Column?) -> [ClientRow] {
        var rows: [[String]: ClientRow] = [:]
        for response in responses {
            for usage in response.clients {
                let new = ClientRow(user: usage.user, address: usage.address)
                // A member that has just started would turn one request into a high rate.
                rows[[usage.user, usage.address], default: new].add(usage, max(1, response.seconds))
            }
        }
        let totals = (column.map { [$0] } ?? Column.allCases).map { column in
            (column, max(column.modestTotal, rows.values.reduce(0) { $0 + $1[column] }))
        }
        let shares = rows.values.map { row in (row, totals.map { row[$0] / $1 }.max() ?? 0) }
        return shares.sorted { ($1.1, $0.0.reference) < ($0.1, $1.0.reference) }.map(\.0)
    }

    private subscript(column: Column) -> Double { values[column] ?? 0 }

    private mutating func add(_ usage: ClientUsage, _ seconds: Double) {
        let more: [Column: Double] = [
            .requests: Double(usage.requests) / seconds, .errors: Double(usage.errors) / seconds,
            .logins: Double(usage.logins) / seconds, .time: usage.seconds / seconds,
            .received: Double(usage.receivedBytes) / seconds,
            .sent: Double(usage.sentBytes) / seconds,
            .watches: Double(usage.watches), .leases: Double(usage.leases),
        ]
        values.merge(more, uniquingKeysWith: +)
        prefixes[usage.hottestPrefix, default: 0] += usage.prefixWeight
    }

    /// Whether this is the operator, its jobs or `top` itself. Without authentication, they are
    /// known by the work Pod's name, or by sending a few requests that touch no user's key.
    func isOperators(in cluster: ClusterName) -> Bool {
        // Until it has logged in, the operator has its certificate's name.
        let names = [Account.operatorName, Account.operatorName + ":operator"]
        if names.contains(user) || pod == "\(cluster.namespace)/\(cluster.name)-work" {
            return true
        }
        return prefixes.keys.allSatisfy { $0.isEmpty || $0 == "health" } && self[.requests] < 10
            && self[.watches] + self[.leases] + self[.errors] == 0 && self[.logins] < 1
            && self[.sent] < 65_536
    }

    private var hottestPrefix: String { prefixes.max { $0.value < $1.value }?.key ?? "" }

    /// By etcd's conventions, a range of all keys starts at 0, and a health check reads `health`.
    private var shownPrefix: String {
        switch hottestPrefix {
        case #"\x00"#: "(all)"
        case "health": "(health-check)"
        default: hottestPrefix
        }
    }

    static func headings(wide: Bool) -> [String] {
        [
            "USER", "FROM", "REQ/S", "ERR/S", "LOGINS/S", "IN/S", "OUT/S", "TIME/S", "WATCHES",
            "LEASES", "PREFIX",
        ] + (wide ? ["ADDRESS"] : [])
    }

    func cells(wide: Bool) -> [String] {
        let rates = [Column.requests, .errors, .logins].map { column -> String in
            let rate = self[column]
            return rate == 0 || rate >= 10 ? "\(whole(column))" : "\((rate * 10).rounded() / 10)"
        }
        let sizes = [Column.received, .sent].map {
            Quantity(bytes: whole($0)).rounded.replacing(" ", with: "")
        }
        let time = "\(Int((self[.time] * 1_000).rounded()))ms"
        let rest = [time, "\(whole(.watches))", "\(whole(.leases))", shownPrefix]
        return [user, pod ?? address] + rates + sizes + rest + (wide ? [address] : [])
    }

    private func whole(_ column: Column) -> Int64 { Int64(self[column].rounded()) }

    var namespace: String { "" }

    var reference: String { "\(user)@\(address)" }

    var tree: FieldTree {
        func rate(_ column: Column) -> FieldTree {
            FieldTree(.number("\((self[column] * 1_000).rounded() / 1_000)"))
        }
        return .map([
            "user": .text(user), "address": .text(address), "pod": .text(pod ?? ""),
            "requestsPerSecond": rate(.requests), "errorsPerSecond": rate(.errors),
            "loginsPerSecond": rate(.logins), "receivedBytesPerSecond": rate(.received),
            "sentBytesPerSecond": rate(.sent), "requestSecondsPerSecond": rate(.time),
            "watches": FieldTree(.integer(whole(.watches))),
            "leases": FieldTree(.integer(whole(.leases))), "hottestPrefix": .text(hottestPrefix),
        ])
    }
}
