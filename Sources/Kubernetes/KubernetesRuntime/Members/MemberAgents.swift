import AgentProtocol
import ClusterAPI
import ClusterModel
import Controller
import KubernetesAPI
import KubernetesModel
import Synchronization

/// Observes a cluster's members through their objects and agents, and sends commands to the agents.
final class MemberAgents: Sendable {
    typealias TraceResponse = Result<TraceReport, OperatorError>

    private let context: ClusterContext
    private let reader: ObjectReader
    private let records: ConfigMapRecords
    private let shared: SharedObjects
    private let volumes: VolumeWatch
    private let entries = Mutex<[String: MemberEntry]>([:])
    private let sequence = Atomic<UInt64>(0)

    init(_ context: ClusterContext, records: ConfigMapRecords, shared: SharedObjects) {
        self.context = context
        self.records = records
        self.shared = shared
        reader = ObjectReader(context: context)
        volumes = VolumeWatch(context, records: records)
    }

    subscript(member: String) -> MemberEntry { entries.withLock { $0[member] } ?? MemberEntry() }

    func update(_ member: String, _ change: @Sendable (inout MemberEntry) -> Void) {
        entries.withLock { change(&$0[member, default: MemberEntry()]) }
    }

    func forget(allBut names: Set<String>) {
        entries.withLock { all in all = all.filter { names.contains($0.key) } }
        records.forgetPods(allBut: names)
    }

    // MARK: - Observing

    /// Updates the member's entry from its objects and its agent.
    func inspect(_ name: String, in record: ClusterRecord) async {
        var evidence = await readObjects(of: name, in: record)
        if let node = evidence.pod?.nodeName { records.notePod(of: name, on: node) }
        if evidence.readError == nil, let pod = evidence.pod {
            do throws(OperatorError) {
                let agent = try connect(to: pod)
                evidence.report = try await agent?.observe(record, exitsAfter: self[name].cursor)
            } catch {
                evidence.agentError = error.description
                // An agent below the floor cannot decode the request.
                evidence.hasOldAgent = error.code == .usage
            }
        }
        // Check for a rollback here, because steps inspect a member and then send it a command.
        records.check(revision: evidence.report?.revision, of: "the agent of \(name)")
        let found = evidence
        let (now, wall) = (context.clocks.monotonicNow(), context.clocks.wallNow())
        update(name) { $0.update(found, at: now, wall: wall) }
    }

    private func readObjects(of name: String, in record: ClusterRecord) async -> MemberEvidence {
        var evidence = MemberEvidence()
        let member = record.member(name)
        evidence.name = name
        evidence.id = member?.id?.description
        evidence.isLaunched = member?.launched ?? false
        evidence.hasLeft =
            member?.departure.map { $0.unlistedAt != nil || member?.id == nil } == true
        evidence.isUnused = record.activity == .planned
        evidence.isHibernating = record.wantsNoPod(for: name)
        evidence.isPaused = record.accepted.spec.paused
        evidence.upkeepFailure = self[name].upkeepFailure
        evidence.rejection = self[name].rejection
        if let id = evidence.id {
            let listed = context.annotations()[MetadataKey.lostMembers] ?? ""
            let ids = listed.lowercased().split { $0 == "," || $0.isWhitespace }
            evidence.isDeclaredLost = ids.contains { $0 == id }
        }
        do throws(OperatorError) {
            evidence.pod = try await reader.pod(name, of: record)
            evidence.claim = try await reader.claim(of: name, record)
            evidence.whereabouts = await volumes.observe(name, claim: evidence.claim, in: record)
            if evidence.hasNoVolume, let node = records.nodes[name] {
                let found = try await context.api.read(.nodes, node, in: nil)
                evidence.lastNode = found.map { NodeView($0) }
                evidence.deletedNode = found == nil ? node : nil
            }
        } catch {
            evidence.readError = error.description
        }
        evidence.node = reader.cachedNode(of: evidence.pod)
        evidence.obstacle = await reader.obstacle(of: evidence.pod, on: evidence.claim, in: record)
        return evidence
    }

    /// Keyed by member. Pods without an agent are left out.
    func readTraces(from pods: [PodView]) async -> [String: TraceResponse] {
        await query(pods) { agent throws(OperatorError) in try await agent.trace() }
    }

    func readTraceSummaries(
        from pods: [PodView]
    ) async -> [String: Result<TraceSummary, OperatorError>] {
        await query(pods) { agent throws(OperatorError) in try await agent.traceSummary() }
    }

    private func query<Reply: Sendable>(
        _ pods: [PodView],
        _ request: @escaping @Sendable (any AgentConnection) async throws(OperatorError) -> Reply
    ) async -> [String: Result<Reply, OperatorError>] {
        await withTaskGroup(of: (String, Result<Reply, OperatorError>?).self) { group in
            for pod in pods {
                group.addTask {
                    do throws(OperatorError) {
                        guard let agent = try self.connect(to: pod) else { return (pod.name, nil) }
                        return (pod.name, .success(try await request(agent)))
                    } catch {
                        return (pod.name, .failure(error))
                    }
                }
            }
            var responses: [String: Result<Reply, OperatorError>] = [:]
            for await (name, response) in group { responses[name] = response }
            return responses
        }
    }

    /// Nil if the Pod has no agent that could take commands.
    private func connect(to pod: PodView) throws(OperatorError) -> (any AgentConnection)? {
        guard !pod.isTerminating, !pod.hasEnded, let address = pod.address else { return nil }
        guard let credentials = shared.secret?.credentials else {
            throw shared.failure
                ?? OperatorError(.state, "the agents' Secret has not been read yet")
        }
        let key = "\(pod.uid) \(address) \(credentials.hashValue)"
        let known = self[pod.name]
        if known.agentKey == key { return known.agent }
        let recipient = AgentRequest.Recipient(member: pod.name, podUID: pod.uid)
        let hostName = "\(pod.name).\(context.name.peerDomain)"
        let agent = context.connectAgent(recipient, address, hostName, credentials)
        update(pod.name) { entry in
            entry.agent = agent
            entry.agentKey = key
        }
        return agent
    }

    // MARK: - Commands

    var hasSentOrders: Bool { sequence.load(ordering: .sequentiallyConsistent) > 0 }

    /// Sends a command to an agent that responded when it was last observed.
    func send(_ order: MemberCommand, to member: String, uid: String) async throws(OperatorError)
        -> AgentCommandResult
    {
        if let why = records.rollback { throw records.rollbackError(why) }
        let known = self[member]
        guard known.evidence.report != nil, let agent = known.agent else {
            throw OperatorError(.control, "cannot reach \(member): \(known.absence.message)")
        }
        let number = sequence.add(1, ordering: .sequentiallyConsistent).newValue
        var serial = MemberCommand.Serial(epoch: records.epoch, sequence: number)
        serial.revision = records.revisions?.latest
        return try await agent.send(order, uid: uid, serial: serial)
    }
}
