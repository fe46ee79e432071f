/// An invalid initial cluster configuration. Uses etcd's message where etcd has one.
package struct ClusterConfigurationError: Error, Hashable, Sendable, CustomStringConvertible {
    package let description: String

    package init(_ description: String) {
        self.description = description
    }
}
