import EtcdProto
import Logging
import Raft

struct BackgroundTasks {
    /// The member's name and client URLs are published through the log once after each start.
    var isPublished = false
    /// When they are proposed next, unless they are published by then.
    var publicationDue: Tick = 0
    var isUpdatingVersion = false
    /// When the members' versions are compared next.
    var versionCheckDue: Tick = 0

    /// Makes the tasks run at once under a new leader.
    mutating func leaderChanged() {
        publicationDue = 0
        versionCheckDue = 0
    }
}

extension Member {
    /// Called in every turn, so the tasks need no timers.
    func runBackgroundTasks() {
        campaignIfAlone()
        guard knownLeader != .none else { return }
        publish()
        decideClusterVersion()
    }

    /// The only voter campaigns without waiting for an election timeout. Committed entries must be
    /// applied first, because they may add voters.
    private func campaignIfAlone() {
        let status = raftStatus
        guard status.role == .follower, status.leader == .none, applyQueue.isEmpty,
            appliedIndex == status.commit, confState.voters == [raft.id]
        else { return }
        raft.campaign()
    }

    /// Publishes this member's name and client URLs. The member serves once the entry is applied,
    /// which shows that it has caught up and can write.
    ///
    /// A proposal can be lost on its way to the leader, so it is repeated. Earlier ones still
    /// count, because a commit may take longer than the interval.
    private func publish() {
        guard !upkeep.isPublished, now >= upkeep.publicationDue,
            membership.member(configuration.memberID) != nil
        else { return }
        upkeep.publicationDue = now + configuration.electionTicks
        var request = InternalRaftRequest()
        request.clusterMemberAttrSet.memberID = configuration.memberID.rawValue
        request.clusterMemberAttrSet.memberAttributes.name = configuration.name
        request.clusterMemberAttrSet.memberAttributes.clientUrls = configuration.clientURLs
        propose(request) { [weak self] result in
            guard let self, case .success = result, !upkeep.isPublished else { return }
            upkeep.isPublished = true
            output.becameReady = true
        }
    }

    /// On the leader, raises the cluster version to the lowest member version. If no version is set
    /// yet and a member does not respond, uses etcd's minimum, 3.0.0.
    private func decideClusterVersion() {
        guard isLeader, !upkeep.isUpdatingVersion, now >= upkeep.versionCheckDue else { return }
        upkeep.versionCheckDue = now + configuration.ticks(milliseconds: 500)
        guard let decided = versionToDecide() else { return }
        upkeep.isUpdatingVersion = true
        var request = InternalRaftRequest()
        request.clusterVersionSet.ver = decided.description
        propose(request) { [weak self] _ in self?.upkeep.isUpdatingVersion = false }
    }

    private func versionToDecide() -> ServerVersion? {
        let timeout = configuration.ticks(milliseconds: 5_000)
        let current = membership.clusterVersion
        guard let (lowest, highest) = versions else {
            guard current == nil, now - leaderSince >= timeout else { return nil }
            return ServerVersion(major: 3, minor: 0)
        }
        guard let current else { return lowest }
        if membership.isDowngrading {
            guard let target = downgradeTarget(lowest: lowest) else { return nil }
            if target != current { return target }
            finishDowngrade(lowest: lowest, highest: highest)
            return nil
        }
        return lowest > current && lowest.major == current.major ? lowest : nil
    }

    /// The lowest and highest member version; nil if any member's version is unknown.
    private var versions: (lowest: ServerVersion, highest: ServerVersion)? {
        var lowest = configuration.serverVersion
        var highest = lowest
        for member in membership.members where member.id != configuration.memberID {
            guard let version = peerVersions[member.id] else { return nil }
            lowest = min(lowest, version)
            highest = max(highest, version)
        }
        return (lowest.withoutPatch, highest.withoutPatch)
    }
}
