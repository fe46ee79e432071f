import Agent
import AgentProtocol
import ClusterAPI
import ClusterModel
import Controller
import DiskIO
import HTTPServer
import Logging
import PKI
import ProcessesAndFiles
import StorageDoubles
import Synchronization
import Testing

/// The processes, tools and clock of one container.
final class FakeContainer: ProcessHost, RecoveryTools {
    struct State {
        var now = Duration.zero
        var isRunning = false
        var starts: [[String]] = []
        var ended: [ExitedProcess] = []
    }

    let state = Mutex(State())
    let salvageBegan = Latch()
    let salvageMayEnd = Latch()

    var starts: [[String]] { state.withLock { $0.starts } }

    func advance(seconds: Int) { state.withLock { $0.now += .seconds(seconds) } }

    func crash() {
        let end = ExitedProcess(
            status: .signal(9),
            at: .zero,
            ranFor: .zero,
            witnessed: true,
            wasAsked: false
        )
        state.withLock { state in
            state.isRunning = false
            state.ended.append(end)
        }
    }

    func adopt(ifOlderThan age: Duration) -> Int { 0 }
    func isStopping(_ data: String) -> Bool { false }
    func directoriesInUse(below directory: String) -> [String] { [] }

    func process(using data: String) -> ProcessState {
        let isRunning = state.withLock { $0.isRunning }
        return isRunning ? .running(processID: 7, since: .zero) : .none
    }

    func takeEnded(_ data: String) -> [ExitedProcess] {
        state.withLock { state in
            let ended = state.ended
            state.ended = []
            return ended
        }
    }

    func start(_ program: String, _ arguments: [String], data: String, log: String) -> Int32 {
        state.withLock { state in
            state.isRunning = true
            state.starts.append(arguments)
        }
        return 7
    }

    func stop(_ data: String, patience: Duration) -> Bool {
        state.withLock { state in
            let wasRunning = state.isRunning
            state.isRunning = false
            return wasRunning
        }
    }

    func traits(of path: String) async throws(OperatorError) -> DatabaseTraits { DatabaseTraits() }

    func tail(
        of data: String,
        export: (after: Int64, path: String)?
    ) async throws(OperatorError) -> DatabaseEnd {
        throw OperatorError(.process, "this test has no database")
    }

    func stage(
        _ directory: String,
        snapshot: String?,
        segment: String?,
        log: String
    ) async throws(OperatorError) -> Int64 {
        throw OperatorError(.refused, "this container supports no standby", at: directory)
    }

    func salvage(_ copy: SurvivorCopy) async throws(OperatorError) -> Recovery.SourceSnapshot {
        salvageBegan.open()
        await salvageMayEnd.wait()
        let path = copy.folder + "/salvaged.db"
        return Recovery.SourceSnapshot(snapshot: path, hasHash: true, revision: 5, bump: 0)
    }

    func restore(_ member: SeedParameters) async throws(OperatorError) {}
}

/// The agent of `orders-0`.
struct AgentFixture: Sendable {
    static let memberPath = "/volume/clusters/default/orders/members/orders-0"

    let disk: MemoryDisk
    let container: FakeContainer
    let agent: MemberAgent
    let recipient: AgentRequest.Recipient

    init(on disk: MemoryDisk = MemoryDisk(), pod: String = "pod-1") throws {
        try disk.createDirectory("/volume/lost+found")
        let container = FakeContainer()
        let events = try FileEvents()
        let cluster = ClusterName(name: "orders")
        self.disk = disk
        self.container = container
        recipient = AgentRequest.Recipient(member: "orders-0", podUID: pod)
        agent = MemberAgent(
            AgentIdentity(cluster: cluster, member: "orders-0", podUID: pod, podIP: "127.0.0.1"),
            volume: try StateDirectory(volume: "/volume", on: disk),
            processes: container,
            tools: container,
            programs: MemberProgram(folder: "/bin", embedded: "/member", on: disk, events: events),
            clocks: Clocks(
                monotonicNow: { container.state.withLock { $0.now } },
                wallNow: { Timestamp(seconds: 0, nanoseconds: 0) }
            ),
            logger: Logger(label: "test") { _ in SwiftLogNoOpLogHandler() }
        )
    }

    static func record(launched: Bool = false) -> ClusterRecord {
        var record = ClusterRecord(
            cluster: EtcdCluster(metadata: Metadata(name: "orders")),
            uid: "aa",
            token: "orders-aa",
            slots: [ClusterRecord.Slot(member: "orders-0", domain: "orders-peers.default.svc")],
            source: "test"
        )
        record.members[0].launched = launched
        return record
    }

    static func sent(launched: Bool = false) -> AgentRecord {
        AgentRecord(copying: record(launched: launched))
    }

    /// The code of the command's error; nil if it succeeds.
    func failure(
        _ order: MemberCommand,
        _ sequence: UInt64,
        epoch: UInt64 = 2,
        uid: String = "aa",
        to other: AgentRequest.Recipient? = nil
    ) async -> OperatorError.Code? {
        let serial = MemberCommand.Serial(epoch: epoch, sequence: sequence)
        let request = AgentRequest.Execute(order, to: other ?? recipient, uid: uid, serial: serial)
        do throws(OperatorError) {
            _ = try await agent.execute(request)
            return nil
        } catch {
            return error.code
        }
    }

    func observe(
        launched: Bool = true,
        after cursor: AgentReport.Cursor? = nil
    ) async throws -> AgentReport {
        let record = Self.record(launched: launched)
        let request = AgentRequest.Observe(to: recipient, record: record, cursor: cursor)
        return try await agent.observe(request)
    }

    /// Starts the member with commands 1 and 2, and gives it a WAL.
    func bootstrap() async throws {
        #expect(await failure(.stamp(record: Self.sent()), 1) == nil)
        #expect(await failure(.start(arguments: ["--name=orders-0"], state: .new), 2) == nil)
        try disk.createDirectory(Self.memberPath + "/data/member/wal")
        try disk.replace(Self.memberPath + "/data/member/wal/0.wal", with: [])
    }

    /// Whether the agent starts the member on its own after this delay.
    func restarts(after seconds: Int) async throws -> Bool {
        let before = container.starts.count
        container.advance(seconds: seconds)
        try await agent.restartIfUnattended()
        return container.starts.count > before
    }
}

@Suite struct AgentTests {
    private let stop = MemberCommand.stop(gracePeriod: .seconds(10))

    @Test
    func `a Pod's agent refuses out-of-order or older operators' commands, even after a restart`()
        async throws
    {
        let pod = try AgentFixture()
        try await pod.bootstrap()
        #expect(await pod.failure(stop, 2) == .refused)
        #expect(await pod.failure(stop, 9, epoch: 1) == .refused)
        #expect(await pod.failure(.checkSpaceToSalvage, 1, epoch: 3) == nil)
        let restarted = try AgentFixture(on: pod.disk)
        #expect(await restarted.failure(stop, 9) == .refused)
        #expect(try await restarted.observe().epoch == 3)
    }

    @Test
    func `the agent reports the cluster record revision of its last command after a restart`()
        async throws
    {
        let pod = try AgentFixture()
        try await pod.bootstrap()
        var serial = MemberCommand.Serial(epoch: 2, sequence: 3)
        serial.revision = 7
        let order = MemberCommand.checkSpaceToSalvage
        let request = AgentRequest.Execute(order, to: pod.recipient, uid: "aa", serial: serial)
        _ = try await pod.agent.execute(request)
        let restarted = try AgentFixture(on: pod.disk)
        #expect(try await restarted.observe().revision == 7)
    }

    @Test func `the agent refuses commands for another Pod, member or cluster`() async throws {
        let pod = try AgentFixture()
        try await pod.bootstrap()
        let otherPod = AgentRequest.Recipient(member: "orders-0", podUID: "pod-2")
        let otherMember = AgentRequest.Recipient(member: "orders-1", podUID: "pod-1")
        #expect(await pod.failure(stop, 3, epoch: 9, to: otherPod) == .refused)
        #expect(await pod.failure(stop, 3, epoch: 9, to: otherMember) == .refused)
        #expect(await pod.failure(stop, 3, epoch: 9, uid: "bb") == .foreign)
        #expect(await pod.failure(.clearSeed(record: AgentFixture.sent()), 3) == .refused)
        #expect(await pod.failure(.retire(record: AgentFixture.sent()), 4) == .refused)
        let read = MemberCommand.readSnapshot(path: "members/orders-0/record.json", offset: 0)
        #expect(await pod.failure(read, 5) == .refused)
        let report = try await pod.observe()
        #expect(report.processID == 7)
        #expect(report.volume.state == .intact)
    }

    @Test
    func `the agent initializes a blank volume only for a member that has never run`() async throws
    {
        let pod = try AgentFixture()
        #expect(try await pod.observe(launched: false).volume.state == .gone)
        let absence = UnavailableReason(
            "its volume is blank: it was wiped, or is not mounted",
            isTransient: false
        )
        #expect(try await pod.observe().volume.state == .unreachable(absence))
        #expect(await pod.failure(.stamp(record: AgentFixture.sent(launched: true)), 1) != nil)
        #expect(await pod.failure(.start(arguments: [], state: .new), 2) == .refused)
        #expect(await pod.failure(stop, 3) == nil)
        #expect(await pod.failure(.stamp(record: AgentFixture.sent()), 4) == nil)
        #expect(try await pod.observe().volume.state == .empty)
    }

    @Test
    func `the agent restarts a crashed member after 30 seconds without an operator`() async throws {
        let pod = try AgentFixture()
        try await pod.bootstrap()
        pod.container.crash()
        #expect(try await pod.restarts(after: 29) == false)
        #expect(try await pod.restarts(after: 1))
        #expect(pod.container.starts.last?.last == "--initial-cluster-state=existing")
        pod.container.crash()
        #expect(try await pod.restarts(after: 1) == false)
        let report = try await pod.observe()
        #expect(report.exits.count == 2)
        #expect(try await pod.observe(after: report.cursor).exits.isEmpty)
    }

    @Test func `the agent restarts a member on its own only in the same Pod with intact data`()
        async throws
    {
        let pod = try AgentFixture()
        try await pod.bootstrap()
        let samePod = try AgentFixture(on: pod.disk)
        #expect(try await samePod.restarts(after: 30))
        let otherPod = try AgentFixture(on: pod.disk, pod: "pod-2")
        #expect(try await otherPod.restarts(after: 30) == false)
        pod.container.crash()
        try pod.disk.removeAll(AgentFixture.memberPath + "/data")
        #expect(try await pod.restarts(after: 30) == false)
    }

    @Test
    func `the agent does not restart a stopped member, even if its volume was full at the stop`()
        async throws
    {
        let pod = try AgentFixture()
        try await pod.bootstrap()
        pod.disk.setCapacity(0)
        #expect(await pod.failure(stop, 1, epoch: 3) == nil)
        #expect(try await pod.observe().processID == nil)
        #expect(try await pod.restarts(after: 30) == false)
        let restarted = try AgentFixture(on: pod.disk)
        #expect(try await restarted.restarts(after: 30) == false)
    }

    @Test(.timeLimit(.minutes(1)))
    func `during a recovery snapshot, the agent refuses to start etcd but accepts a stop command`()
        async throws
    {
        let pod = try AgentFixture()
        try await pod.bootstrap()
        pod.container.crash()
        let salvage = Task { await pod.failure(.salvage(), 3) }
        await pod.container.salvageBegan.wait()
        #expect(try await pod.observe().volume.lockedBy != nil)
        #expect(try await pod.restarts(after: 30) == false)
        #expect(await pod.failure(.start(arguments: [], state: .existing), 4) == .locked)
        #expect(await pod.failure(stop, 5) == nil)
        pod.container.salvageMayEnd.open()
        #expect(await salvage.value == nil)
        #expect(await pod.failure(.checkUnused, 6) == nil)
    }

    @Test(arguments: [("10.0.0.5", "0.0.0.0"), ("fd00::5", "[::]")])
    func `a member listens on the wildcard address of its Pod's IP family`(
        podIP: String,
        host: String
    ) {
        let name = ClusterName(name: "a")
        let identity = AgentIdentity(cluster: name, member: "a-0", podUID: "u", podIP: podIP)
        let arguments = identity.listeningOnWildcard([
            "--listen-client-urls=http://a-0.a-peers.default.svc:2379",
            "--listen-peer-urls=http://a-0.a-peers.default.svc:2380",
            "--advertise-client-urls=http://a-0.a-peers.default.svc:2379",
        ])
        let expected: [String] = [
            "--listen-client-urls=http://\(host):2379",
            "--listen-peer-urls=http://\(host):2380",
            "--advertise-client-urls=http://a-0.a-peers.default.svc:2379",
        ]
        #expect(arguments == expected)
    }

    @Test
    func `the agent's reports and error codes reach its client over mutual TLS`() async throws {
        let pod = try AgentFixture()
        let authority = try CertificateAuthority.create(name: "orders")
        let names = ["*.orders-peers.default.svc"]
        let own = try authority.issue(name: "agent", dnsNames: names, usage: .server)
        let caller = try authority.issue(name: "operator", usage: .client)
        let server = try MutualTLSServer(
            host: "127.0.0.1",
            port: 0,
            authority: authority.certificate,
            certificate: own.certificate,
            key: own.key,
            handler: { path, body in await pod.agent.endpoint.respond(to: path, body: body) }
        )
        defer { server.stop() }
        let client = AgentClient(
            podIP: "127.0.0.1",
            hostName: "orders-0.orders-peers.default.svc",
            podUID: "pod-1",
            member: "orders-0",
            credentials: AgentClient.Credentials(
                authority: authority.certificate,
                certificate: caller.certificate,
                key: caller.key
            ),
            port: server.port
        )
        let record = AgentFixture.record()
        let serial = MemberCommand.Serial(epoch: 1, sequence: 1)
        _ = try await client.send(.stamp(record: .init(copying: record)), uid: "aa", serial: serial)
        #expect(try await client.observe(record, exitsAfter: nil).volume.state == .empty)
        do throws(OperatorError) {
            _ = try await client.send(stop, uid: "aa", serial: serial)
            Issue.record("a repeated order was executed")
        } catch {
            #expect(error.code == .refused)
        }
    }
}
