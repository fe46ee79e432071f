import AgentProtocol
import ClusterAPI
package import Controller
import KubernetesAPI
package import Planning
import Synchronization

extension PodRuntime {
    package func refresh() async throws(OperatorError) {
        guard let record = memory.withLock({ $0.record }) else { return }
        await withTaskGroup(of: Void.self) { group in
            group.addTask { await self.inspectWork(record) }
            for member in record.members {
                group.addTask { await self.inspect(member.name, in: record) }
            }
        }
        try await checkReportedEpochs(record)
    }

    /// Updates the member's entry from its objects and its agent.
    func inspect(_ name: String, in record: ClusterRecord) async {
        var evidence = MemberEvidence()
        let member = record.member(name)
        evidence.id = member?.id?.description
        evidence.isLaunched = member?.launched ?? false
        evidence.isHibernating = record.wantsNoPods
        evidence.isPaused = record.accepted.spec.paused
        evidence.createError = entry(of: name).createError
        if let id = evidence.id {
            let listed = context.annotations()[MetadataKey.lostMembers] ?? ""
            let ids = listed.lowercased().split { $0 == "," || $0.isWhitespace }
            evidence.isDeclaredLost = ids.contains { $0 == id }
        }
        do throws(OperatorError) {
            evidence.pod = try await findPod(of: name, record)
            evidence.claim = try await findClaim(of: name, record)
            if evidence.hasNoVolume, let node = records.nodes[name] {
                evidence.lastNode = try await read(.nodes, node, namespace: nil)
            }
        } catch {
            evidence.readError = error.description
        }
        evidence.isBackingOff = isBackingOff(evidence.pod)
        if let node = evidence.pod?.podNodeName { evidence.node = context.node(node) }
        if evidence.readError == nil, let pod = evidence.pod {
            do throws(OperatorError) {
                let agent = try connect(to: pod, of: name)
                let cursor = entry(of: name).cursor
                evidence.report = try await agent?.observe(record, exitsAfter: cursor)
            } catch {
                evidence.agentError = error.description
            }
        }
        // Here, because steps inspect a member and then send it an order.
        records.check(revision: evidence.report?.revision, of: "the agent of \(name)")
        let found = evidence
        let (now, wall) = (context.clocks.monotonicNow(), context.clocks.wallNow())
        memory.withLock { $0.members[name, default: Entry()].update(found, at: now, wall: wall) }
    }

    /// Nil if the Pod has no agent that could take orders.
    func connect(
        to pod: Object,
        of member: String
    ) throws(OperatorError) -> (any AgentConnection)? {
        guard !pod.isTerminating, !pod.hasPodEnded, let address = pod["status", "podIP"].stringValue
        else { return nil }
        guard let credentials = memory.withLock({ $0.secret?.credentials }) else {
            let cause = memory.withLock { $0.sharedError }
            throw cause ?? OperatorError(.state, "the agents' Secret has not been read yet")
        }
        let key = "\(pod.uid) \(address) \(credentials.hashValue)"
        let known = entry(of: member)
        if known.agentKey == key { return known.agent }
        let recipient = AgentRequest.Recipient(member: member, podUID: pod.uid)
        let hostName = "\(member).\(context.name.peerDomain)"
        let agent = context.connectAgent(recipient, address, hostName, credentials)
        memory.withLock { state in
            state.members[member, default: Entry()].agent = agent
            state.members[member]?.agentKey = key
        }
        return agent
    }

    package func takeExits(of member: String) async -> [MemberExit] {
        let exits = entry(of: member).exits
        memory.withLock { $0.members[member, default: Entry()].exits = [] }
        return exits
    }

    package func takeSlowSyncs(of member: String) async -> Int {
        let count = entry(of: member).slowSyncs
        memory.withLock { $0.members[member, default: Entry()].slowSyncs = 0 }
        return count
    }

    package func observe(_ member: String) async -> ProcessObservation { entry(of: member).process }

    /// `maintain` deletes such Pods.
    package func strays(besides members: [String]) async -> [String] { [] }

    // MARK: - Volumes

    package func observe(
        _ member: ClusterRecord.Member,
        in record: ClusterRecord,
        isRunning: Bool
    ) async -> VolumeObservation {
        entry(of: member.name).volume
    }

    /// Observes again, because steps use this to confirm what they were planned on.
    package func state(of member: String, in record: ClusterRecord) async -> DirectoryState {
        await inspect(member, in: record)
        return entry(of: member).volume.state
    }

    package func space(of record: ClusterRecord) async -> (own: DiskSpace?, others: [DiskSpace]) {
        var disks: [DiskSpace] = []
        for name in record.members.map(\.name) {
            guard let free = entry(of: name).evidence.report?.freeBytes else { continue }
            disks.append(DiskSpace(free: free, folder: location(of: name), members: [name]))
        }
        return (nil, disks)
    }

    package func walEnd(of member: String) async throws(OperatorError) -> WALEnd {
        try await send(.walEnd, to: member).required(\.walEnd)
    }

    package func isAuthenticationEnabled(in member: String) async throws(OperatorError) -> Bool {
        try await send(.isAuthenticationEnabled, to: member).required(\.flag)
    }
}

extension PodRuntime.Entry {
    fileprivate mutating func update(_ found: MemberEvidence, at now: Duration, wall: Timestamp) {
        evidence = found
        let isSilent = found.report == nil && found.pod?.isContainerRunning == true
        silentSince = isSilent ? (silentSince ?? now) : nil
        evidence.silentFor = now - (silentSince ?? now)
        fencedSince = found.isFenced ? (fencedSince ?? now) : nil
        evidence.fencedFor = now - (fencedSince ?? now)
        process = evidence.process(at: now)
        volume = evidence.volume(at: wall)
        guard let report = found.report else { return }
        // The first report has exits of runs that this operator did not see. Taking one for a
        // failed first start could restart a member that has voted with an empty volume.
        if let cursor {
            exits += report.memberExits(at: now)
            let before = cursor.agent == report.cursor.agent ? slowSyncTotal : 0
            slowSyncs += max(0, report.slowSyncs - before)
        }
        cursor = report.cursor
        slowSyncTotal = report.slowSyncs
    }
}
