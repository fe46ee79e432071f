import EtcdProto
import Keyspace
import Logging
import Member
import NIOCore
import NIOHTTP1
import Raft

/// Fetches the peers' `LoginTable`s, so that a token in use on one member is valid on all: after a
/// start or a snapshot, five times per TTL, and when a peer is about to stop.
final class LoginSharing {
    /// GET returns this member's table. POST makes it fetch the sender's.
    static let path = "/members/logins"
    static let supportHeader = "X-Etcd-Member-Logins"

    /// The longest wait for a peer.
    private static let timeout = TimeAmount.seconds(1)

    private let loop: MemberLoop
    private let isUsed: Bool
    /// Upstream etcd and older releases, as of each peer's latest request.
    private var unsupported: Set<MemberID> = []
    /// The member that the fields below are about. Installing a snapshot replaces it.
    private weak var member: Member?
    /// The member may have missed logins up to this index.
    private var caughtUpAt: UInt64 = 0
    /// The peers whose merged tables cover `caughtUpAt`.
    private var merged: Set<MemberID> = []
    private var nextFetch: [MemberID: NIODeadline] = [:]

    init(loop: MemberLoop, tokens: AuthSettings.Tokens) {
        self.loop = loop
        if case .simple = tokens { isUsed = true } else { isUsed = false }
    }

    func note(_ headers: HTTPHeaders, from peer: MemberID) {
        if headers.contains(name: Self.supportHeader) {
            unsupported.remove(peer)
        } else {
            unsupported.insert(peer)
        }
    }

    /// Whether some member can learn a token only from the secret in its log entry.
    var needsLoggedSecrets: Bool {
        loop.member.membership.members.contains { unsupported.contains($0.id) }
    }

    private var peers: [MemberID] {
        guard isUsed, !loop.isIdle, loop.member.keyspace.auth.isEnabled else { return [] }
        return loop.transport.connected.filter { !unsupported.contains($0) }
    }

    // MARK: Fetching

    /// Keeps fetching until the member stops.
    func run() {
        guard isUsed, !loop.isStopped else { return }
        fetchDueTables()
        loop.eventLoop.assumeIsolated().scheduleTask(in: .seconds(1)) { self.run() }
    }

    /// Calls back at once, unless the token is unknown and a peer's first table is still missing.
    func awaitTables(
        for token: String,
        until limit: NIODeadline? = nil,
        _ done: @escaping () -> Void
    ) {
        let deadline = limit ?? NIODeadline.now() + Self.timeout
        let known: Set<MemberID> = member === loop.member ? merged : []
        guard !known.isSuperset(of: peers), NIODeadline.now() < deadline,
            loop.member.user(ofSimpleToken: token) == nil
        else { return done() }
        fetchDueTables()
        loop.eventLoop.assumeIsolated().scheduleTask(in: .milliseconds(20)) {
            self.loop.perform { self.awaitTables(for: token, until: deadline, done) }
        }
    }

    private func fetchDueTables() {
        let current = loop.member
        guard current.hasCaughtUp else { return }
        if member !== current {
            member = current
            caughtUpAt = current.appliedIndex.rawValue
            merged = []
            nextFetch = [:]
        }
        let interval = Int64(current.configuration.simpleTokenSeconds) * 1_000 / 5
        for peer in peers where nextFetch[peer, default: .distantPast] <= NIODeadline.now() {
            nextFetch[peer] = .distantFuture
            fetch(from: peer) { index in
                guard self.member === current else { return }
                let isComplete = index.map { $0 >= self.caughtUpAt } ?? false
                if isComplete { self.merged.insert(peer) }
                let delay = TimeAmount.milliseconds(isComplete ? interval : 200)
                self.nextFetch[peer] = NIODeadline.now() + delay
            }
        }
    }

    /// Calls back with the peer's applied index, or nil if its table was not merged.
    private func fetch(from peer: MemberID, _ done: @escaping (UInt64?) -> Void) {
        let start = NIODeadline.now()
        ask(peer, .GET) { body in
            // The round trip bounds the table's age, whatever the peer's clock says.
            let age = Int((NIODeadline.now() - start).nanoseconds / 1_000_000)
            guard let body, let table = LoginTable.decode(body)?.table,
                self.loop.member.merge(table, ageMilliseconds: age)
            else { return done(nil) }
            done(table.appliedIndex)
        }
    }

    /// Calls back with the response's body, or nil if the request failed.
    private func ask(_ peer: MemberID, _ method: HTTPMethod, _ done: @escaping ([UInt8]?) -> Void) {
        guard let url = loop.transport.link(to: peer)?.addresses.current else { return done(nil) }
        var request = PeerRequest(path: Self.path, method: method)
        request.headers = loop.transport.identity.headers()
        request.timeout = Self.timeout
        request.maxAnswerBytes = LoginTable.maxBytes
        loop.transport.client.ask(request, at: url) { result in
            if case .success(let answer) = result, answer.status == .ok { return done(answer.body) }
            let why = result.map { $0.status.code }
            self.loop.logger.debug(
                "failed to share logins with peer",
                metadata: ["peer": "\(peer)", "why": "\(why)"]
            )
            done(nil)
        }
    }

    // MARK: Serving

    /// Has the peers fetch this member's table, before its clients move to them.
    func handOver(_ done: @escaping () -> Void) {
        let all = peers
        var remaining = all.count
        if all.isEmpty { return done() }
        for peer in all {
            ask(peer, .POST) { _ in
                remaining -= 1
                if remaining == 0 { done() }
            }
        }
    }

    func answer(_ head: HTTPRequestHead, _ reply: @escaping (BufferedHTTPResponse) -> Void) {
        if let problem = loop.transport.identity.incompatibility(of: head.headers) {
            return reply(.error(.preconditionFailed, problem))
        }
        guard let sender = head.headers.first(name: "X-Server-From"),
            let peer = MemberID(hex: sender), loop.transport.link(to: peer) != nil
        else { return reply(.error(.forbidden, "the sender is not a member")) }
        switch head.method {
        case .GET:
            let body = loop.member.loginTable.bytes(at: WallClock.milliseconds())
            reply(
                BufferedHTTPResponse(.ok, ["Content-Type": "application/octet-stream"], body: body)
            )
        case .POST:
            fetch(from: peer) {
                reply(BufferedHTTPResponse($0 == nil ? .serviceUnavailable : .ok, [:]))
            }
        default: reply(.methodNotAllowed("GET, POST"))
        }
    }
}
