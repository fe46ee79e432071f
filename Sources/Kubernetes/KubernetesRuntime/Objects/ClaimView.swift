import ClusterAPI
import ClusterModel
package import KubernetesAPI
import KubernetesModel

/// The fields of a PVC that the runtime reads.
package struct ClaimView: Hashable, Sendable {
    package let name: String
    let uid: String
    let resourceVersion: String
    let creationTime: Timestamp?
    /// The UID in the record of the cluster that created it.
    let clusterUID: String?
    /// The member whose PVC this is; nil for any other PVC.
    let member: String?
    /// The size and class that the spec asked for.
    let request: String?
    let storageClass: String?
    let volumeName: String?
    let requestedSize: Quantity?
    let capacity: Quantity?
    /// Why the storage driver failed to expand the volume after Kubernetes accepted the request.
    package let expansionError: String?
    let labels: [String: String]
    let annotations: [String: String]
    /// No such PVC exists: this view stands for a Pod's emptyDir.
    private(set) var isEphemeral = false
    let isBound: Bool
    /// The PVC has never had a volume, and so has no data.
    let isUnbound: Bool
    let isLost: Bool
    let isTerminating: Bool
    let isTrashed: Bool
    /// Nil if it is not trashed, or must be kept.
    let trashTime: Timestamp?
    /// An agent has responded from this work PVC.
    let wasUsed: Bool
    /// The record's revision when the PVC was created. An invalid value is ignored.
    let recordRevision: UInt64?

    package init(_ claim: Object) {
        labels = claim.labels
        annotations = claim.annotations
        let phase = claim["status", "phase"].stringValue
        name = claim.name
        uid = claim.uid
        resourceVersion = claim.resourceVersion
        creationTime = claim.creationTime
        clusterUID = labels[MetadataKey.uid]
        let owner = labels[MetadataKey.member]
        member = claim.name == "\(owner ?? "")-\(labels[MetadataKey.uid] ?? "")" ? owner : nil
        request = annotations[MetadataKey.request]
        storageClass = claim["spec", "storageClassName"].stringValue
        volumeName = claim["spec", "volumeName"].stringValue
        requestedSize = Self.size(claim["spec", "resources", "requests", "storage"])
        capacity = Self.size(claim["status", "capacity", "storage"])
        expansionError = ["ControllerResizeError", "NodeResizeError"].map(claim.condition)
            .first { $0["status"] == "True" }
            .map { $0["message"].stringValue.map { "\(Quotation($0))" } ?? "see its events" }
        isBound = phase == "Bound"
        isUnbound = claim["spec", "volumeName"].isNull && phase == "Pending"
        isLost = phase == "Lost"
        isTerminating = claim.isTerminating
        isTrashed = labels[MetadataKey.trash] != nil
        trashTime = annotations[MetadataKey.trashedAt].flatMap { Timestamp($0) }
        wasUsed = annotations[MetadataKey.used] != nil
        let revision = annotations[MetadataKey.revision].flatMap { UInt64($0) }
        recordRevision = revision.flatMap { $0 < 1 << 62 ? $0 : nil }
    }

    /// With ephemeral storage, a member's volume exists exactly as long as its Pod. The rules for a
    /// PVC then hold for it unchanged.
    init(emptyDirOf pod: String) {
        var claim: Object = ["metadata": ["name": .string(pod)], "status": ["phase": "Bound"]]
        claim["metadata", "annotations", MetadataKey.used] = "true"
        self.init(claim)
        isEphemeral = true
    }

    private static func size(_ text: Object) -> Quantity? {
        text.stringValue.flatMap { try? Quantity(parsing: $0) }
    }

    /// The bytes that the spec asked for when the PVC was created.
    var askedBytes: Int64? { request?.split(separator: " ").first.flatMap { Int64($0) } }

    var facts: PVCObservation? {
        if isEphemeral { return nil }
        // An admission webhook may have changed the class, and would do so again.
        let asked: String? = request?.split(separator: " ", maxSplits: 1).last.map { String($0) }
        let classes: [String] = [storageClass, asked].compactMap(\.self)
        return PVCObservation(name: name, classes: classes, isDeleted: isTerminating)
    }

    /// Kubernetes has asked the storage driver for a volume, and has not got one yet.
    var awaitsProvisioner: Bool {
        let keys = ["selected-node", "storage-provisioner"]
        return isUnbound && keys.contains { annotations["volume.kubernetes.io/\($0)"] != nil }
    }

    func isMounted(by pod: PodView) -> Bool { isEphemeral || name == pod.claimName }

    /// The PVC is terminating or lost, so its data lasts only as long as a Pod has it mounted.
    var isGoing: Bool { isTerminating || isLost }
}
