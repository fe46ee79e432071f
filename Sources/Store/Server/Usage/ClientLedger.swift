package import EtcdProto

/// A user at an address.
package struct ClientName: Hashable, Sendable {
    package let user: String
    package let address: String

    /// Stands for all clients beyond a limit.
    package static let others = ClientName(user: "(others)", address: "")

    package init(user: String, address: String) {
        self.user = user
        self.address = address
    }
}

package struct ClientCounts {
    package var requests = 0
    package var errors = 0
    package var logins = 0
    package var receivedBytes = 0
    package var sentBytes = 0
    package var seconds = 0.0

    package init() {}

    mutating func add(_ other: ClientCounts) {
        requests += other.requests
        errors += other.errors
        logins += other.logins
        receivedBytes += other.receivedBytes
        sentBytes += other.sentBytes
        seconds += other.seconds
    }

    /// A rough cost, in bytes.
    var weight: Int { 256 * requests + (1 << 20) * logins + receivedBytes + sentBytes }
}

/// Usage per client for the current and previous period, and per user since startup. Its memory
/// does not depend on the number of clients.
package final class ClientLedger {
    package final class Account {
        fileprivate(set) var counts = ClientCounts()
        var prefixes = HotPrefixes()
        /// Once false, the client needs another account.
        package fileprivate(set) var isOpen = true
        private let total: Total?

        fileprivate init(_ total: Total?) {
            self.total = total
        }

        package func add(_ more: ClientCounts) {
            counts.add(more)
            total?.counts.add(more)
        }
    }

    fileprivate final class Total {
        var counts = ClientCounts()
    }

    package static let maxClients = 1_000
    package static let maxUsers = 100

    private var current: [ClientName: Account] = [:]
    private var previous: [ClientName: Account] = [:]
    private var totals: [String: Total] = [:]

    package init() {}

    package func account(of name: ClientName) -> Account {
        if let account = current[name] { return account }
        if current.count >= Self.maxClients { mergeLeastBusy() }
        let label = label(of: name.user)
        let total = totals[label] ?? Total()
        totals[label] = total
        let account = Account(total)
        current[name] = account
        return account
    }

    /// Merges the least busy half into `others` to make room for new clients, one of which may be
    /// the heaviest.
    private func mergeLeastBusy() {
        let others = current.removeValue(forKey: .others) ?? Account(nil)
        let ranked = current.sorted { $0.value.counts.weight < $1.value.counts.weight }
        for (name, account) in ranked.prefix(Self.maxClients / 2) {
            others.counts.add(account.counts)
            account.isOpen = false
            current[name] = nil
        }
        current[.others] = others
    }

    package func beginPeriod() {
        for account in current.values { account.isOpen = false }
        previous = exchange(&current, with: [:])
    }

    /// The name under which a user appears in metrics. The first users keep theirs.
    func label(of user: String) -> String {
        totals[user] != nil || totals.count < Self.maxUsers ? user : ClientName.others.user
    }

    package var countsByUser: [String: ClientCounts] { totals.mapValues(\.counts) }

    /// The usage over both periods, with each client's current watches and leases.
    package func usage(watches: [ClientName: Int], leases: [ClientName: Int]) -> [ClientUsage] {
        var counts: [ClientName: ClientCounts] = [:]
        var prefixes: [ClientName: [[UInt8]: Int]] = [:]
        for (name, account) in [previous, current].joined() {
            counts[name, default: ClientCounts()].add(account.counts)
            for (prefix, weight) in account.prefixes.weights {
                prefixes[name, default: [:]][prefix, default: 0] += weight
            }
        }
        let (watches, leases) = (Self.largest(watches), Self.largest(leases))
        return Set(counts.keys).union(watches.keys).union(leases.keys).map { name in
            let counts = counts[name] ?? ClientCounts()
            var usage = ClientUsage()
            usage.user = name.user
            usage.address = name.address
            usage.requests = Int64(counts.requests)
            usage.errors = Int64(counts.errors)
            usage.logins = Int64(counts.logins)
            usage.receivedBytes = Int64(counts.receivedBytes)
            usage.sentBytes = Int64(counts.sentBytes)
            usage.seconds = counts.seconds
            usage.watches = Int64(watches[name] ?? 0)
            usage.leases = Int64(leases[name] ?? 0)
            if let (prefix, weight) = prefixes[name]?.max(by: { $0.value < $1.value }) {
                usage.hottestPrefix = KeyText.escaped(prefix)
                usage.prefixWeight = Int64(weight)
            }
            return usage
        }
    }

    private static func largest(_ held: [ClientName: Int]) -> [ClientName: Int] {
        let ranked = held.sorted { $0.value > $1.value }.enumerated()
        let named = ranked.map { ($0 < maxClients ? $1.key : .others, $1.value) }
        return Dictionary(named, uniquingKeysWith: +)
    }
}
