package import AgentProtocol
package import ClusterAPI
package import Controller
package import KubernetesAPI
package import Logging

/// The dependencies that the operator gives to the runtime of one cluster.
package struct ClusterContext: Sendable {
    package typealias Connector<Connection> =
        @Sendable (
            _ recipient: AgentRequest.Recipient,
            _ podIP: String,
            _ hostName: String,
            _ credentials: AgentClient.Credentials
        ) -> Connection

    package let name: ClusterName
    package let api: any APIServer
    /// The `ownerReferences` entry that names the EtcdCluster.
    package let owner: Object
    package let memberImage: String
    /// Nil for Kubernetes' default.
    package let pullPolicy: String?
    /// The cached Pods and PVCs of the cluster. They may include other clusters'.
    package let pods: @Sendable () -> [Object]
    package let claims: @Sendable () -> [Object]
    package let node: @Sendable (_ name: String) -> Object?
    /// The EtcdCluster's current annotations.
    package let annotations: @Sendable () -> [String: String]
    package let clocks: Clocks
    package let logger: Logger
    let podViews = ViewCache { PodView($0) }
    let claimViews = ViewCache { ClaimView($0) }
    let volumeAffinities = VolumeAffinities()
    package var nodes: @Sendable () -> [Object] = { [] }
    /// Secrets in the cluster's namespace with which every Pod may pull its images.
    package var pullSecrets: [String] = []
    /// Where the operator's own Pods run.
    var operatorNamespace = ""
    var zones: @Sendable (ClusterSpec.Pod) -> Zones = { _ in Zones() }
    /// The cached EtcdBackups that name the cluster.
    var backupRequests: @Sendable () -> [EtcdBackup] = { [] }
    /// The names of those that keep their backups; nil until they have been listed.
    var keptRequests: @Sendable () -> [String]? = { nil }
    /// The metadata of the cluster's cached Services; nil until they have been listed.
    package var services: @Sendable () -> [Object]? = { nil }
    /// Reads reclaim policies. The simulator replaces this, the next two and `sleep`.
    package var volumeAPI: any APIServer
    package var connectAgent: Connector<any AgentConnection>
    package var connectWork: Connector<any WorkConnection>
    /// Returns early if the task is canceled.
    package var sleep: @Sendable (Duration) async -> Void = { duration in
        _ = try? await Task.sleep(for: duration)
    }

    package init(
        name: ClusterName,
        api: any APIServer,
        owner: Object,
        memberImage: String,
        pullPolicy: String?,
        pods: @escaping @Sendable () -> [Object],
        claims: @escaping @Sendable () -> [Object],
        node: @escaping @Sendable (_ name: String) -> Object?,
        annotations: @escaping @Sendable () -> [String: String],
        clocks: Clocks,
        logger: Logger
    ) {
        self.name = name
        self.api = api
        volumeAPI = api
        self.owner = owner
        self.memberImage = memberImage
        self.pullPolicy = pullPolicy
        self.pods = pods
        self.claims = claims
        self.node = node
        self.annotations = annotations
        self.clocks = clocks
        self.logger = logger
        let connect: Connector<AgentClient> = { recipient, podIP, hostName, credentials in
            AgentClient(
                podIP: podIP,
                hostName: hostName,
                podUID: recipient.podUID,
                member: recipient.member,
                credentials: credentials
            )
        }
        connectAgent = connect
        connectWork = connect
    }

    var podDefaults: PodDefaults {
        PodDefaults(
            owner: owner,
            memberImage: memberImage,
            pullPolicy: pullPolicy,
            pullSecrets: pullSecrets
        )
    }

    func warn(_ message: String, _ error: OperatorError) {
        logger.warning("\(message)", metadata: ["error": "\(error)"])
    }
}

extension Logger {
    /// Runs `body`, and only logs its failure.
    func warnOnFailure(_ message: String, _ body: () async throws -> Void) async {
        do { try await body() } catch { warning("\(message)", metadata: ["error": "\(error)"]) }
    }
}
