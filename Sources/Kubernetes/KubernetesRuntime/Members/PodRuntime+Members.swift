import AgentProtocol
package import ClusterAPI
package import Controller
import KubernetesAPI
import KubernetesModel
package import Planning
import Synchronization

extension PodRuntime {
    // MARK: - Addresses

    package func place(
        members count: Int,
        in network: ClusterSpec.Network,
        uid: String
    ) async throws(OperatorError) -> [ClusterRecord.Slot] {
        (0..<count).map { slot(ordinal: $0) }
    }

    package func confirmPlacement(
        of record: ClusterRecord
    ) async throws(OperatorError) -> [ClusterRecord.Slot] {
        record.slots
    }

    /// Nothing to check: a host name belongs to one member.
    package func checkFree(_ slots: [ClusterRecord.Slot], uid: String) async throws(OperatorError) {
    }

    package func placeNewMember(
        of record: ClusterRecord,
        in network: ClusterSpec.Network
    ) async throws(OperatorError) -> ClusterRecord.Slot {
        slot(ordinal: record.nextOrdinal)
    }

    private func slot(ordinal: Int) -> ClusterRecord.Slot {
        let name = context.name
        return ClusterRecord.Slot(member: "\(name.name)-\(ordinal)", domain: name.peerDomain)
    }

    /// Host names are never shared between clusters, so this only notes the record.
    package func reserve(_ record: ClusterRecord) async {
        self.record.withLock { $0 = record }
    }

    package func release(uid: String) async {}

    // MARK: - Starting and stopping

    package func provide(for member: ClusterRecord.Member) async throws(OperatorError) -> String? {
        let record = try currentRecord()
        let name = member.name
        let known = agents[name]
        guard let report = known.evidence.report, let pod = known.evidence.pod,
            let node = pod.nodeName
        else { return "\(name): \(known.absence.message)" }
        var state = objectState(of: record)
        // The worker has not saved a joining member's configuration yet.
        state.record.update(name) { $0 = member }
        state.members[name] = ObjectState.Member(pod: pod, claim: known.evidence.claim)
        let replacement = planObjects(state, for: .start(member: name))
        if !replacement.isEmpty {
            try await applier.apply(replacement, for: .start(member: name)).check()
            return "the Pod of \(name) is being recreated with the new template"
        }
        guard member.launched || report.isNameResolved else {
            let wait = "\(member.slot.address) does not resolve to its Pod yet"
            guard let cause = shared.failure else { return wait }
            return "\(wait); \(cause)"
        }
        // Fencing depends on knowing where the member may be running.
        if records.nodes[name] != node {
            var nodes = records.nodes.filter { record.member($0.key) != nil }
            nodes[name] = node
            try await records.saveNodes(nodes)
        }
        return nil
    }

    package func admitDisruption(
        of member: String,
        relyingOn others: [String]
    ) async throws(OperatorError) -> String? {
        try await evictions.admitDisruption(of: member, relyingOn: others, in: currentRecord()) {
            agents[$0].evidence.pod?.isTerminating == true
        }
    }

    /// The agent runs the binary of its own Pod, which `provide` has checked.
    package func start(
        _ member: ClusterRecord.Member,
        binary: String,
        arguments: [String],
        as state: InitialState
    ) async throws(OperatorError) -> String {
        let name = member.name
        let files = try certificateArguments(of: member)
        let result = try await send(.start(arguments: arguments + files, state: state), to: name)
        return "\(result.process ?? "a process") in Pod \(name)"
    }

    package func stop(
        _ member: String,
        gracePeriod: Duration
    ) async throws(OperatorError) -> String? {
        let evidence = agents[member].evidence
        if evidence.report == nil, evidence.readError == nil {
            // Kubernetes itself stops a Pod that was deleted.
            guard let pod = evidence.pod, pod.container.hasStarted, !pod.isTerminating,
                !evidence.isFenced
            else { return nil }
        }
        // An unusable agent starts nothing, and must not write to files of another user.
        if evidence.isIdle, evidence.isAgentUnusable { return nil }
        return try await send(.stop(gracePeriod: gracePeriod), to: member).process
    }

    // MARK: - Volumes

    package var location: String { "namespace \(namespace)" }

    package func location(of member: String) -> String {
        guard let record = record.withLock({ $0 }) else { return "the PVC of \(member)" }
        if record.isEphemeral { return "Pod \(member)" }
        return "PVC \(ClusterObjects(record, owner: context.owner).claimName(of: member))"
    }

    /// `leftovers` has reported any earlier cluster's PVC.
    package func predecessors(of cluster: EtcdCluster) async throws(OperatorError) -> [String]? {
        nil
    }

    package func initialize(uid: String) async throws(OperatorError) {}

    package func missingDisks(of spec: ClusterSpec) async -> [String] { [] }

    package func stamp(_ member: String, in record: ClusterRecord) async throws(OperatorError) {
        try await send(.stamp(record: record), to: member)
    }

    /// Skips unreachable members; `maintain` catches up when they return.
    package func updateCopies(of record: ClusterRecord) async -> [OperatorError] {
        self.record.withLock { $0 = record }
        var errors: [OperatorError] = []
        for name in record.members.map(\.name) {
            let known = agents[name]
            guard known.evidence.report?.volume.state == .intact, known.copy != record else {
                continue
            }
            do throws(OperatorError) {
                try await send(.updateCopy(record: record), to: name)
                agents.update(name) { $0.copy = record }
            } catch {
                errors.append(error)
            }
        }
        return errors
    }

    package func checkUnused(_ member: String) async throws(OperatorError) {
        if agents[member].evidence.isFenced { return }
        try await send(.checkUnused, to: member)
    }

    /// Trashing only labels a PVC, so this has to protect only a recovery's reads.
    package func checkMovable(_ member: String) async throws(OperatorError) {
        guard try currentRecord().activity.recovery != nil else { return }
        // The planner stops only running members. The agent of one that has crashed would restart
        // it if the operator went away during the recovery.
        try await send(.stop(gracePeriod: .seconds(10)), to: member)
        try await send(.checkUnused, to: member)
    }

    package func markDamaged(_ member: String, because reason: String) async throws(OperatorError) {
        try await send(.markDamaged(reason: reason), to: member)
    }

    package func moveToTrash(
        _ member: String,
        in record: ClusterRecord
    ) async throws(OperatorError) -> String? {
        // Its PVC is not the operator's.
        if record.member(member)?.adopted != nil { return nil }
        var state = objectState(of: record)
        state.members[member] = try await readObjects(of: member, in: record)
        try await applier.pursue(.trash(member: member), in: state).check()
        guard let claim = state.members[member]?.claim, !claim.isTerminating, !claim.isEphemeral
        else { return nil }
        return "PVC \(claim.name) with the label \(MetadataKey.trash)=true"
    }

    package func expiredTrash(of record: ClusterRecord) async -> [DiskSpace.Trash] {
        trash.expired(of: record)
    }

    package func purge(_ trash: String) async throws(OperatorError) {
        try await self.trash.purge(trash, of: currentRecord())
    }

    package func clusterVersion(in member: String) async throws(OperatorError) -> EtcdVersion? {
        let result = try await send(.clusterVersion, to: member)
        return result.version.flatMap { EtcdVersion($0) }
    }

    package func verifyWAL(
        of member: String,
        binary: String,
        in record: ClusterRecord
    ) async throws(OperatorError) {
        try await send(.verifyWAL(record: record), to: member)
    }

    // MARK: - Not supported

    private func unsupported(_ what: String) -> OperatorError {
        OperatorError(.refused, "\(what) is not supported on Kubernetes yet")
    }

    package func move(
        _ member: String,
        from source: String,
        to target: String,
        in record: ClusterRecord
    ) async throws(OperatorError) -> Bool {
        throw unsupported("moving data between volumes")
    }

    /// A worker ends with its EtcdCluster, and `DataDeletion` takes over.
    package func discard(_ record: ClusterRecord) async throws(OperatorError) -> String {
        throw unsupported("deleting a cluster's data")
    }
}
