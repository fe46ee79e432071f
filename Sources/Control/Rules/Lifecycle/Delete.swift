import ClusterModel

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
            // Nothing has been moved yet, and the declared cluster would be created again.
            let why = "a spec file declares the cluster again"
            return .act(.setDesiredState(record.desiredBefore ?? .up), because: why)
        }
        let why = "the cluster is being deleted"
        if !record.isExternal, let stop = saveAndStopAll(because: why, .deleting) { return stop }
        // A rebuild's steps write to the cluster's directory, and would create it again.
        if let step = seen.runningStep, case .rebuild = step {
            return .wait(for: step.end, because: why, .deleting)
        }
        return .act(.discard, because: why, .deleting)
    }
}
