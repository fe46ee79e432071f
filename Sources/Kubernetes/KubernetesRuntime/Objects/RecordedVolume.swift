package import ClusterModel
package import KubernetesAPI

/// A member's PersistentVolume as it was last read. Once the PVC is gone, nothing else names it.
package struct RecordedVolume: Hashable, Sendable {
    package let name: String
    /// Empty if it has never been read.
    package let reclaimPolicy: String

    package init(name: String, reclaimPolicy: String) {
        self.name = name
        self.reclaimPolicy = reclaimPolicy
    }

    package init(_ volume: Object) {
        let policy = volume["spec", "persistentVolumeReclaimPolicy"].stringValue
        self.init(name: volume.name, reclaimPolicy: policy ?? "")
    }

    init(stored: Object) {
        let fields = stored.stringFields
        self.init(name: fields["name"] ?? "", reclaimPolicy: fields["reclaimPolicy"] ?? "")
    }

    var stored: Object { ["name": .string(name), "reclaimPolicy": .string(reclaimPolicy)] }

    /// What became of the data, now that its PVC is gone or lost.
    ///
    /// - Parameter current: The volume as it is now, whose policy a user may have changed; nil if
    ///   it no longer exists.
    package func whereabouts(current: Object?, claim: String) -> Whereabouts {
        guard let current else {
            if reclaimPolicy == "Delete" { return .destroyed }
            return .absent("PersistentVolume \(name) is deleted, but its disk may be left")
        }
        // It stays bound for a moment after its PVC is gone.
        let phase = current["status", "phase"].stringValue
        let owner = current["spec", "claimRef", "name"].stringValue
        let isReleased = phase == "Released" || phase == "Bound" && owner == claim
        if isReleased, RecordedVolume(current).reclaimPolicy == "Delete" { return .destroyed }
        return .absent("PersistentVolume \(name) has outlived PVC \(claim)")
    }
}
