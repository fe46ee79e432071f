import ClusterAPI

/// A voter that somebody else has added to the cluster, as with `etcdctl member add`.
///
/// Its vote counts like any other. Nobody here can start it, or tell what it knows.
package struct Stranger: Hashable, Sendable, Codable {
    package var id: EtcdMemberID
    /// Empty of one that has never started: it can know nothing.
    package var name: String
    package var clientURLs: [String]

    package init(id: EtcdMemberID, name: String, clientURLs: [String]) {
        self.id = id
        self.name = name
        self.clientURLs = clientURLs
    }

    package var hasStarted: Bool { !name.isEmpty }

    /// For messages.
    var summary: String { hasStarted ? "\(name) (\(id))" : id.description }
}

extension ClusterRecord {
    /// Voters of somebody else's that may know what no member here does.
    package var startedStrangers: [Stranger] { (strangers ?? []).filter(\.hasStarted) }

    /// Who is listed and is no member that we know, nor one that we have just added or removed.
    func unknown(on list: MemberList) -> [MemberList.Entry] {
        let joining = members.filter { $0.id == nil }.map(\.peerURL)
        return list.entries.filter { entry in
            !members.contains { $0.id == entry.id } && !departed.contains { $0.id == entry.id }
                && !entry.peerURLs.contains(where: joining.contains)
        }
    }
}

extension Observation {
    /// The voters of somebody else's, as they are to be written down; nil where nobody has told of
    /// any list.
    package func foundStrangers(_ record: ClusterRecord) -> [Stranger]? {
        guard record.phase == .bootstrapped, record.recovery == nil,
            let list = memberList ?? leaderlessList, list.clusterID == record.clusterID
        else { return nil }
        let found = record.unknown(on: list).filter { entry in
            if entry.isLearner { return false }
            // One that was just added may still start. Until its time is over it is waited for.
            let since = strangers[entry.id] ?? now.monotonic
            return !entry.name.isEmpty || now.monotonic - since >= spec.healing.replaceAfter
        }
        .map { Stranger(id: $0.id, name: $0.name, clientURLs: $0.clientURLs) }
        if memberList != nil { return found }
        // Who knows no leader may not know of everybody; but who has started by then, has.
        var known = record.strangers ?? []
        for new in found {
            guard let index = known.firstIndex(where: { $0.id == new.id }) else {
                known.append(new)
                continue
            }
            if !known[index].hasStarted { known[index] = new }
        }
        return known
    }
}
