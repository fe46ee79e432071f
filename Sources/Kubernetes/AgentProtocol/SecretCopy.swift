package import ClusterAPI

/// A private copy of a mounted Secret's key. Jobs refuse a secret file that other users can read,
/// and the kubelet makes a mounted one readable by the Pod's group.
package struct SecretCopy: Hashable, Sendable {
    package let reference: ClusterSpec.Backup.SecretRef
    package let mountPath: String
    package let path: String
    /// The store or encryption group that refers to the Secret.
    package let field: String
    /// Nil for encryption keys.
    package let service: ClusterSpec.Backup.Service?
    /// Jobs can start without it.
    package let isOptional: Bool
}
