package import ClusterAPI

/// The record of an external etcd lists the voters that the operator has an address for. It has
/// neither members nor a cluster ID until the etcd first responds.
extension ClusterRecord {
    package init(external cluster: EtcdCluster, uid: String, source: String, on: RuntimeKind) {
        self.init(cluster: cluster, uid: uid, token: "", slots: [], source: source)
        clusterID = ""
        advance(.protect)
        isExternalOnKubernetes = on == .kubernetes
        if isOnKubernetes { scheduleOffset = ScheduleSpread.offset(forUID: uid) }
    }

    /// Whether `spec.external.endpoints` was edited since the members were recorded.
    package var hasNewEndpoints: Bool {
        accepted.spec.external?.endpoints != applied.spec.external?.endpoints
    }

    package mutating func apply(_ step: ExternalStep, at now: Timestamp) {
        switch step {
        case .create, .defragment, .disarmNoSpace: return
        case .recordMembers(let found): members = found
        case .beginTimeline(let id, let found, let position):
            if origin != nil { incarnation = nextTimelineNumber }
            (clusterID, members, raftPosition) = (id, found, position)
            beginExternalTimeline(startingAt: position, at: now)
        }
        applied = accepted
    }

    /// Evidence that these probes of its members come from other data than the timeline's.
    package func divergence(shownBy probes: [Probe]) -> String? {
        guard let raftPosition else { return nil }
        return RaftPosition(of: probes.filter { $0.clusterID == clusterID })?
            .contradiction(of: raftPosition)
    }
}

extension ClusterRecord.Member {
    /// - Parameter hasUniqueName: No other listed member has its name.
    package init(external entry: MemberList.Entry, at url: String, hasUniqueName: Bool) {
        // etcd accepts any name, and ours become parts of paths and metric labels.
        let isUsable = hasUniqueName && TextRule.objectName.accepts(entry.name)
        self.init(
            name: isUsable ? entry.name : "\(entry.id)",
            ordinal: 0,
            slot: ClusterRecord.Slot(address: "", block: 0, number: 0),
            id: entry.id,
            launched: true,
            hasLog: true,
            adopted: Address(clientURL: url, peerURL: entry.peerURLs.first ?? "")
        )
    }
}
