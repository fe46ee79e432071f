import ClusterAPI

extension ClusterRecord {
    package static let nfsAnnotation = "etcd-operator.dev/allow-nfs"

    /// Whether the cluster may start empty with member data on NFS.
    package var allowsNFS: Bool { accepted.metadata.annotations[Self.nfsAnnotation] == "true" }
}
