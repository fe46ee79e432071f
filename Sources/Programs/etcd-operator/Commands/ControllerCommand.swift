import ArgumentParser
import ClusterAPI
import HTTPServer
import KubernetesAPI
import KubernetesRuntime
import Libc
import Logging
import OperatorMetrics
import ProcessesAndFiles
import Verbs

struct ControllerCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "controller",
        abstract: "Run the operator in a Kubernetes Pod.",
        discussion: """
            The Helm chart runs this command. It uses the Pod's service account, and needs \
            POD_NAME and POD_NAMESPACE in the environment. Replicas share a Lease in that \
            namespace, and only its holder reconciles. Every replica serves /healthz and /readyz \
            on port 8081.

            EXAMPLES
              # Manage the EtcdClusters of one namespace
              etcd-operator controller --member-image etcd-operator:dev --watch-namespace shop
            """
    )

    @Option(help: ArgumentHelp("The image for the members of new clusters.", valueName: "image"))
    var memberImage: String

    @Option(help: ArgumentHelp("Always, IfNotPresent or Never.", valueName: "policy"))
    var memberImagePullPolicy: String?

    @Option(
        help: ArgumentHelp(
            "A pull Secret that each cluster's namespace has, for its new Pods. Repeatable.",
            valueName: "name"
        )
    )
    var memberImagePullSecret: [String] = []

    @Option(
        help: ArgumentHelp(
            "A namespace to manage. Can be repeated. Default: all namespaces.",
            valueName: "namespace"
        )
    )
    var watchNamespace: [String] = []

    @Option(help: ArgumentHelp("The name of the Lease.", valueName: "name"))
    var leaseName = "etcd-operator"

    @Option(
        help: ArgumentHelp(
            "How long a standby waits after the Lease's last renewal.",
            valueName: "duration"
        )
    )
    var leaseDuration = "15s"

    @Option(
        help: ArgumentHelp(
            "How long the holder continues without a renewal, before it exits.",
            valueName: "duration"
        )
    )
    var leaseRenewDeadline = "10s"

    @Option(
        help: ArgumentHelp(
            "The interval between attempts to acquire or renew the Lease.",
            valueName: "duration"
        )
    )
    var leaseRetryPeriod = "2s"

    @Option(
        help: ArgumentHelp(
            "Serve Prometheus metrics at http://HOST:PORT/metrics, without authentication.",
            valueName: "host:port"
        )
    )
    var metricsAddress: MetricsAddress?

    @OptionGroup var page: StatusPageOption

    @Flag(help: "Write debug logs of each step to standard error.")
    var verbose = false

    func validate() throws {
        try page.check(metricsAddress)
        _ = try leaseTiming()
        if memberImage.isEmpty { throw ValidationError("--member-image must not be empty") }
        if let name = memberImagePullSecret.first(where: { !TextRule.objectName.accepts($0) }) {
            throw ValidationError("--member-image-pull-secret: \"\(name)\" is no Secret's name")
        }
        if leaseName.isEmpty { throw ValidationError("--lease-name must not be empty") }
        if let policy = memberImagePullPolicy,
            !["Always", "IfNotPresent", "Never"].contains(policy)
        {
            throw ValidationError(
                "--member-image-pull-policy must be Always, IfNotPresent or Never"
            )
        }
        for namespace in watchNamespace where !TextRule.label(maxLength: 63).accepts(namespace) {
            throw ValidationError("--watch-namespace \"\(namespace)\" is not a namespace name")
        }
    }

    private func leaseTiming() throws -> LeaseCandidate.Timing {
        let lease = try duration(leaseDuration, option: "--lease-duration")
        var timing = LeaseCandidate.Timing()
        timing.leaseSeconds = lease.components.seconds
        timing.renewDeadline = try duration(leaseRenewDeadline, option: "--lease-renew-deadline")
        timing.retryPeriod = try duration(leaseRetryPeriod, option: "--lease-retry-period")
        guard lease == .seconds(timing.leaseSeconds), timing.leaseSeconds <= Int32.max else {
            throw ValidationError("--lease-duration must be a whole number of seconds")
        }
        // Otherwise two operators would act at once.
        guard timing.renewDeadline < lease else {
            throw ValidationError("--lease-renew-deadline must be less than --lease-duration")
        }
        guard timing.retryPeriod > .zero, timing.retryPeriod * 2 <= timing.renewDeadline else {
            throw ValidationError(
                "--lease-retry-period must be positive, and at most half of --lease-renew-deadline"
            )
        }
        return timing
    }

    func run() async throws {
        let logger = Logger.standardError("etcd-operator", level: verbose ? .debug : .info)
        var variables: [String: String] = [:]
        for name in ["KUBERNETES_SERVICE_HOST", "KUBERNETES_SERVICE_PORT"] {
            variables[name] = environment(name)
        }
        let client = KubernetesClient(try .inCluster(environment: variables))
        let election = LeaderElection(
            server: client,
            namespace: try required("POD_NAMESPACE"),
            name: leaseName,
            identity: try required("POD_NAME"),
            timing: try leaseTiming(),
            logger: logger
        )
        var settings = KubernetesOperator.Configuration(memberImage: memberImage)
        settings.pullPolicy = memberImagePullPolicy
        settings.pullSecrets = memberImagePullSecret
        settings.operatorNamespace = try required("POD_NAMESPACE")
        settings.namespaces = watchNamespace
        let controller = KubernetesOperator(
            settings,
            client: client,
            election: election,
            logger: logger
        )

        raiseFileLimit()
        let interruption = Interruption()
        let alive: @Sendable () -> Bool = { true }
        let probes = try ProbeServer(
            port: 8081,
            onError: { problem in logger.warning("\(problem)") },
            checks: ["/healthz": alive, "/readyz": alive]
        )
        defer { probes.stop() }
        try await withThrowingTaskGroup(of: Void.self) { group in
            group.addTask { try await controller.run() }
            if let address = metricsAddress {
                let statusPage = page.statusPage
                group.addTask { await controller.serveMetrics(at: address, statusPage: statusPage) }
            }
            group.addTask { await interruption.first() }
            try await group.next()
            group.cancelAll()
            try await group.waitForAll()
        }
    }

    private func required(_ variable: String) throws -> String {
        if let value = environment(variable), !value.isEmpty { return value }
        throw CommandFailure(
            .failed,
            "\(variable) is not set",
            remedy: "set it from the Pod's metadata, as the Helm chart does"
        )
    }
}
