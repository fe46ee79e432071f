import ClusterAPI

/// The voters of an external etcd, as one round of probes shows them.
package struct ExternalVoters: Sendable {
    package struct Voter: Hashable, Sendable {
        package let name: String
        package let id: EtcdMemberID
        package let url: String
        package let probe: Probe

        package var isLeader: Bool { probe.leaderID == id }
    }

    /// Those that serve, in the order of their defragmentation, which is the same for every
    /// operator: by ID, and the leader last.
    package let serving: [Voter]
    package let silent: [MemberList.Entry]

    /// Nil unless a quorum of the recorded cluster has confirmed its member list.
    package init?(_ endpoints: [Endpoint], _ record: ClusterRecord) {
        let own = endpoints.filter { $0.list?.clusterID == record.clusterID }
        guard let list = own.first?.list else { return nil }
        var (serving, silent): ([Voter], [MemberList.Entry]) = ([], [])
        for entry in list.entries.sorted(by: { "\($0.id)" < "\($1.id)" }) where !entry.isLearner {
            guard let endpoint = own.first(where: { $0.probe.memberID == entry.id }) else {
                silent.append(entry)
                continue
            }
            let name = record.members.first { $0.id == entry.id }?.name ?? "\(entry.id)"
            let voter = Voter(name: name, id: entry.id, url: endpoint.url, probe: endpoint.probe)
            serving.append(voter)
        }
        self.serving = serving.filter { !$0.isLeader } + serving.filter(\.isLeader)
        self.silent = silent
    }

    /// Every voter serves, under one leader.
    package var areHealthy: Bool {
        guard silent.isEmpty, let leader = serving.last else { return false }
        return serving.allSatisfy { $0.probe.leaderID == leader.id }
    }

    /// A voter that may panic if its disk fills during a defragmentation (etcd-io/etcd#18810).
    package var unsafeVoter: Voter? {
        serving.first { voter in
            guard let version = voter.probe.version.flatMap({ EtcdVersion($0) }) else {
                return true
            }
            return version < (version.minor == 4 ? EtcdVersion(3, 4, 35) : EtcdVersion(3, 5, 17))
        }
    }
}
