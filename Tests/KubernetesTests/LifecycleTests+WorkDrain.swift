import AgentProtocol
import ClusterAPI
import ClusterModel
import Controller
import KubernetesAPI
import KubernetesRuntime
import Testing

/// A work Pod's agent that always has the same report.
private struct ReportingAgent: WorkConnection {
    let report: WorkReport

    func observeWork(
        _ record: ClusterRecord,
        status: ClusterStatus?,
        requests: [EtcdBackup],
        keeping kept: [String]?,
        pause: LogPause?,
        credentials: JobCredentials,
        epoch: UInt64
    ) async throws(OperatorError) -> WorkReport { report }

    func sendWork(
        _ order: WorkCommand,
        uid: String,
        serial: MemberCommand.Serial
    ) async throws(OperatorError) -> AgentCommandResult {
        throw OperatorError(.refused, "this agent only reports")
    }
}

extension LifecycleTests {
    private static let bucket = #""store": {"s3": {"bucket": "backups", "region": "r"}}"#
    private static let volume = #""store": {"pvc": {"claimName": "backups"}}"#

    /// Drains the node that has the work Pod's volume, after the agent has made this report.
    /// Returns the seconds until that volume is given up; nil if that takes over ten minutes.
    private func patience(_ backup: String, after report: WorkReport = WorkReport(agent: "a"))
        async throws -> Int64?
    {
        var cluster = try record(#""backup": {\#(backup)}"#)
        cluster.activity = .serving
        for node in Nodes.all { server.put(.nodes, node) }
        var context = makeContext()
        context.connectWork = { _, _, _, _ in ReportingAgent(report: report) }
        let runtime = PodRuntime(context: context, records: makeRecords())
        func claim() throws -> Object {
            try #require(server.all(.claims).first { $0.name == "db-work-u1-1" })
        }
        await runtime.maintain(cluster)
        var bound = try claim()
        bound["status", "phase"] = "Bound"
        bind(bound, to: Nodes.host, "a")
        for _ in 0..<2 { await runtime.maintain(cluster) }

        var pending = try #require(pod("db-work"))
        var running = pending
        running["spec", "nodeName"] = "a"
        running["status", "podIP"] = "10.0.0.1"
        let container: Object = ["name": "member", "state": ["running": ["startedAt": "0"]]]
        running["status", "containerStatuses"] = [container]
        server.put(.pods, running)
        try await runtime.refresh()
        try #require(await WorkPodBackups(runtime).absence() == nil)

        var cordoned = Nodes.all[0]
        cordoned["spec", "unschedulable"] = true
        server.put(.nodes, cordoned)
        pending["status", "conditions"] = [["type": "PodScheduled", "message": "no node fits"]]
        server.put(.pods, pending)
        for _ in 0..<600 {
            try await runtime.refresh()
            await runtime.maintain(cluster)
            if try claim().labels["etcd-operator.dev/trash"] == "true" { return server.seconds }
            advance(seconds: 1)
        }
        return nil
    }

    @Test func `a drained work Pod gets a new volume after ten seconds if its store is a bucket`()
        async throws
    {
        #expect(try await patience(Self.bucket) == 10)
    }

    @Test(arguments: [volume, #"\#(bucket), "secondary": {\#(volume)}"#])
    func `a drained work Pod waits for replaceAfter if a store is a PVC`(backup: String)
        async throws
    {
        #expect(try await patience(backup) == 300)
    }

    @Test func `a drained work Pod waits for replaceAfter if it has a safety backup`() async throws
    {
        var report = WorkReport(agent: "a")
        report.unstoredSafetyBackups = ["undo"]
        #expect(try await patience(Self.bucket, after: report) == 300)
    }

    @Test func `a drained work Pod waits for replaceAfter if its uploads were failing`()
        async throws
    {
        var report = WorkReport(agent: "a")
        report.backups = BackupObservation(store: "s3")
        report.backups?.log = LogObservation(incarnation: 1, first: 1, revision: 5)
        report.backups?.log?.failure = "the store does not respond"
        #expect(try await patience(Self.bucket, after: report) == 300)
    }
}
