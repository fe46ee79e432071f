import ClusterModel
import Controller
import SeededRandom
import SimulationKit

/// The members' API as one operator process sees it: responses can be late, wrong or lost.
final class SimulatedMembers: Members, @unchecked Sendable {  // because one thread drives the world
    unowned let world: OperatorWorld
    let run: OperatorRun
    private var isReadOnly = false

    init(_ world: OperatorWorld, _ run: OperatorRun) {
        self.world = world
        self.run = run
    }

    /// Probes all members concurrently. Each responds at a different time, so the combined result
    /// may show a state that never existed.
    func look(at urls: [String]) async -> [MemberProbeResult] {
        if !isReadOnly { sendsChange("an unrestricted probe, which commits an entry") }
        var looks = urls.map { _ in MemberProbeResult(probe: Probe(.unknown)) }
        var silent: Set<UInt64> = []
        var denied: Set<UInt64> = []
        var passed = 0
        let moments = urls.indices.map { (after: world.responseDelay(), index: $0) }
        for (after, index) in moments.sorted(by: <) {
            await world.sleep(after - passed)
            passed = after
            looks[index] = look(at: urls[index])
            guard let id = world.listener(urls[index])?.replica?.id else { continue }
            let probe = looks[index].probe
            if probe.isWithinReach { silent.insert(id) }
            if probe.verdict == .denied || probe.rejectsOwnToken { denied.insert(id) }
        }
        run.denied = denied
        run.saidOwn = Set(looks.filter(\.probe.isServing).compactMap(\.probe.memberID))
        world.checker.notices(run.said)
        run.silent = looks.contains { $0.probe.isServing && !$0.probe.isLearner } ? [] : silent
        let leaders = looks.filter { $0.probe.leaderID == $0.probe.memberID }
        let list = (leaders + looks).lazy.compactMap(\.list).first
        let voters = list?.entries.filter { !$0.isLearner }.compactMap { $0.id.number }
        run.voters = Set(voters ?? [])
        return looks
    }

    func queryClientCertificates(
        at urls: [String],
        reconnect: ClientCertificateReports.Reconnect
    ) async -> [ClientCertificateReports.Report] {
        urls.map { url in
            guard look(at: url).probe.isServing, let process = world.listener(url) else {
                return .failed("no response")
            }
            return world.rotation.report(of: process, reconnect)
        }
    }

    func probeUnmanaged(_ urls: [String]) async -> [Probe] {
        if !urls.isEmpty { await world.delay() }
        let probes = urls.map { look(at: $0).probe }
        run.saidOthers = Set(probes.filter(\.isServing).compactMap(\.memberID))
        return probes
    }

    private func look(at url: String) -> MemberProbeResult {
        guard !run.isDead, let process = world.listener(url), process.replica != nil else {
            var probe = Probe(.unreachable, message: "connection refused")
            probe.isWithinReach = !run.isDead
            return MemberProbeResult(probe: probe)
        }
        if world.deaf.contains(process.data) {
            return MemberProbeResult(probe: Probe(.unreachable, message: "timed out"))
        }
        if process.isOnHungDisk, process.terminatedAt == nil, let replica = process.replica {
            var probe = Probe(.stalled, message: "its disk is stalled")
            replica.describe(in: &probe)
            return MemberProbeResult(probe: probe)
        }
        guard let replica = process.active, !process.isBusy(at: world.stage.now) else {
            var probe = Probe(.unreachable, message: "no answer")
            probe.isWithinReach = true
            return MemberProbeResult(probe: probe)
        }
        if let harmed = process.harmedProbe { return MemberProbeResult(probe: harmed) }
        var probe = Probe(.noLeader, message: "it knows no leader")
        let isServing =
            replica.isLearner
            ? replica.leader != 0 : world.confirms(replica)
        if isServing != world.lies.contains(process.data) {
            probe = Probe(world.alarms.isEmpty ? .serving : .servingWithAlarm)
        }
        let isDenied = !hasAccess(to: replica)
        if isDenied { probe = Probe(.denied, message: "authentication failed") }
        if isReadOnly, probe.isServing, let leader = world.leader(of: replica),
            (try? world.currentRevision(of: replica, following: leader)) == nil
        {
            return MemberProbeResult(probe: Probe(.unreachable, message: "timed out"))
        }
        replica.describe(in: &probe)
        process.describeVersions(in: &probe)
        world.site?.external?.describePosition(of: replica, in: &probe)
        probe.hasUsers = replica.story.auth.isEnabled
        if isDenied { return MemberProbeResult(probe: probe) }
        let used = world.longHistory ?? OperatorWorld.usualSize
        probe.dbSize = world.sizes[process.data] ?? used
        let isLarge = replica.isLearner && world.options.hasLargeLearners
        probe.dbSizeInUse = isLarge ? OperatorWorld.sizeOfLargeLearner : used
        if world.options.reclaimsSpace, !isLarge {
            // The index's limit stands for the quota. Some members have less, and get full.
            let limit = replica.id.isMultiple(of: 4) ? OperatorWorld.sizeNearQuota : 8 << 30
            probe.index = Probe.Index(bytes: used, historyBytes: used / 2, limit: limit)
            let isFull = world.sizes[process.data] != nil && !world.isCompacted
            probe.dbSizeInUse = isFull ? probe.dbSize : OperatorWorld.usualSize
        }
        world.site?.external?.databases?.describe(replica, in: &probe)
        if probe.verdict == .noLeader {
            return MemberProbeResult(probe: probe, leaderlessList: world.list(of: replica))
        }
        guard isServing, !replica.isLearner, let leader = world.leader(of: replica) else {
            return MemberProbeResult(probe: probe)
        }
        return MemberProbeResult(probe: probe, list: world.list(of: leader), alarms: world.alarms)
    }

    func list(from url: String) async throws(MemberError) -> MemberList {
        await world.delay()
        let replica = try voter(url)
        guard world.confirms(replica), let leader = world.leader(of: replica) else {
            throw MemberError(.notYet, "etcdserver: request timed out")
        }
        return world.list(of: leader)
    }

    func addLearner(
        peerURL: String,
        through url: String
    ) async throws(MemberError) -> EtcdMemberID {
        let id = try await mutate(url) { (leader) throws(MemberError) in
            let id = try world.addLearner(peerURL: peerURL, on: leader)
            world.checker.adds()
            return id
        }
        return EtcdMemberID(id)
    }

    func remove(_ id: EtcdMemberID, through url: String) async throws(MemberError) {
        try await mutate(url) { (leader) throws(MemberError) in
            let member = try world.memberToRemove(id, on: leader)
            world.checker.removes(member, from: leader, run)
            try world.commit(.remove(member.id), on: leader)
        }
    }

    func promote(_ id: EtcdMemberID, through url: String) async throws(MemberError) {
        try await mutate(url) { (leader) throws(MemberError) in
            try world.promote(id, on: leader)
        }
    }

    func moveLeader(to id: EtcdMemberID, from leader: String) async throws(MemberError) {
        try await mutate(leader) { (replica) throws(MemberError) in
            let next = try world.transferee(id, of: replica)
            if replica.isLeader { world.checker.deposes(replica, run) }
            world.transferLeadership(from: replica, to: next)
        }
    }

    func hash(
        at revision: Int64,
        of url: String,
        isUnmanaged: Bool
    ) async throws(MemberError) -> HashComparison.Answer {
        await world.delay()
        let replica = try voter(url)
        if let compacted = world.site?.external?.present.compacted, revision < compacted {
            throw MemberError(.refused, "mvcc: required revision has been compacted")
        }
        return try replica.hashAnswer(at: revision)
    }

    func currentRevision(of url: String) async throws(MemberError) -> Int64 {
        try await mutate(url, isAside: true, isRead: isReadOnly) { (leader) throws(MemberError) in
            if !isReadOnly { try world.commit(.nothing, on: leader) }
            return try world.currentRevision(of: voter(url), following: leader)
        }
    }

    func hasRevision(_ revision: Int64, at url: String) async throws(MemberError) -> Bool {
        revision >= world.compactRevisions[try voter(url).clusterID] ?? 0
    }

    func compact(to revision: Int64, through url: String) async throws(MemberError) {
        // Compaction runs in the background, regardless of what later reconciles decide.
        try await mutate(url, isAside: true) { leader throws(MemberError) in
            world.isCompacted = true
            world.compactRevisions[leader.clusterID] = revision
        }
    }

    /// The member is unresponsive while it defragments, even if the caller stops waiting.
    func defragment(_ url: String) async throws(MemberError) {
        sendsChange(#function)
        await world.delay()
        let replica = try voter(url)
        guard let process = world.listener(url) else { return }
        world.checker.defragments(replica, run)
        let time = world.stage.generator.within(10_000...4_000_000)
        process.busyUntil = world.stage.now + time
        let isOfUse = world.isCompacted
        world.stage.plan(in: time) { [world] in
            if isOfUse, process.replica != nil { world.sizes[process.data] = nil }
        }
        if world.losesAnswer { throw MemberError(.unclear, "the answer was lost") }
        await world.sleep(time)
        if run.isDead { throw MemberError(.unclear, "the operator is no more") }
    }

    func disarm(_ alarm: Alarm, through url: String) async throws(MemberError) {
        try await mutate(url) { (leader) throws(MemberError) in
            if alarm.kind == .corrupt, world.alarms.contains(alarm) {
                world.checker.disarmsCorrupt(leader.roster)
            }
            world.alarms.removeAll { $0 == alarm }
        }
    }

    func settle(through url: String) async throws(MemberError) {
        try await mutate(url, isAside: true) { (leader) throws(MemberError) in
            try world.commit(.nothing, on: leader)
        }
    }

    func setDowngrade(to version: String?, through url: String) async throws(MemberError) {
        try await mutate(url) { (leader) throws(MemberError) in
            try world.setDowngrade(to: version, on: leader)
            world.site?.world.history.observe(leader)
        }
    }

    func restrictToReads() { isReadOnly = true }

    func send(_ request: MaintenanceRequest, to voter: ExternalVoters.Voter, of clusterID: String)
        async throws(MemberError)
    {
        let databases = world.site?.external?.databases
        try await mutate(voter.url, isAside: true, isRead: databases != nil) {
            (leader) throws(MemberError) in
            let member = try self.voter(voter.url)
            guard EtcdMemberID(member.id) == voter.id,
                String(member.clusterID, radix: 16) == clusterID
            else { throw MemberError(.notYet, "another member responds") }
            try databases?.handle(request, at: member, leader, voter.url)
        }
        guard request == .defragment, let end = world.listener(voter.url)?.busyUntil else { return }
        await world.sleep(max(end - world.stage.now, 0))
    }

    func close() async {}

    // MARK: -

    func voter(_ url: String) throws(MemberError) -> Replica {
        guard !run.isDead, let process = world.listener(url), let replica = process.active,
            !world.deaf.contains(process.data), !process.isBusy(at: world.stage.now),
            process.harmedProbe == nil
        else { throw MemberError(.notYet, "connection refused") }
        return replica
    }

    private func sendsChange(_ request: String) {
        guard !run.isDead, let site = world.site, site.external != nil else { return }
        let sender = run.number > 0 ? "operator \(run.number)" : "a job"
        site.report(SiteChecker.onlyReads, "\(sender) sent \(request)")
    }

    /// Performs a request through the leader, whose outcome the caller may never learn.
    ///
    /// - Parameter isRead: An external etcd may get the request.
    func mutate<Result>(
        _ url: String,
        isAside: Bool = false,
        isRead: Bool = false,
        asOperator: Bool = true,
        request: String = #function,
        _ body: (Replica) throws(MemberError) -> Result
    ) async throws(MemberError) -> Result {
        if !isRead { sendsChange(request) }
        await world.delay()
        let replica = try voter(url)
        guard let leader = world.leader(of: replica), world.confirms(replica) else {
            throw MemberError(.notYet, "etcdserver: no leader")
        }
        guard !asOperator || hasAccess(to: leader) else {
            throw MemberError(.refused, "etcdserver: authentication failed")
        }
        if world.losesQuestion {
            throw MemberError(.unclear, "the question was lost")
        }
        if !isAside { world.checker.changes() }
        let result = try body(leader)
        if world.losesAnswer { throw MemberError(.unclear, "the answer was lost") }
        await world.delay()
        if run.isDead { throw MemberError(.unclear, "the operator is no more") }
        return result
    }
}

extension OperatorWorld {
    fileprivate func list(of replica: Replica) -> MemberList {
        replica.memberList { member in
            visitors.first { $0.url == member.url && !member.name.isEmpty }?.clientURL
                ?? processes.first { $0.peerURL == member.url }?.clientURL
        }
    }
}
