package import ClusterAPI

extension ClusterView {
    /// Its PVC was deleted, or has another storage class than the spec's.
    package func needsNewVolume(_ member: MemberView) -> Bool {
        guard record.activity.hasBootstrapped, !record.activity.isAdopting, member.record.isVoter
        else { return false }
        if member.hasDeletedClaim { return true }
        return record.movesVolumes == true && record.rollout?.halted == nil
            && member.observed.claim?.lacksClass(of: spec) == true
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
    /// A warning for a storage class that was changed under a release that did not move members.
    var storageClassWarning: String? {
        guard case .read(let record) = record, record.movesVolumes != true else { return nil }
        let names = members.compactMap(\.claim).filter { $0.lacksClass(of: spec) }.map(\.name)
        if names.isEmpty { return nil }
        return
            "spec.storage.storageClassName is not the class of \(names.joined(separator: ", ")); "
            + "to move a member, run `kubectl etcd-operator replace`"
    }
}

extension ClusterSpec.Pod {
    /// Both allow the same nodes.
    package func isPlaced(like other: ClusterSpec.Pod?) -> Bool { placed(like: other) == self }

    func placed(like other: ClusterSpec.Pod?) -> ClusterSpec.Pod {
        var pod = self
        let old = other ?? ClusterSpec.Pod()
        (pod.nodeSelector, pod.affinity) = (old.nodeSelector, old.affinity)
        (pod.tolerations, pod.antiAffinity) = (old.tolerations, old.antiAffinity)
        pod.topologySpreadConstraints = old.topologySpreadConstraints
        return pod
    }
}

extension MemberLaunchConfig {
    func placed(like other: ClusterSpec.Pod?) -> MemberLaunchConfig {
        var launch = self
        let settings = (pod ?? ClusterSpec.Pod()).placed(like: other)
        launch.pod = settings.isDefault ? nil : settings
        return launch
    }
}

extension ClusterRecord {
    package mutating func moveByReplacement(_ name: String) {
        rollout?.replacesMembers = true
        let old = applied.spec.pod
        update(name) { member in
            if member.next == nil { member.launch = member.launch?.placed(like: old) }
            member.next = nil
        }
    }
}
