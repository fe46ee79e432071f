package import ClusterAPI
package import ClusterModel

/// Supplies what users have declared for one cluster.
package protocol SpecProvider: Sendable {
    /// Nil if the source has never declared the cluster.
    ///
    /// - Parameter now: On the monotonic clock.
    func current(at now: Duration) async -> DeclaredSpec?

    /// Publishes why the running cluster cannot take the spec that `current` last returned, or nil
    /// if it can.
    func report(refusal: String?) async
}

/// The latest valid declaration of a cluster, and the state of its source.
package struct DeclaredSpec: Sendable {
    package typealias Resolver = @Sendable (ClusterRecord) throws(SpecProblem) -> ResolvedSpec

    /// With this release's defaults.
    package let cluster: EtcdCluster
    /// The same declaration with the defaults that an existing cluster keeps (safety rule 35).
    package let resolve: Resolver
    /// Names the source in messages and in the record.
    package let source: String
    /// Distinguishes a removed declaration from a replaced or unmounted source.
    package var sourceIdentity: FileIdentity?
    /// Set while the source no longer declares the cluster.
    package var missing: SpecMissing?
    /// Why the source's current text is not in effect.
    package var rejection: String?
    /// Why the source cannot be read.
    package var readError: String?
    /// The warnings for a new cluster.
    package var warnings: [SpecProblem] = []
    /// Words a warning for the status.
    package var describe: @Sendable (SpecProblem) -> String = { $0.description }
    package var backupRequests: [EtcdBackup] = []
    /// `backupRequests` lacks none because of a source that cannot be read.
    package var knowsAllBackupRequests = false
    /// As `ReplacementStatus.request`; nil where replacements arrive as commands.
    package var replacementRequest: String?
    package var users = DeclaredUsers()

    package init(_ cluster: EtcdCluster, source: String, resolve: @escaping Resolver) {
        self.cluster = cluster
        self.source = source
        self.resolve = resolve
    }
}
