/// The keys of the labels and annotations that the operator reads.
package enum MetadataKey {
    package static let cluster = "etcd-operator.dev/cluster"
    package static let uid = "etcd-operator.dev/uid"
    package static let member = "etcd-operator.dev/member"
    /// `member` on a member's Pod; `work` on the work Pod and its PVCs.
    package static let role = "etcd-operator.dev/role"
    package static let incarnation = "etcd-operator.dev/incarnation"
    package static let voter = "etcd-operator.dev/voter"
    /// On the Pod of a member that has a separate metrics port: its number.
    package static let metricsPort = "etcd-operator.dev/metrics-port"
    package static let trash = "etcd-operator.dev/trash"
    /// On a PVC: when the operator trashed it. Without it, the PVC is never deleted.
    package static let trashedAt = "etcd-operator.dev/trashed-at"
    /// On a work PVC: an agent has responded from it.
    package static let used = "etcd-operator.dev/used"
    /// On a Pod: `PodTemplate.fingerprint`.
    package static let template = "etcd-operator.dev/template"
    /// On a Pod that was created with the constraint of `spec.zoneSpread`.
    package static let zoneSpread = "etcd-operator.dev/zone-spread"
    /// On a PVC: the initial size and the class that the spec asked for, before Kubernetes'
    /// defaults.
    package static let request = "etcd-operator.dev/request"
    /// On a member's PVC: `RecordRevisions.latest` at its creation.
    package static let revision = "etcd-operator.dev/record-revision"
    /// The comma-separated keys that an object has from `spec.commonLabels`.
    package static let commonLabels = "etcd-operator.dev/common-labels"
    /// The comma-separated keys that an object has from `spec.commonAnnotations`.
    package static let commonAnnotations = "etcd-operator.dev/common-annotations"
    /// On a Service of an adopted StatefulSet: the UID of the cluster that it leads to.
    package static let adoptedBy = "etcd-operator.dev/adopted-by"
    /// On a Service of an adopted StatefulSet: the original values of the changed fields.
    package static let original = "etcd-operator.dev/original"
    /// On the Secret of an EtcdUser: its name.
    package static let user = "etcd-operator.dev/user"
    /// On the Secret of an EtcdUser: the `spec.rotatePassword` that the password was generated for.
    package static let rotation = "etcd-operator.dev/password-rotation"
    /// On the Secret `<cluster>-client`: its keys from `spec.tls.secretKeyAliases`, with commas.
    package static let aliases = "etcd-operator.dev/key-aliases"
    /// On the EtcdCluster, set by a user: comma-separated member IDs.
    package static let lostMembers = "etcd-operator.dev/lost-members"
}
