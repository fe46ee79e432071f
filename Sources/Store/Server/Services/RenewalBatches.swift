import Keyspace
import Member
import NIOCore
import NIOHTTP1

/// Forwards all renewals from one poll of the sockets to the leader in one request.
///
/// The request is a list of lease IDs, and the response a list of IDs with their TTLs, 0 for an
/// unknown lease. Each number has eight bytes. The leader leaves out a renewal that has to wait or
/// has failed, so that it holds up no other.
final class RenewalBatches {
    static let path = "/leases/batch"
    /// etcd and 0.5.0 take renewals only one by one.
    static let supportHeader = "X-Etcd-Member-Renewals"
    private static let maxRenewals = 1_024

    private typealias Renewal = (id: LeaseID, reply: (Int64?) -> Void)

    private let loop: MemberLoop
    private var gathered: [Renewal] = []

    init(loop: MemberLoop) {
        self.loop = loop
    }

    /// Whether another member leads, and takes batches.
    var isAvailable: Bool { leader != nil }

    private var leader: PeerLink? {
        loop.transport.link(to: loop.member.leader).flatMap { $0.acceptsRenewalBatches ? $0 : nil }
    }

    /// Calls back with the TTL, or with nil if the renewal must be sent again on its own.
    func renew(_ id: LeaseID, _ reply: @escaping (Int64?) -> Void) {
        if gathered.isEmpty { loop.eventLoop.assumeIsolated().execute { self.send() } }
        gathered.append((id, reply))
        if gathered.count == Self.maxRenewals { send() }
    }

    private func send() {
        let batch = exchange(&gathered, with: [])
        guard !batch.isEmpty, let leader, let url = leader.addresses.current else {
            return Self.answer(batch, from: [])
        }
        var ids = ByteBuffer()
        for renewal in batch { ids.writeInteger(renewal.id.rawValue) }
        let request = PeerRequest(
            path: Self.path,
            method: .POST,
            body: Array(buffer: ids),
            timeout: loop.requestTimeout,
            keepsConnection: true
        )
        loop.askLeader(request, at: url) { result in
            guard case .success(let response) = result else {
                leader.addresses.failed(url)
                return Self.answer(batch, from: [])
            }
            Self.answer(batch, from: response.status == .ok ? response.body : [])
        }
    }

    private static func answer(_ batch: [Renewal], from body: [UInt8]) {
        var rest = ByteBuffer(bytes: body)
        var ttls = [Int64: Int64](minimumCapacity: batch.count)
        while let (id, ttl) = rest.readMultipleIntegers(as: (Int64, Int64).self) { ttls[id] = ttl }
        for renewal in batch { renewal.reply(ttls[renewal.id.rawValue]) }
    }
}
