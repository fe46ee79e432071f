import Foundation
import Synchronization
import TestKit
import Testing

/// Failovers as the manual's page Standby describes them.
///
/// Two Kubernetes clusters with the same namespace write to one directory of the store. The lab has
/// only one, and a link between two directories fails because a manifest must name the namespace in
/// its path. So the sites either run side by side in two namespaces, or take turns in one.
extension ScenarioTests {
    /// One cluster name and one store, but a directory for each site.
    @Test(.allScenarios, .kubeLab)
    func `an application fails over and back twice`() async throws {
        try await FailoverDrill.run("failover") { drill in
            let (home, away) = (drill.home, drill.away)
            // The second failover loses a cluster of three.
            for replicas in [3, 1] {
                try await drill.declareStandby(in: away, of: home)
                try await drill.awaitNewRevision(in: away, at: "standby")
                let death = try await drill.kill(home)
                try await drill.promote(away, afterDeathAt: death)

                try await drill.declareStandby(in: home, of: away, replicas: replicas)
                try await drill.shutDown(away)
                try await drill.promote(home, afterDeathAt: nil)
            }
        }
    }

    /// Stops a cluster of one, and then a cluster of three.
    @Test(.allScenarios, .kubeLab)
    func `a switchover and a switch back lose no write of a continuously writing client`()
        async throws
    {
        try await FailoverDrill.run("switchover") { drill in
            for (source, target) in [(drill.home, drill.away), (drill.away, drill.home)] {
                try await drill.declareStandby(in: target, of: source, replicas: 3)
                try await drill.shutDown(source)
                try await drill.promote(target, afterDeathAt: nil)
            }
        }
    }

    /// One directory, but each standby is declared only after its source has died.
    @Test(.allScenarios, .kubeLab)
    func `an application fails over twice within one backup directory`() async throws {
        try await FailoverDrill.run("directory") { drill in
            for _ in 0..<2 {
                try await drill.awaitNewRevision(in: drill.home, at: "backup.log")
                let death = try await drill.kill(drill.home)
                try await drill.declareStandby(in: drill.home, of: drill.home)
                try await drill.promote(drill.home, afterDeathAt: death)
            }
        }
    }
}

/// Two sites with an EtcdUser each, and an application that writes to the one that serves.
private final class FailoverDrill {
    private static let user = "shop"
    private static let flushSeconds = 5
    /// One flush interval, and the time for an upload on a busy machine.
    private static let lossLimit = Duration.seconds(flushSeconds + 4)

    let home: ScenarioNamespace
    let away: ScenarioNamespace
    private let server: S3Server
    private let writer: ScenarioWriter
    private var writing: Task<Void, Never>?
    /// When the serving site's EtcdUser was found Ready; nil during a promotion.
    private var userReadyAt: ContinuousClock.Instant?
    private var promotions = 0

    private init(name: String, server: S3Server) {
        let home = ScenarioNamespace(name: "e2e-\(name)-\(Int.random(in: 10_000...99_999))")
        self.home = home
        self.server = server
        away = ScenarioNamespace(name: home.name + "-away")
        writer = ScenarioWriter(in: home, user: FailoverDrill.user)
    }

    /// Installs the operator, starts the primary at `home`, runs `body`, and deletes both sites.
    static func run(_ name: String, _ body: (FailoverDrill) async throws -> Void) async throws {
        let image = try #require(environment("E2E_IMAGE"))
        try await S3Server.withMoto(on: ScenarioTests.labAddress) { server in
            let start = ContinuousClock.now
            try await ScenarioOperator.install(image: image)
            let drill = FailoverDrill(name: name, server: server)
            let sites = [drill.home, drill.away]
            do {
                for site in sites { try await site.create() }
                try await drill.startPrimary()
                try await body(drill)
                try await drill.stopWriter()
                let summary = "scenario passed: \(name), \(drill.writer.count) writes kept"
                ScenarioCluster.report(summary, since: start)
            } catch {
                drill.writing?.cancel()
                for site in sites { await site.printDiagnostics(ofPods: ScenarioCluster.selector) }
                Issue.record(error)
            }
            for site in sites {
                try await site.kubectl("delete", "namespace", site.name, "--wait=false")
            }
        }
    }

    // MARK: - Declaring

    private var store: String {
        """
        {s3: {bucket: \(S3Server.bucket), region: \(S3Server.region), \
        endpoint: '\(server.endpoint)', credentialsSecretRef: {name: s3}}}
        """
    }

    /// Without TLS, so that only the password can identify the user.
    private func declare(in site: ScenarioNamespace, with fields: String) async throws {
        let spec = """
            {\(fields), tls: {mode: Disabled}, auth: {enabled: true}, backup: {store: \(store), \
            schedule: '', continuous: {enabled: true, flushInterval: \(Self.flushSeconds)s}}}
            """
        let secret = ScenarioTests.secret(server.accessKey, server.secretKey)
        try await site.apply(
            """
            \(secret)\(ScenarioCluster.manifest(spec))
            ---
            apiVersion: etcd-operator.dev/v1alpha1
            kind: EtcdUser
            metadata: {name: \(Self.user)}
            spec: {cluster: quickstart, permissions: [{prefix: key-, access: ReadWrite}]}
            """
        )
    }

    private func startPrimary() async throws {
        try await declare(in: home, with: "replicas: 1")
        try await awaitReady("etcduser/\(Self.user)", in: home)
        userReadyAt = ContinuousClock.now
        startWriter(at: home)
        try await writer.verify()
        try await awaitDeltaLog(of: home)
    }

    /// Deletes the site's earlier cluster and its data first. Its EtcdUser stays.
    func declareStandby(
        in site: ScenarioNamespace,
        of source: ScenarioNamespace,
        replicas: Int = 1
    ) async throws {
        let start = ContinuousClock.now
        try await site.kubectl("delete", ScenarioCluster.object, "--ignore-not-found")
        try await site.kubectl("delete", "pvc,configmap,secret", "-l", ScenarioCluster.selector)
        let standby = "standby: {cluster: \(source.name)/quickstart, store: \(store)}"
        try await declare(in: site, with: "replicas: \(replicas), \(standby)")
        try await awaitReady(ScenarioCluster.object, in: site)
        try await awaitUser(in: site, reason: "Standby")
        ScenarioCluster.report("declare the standby in \(site.name)", since: start)
    }

    // MARK: - Ending a primary

    /// Freezes all of the site's processes and then removes them, so that none can flush anything.
    ///
    /// - Returns: The time of death.
    func kill(_ site: ScenarioNamespace) async throws -> ContinuousClock.Instant {
        let pods = try await site.pods(ScenarioCluster.selector)
        // The work Pod first: it would upload its buffer once the members are silent.
        let work = pods.filter { $0.name == "quickstart-work" }
        let members = pods.filter { $0.name != "quickstart-work" }
        guard work.count == 1, !members.isEmpty else {
            throw ScenarioFailure("\(site.name) lacks its work Pod or its members")
        }
        let death = ContinuousClock.now
        for pod in work + members {
            // After SIGKILL, the kubelet would restart the container.
            let freeze = ["ctr", "-n", "k8s.io", "tasks", "kill", "--all", "-s", "SIGSTOP"]
            let arguments: [String] = ["--"] + freeze + [pod.containerID]
            try await ScenarioTests().lab("node", on: pod.node, arguments)
        }
        // Both sites have the same operator, which must not heal this one.
        try await site.kubectl("delete", ScenarioCluster.object)
        try await site.kubectl("delete", "pods", "--all", "--force", "--grace-period=0")
        try await stopWriter()
        return death
    }

    /// The first edit of the manual's "Switch over". The application goes on writing.
    func shutDown(_ site: ScenarioNamespace) async throws {
        let start = ContinuousClock.now
        try await site.scaleCluster(to: 0)
        try await pollKubernetes("\(site.name) hibernates") {
            try await site.get(ScenarioCluster.object, "{.status.phase}") == "Hibernated"
        }
        ScenarioCluster.report("scale \(site.name) to 0", since: start)
        let warnings = try await site.get(ScenarioCluster.object, "{.status.warnings}")
        if warnings.contains("last writes") { throw ScenarioFailure(warnings) }
        try checkLogins()
    }

    // MARK: - Promoting

    /// Moves the application to the standby, promotes that, and checks the writes and logins.
    ///
    /// - Parameter death: Nil for a planned switch, which must lose nothing.
    func promote(
        _ site: ScenarioNamespace,
        afterDeathAt death: ContinuousClock.Instant?
    ) async throws {
        promotions += 1
        let title = "promotion \(promotions)"
        let written = writer.keys
        let login = try await ScenarioLogin(of: Self.user, in: site)
        userReadyAt = nil
        startWriter(at: site)
        let start = ContinuousClock.now
        try await site.patchCluster(#"{"standby":{"promote":true}}"#)
        try await awaitUser(in: site, reason: "AsSpecified")
        userReadyAt = ContinuousClock.now
        ScenarioCluster.report("\(title) to a Ready EtcdUser", since: start)
        try await pollKubernetes("the promoted cluster takes a write") {
            writer.count > written.count
        }
        let firstWrite: Duration = acknowledgment(of: writer.keys[written.count]) - start
        ScenarioCluster.log("kubernetes: \(title) to the first write: \(seconds(firstWrite))")
        try await site.plugin("rollout status quickstart --timeout=3m")

        let rejected: [ContinuousClock.Instant] = writer.rejections.withLock { times in
            times.filter { $0 >= start }
        }
        let span: Duration = (rejected.last ?? start) - (rejected.first ?? start)
        guard rejected.isEmpty else {
            throw ScenarioFailure(
                "\(title) rejected \(rejected.count) logins, for \(seconds(span))"
            )
        }
        try await checkLoss(among: written, afterDeathAt: death, title: title)
        let message = try await site.get(ScenarioCluster.object, "{.status.restore.message}")
        guard message.contains("nothing was lost") == (death == nil) else {
            throw ScenarioFailure("\(title) reports: \(message)")
        }

        try await site.patchCluster(#"{"standby":null}"#)
        try await site.plugin("rollout status quickstart --timeout=3m")
        try await awaitDeltaLog(of: site)
        try await writer.verify()
        let current = try await ScenarioLogin(of: Self.user, in: site)
        guard current == login else { throw ScenarioFailure("\(title) changed the user's Secret") }
    }

    private func checkLoss(
        among written: [String],
        afterDeathAt death: ContinuousClock.Instant?,
        title: String
    ) async throws {
        let found = try await writer.storedKeys()
        let lost: [String] = written.filter { !found.contains($0) }
        let figures = "kubernetes: \(title): lost \(lost.count) of \(written.count) writes"
        guard let first = lost.first else { return ScenarioCluster.log(figures) }
        guard let death else {
            throw ScenarioFailure("\(title) was planned, but lost \(lost.count) from \(first) on")
        }
        let age: Duration = death - acknowledgment(of: first)
        ScenarioCluster.log("\(figures), from \(seconds(age)) before the primary died")
        guard lost == Array(written.suffix(lost.count)) else {
            throw ScenarioFailure("\(title) lost \(first), but kept later writes")
        }
        guard age <= Self.lossLimit else {
            throw ScenarioFailure("\(title) lost more than the last \(seconds(Self.lossLimit))")
        }
        writer.forget(Set(lost))
    }

    // MARK: - The application

    private func startWriter(at site: ScenarioNamespace) {
        let writer = self.writer
        writer.move(to: site)
        if writing == nil { writing = Task { await writer.run() } }
    }

    private func stopWriter() async throws {
        writing?.cancel()
        await writing?.value
        writing = nil
        try checkLogins()
    }

    /// Throws if the serving site has rejected a login since its EtcdUser was Ready.
    private func checkLogins() throws {
        guard let ready = userReadyAt else { return }
        let late: Int = writer.rejections.withLock { times in times.filter { $0 > ready }.count }
        if late > 0 { throw ScenarioFailure("\(late) logins were rejected for a Ready EtcdUser") }
    }

    private func acknowledgment(of key: String) -> ContinuousClock.Instant {
        guard let time = writer.times.withLock({ $0[key] }) else {
            fatalError("\(key) was never acknowledged")
        }
        return time
    }

    // MARK: - Waiting

    /// Waits until `status.<field>.revision` advances, which shows that writes arrive there.
    func awaitNewRevision(in site: ScenarioNamespace, at field: String) async throws {
        let template = "{.status.\(field).revision}"
        let before = try await site.get(ScenarioCluster.object, template)
        try await pollKubernetes("status.\(field).revision advances in \(site.name)") {
            let current = try await site.get(ScenarioCluster.object, template)
            return !current.isEmpty && current != before
        }
    }

    private func awaitDeltaLog(of site: ScenarioNamespace) async throws {
        try await pollKubernetes("the delta log of \(site.name) runs") {
            try await site.get(ScenarioCluster.object, "{.status.backup.log.time}") != ""
        }
    }

    private func awaitUser(in site: ScenarioNamespace, reason: String) async throws {
        let ready = #".status.conditions[?(@.type=="Ready")]"#
        try await pollKubernetes("the EtcdUser in \(site.name) is Ready with \(reason)") {
            let found = try await site.get(
                "etcduser/\(Self.user)",
                "{\(ready).status} {\(ready).reason}"
            )
            return found == "True \(reason)"
        }
    }

    private func awaitReady(_ object: String, in site: ScenarioNamespace) async throws {
        try await site.kubectl("wait", "--for=condition=Ready", "--timeout=3m", object)
    }

    private func seconds(_ duration: Duration) -> String {
        let tenths = Int(duration / Duration.milliseconds(100))
        return "\(Double(tenths) / 10) s"
    }
}
