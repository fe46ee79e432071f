import EtcdProto
import GRPC
import Keyspace
import Member
import NIOCore
import Prometheus

/// Records calls in a `ClientLedger`, and reports them for `top` and as metrics.
final class ClientAccounting {
    static let path = "/etcdmember.Clients/Top"

    private struct Origin {
        let user: String
        let address: SocketAddress?
        let account: ClientLedger.Account
    }

    private let calls: ServiceCalls
    private let watches: WatchService
    private let ledger = ClientLedger()
    /// A cache indexed by client port, which saves most calls from formatting and hashing their
    /// address.
    private var origins = [Origin?](repeating: nil, count: 4_096)
    private var periodStarts = (previous: NIODeadline.now(), current: NIODeadline.now())
    /// The owners of the leases granted through this member.
    private var leaseOwners: [LeaseID: ClientName] = [:]
    private var leaseCounts: [ClientName: Int] = [:]
    private weak var keyspace: Keyspace?

    private static let period = TimeAmount.seconds(5)

    init(_ calls: ServiceCalls, _ watches: WatchService) {
        self.calls = calls
        self.watches = watches
        keyspace = calls.member.keyspace
        scheduleNextPeriod()
    }

    private func scheduleNextPeriod() {
        calls.loop.eventLoop.assumeIsolated().scheduleTask(in: Self.period) { [weak self] in
            guard let self, !calls.loop.isStopped else { return }
            ledger.beginPeriod()
            periodStarts = (periodStarts.current, .now())
            forgetLeasesEndedBySnapshot()
            scheduleNextPeriod()
        }
    }

    // MARK: Calls

    func unaryObserver(of path: String) -> RequestTimings.Observer {
        guard path != Self.path else { return { _, _ in } }
        let method = path.split(separator: "/").last ?? ""
        let keyPaths = HotPrefixes.keyPaths(of: method)
        let (logins, isWaiting) = (method == "Authenticate", ["Lock", "Campaign"].contains(method))
        return { [self] call, outcome in
            guard let call = call as? UnaryCall else { return }
            var counts = ClientCounts()
            counts.requests = 1
            counts.errors = outcome.code == .ok ? 0 : 1
            counts.logins = logins ? 1 : 0
            counts.receivedBytes = call.request.readableBytes
            counts.sentBytes = outcome.responseSize
            counts.seconds = isWaiting ? 0 : outcome.seconds
            let account = account(of: call)
            account.add(counts)
            // A slow request weighs as much as a large one: a millisecond counts as a kilobyte.
            let weight = counts.weight + Int(counts.seconds * 1e6)
            // For a busy client, sample only every seventh cheap request.
            let step = account.counts.requests > 1_000 && weight < 100_000 ? 7 : 1
            guard account.counts.requests.isMultiple(of: step) else { return }
            account.prefixes.note(call.request, keyPaths, weight: step * weight)
        }
    }

    func streamEnded(_ stream: ServerCall, _ outcome: MethodMetrics.Outcome) {
        guard outcome.code != .ok, outcome.code != .cancelled else { return }
        var counts = ClientCounts()
        counts.errors = 1
        account(ofStream: stream).add(counts)
    }

    func countMessages(of path: String, in metrics: MethodMetrics) {
        let keyPaths = HotPrefixes.keyPaths(of: path.split(separator: "/").last ?? "")
        metrics.onReceived = { [self] stream, request in
            var counts = ClientCounts()
            counts.requests = 1
            counts.receivedBytes = request.readableBytes
            let account = account(ofStream: stream)
            account.add(counts)
            account.prefixes.note(request, keyPaths, weight: counts.weight)
        }
        metrics.onSent = { [self] stream, size in
            var counts = ClientCounts()
            counts.sentBytes = size
            account(ofStream: stream).add(counts)
        }
    }

    private func account(ofStream stream: ServerCall) -> ClientLedger.Account {
        if let known = stream.context as? ClientLedger.Account, known.isOpen { return known }
        let account = account(of: stream)
        stream.context = account
        return account
    }

    private func account(of call: ServerCall) -> ClientLedger.Account {
        let (user, address) = (calls.auth.name(of: call), call.remoteAddress)
        let slot = (address?.port ?? 0) % origins.count
        if let known = origins[slot], known.account.isOpen, known.user == user,
            known.address == address
        {
            return known.account
        }
        let account = ledger.account(of: name(of: call))
        origins[slot] = Origin(user: user, address: address, account: account)
        return account
    }

    private func name(of call: ServerCall) -> ClientName {
        let address = call.remoteAddress?.ipAddress ?? ""
        // A listener on [::] sees IPv4 clients at mapped addresses.
        let host = address.contains(".") ? String(address.trimmingPrefix("::ffff:")) : address
        return ClientName(user: calls.auth.name(of: call), address: host)
    }

    // MARK: Leases and watches

    func leaseGranted(_ id: LeaseID, to call: ServerCall) {
        leaseEnded(id)
        let owner = name(of: call)
        leaseOwners[id] = owner
        leaseCounts[owner, default: 0] += 1
    }

    func leaseEnded(_ id: LeaseID) {
        guard let owner = leaseOwners.removeValue(forKey: id) else { return }
        leaseCounts[owner, default: 0] -= 1
        if leaseCounts[owner] == 0 { leaseCounts[owner] = nil }
    }

    private func forgetLeasesEndedBySnapshot() {
        let current = calls.member.keyspace
        guard keyspace !== current else { return }
        keyspace = current
        for id in leaseOwners.keys where current.lease(id) == nil { leaseEnded(id) }
    }

    private var watchCounts: [ClientName: Int] {
        Dictionary(watches.counts.map { (name(of: $0.stream), $0.count) }, uniquingKeysWith: +)
    }

    // MARK: Reports

    var method: GRPCMethod { calls.unary(requiring: .root, top) }

    private func top(_ request: TopRequest, _ reply: @escaping ServiceCalls.Reply<TopResponse>) {
        var response = TopResponse()
        response.seconds = periodStarts.previous.secondsAgo
        response.clients = ledger.usage(watches: watchCounts, leases: leaseCounts)
        reply(.success(response))
    }

    func export(to out: inout Exposition) {
        let users = ledger.countsByUser.sorted { $0.key < $1.key }
        let counters: [(String, KeyPath<ClientCounts, Int>, String)] = [
            ("requests", \.requests, "Unary calls, and messages received on streams."),
            ("errors", \.errors, "Calls that failed."),
            ("logins", \.logins, "Attempts to log in."),
            ("received_bytes", \.receivedBytes, "Bytes of requests."),
            ("sent_bytes", \.sentBytes, "Bytes of responses."),
        ]
        for (name, count, help) in counters {
            out.begin("etcd_server_user_\(name)_total", .counter, help)
            for (user, counts) in users { out.add(counts[keyPath: count], [("user", user)]) }
        }
        out.begin("etcd_server_user_request_seconds_total", .counter, "Time spent on unary calls.")
        for (user, counts) in users { out.add(seconds: counts.seconds, [("user", user)]) }
        let gauges = [
            ("watches", watchCounts, "Open watches."),
            ("leases", leaseCounts, "Live leases that were granted through this member."),
        ]
        for (name, held, help) in gauges {
            let labeled = held.map { (ledger.label(of: $0.key.user), $0.value) }
            let sums = Dictionary(labeled, uniquingKeysWith: +)
            out.begin("etcd_server_user_\(name)", .gauge, help)
            for (user, _) in users { out.add(sums[user] ?? 0, [("user", user)]) }
        }
    }
}
