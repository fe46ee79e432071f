package import Controller
package import KubernetesAPI
package import Logging
import Machine
import NIOPosix
package import Operator

/// The operator on Kubernetes. It reconciles EtcdClusters while it holds a Lease.
package struct KubernetesOperator: Sendable {
    package struct Configuration: Sendable {
        package var memberImage: String
        /// Nil for Kubernetes' default.
        package var pullPolicy: String?
        /// Empty for all namespaces.
        package var namespaces: [String] = []

        package init(memberImage: String) {
            self.memberImage = memberImage
        }
    }

    private let election: LeaderElection
    private let supervisor: Supervisor
    private let logger: Logger

    package init(
        _ configuration: Configuration,
        client: KubernetesClient,
        election: LeaderElection,
        logger: Logger
    ) {
        let api = LeasedAPIServer(server: client, election: election)
        supervisor = Supervisor(configuration, client: client, api: api, logger: logger)
        self.election = election
        self.logger = logger
    }

    /// Runs until the task is canceled. Throws if the Lease is lost: the process must then exit,
    /// because nothing else stops requests to etcd that are under way.
    package func run() async throws(OperatorError) {
        logger.info("waiting for the lease")
        guard await election.acquire() else { return }
        logger.info("acquired the lease")
        let stopped = Latch()
        let work = Task {
            await supervisor.run()
            stopped.open()
        }
        await election.hold()
        work.cancel()
        guard Task.isCancelled else {
            throw OperatorError(
                .locked,
                "lost the lease, and stopped reconciling; members keep running",
                remedy: "check the connection to the API server"
            )
        }
        // In a new task, because a canceled one does not wait.
        let waiting = Task { await stopped.wait(atMost: .seconds(5)) }
        if await waiting.value {
            await election.release()
        } else {
            logger.warning("a reconcile did not stop in time; the lease is left to expire")
        }
    }

    /// Serves /metrics until the task is canceled, with or without the Lease.
    package func serveMetrics(at address: MetricsAddress) async {
        let group = MultiThreadedEventLoopGroup.singleton
        let server = MetricsServer(address: address, group: group, logger: logger) {
            () throws(OperatorError) -> String in
            KubernetesMetrics.text(
                of: self.supervisor.resources,
                isLeader: self.election.isHeld,
                at: wallNow()
            )
        }
        await server.run()
    }
}

/// Refuses to write unless this operator holds the Lease.
private struct LeasedAPIServer: APIServer {
    let server: any APIServer
    let election: LeaderElection

    func send(_ request: APIRequest) async throws(APIError) -> Object {
        if request.isWrite, !election.isHeld {
            var error = APIError(status: 0, message: "this operator no longer holds the lease")
            error.request = request.description
            throw error
        }
        return try await server.send(request)
    }
}
