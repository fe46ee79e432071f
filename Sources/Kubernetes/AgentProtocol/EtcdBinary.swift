/// The upstream etcd that an init container has copied into the Pod.
package struct EtcdBinary: Sendable {
    /// Where every Pod of a cluster with that engine has it, the work Pod included.
    package static let installedPath = "\(directory)/etcd"
    package static let directory = "/opt/etcd"

    package let path: String
    /// What the spec says it is.
    package let version: String

    package init(path: String, version: String) {
        self.path = path
        self.version = version
    }
}
