import ClusterAPI

extension ClusterView {
    /// A missing spec deletes nothing by default (safety rule 10, no implicit deletion).
    func delete(_ findings: inout Findings) -> [Proposal] {
        if record.desired == .deleted { return [completeDeletion()] }
        guard let missing = seen.missing, spec.deletionPolicy == .delete else { return [] }
        if let blocker = deletionBlocker(missing) {
            findings.note(.unmet, .deletionHeld, blocker)
            return []
        }
        guard missing.lasting >= .seconds(600) else {
            let message =
                "the spec file is missing; the cluster will be deleted 10 minutes after it "
                + "disappeared"
            findings.note(.unmet, .deletionPending, message)
            return []
        }
        let why =
            "the spec file disappeared \(missing.lasting.components.seconds)s ago and "
            + "spec.deletionPolicy is Delete"
        return [.act(.setDesiredState(.deleted), because: why, .deleting)]
    }

    private func deletionBlocker(_ missing: SpecMissing) -> String? {
        if !permits(.shutdown) {
            return "cannot delete the cluster during adoption: the remaining original members "
                + "would lose quorum"
        }
        if !missing.sourceReadable {
            return "not deleting the cluster: the location of its spec file cannot be read"
        }
        guard missing.vanishedTogether > 1 else { return nil }
        return "not deleting the cluster: \(missing.vanishedTogether) spec files disappeared at "
            + "the same time, which may be an accident"
    }

    private func completeDeletion() -> Proposal {
        guard seen.missing != nil else {
            // Nothing has been moved yet, and the declared cluster would be recreated empty.
            let why = "a spec file declares the cluster again"
            return .act(.setDesiredState(record.desiredBefore ?? .up), because: why)
        }
        let why = "the cluster is being deleted"
        if let stop = stopAll(because: why, .deleting) { return stop }
        // A rebuild's steps write to the cluster's directory, and would create it again.
        if let step = seen.runningStep, case .rebuild = step {
            return .wait(for: step.end, because: why, .deleting)
        }
        return .act(.discard, because: why, .deleting)
    }
}
