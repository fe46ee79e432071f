import ClusterModel
import Controller
import OperatorSimulator
import SimulationKit

/// One operator's connection to the members' etcd API.
struct MembersPort: Members {
    let process: OperatorProcess

    private var world: KubernetesWorld { process.world }

    // MARK: - Reads

    func look(at urls: [String]) async -> [MemberProbeResult] {
        await process.delay()
        return urls.map { examine($0) }
    }

    func queryClientCertificates(
        at urls: [String],
        reconnect: ClientCertificateReports.Reconnect
    ) async -> [ClientCertificateReports.Report] { urls.map { _ in .unsupported } }

    func probeUnmanaged(_ urls: [String]) async -> [Probe] { urls.map { examine($0).probe } }

    private func examine(_ url: String) -> MemberProbeResult {
        if let harmed = listener(url)?.harmedProbe { return MemberProbeResult(probe: harmed) }
        guard let member = reachable(url) else {
            return MemberProbeResult(probe: Probe(.unreachable, message: "no response"))
        }
        let leader = world.leader(ofServingVoter: member)
        let isServing = member.isLearner ? member.leader != 0 : leader != nil
        var probe = isServing ? Probe(.serving) : Probe(.noLeader, message: "it has no leader")
        member.describe(in: &probe)
        guard isServing else {
            return MemberProbeResult(probe: probe, leaderlessList: listing(member))
        }
        return MemberProbeResult(probe: probe, list: leader.map { listing($0) })
    }

    func list(from url: String) async throws(MemberError) -> MemberList {
        await process.delay()
        return listing(try leader(behind: url))
    }

    func hash(
        at revision: Int64,
        of url: String,
        isUnmanaged: Bool
    ) async throws(MemberError) -> HashComparison.Answer {
        await process.delay()
        return try connect(to: url).hashAnswer(at: revision)
    }

    // MARK: - Mutations

    func addLearner(
        peerURL: String,
        through url: String
    ) async throws(MemberError) -> EtcdMemberID {
        let leader = try await begin("add \(peerURL)", through: url)
        let id = try world.addLearner(peerURL: peerURL, on: leader)
        try respond()
        return EtcdMemberID(id)
    }

    func remove(_ id: EtcdMemberID, through url: String) async throws(MemberError) {
        let leader = try await begin("remove \(id)", through: url)
        let member = try world.memberToRemove(id, on: leader)
        world.checker.operatorRemoves(member, from: leader.roster)
        try world.commit(.remove(member.id), on: leader)
        try respond()
    }

    func promote(_ id: EtcdMemberID, through url: String) async throws(MemberError) {
        let leader = try await begin("promote \(id)", through: url)
        try world.promote(id, on: leader)
        try respond()
    }

    func moveLeader(to id: EtcdMemberID, from url: String) async throws(MemberError) {
        let leader = try await begin("transfer leadership to \(id)", through: url)
        let next = try world.transferee(id, of: leader)
        world.transferLeadership(from: leader, to: next)
        try respond()
    }

    func settle(through url: String) async throws(MemberError) {
        let leader = try await begin("commit an empty entry", through: url)
        try world.commit(.nothing, on: leader)
        try respond()
    }

    func currentRevision(of url: String) async throws(MemberError) -> Int64 {
        try await settle(through: url)
        return try world.currentRevision(of: connect(to: url), following: leader(behind: url))
    }

    // These members raise no alarm, and their databases never fragment.

    func hasRevision(_ revision: Int64, at url: String) async throws(MemberError) -> Bool { true }

    func compact(to revision: Int64, through url: String) async throws(MemberError) {
        throw MemberError(.refused, "compaction is not simulated")
    }

    func defragment(_ url: String) async throws(MemberError) {
        throw MemberError(.refused, "defragmentation is not simulated")
    }

    func disarm(_ alarm: Alarm, through url: String) async throws(MemberError) {
        throw MemberError(.refused, "alarms are not simulated")
    }

    func restrictToReads() {}

    func send(_ request: MaintenanceRequest, to voter: ExternalVoters.Voter, of clusterID: String)
        async throws(MemberError)
    {
        throw MemberError(.refused, "no external etcd is expected here")
    }

    func close() async {}

    // MARK: - Connections

    private func listener(_ url: String) -> SimulatedProcess? {
        guard !process.isDead, let found = world.processes.first(where: { $0.clientURL == url }),
            !world.isBehindPartition(found.data), !world.isHung(found.data)
        else { return nil }
        return found
    }

    private func reachable(_ url: String) -> Replica? {
        listener(url).flatMap { $0.harmedProbe == nil ? $0.replica : nil }
    }

    private func connect(to url: String) throws(MemberError) -> Replica {
        guard let member = reachable(url) else { throw MemberError(.notYet, "no response") }
        return member
    }

    private func leader(behind url: String) throws(MemberError) -> Replica {
        let member = try connect(to: url)
        guard let found = world.leader(ofServingVoter: member) else {
            throw MemberError(.notYet, "etcdserver: no leader")
        }
        return found
    }

    /// Returns the leader once a mutation has reached it.
    private func begin(_ request: String, through url: String) async throws(MemberError) -> Replica
    {
        await process.delayMutation()
        let found = try leader(behind: url)
        world.note(.message, "\(process.name) asks etcd to \(request)")
        return found
    }

    private func respond() throws(MemberError) {
        if world.strikes(.lostAnswer) { throw MemberError(.unclear, "the response was lost") }
    }

    private func listing(_ member: Replica) -> MemberList {
        member.memberList { (entry: SimulatedMembership.Member) -> String? in
            entry.name.isEmpty ? nil : "\(entry.url.dropLast(4))2379"
        }
    }
}

/// The operator is assumed to be logged in, except when it tests a password.
extension MembersPort: AuthRequests, UserRequests {
    var auth: any AuthRequests { self }

    private func users(at url: String) async throws(MemberError) -> AuthState {
        await process.delay()
        return try leader(behind: url).story.auth
    }

    func requiresAuthentication(at urls: [String]) async -> Bool? {
        urls.lazy.compactMap { listener($0)?.replica }.first?.story.auth.isEnabled ?? false
    }

    func logIn(as account: Account, at url: String) async throws(MemberError) -> Login {
        let state = try await users(at: url)
        guard state.isEnabled else { return .notRequired }
        return state.isRoot(world.aliased(account)) ? .root : .rejected
    }

    func administer(
        _ change: AuthChange,
        as admin: Account?,
        through url: String
    ) async throws(MemberError) {
        let leader = try await begin("change the root users", through: url)
        try world.changeUsers(on: leader) { state throws(MemberError) in
            try state.administer(change, as: admin, alias: world.aliased)
        }
        world.checker.access.usersChanged(to: leader.story.auth)
        try respond()
    }

    func authRevision(at url: String) async throws(MemberError) -> UInt64? {
        try await users(at: url).revision
    }

    func managedUsers(at url: String) async throws(MemberError) -> [String] {
        try await users(at: url).managedUsers
    }

    func observe(
        user: String,
        password: String?,
        at url: String
    ) async throws(MemberError) -> UserObservation {
        let account = password.map { world.aliased(Account(name: user, password: $0)) }
        return try await users(at: url).observe(user: user, loggingInAs: account)
    }

    func perform(_ change: UserChange, on user: Account, at url: String) async throws(MemberError) {
        let leader = try await begin("\(change) for \(user.name)", through: url)
        try world.changeUsers(on: leader) { state throws(MemberError) in
            try state.apply(change, to: world.aliased(user))
        }
        if process.isDeposed {
            // etcd cannot fence a paused operator's request. Its successor must undo it.
            world.checker.access.usersChanged(to: leader.story.auth)
        } else {
            world.checker.access.operatorChanged(user.name, by: change, to: leader.story.auth)
        }
        try respond()
    }

    /// No user has keys in this world.
    func measure(_ tally: UsageTally, at url: String) async throws(MemberError) -> UsageTally {
        tally
    }

    func setDowngrade(to _: String?, through _: String) async throws(MemberError) {
        fatalError("downgrades are not simulated on Kubernetes")
    }
}
