import ClusterAPI
import Synchronization

/// The last few results of a pure function.
package final class RecentResults<Input: Equatable & Sendable, Output: Sendable>: Sendable {
    private let capacity: Int
    /// The most recently used comes last.
    private let entries = Mutex<[(input: Input, output: Output)]>([])

    package init(capacity: Int) { self.capacity = capacity }

    package func result(for input: Input, _ compute: () throws -> Output) rethrows -> Output {
        let known = entries.withLock { entries in
            entries.lastIndex { $0.input == input }.map { entries.remove(at: $0).output }
        }
        let output = try known ?? compute()
        entries.withLock { entries in
            if entries.count >= capacity { entries.removeFirst() }
            entries.append((input, output))
        }
        return output
    }
}

/// A record holds up to five EtcdClusters, which rarely change, and take most of its coding time.
struct RecentClusters: ResourceCache {
    private let trees = RecentResults<EtcdCluster, FieldTree>(capacity: 8)
    private let clusters = RecentResults<FieldTree, EtcdCluster>(capacity: 8)

    func tree(of cluster: EtcdCluster) -> FieldTree { trees.result(for: cluster) { cluster.tree } }

    func resource(in tree: FieldTree, _ decode: () throws -> EtcdCluster) throws -> EtcdCluster {
        try clusters.result(for: tree, decode)
    }
}
