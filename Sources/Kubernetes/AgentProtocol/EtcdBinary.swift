/// The upstream etcd that an init container has copied into the Pod.
package struct EtcdBinary: Sendable {
    /// The binary's path in every Pod of a cluster that runs upstream etcd, the work Pod included.
    package static let installedPath = "\(directory)/etcd"
    package static let directory = "/opt/etcd"

    package let path: String
    /// The version that the spec declares.
    package let version: String

    package init(path: String, version: String) {
        self.path = path
        self.version = version
    }
}
