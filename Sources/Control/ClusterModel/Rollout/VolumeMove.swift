import ClusterAPI

extension ClusterView {
    /// Its PVC was deleted, has another storage class than the spec's or cannot get the spec's
    /// size, or its next Pod would find no node with it.
    package func needsNewVolume(_ member: MemberView) -> Bool {
        guard record.activity.hasBootstrapped, !record.activity.isAdopting, member.record.isVoter
        else { return false }
        if member.hasDeletedClaim { return true }
        guard record.rollout?.halted == nil else { return false }
        return seen.strandedMembers.contains(member.name)
            || seen.undersizedMembers.contains(member.name)
            || record.defaults.movesVolumes && member.observed.claim?.lacksClass(of: spec) == true
    }

    /// The voter that was added to replace this member. The two may share a node, so one has to go
    /// even if the edit is reverted.
    package func replacement(of member: MemberView) -> MemberView? {
        members.first { $0.lifecycle == .voter && $0.record.predecessor == member.name }
    }

    /// The member that the next new one replaces; nil unless Pods are being replaced in a surge.
    package var nextPredecessor: String? {
        guard record.isOnKubernetes, !record.activity.isAdopting, needsSurgeMember else {
            return nil
        }
        let due = staying.filter(needsReplacement)
        let urgent = due.filter(\.hasDeletedClaim)
        let candidates = urgent.isEmpty ? due : urgent
        return (candidates.last { !isLeader($0) } ?? candidates.first)?.name
    }
}

extension MemberView {
    package var hasDeletedClaim: Bool { observed.claim?.isDeleted == true && runsOnDeletedFiles }
}

extension PVCObservation {
    /// The default storage class is unknown, so a spec without a class matches any.
    fileprivate func lacksClass(of spec: ClusterSpec) -> Bool {
        spec.storage.storageClassName.map { !classes.isEmpty && !classes.contains($0) } ?? false
    }
}

extension Observation {
    /// A warning for members that stay on another storage class than the spec's.
    var storageClassWarning: String? {
        guard case .read(let record) = record, !record.defaults.movesVolumes else { return nil }
        let names = members.compactMap(\.claim).filter { $0.lacksClass(of: spec) }.map(\.name)
        if names.isEmpty { return nil }
        return
            "spec.storage.storageClassName is not the class of \(names.joined(separator: ", ")); "
            + "to move a member, run `kubectl etcd-operator replace`"
    }
}

extension MemberLaunchConfig {
    func placed(like other: ClusterSpec.Pod?) -> MemberLaunchConfig {
        var settings = pod ?? ClusterSpec.Pod()
        let old = other ?? ClusterSpec.Pod()
        (settings.nodeSelector, settings.affinity) = (old.nodeSelector, old.affinity)
        (settings.tolerations, settings.antiAffinity) = (old.tolerations, old.antiAffinity)
        settings.topologySpreadConstraints = old.topologySpreadConstraints
        var launch = self
        launch.pod = settings.isDefault ? nil : settings
        return launch
    }
}

extension ClusterRecord {
    /// The members that may share this one's node: its predecessor and its successor.
    package func partners(of name: String) -> [String] {
        // If it fills a gap instead, the two would stay on one node.
        if member(name)?.launched == false, staying.count <= accepted.spec.replicas { return [] }
        let predecessor = member(name)?.predecessor
        return members.filter { $0.name == predecessor || $0.predecessor == name }.map(\.name)
    }
}
