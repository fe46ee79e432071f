package import ClusterAPI
package import Controller
package import Planning

/// Stores a cluster's record in the ConfigMap `<cluster>-record`.
package final class ConfigMapRecords: Sendable {
    package let name: ClusterName

    /// Higher than that of every earlier operator; zero until the record is loaded or created.
    package var epoch: UInt64 { 0 }

    /// The node on which each member was last started.
    package var nodes: [String: String] { [:] }

    /// Replaces `nodes`, and returns once that is durable.
    package func saveNodes(_ nodes: [String: String]) async throws(OperatorError) {}

    package init(name: ClusterName) {
        self.name = name
    }
}
