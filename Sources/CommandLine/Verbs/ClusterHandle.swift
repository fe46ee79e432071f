package import Adapters
package import ClusterAPI
package import ClusterModel

/// A backend for the commands that act on one cluster and have the same arguments on both backends.
package protocol ClusterSource: Backend {
    associatedtype Cluster: ClusterHandle

    /// - Parameter words: `NAME`, `KIND NAME` or `KIND/NAME`; none for the only cluster.
    func cluster(_ words: [String]) throws -> Cluster

    /// Also accepts a member's name, or no name if the namespace has one cluster. A cluster has
    /// priority over a member of the same name.
    func clusterOrMember(_ words: [String]) throws -> (cluster: Cluster, member: String?)
}

/// A cluster that a backend has found.
package protocol ClusterHandle {
    var name: ClusterName { get }

    /// The cluster with its status.
    func resource() throws -> EtcdCluster

    /// The members at whose client URL another server responds. No command may use those URLs.
    func displacedMembers(of cluster: EtcdCluster) async -> [MemberStatus]

    /// Runs `body` with the URLs at which this machine reaches the members, and root credentials.
    func connect(
        to members: [MemberStatus],
        of cluster: EtcdCluster,
        _ body: (_ urls: [String], ClusterAccess) async throws -> Void
    ) async throws

    /// Returns a function that gives the Pod behind an address, as `NAMESPACE/NAME`.
    func podFinder() -> (_ address: String) throws -> String?

    /// Runs a program with etcdctl's variables for these client URLs. Exits if the program fails.
    func execute(_ call: ExecInvocation, at urls: [String], of cluster: EtcdCluster) async throws

    /// Accesses the user's own files, for a backend that reads the cluster as another user.
    func asCaller(_ body: () throws -> Void) throws

    /// Asks the operator to replace a member, and returns once it has been removed.
    func replace(_ member: String, id: EtcdMemberID) async throws

    /// Sets the annotation that lets the operator rebuild the cluster with this ID.
    func approveRecovery(of clusterID: String) throws

    /// The EtcdUser of this name, which may be another cluster's.
    func user(named name: String) throws -> UserResource?

    /// The user's credential files by name; empty until the operator has written them.
    func credentials(of user: UserResource) throws -> [String: String]

    func usesTLS(_ spec: ClusterSpec) throws -> Bool

    /// The TLS files for applications, by name. Throws `noCertificates` until there are some.
    func clientFiles() async throws -> [String: String]

    /// Nil if the operator has none.
    func rootPassword(_ spec: ClusterSpec) throws -> String?
}

extension ClusterHandle {
    /// A Pod's address is its own.
    package func displacedMembers(of cluster: EtcdCluster) async -> [MemberStatus] { [] }

    package func asCaller(_ body: () throws -> Void) throws { try body() }

    package var noCertificates: CommandFailure {
        CommandFailure(
            .failed,
            "\(name.argument) has no certificates yet",
            remedy: "run `etcd-operator describe \(name.argument)` to see why"
        )
    }
}
