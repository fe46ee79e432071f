import ClusterAPI

/// Deletion, and what a vanished spec means (safety rule 10): by default nothing.
func delete(_ seen: Observation, _ findings: inout Findings) -> Plan? {
    guard case .read(let record) = seen.record else { return nil }
    if record.desired == .deleted {
        guard seen.missing == nil else { return remove(record, seen) }
        // Nothing was moved yet, and what is declared would begin anew, empty.
        return .act(
            [.latch(record.desiredBefore ?? .up)],
            because: "a spec file declares the cluster again",
            .recovering
        )
    }
    guard let missing = seen.missing, seen.spec.deletionPolicy == .delete else { return nil }
    guard !record.isAdopting else {
        let why =
            "cannot delete the cluster during adoption: the remaining original members would lose "
            + "quorum"
        findings.note(.unmet, "DeletionHeld", why)
        return nil
    }
    let delay: Duration = .seconds(600)
    guard missing.sourceReadable else {
        findings.note(
            .unmet,
            "DeletionHeld",
            "not deleting the cluster: the location of its spec file cannot be read"
        )
        return nil
    }
    guard missing.vanishedTogether <= 1 else {
        findings.note(
            .unmet,
            "DeletionHeld",
            "not deleting the cluster: \(missing.vanishedTogether) spec files disappeared at the "
                + "same time, which may be an accident"
        )
        return nil
    }
    guard missing.lasting >= delay else {
        findings.note(
            .unmet,
            "DeletionPending",
            "the spec file is missing; the cluster will be deleted 10 minutes after it disappeared"
        )
        return nil
    }
    return .act(
        [.latch(.deleted)],
        because:
            "the spec file disappeared \(missing.lasting.components.seconds)s ago and "
            + "spec.deletionPolicy is Delete",
        .deleting
    )
}

private func remove(_ record: ClusterRecord, _ seen: Observation) -> Plan {
    if let stop = nextStop(record, seen) {
        return .act([stop], because: "the cluster is being deleted", .deleting)
    }
    // A foreign process may hold the files open: nothing is moved from under it (safety rule 12).
    if let held = heldData(seen) { return .refuse("ForeignProcess", because: held, .deleting) }
    return .act([.discard], because: "the cluster is being deleted", .deleting)
}
