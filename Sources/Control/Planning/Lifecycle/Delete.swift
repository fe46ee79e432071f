package import ClusterAPI

/// What happens to the data of a cluster that is no longer declared, in every runtime. Nothing is
/// deleted by default, or in doubt (safety rule 10, no implicit deletion).
package enum DeletionVerdict: Hashable, Sendable {
    case retain
    /// The policy is `Delete`, but the data is kept for this reason.
    case held(String)
    /// The cluster has not been absent for ten minutes yet.
    case pending
    case due
}

extension SpecMissing {
    /// - Parameter spec: The last accepted one; nil, like `record`, if the record cannot be read.
    package func verdict(_ spec: ClusterSpec?, _ record: ClusterRecord?) -> DeletionVerdict {
        let policy: ClusterSpec.DeletionPolicy? = lastPolicy ?? spec?.deletionPolicy
        guard policy == .delete else { return .retain }
        if let doubt { return .held(doubt) }
        if !sourceReadable { return .held("the location of its spec file cannot be read") }
        if vanishedTogether > 1 {
            return .held("several clusters were removed at once, which may be an accident")
        }
        guard let spec, let record else { return .held("its record cannot be read") }
        if record.adoption?.isActive ?? record.activity.isAdopting {
            return .held("it is being adopted, and the original members would lose quorum")
        }
        guard spec.deletionPolicy == .delete else {
            return .held("its last accepted spec has the policy Retain")
        }
        if spec.paused { return .held("spec.paused is set") }
        return lasting < .seconds(600) ? .pending : .due
    }
}

extension ClusterView {
    func delete(_ findings: inout Findings) -> [Proposal] {
        if record.desired == .deleted { return [completeDeletion()] }
        guard let missing = seen.missing else { return [] }
        switch missing.verdict(spec, record) {
        case .retain: break
        case .held(let why):
            findings.note(.unmet, .deletionHeld, "not deleting the cluster: \(why)")
        case .pending:
            let message =
                "the spec file is missing; the cluster will be deleted 10 minutes after it "
                + "disappeared"
            findings.note(.unmet, .deletionPending, message)
        case .due:
            let why =
                "the spec file disappeared \(missing.lasting.components.seconds)s ago and "
                + "spec.deletionPolicy is Delete"
            return [.act(.setDesiredState(.deleted), because: why, .deleting)]
        }
        return []
    }

    private func completeDeletion() -> Proposal {
        guard seen.missing != nil else {
            // Nothing has been moved yet, and the declared cluster would be recreated empty.
            let why = "a spec file declares the cluster again"
            return .act(.setDesiredState(record.desiredBefore ?? .up), because: why)
        }
        let why = "the cluster is being deleted"
        if let stop = saveAndStopAll(because: why, .deleting) { return stop }
        // A rebuild's steps write to the cluster's directory, and would create it again.
        if let step = seen.runningStep, case .rebuild = step {
            return .wait(for: step.end, because: why, .deleting)
        }
        return .act(.discard, because: why, .deleting)
    }
}
