import ClusterAPI

/// Takes those off the list who were added, never came, and are nobody's: each has a vote that
/// nobody gives, also where it is asked whose data is right.
func dismiss(_ seen: Observation, _ findings: inout Findings) -> Plan? {
    guard case .read(let record) = seen.record, record.phase == .bootstrapped,
        let list = seen.memberList, let electorate = Electorate(seen), electorate.hasQuorum
    else { return nil }
    // What is listed with the address of one that joins is for `learn` to judge.
    let joining = record.staying.filter { $0.id == nil }.map(\.peerURL)
    for (id, since) in seen.strangers.sorted(by: { $0.key < $1.key }) {
        guard let entry = list.entry(id), entry.name.isEmpty, electorate.canLose(id),
            !entry.peerURLs.contains(where: joining.contains),
            seen.now.monotonic - since >= seen.spec.healing.replaceAfter
        else { continue }
        return .act(
            [.remove(id: id)],
            because: "this unmanaged member was added \(seen.seconds(since: since)) ago and never "
                + "started",
            .recovering
        )
    }
    return nil
}
