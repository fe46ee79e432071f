import Adapters
package import Controller
package import KubernetesAPI
package import Logging
package import OperatorMetrics
import StatusPage

/// The operator on Kubernetes. It reconciles EtcdClusters while it holds a Lease.
package struct KubernetesOperator: Sendable {
    package struct Configuration: Sendable {
        package var memberImage: String
        /// Nil for Kubernetes' default.
        package var pullPolicy: String?
        /// See `ClusterContext.pullSecrets`.
        package var pullSecrets: [String] = []
        /// Empty for all namespaces.
        package var namespaces: [String] = []
        /// Where the operator's own Pods run.
        package var operatorNamespace = ""

        package init(memberImage: String) {
            self.memberImage = memberImage
        }
    }

    private let election: LeaderElection
    private let supervisor: Supervisor
    private let statuses: StatusKeeper
    private let logger: Logger
    /// The workers' events, for the status page. The oldest are dropped if nothing reads them.
    private let progress: AsyncStream<Progress>

    package init(
        _ configuration: Configuration,
        client: KubernetesClient,
        election: LeaderElection,
        logger: Logger
    ) {
        let leased = LeasedAPIServer(server: client, election: election)
        let api = StatusKeeper(server: leased, clocks: .machine, logger: logger)
        let reports = AsyncStream.makeStream(
            of: Progress.self,
            bufferingPolicy: .bufferingNewest(256)
        )
        supervisor = Supervisor(
            configuration,
            client: client,
            api: api,
            progress: reports.continuation,
            logger: logger
        )
        statuses = api
        progress = reports.stream
        self.election = election
        self.logger = logger
    }

    /// Runs until the task is canceled. Throws if the Lease is lost: the process must then exit,
    /// because nothing else stops in-flight requests to etcd.
    package func run() async throws(OperatorError) {
        logger.info("waiting for the lease")
        guard await election.acquire() else { return }
        logger.info("acquired the lease")
        let stopped = Latch()
        let work = Task {
            await withDiscardingTaskGroup { tasks in
                tasks.addTask { await self.supervisor.run() }
                tasks.addTask { await self.statuses.run { self.objects } }
            }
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
        // Wait in a new task, because a canceled one does not wait.
        let waiting = Task { await stopped.wait(atMost: .seconds(5)) }
        if await waiting.value {
            await election.release()
        } else {
            logger.warning("a reconcile did not stop in time; the lease is left to expire")
        }
    }

    /// Serves /metrics, and optionally /status, until the task is canceled, with or without the
    /// Lease.
    package func serveMetrics(at address: MetricsAddress, statusPage: Bool = false) async {
        let board: StatusPageState? = statusPage ? StatusPageState() : nil
        let server = MetricsServer(address: address, logger: logger, board: board) {
            () throws(OperatorError) -> String in
            KubernetesMetrics.text(
                of: self.statuses.observed(self.supervisor.resources),
                users: self.statuses.observed(self.supervisor.users),
                isLeader: self.election.isHeld,
                at: wallNow()
            )
        }
        await withDiscardingTaskGroup { tasks in
            tasks.addTask { await server.run() }
            guard let board else { return }
            tasks.addTask {
                await board.sample { .success(self.overview()) }
            }
            for await report in self.progress {
                if case .event(let event) = report { board.record(event) }
            }
        }
    }

    private var objects: [Object] { supervisor.resources + supervisor.users + supervisor.backups }

    private func overview() -> Overview {
        let isLeader = election.isHeld
        let resources = statuses.observed(supervisor.resources)
        let clusters = KubernetesMetrics.clusters(in: resources, isLeader: isLeader)
        var overview = Overview(of: clusters, at: wallNow())
        overview.isStandby = !isLeader
        return overview
    }
}

/// Refuses to write unless this operator holds the Lease.
private struct LeasedAPIServer: APIServer {
    let server: KubernetesClient
    let election: LeaderElection

    func send(_ request: APIRequest) async throws(APIError) -> Object {
        try await server.send(request) {
            request.isWrite && !election.isHeld ? "this operator no longer holds the lease" : nil
        }
    }
}
