import EtcdProto
import GRPC
import Keyspace
import Member
import NIOCore
import NIOHTTP1

/// Tracks which peers apply auth entries. Older etcd-member releases skip them and check no
/// permissions, so their data would diverge. They announce the same etcd version, so they are
/// recognized by the headers of their Raft requests.
final class PeerAuthSupport {
    static let header = "X-Etcd-Member-Auth"

    private let loop: MemberLoop
    /// As of each peer's latest request. A peer that restarts opens new streams.
    private var isSupported: [MemberID: Bool] = [:]

    /// How long to wait for a peer that has not connected since this process started.
    private static let timeout = TimeAmount.seconds(2)

    init(loop: MemberLoop) {
        self.loop = loop
    }

    /// Upstream etcd sends the user agent of Go's HTTP client; etcd-member sends none.
    static func isAnnounced(in headers: HTTPHeaders) -> Bool {
        headers.contains(name: header)
            || headers.first(name: "User-Agent")?.hasPrefix("Go-http-client") == true
    }

    func note(_ headers: HTTPHeaders, from peer: MemberID) {
        isSupported[peer] = Self.isAnnounced(in: headers)
    }

    /// Calls back with the reason why users, roles and the enabled flag must not change now.
    func check(_ done: @escaping (EtcdError?) -> Void) {
        check(until: .now() + Self.timeout, done)
    }

    private func check(until deadline: NIODeadline, _ done: @escaping (EtcdError?) -> Void) {
        guard !loop.isStopped else { return done(.stopped) }
        let member = loop.member
        let peers = member.membership.members.filter { $0.id != member.memberID }
        if let old = peers.first(where: { isSupported[$0.id] == false }) {
            let reason = "runs an etcd-member release without authentication; upgrade it first"
            return done(Self.refusal(old, reason))
        }
        // Enabling passed this check, and a member without client URLs has never started.
        guard !member.keyspace.auth.isEnabled,
            let unknown = peers.first(where: { isSupported[$0.id] == nil && !$0.clientURLs.isEmpty }
            )
        else { return done(nil) }
        guard NIODeadline.now() < deadline else {
            let reason = "is unreachable and may not support authentication; start or remove it"
            return done(Self.refusal(unknown, reason))
        }
        loop.eventLoop.assumeIsolated().scheduleTask(in: .milliseconds(50)) {
            self.check(until: deadline, done)
        }
    }

    private static func refusal(_ peer: MemberInfo, _ reason: String) -> EtcdError {
        EtcdError(
            code: GRPCCode.failedPrecondition.rawValue,
            message: "etcdserver: cannot change authentication: member \(peer.id) \(reason)"
        )
    }
}
