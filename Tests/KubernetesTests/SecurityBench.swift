import Agent
import AgentProtocol
import ClusterAPI
import ClusterModel
import Controller
import FoundationEssentials
import KubernetesAPI
import KubernetesRuntime
import Logging
import Synchronization

/// Calls an agent in this process.
private struct DirectAgent: AgentConnection {
    let pod: AgentFixture

    func observe(
        _ record: ClusterRecord,
        exitsAfter cursor: AgentReport.Cursor?
    ) async throws(OperatorError) -> AgentReport {
        let request = AgentRequest.Observe(to: pod.recipient, record: record, cursor: cursor)
        return try await pod.agent.observe(request)
    }

    func trace() async throws(OperatorError) -> TraceReport {
        try TraceReport(json: pod.agent.trace(for: pod.recipient))
    }

    func send(
        _ order: MemberCommand,
        uid: String,
        serial: MemberCommand.Serial
    ) async throws(OperatorError) -> AgentCommandResult {
        let request = AgentRequest.Execute(order, to: pod.recipient, uid: uid, serial: serial)
        return try await pod.agent.execute(request)
    }
}

/// One operator process with the cluster `orders`, whose only member has a Pod and an agent.
struct SecurityBench {
    static let now = Timestamp(seconds: 1_800_000_000)

    let server: RecordServer
    let pod: AgentFixture
    let runtime: PodRuntime
    let certificates: PodCertificates
    var record: ClusterRecord

    /// - Parameter image: The operator's. The member's Pod has the image `a`.
    init(after earlier: SecurityBench? = nil, image: String = "a") async throws {
        let server = earlier?.server ?? RecordServer()
        let pod = try earlier?.pod ?? AgentFixture()
        var record = AgentFixture.record()
        record.accepted.spec.tls.mode = .auto
        record.members[0].launch = MemberLaunchConfig(program: "a", sha256: "", arguments: [])
        if let earlier { record = earlier.record }

        let owner: Object = ["name": "orders"]
        let objects = ClusterObjects(record, owner: owner)
        let template = PodTemplate(of: record.members[0], in: record, defaultImage: "a")
        var running = objects.pod(of: "orders-0", template: template, pullPolicy: nil)
        running["status", "podIP"] = "127.0.0.1"
        let pods = [running]
        let claims = [objects.claim(of: "orders-0", .members(of: record))]
        let clocks = Clocks(
            monotonicNow: { server.state.withLock { $0.now } },
            wallNow: { SecurityBench.now }
        )
        let logger = Logger(label: "test") { _ in SwiftLogNoOpLogHandler() }
        var context = ClusterContext(
            name: record.cluster,
            api: server,
            owner: owner,
            memberImage: image,
            pullPolicy: nil,
            pods: { pods },
            claims: { claims },
            node: { _ in nil },
            annotations: { [:] },
            clocks: clocks,
            logger: logger
        )
        context.connectAgent = { _, _, _, _ in DirectAgent(pod: pod) }
        let records = ConfigMapRecords(
            resource: ["metadata": ["name": "orders", "namespace": "default"]],
            api: server,
            clocks: clocks,
            logger: logger
        )
        if try await records.load() == nil { try await records.save(record) }
        let runtime = PodRuntime(context: context, records: records)
        self.server = server
        self.pod = pod
        self.runtime = runtime
        self.record = record
        certificates = PodCertificates(runtime)
    }

    @discardableResult
    func reconcile() async throws -> CertificateObservation? {
        await runtime.maintain(record)
        try await runtime.refresh()
        return await certificates.reconcile(record, clients: nil, at: Self.now)
    }

    /// Issues certificates, and records that the member runs with them.
    mutating func launchWithTLS() async throws {
        let hash: String = try await reconcile()?.trustHash ?? ""
        record.members[0].launch?.tls = MemberTLSConfig(trustHash: hash)
        record.members[0].launched = true
    }

    // MARK: - Secrets

    func secret(_ name: String) -> Object { server.object("secrets/\(name)") }

    func value(_ key: String, of name: String) -> String? {
        guard let text = secret(name)["data", key].stringValue, let data = Data(base64Encoded: text)
        else { return nil }
        return String(decoding: data, as: UTF8.self)
    }

    func put(_ object: Object?, as name: String) {
        server.state.withLock { $0.objects["secrets/\(name)"] = object }
    }

    /// Writes a user's Secret.
    func putSecret(_ name: String, _ values: [String: String]) {
        let encoded: [String: String] = values.mapValues { Data($0.utf8).base64EncodedString() }
        put(["metadata": ["name": .string(name)], "data": .strings(encoded)], as: name)
    }

    /// The Secrets that were requested, once for each request.
    var secretRequests: [String] {
        server.state.withLock { $0.requests }.filter { $0.hasPrefix("secrets/") }
    }
}
