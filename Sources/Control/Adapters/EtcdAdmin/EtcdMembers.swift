package import ClusterModel
package import Controller
import Essentials
package import EtcdClient
import EtcdProto
package import NIOCore
import Synchronization
import TLS

/// Implements `Members` over etcd's gRPC API.
package final class EtcdMembers: Members {
    let group: any EventLoopGroup
    let access: ClusterAccess
    private let clients = Mutex<[String: EtcdClient]>([:])
    /// Clients for unmanaged members. Anything could be listening at their URLs, so these clients
    /// never send the operator's password.
    private let anonymousClients = Mutex<[String: EtcdClient]>([:])
    private let ports: PortChecks
    private let retriesNextLook: Atomic<Bool>
    private let checksWrites: Bool
    private let onlyReads = Atomic(false)
    /// When a write through each member last committed, by URL.
    private let lastWrites = Mutex<[String: NIODeadline]>([:])
    /// Defragmentation and compaction take time proportional to the database size.
    static let longTimeout = TimeAmount.minutes(10)

    /// - Parameter retriesFirstLook: Repeats the first probes for a while if they time out.
    /// - Parameter checksWrites: A member counts as serving only if a recent write through it
    ///   committed.
    package init(
        group: any EventLoopGroup,
        access: ClusterAccess = ClusterAccess(),
        retriesFirstLook: Bool = false,
        checksWrites: Bool = false
    ) {
        self.checksWrites = checksWrites
        retriesNextLook = Atomic(retriesFirstLook)
        self.group = group
        self.access = access
        ports = PortChecks(group: group, knownAddress: access.knownAddress)
    }

    package var auth: any AuthRequests { EtcdAuth(self) }

    package func restrictToReads() { onlyReads.store(true, ordering: .relaxed) }

    private var isReadOnly: Bool { onlyReads.load(ordering: .relaxed) }

    /// The URLs that have a cached client.
    package var held: [String] { clients.withLock { $0.keys.sorted() } }

    /// Each reconcile passes all running members, so clients for any other URL are closed.
    package func look(at urls: [String]) async -> [MemberProbeResult] {
        let isPatient = retriesNextLook.exchange(false, ordering: .relaxed)
        return isPatient ? await lookPatiently(at: urls) : await lookOnce(at: urls)
    }

    private func lookOnce(at urls: [String]) async -> [MemberProbeResult] {
        await close { !urls.contains($0) }
        let probes = urls.map { url in
            MemberProbe(client: client(url), checksWrites: isWriteDue(url), isReadOnly: isReadOnly)
            {
                [ports] in
                await ports.isWithinReach(url)
            }
        }
        var looks = await probes.concurrentMap { await $0.look() }
        lastWrites.withLock { last in
            last = last.filter { urls.contains($0.key) }
            for (index, url) in urls.enumerated() where probes[index].checksWrites {
                last[url] = looks[index].probe.isServing ? .now() : nil
            }
        }
        let voter = looks.firstIndex { $0.probe.isServing && !$0.probe.isLearner }
        guard let voter else { return looks }
        for index in probes.indices where looks[index].probe.needsTokenFromVoter {
            looks[index] = await probes[index].look(loggingInThrough: probes[voter].client)
        }
        return looks
    }

    private func isWriteDue(_ url: String) -> Bool {
        checksWrites && !isReadOnly
            && lastWrites.withLock { $0[url].map { $0 + .seconds(4) < .now() } ?? true }
    }

    /// Retries probes that time out. The first probes also connect and log in, which can exceed
    /// their timeout on a busy machine.
    package func lookPatiently(at urls: [String]) async -> [MemberProbeResult] {
        let due = NIODeadline.now() + EtcdClient.passwordTimeout
        var retries = 2
        while true {
            let looks = await lookOnce(at: urls)
            let messages = looks.map(\.probe.message)
            // Keep retrying a slow login, which shows that the member is alive. Other timeouts may
            // mean a dead member, and get only two retries.
            if !messages.contains(where: { $0.hasSuffix(EtcdClientError.slowLogin) }) {
                let timedOut = messages.contains {
                    $0.contains("deadline exceeded") || $0.contains(TLSError.timeoutWords)
                }
                guard timedOut, retries > 0 else { return looks }
                retries -= 1
            }
            guard .now() < due, (try? await Task.sleep(for: .milliseconds(200))) != nil else {
                return looks
            }
        }
    }

    package func probeUnmanaged(_ urls: [String]) async -> [Probe] {
        let gone = anonymousClients.withLock { clients in
            let gone = clients.filter { !urls.contains($0.key) }.values
            clients = clients.filter { urls.contains($0.key) }
            return gone
        }
        for client in gone { await client.close() }
        let probes = urls.map { MemberProbe(client: anonymousClient($0)) { false } }
        return await probes.concurrentMap { await $0.unmanagedStatus() }
    }

    package func list(from url: String) async throws(MemberError) -> MemberList {
        let reader: MemberID?
        let answer: MemberListResponse
        do throws(EtcdClientError) {
            // Before 3.5, MemberList returns the member's local view. A linearizable read on the
            // same connection first brings that view up to date.
            do throws(EtcdClientError) {
                reader = try await client(url).health()
            } catch  where "\(error.status)".contains("corrupt") {
                // The CORRUPT alarm rejects reads, but only after a quorum has confirmed them.
                reader = nil
            }
            answer = try await client(url).memberList(linearizable: true)
        } catch {
            throw MemberError(error)
        }
        guard reader == nil || reader?.rawValue == answer.header.memberID else {
            throw MemberError(.notYet, "two different members respond at \(url)")
        }
        return MemberList(answer)
    }

    package func addLearner(
        peerURL: String,
        through url: String
    ) async throws(MemberError) -> EtcdMemberID {
        let answer = try await sending {
            try await client(url).memberAddLearner(peerURLs: [peerURL])
        }
        return EtcdMemberID(answer.member.id)
    }

    package func remove(_ id: EtcdMemberID, through url: String) async throws(MemberError) {
        try await sending { try await client(url).memberRemove(EtcdMembers.number(id)) }
    }

    package func promote(_ id: EtcdMemberID, through url: String) async throws(MemberError) {
        try await sending { try await client(url).memberPromote(EtcdMembers.number(id)) }
    }

    package func moveLeader(to id: EtcdMemberID, from leader: String) async throws(MemberError) {
        try await sending { try await client(leader).moveLeader(to: EtcdMembers.number(id)) }
    }

    package func hash(
        at revision: Int64,
        of url: String,
        isUnmanaged: Bool
    ) async throws(MemberError) -> HashComparison.Answer {
        let client = isUnmanaged ? anonymousClient(url) : client(url)
        return try await sending {
            let status = try await client.status()
            // Hashing reads the whole database and reports no progress, so allow for 16 MiB/s.
            let timeout = TimeAmount.seconds(60 + min(max(status.dbSize >> 24, 0), 3600))
            // An idle cluster may be compacted at its newest revision. Requested by number, that
            // revision is gone (older etcd), or gets the hash cached at the compaction, which a
            // member that started later lacks. Revision 0 is the newest and is always computed.
            if status.header.revision == revision {
                let newest = try await client.hashKV(revision: 0, timeout: timeout)
                if newest.header.revision == revision { return .init(newest) }
            }
            return .init(try await client.hashKV(revision: revision, timeout: timeout))
        }
    }

    package func currentRevision(of url: String) async throws(MemberError) -> Int64 {
        // A linearizable read would also work, but the CORRUPT alarm rejects it.
        if isReadOnly {
            try await sending { try await client(url).health() }
        } else {
            try await settle(through: url)
        }
        return try await sending { try await client(url).status().header.revision }
    }

    package func hasRevision(_ revision: Int64, at url: String) async throws(MemberError) -> Bool {
        var request = RangeRequest()
        request.key = Data([0])
        (request.revision, request.countOnly, request.serializable) = (revision, true, true)
        do throws(MemberError) {
            try await sending { try await client(url).range(request) }
            return true
        } catch {
            guard error.kind == .alreadyDone else { throw error }
            return false
        }
    }

    package func compact(to revision: Int64, through url: String) async throws(MemberError) {
        var request = CompactionRequest()
        request.revision = revision
        request.physical = true
        try await sending {
            try await client(url).compact(request, timeout: EtcdMembers.longTimeout)
        }
    }

    package func defragment(_ url: String) async throws(MemberError) {
        try await sending { try await client(url).defragment(timeout: EtcdMembers.longTimeout) }
    }

    package func disarm(_ alarm: Alarm, through url: String) async throws(MemberError) {
        var request = AlarmRequest()
        request.action = .deactivate
        request.memberID = alarm.memberID.number ?? 0
        request.alarm =
            switch alarm.kind {
            case .noSpace: .nospace
            case .corrupt: .corrupt
            }
        try await sending { try await client(url).alarm(request) }
    }

    package func setDowngrade(to version: String?, through url: String) async throws(MemberError) {
        var request = DowngradeRequest()
        request.action = version == nil ? .cancel : .enable
        request.version = version ?? ""
        try await sending {
            // etcd validates the version before it enables the downgrade.
            let _: DowngradeResponse = try await client(url).call("Maintenance/Downgrade", request)
        }
    }

    /// Unlike other queries, listing alarms goes through the Raft log.
    package func settle(through url: String) async throws(MemberError) {
        var request = AlarmRequest()
        request.action = .get
        try await sending { try await client(url).alarm(request) }
    }

    package func close() async {
        await close { _ in true }
        _ = await probeUnmanaged([])
    }

    /// A separate client for long-running streams.
    package func streamer(of url: String) -> EtcdClient {
        access.streamingClient(of: url, group: group)
    }

    /// A separate client that `restrictToReads` does not affect.
    package func writer(of url: String) -> EtcdClient { access.client(of: url, group: group) }

    private func close(where isGone: (String) -> Bool) async {
        let gone = clients.withLock { clients in
            let gone = clients.filter { isGone($0.key) }
            for url in gone.keys { clients[url] = nil }
            return gone.values
        }
        for client in gone { await client.close() }
        ports.forget(where: isGone)
    }

    private func anonymousClient(_ url: String) -> EtcdClient {
        anonymousClients.withLock { clients in
            let client = clients[url] ?? access.anonymous.client(of: url, group: group)
            if isReadOnly { client.restrictToReads() }
            clients[url] = client
            return client
        }
    }

    func client(_ url: String) -> EtcdClient {
        clients.withLock { clients in
            let client = clients[url] ?? access.client(of: url, group: group)
            if isReadOnly { client.restrictToReads() }
            clients[url] = client
            return client
        }
    }

    /// IDs are always valid, because they come from etcd's responses or are computed by the
    /// operator.
    static func number(_ id: EtcdMemberID) -> MemberID {
        guard let number = id.number else { fatalError("\(id) is not a member ID") }
        return MemberID(rawValue: number)
    }
}

extension HashComparison.Answer {
    fileprivate init(_ answer: HashKVResponse) {
        self.init(hash: answer.hash, compactRevision: answer.compactRevision)
    }
}

extension MemberError {
    /// Classifies by message, since etcd's error messages are part of its API.
    init(_ error: EtcdClientError) {
        self.init(MemberError.kind(of: "\(error.status)"), error.description)
    }

    package static func kind(of text: String) -> Kind {
        let kinds: [(Kind, [String])] = [
            (.notFound, ["member not found"]),
            (
                .notYet,
                [
                    "in sync with leader", "unhealthy cluster", "too many learner",
                    "not enough started members", "no leader", "leader changed",
                    "not supported for learner", "bad leader transferee",
                    // The list or the leader changed since they were read.
                    "Peer URLs already exist", "not leader", "too many requests",
                    "required revision is a future revision",
                    // The cluster version follows the members' after a few seconds.
                    "invalid downgrade target version",
                ]
            ),
            (
                .alreadyDone,
                [
                    "required revision has been compacted", "can only promote a learner member",
                    "role name already exists", "user name already exists",
                    "downgrade job in progress", "no inflight downgrade job",
                ]
            ),
            (.unclear, ["timed out", "deadline exceeded", "Unavailable", "Canceled"]),
        ]
        return kinds.first { $0.1.contains { text.contains($0) } }?.0 ?? .refused
    }
}

extension MemberList {
    init(_ answer: MemberListResponse) {
        self.init(
            clusterID: "\(ClusterID(rawValue: answer.header.clusterID))",
            entries: answer.members.map { member in
                Entry(
                    id: EtcdMemberID(member.id),
                    name: member.name,
                    isLearner: member.isLearner,
                    peerURLs: member.peerUrls,
                    clientURLs: member.clientUrls
                )
            }
        )
    }
}

/// Sends a request to a member, and converts its error.
@discardableResult
func sending<Value>(_ request: () async throws -> Value) async throws(MemberError) -> Value {
    do {
        return try await request()
    } catch let error as EtcdClientError {
        throw MemberError(error)
    } catch {
        throw MemberError(.unclear, "\(error)")
    }
}
