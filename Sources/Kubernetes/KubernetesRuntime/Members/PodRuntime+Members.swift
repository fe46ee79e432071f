import AgentProtocol
package import ClusterModel
package import Controller
import Synchronization

extension PodRuntime {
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
        if evidence.hasOldAgent { return try await deletePod(of: member, evidence) }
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

    private func deletePod(of member: String, _ evidence: MemberEvidence)
        async throws(OperatorError) -> String
    {
        guard evidence.claim?.isGoing == false else {
            throw OperatorError(
                .refused,
                "cannot delete Pod \(member): its PVC is deleted, and the data would go with it",
                remedy: "to give up that data, delete the Pod yourself"
            )
        }
        var state = objectState(of: try currentRecord())
        state.members[member] = ObjectState.Member(pod: evidence.pod, claim: evidence.claim)
        try await applier.pursue(.stop(member: member), in: state).check()
        return "Pod \(member)"
    }
}
