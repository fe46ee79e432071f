import ClusterAPI
import ClusterModel
import Controller
import DiskIO
import MachineOperator
import ProcessesAndFiles
import StorageDoubles
import Synchronization
import Testing

@Suite struct PortsTests {
    @Test func `rule 37: each cluster gets its own port block, below the ephemeral port range`()
        throws
    {
        let ports = Ports(records: [Sample.record(.bootstrapping)]) { _, _ in .free }
        let first = try ports.allocate(3, in: .init(), uid: "a")
        let second = try ports.allocate(5, in: .init(), uid: "b")
        #expect(first.map(\.clientPort) == [23_810, 23_812, 23_814])
        #expect(first.map(\.peerPort) == [23_811, 23_813, 23_815])
        #expect(second.map(\.clientPort).first == 23_830)
        #expect((first + second).allSatisfy { $0.peerPort < 32_768 })
    }

    @Test func `a port block with a busy port is skipped`() throws {
        let ports = Ports(records: []) { _, port in port == 23_793 ? .busy : .free }
        let slots = try ports.allocate(3, in: .init(), uid: "a")
        #expect(slots[0].clientPort == 23_810)
    }

    @Test func `rule 37: a busy port in the spec's range is an error, and no other is chosen`()
        throws
    {
        let ports = Ports(records: []) { _, port in port == 4002 ? .busy : .free }
        let error = #expect(throws: OperatorError.self) {
            try ports.allocate(3, in: .init(basePort: 4000), uid: "a")
        }
        #expect(error?.code == .portInUse && error?.place == "127.0.0.1:4002")
        // Nothing was reserved by the attempt.
        #expect(try ports.allocate(1, in: .init(basePort: 4000), uid: "b").count == 1)
    }

    @Test func `ports of another cluster are refused even while it is down`() throws {
        let ports = Ports(records: [Sample.record(.serving)]) { _, _ in .free }
        #expect(throws: OperatorError.self) {
            try ports.allocate(3, in: .init(basePort: 23_791), uid: "b")
        }
        ports.release(uid: Sample.record(.planned).uid)
        #expect(try ports.allocate(3, in: .init(basePort: 23_791), uid: "b").count == 3)
    }

    @Test func `a cluster's old ports stay reserved until its new ports are persisted`() throws {
        let ports = Ports(records: [Sample.record(.planned)]) { _, _ in .free }
        let uid = Sample.record(.planned).uid
        let moved = try ports.allocate(3, in: .init(basePort: 4000), uid: uid)
        for base in [4000, 23_790] {
            #expect(throws: OperatorError.self) {
                try ports.allocate(3, in: .init(basePort: base), uid: "b")
            }
        }
        var record = Sample.record(.planned)
        record.place(in: moved)
        ports.reserve(record)
        #expect(try ports.allocate(3, in: .init(basePort: 23_790), uid: "b").count == 3)
    }

    @Test func `an address that does not belong to this machine is reported with a remedy`() throws
    {
        let ports = Ports(records: [])
        for address in ["203.0.113.77", "2001:db8::77", "not a host"] {
            let error = #expect(throws: OperatorError.self) {
                try ports.allocate(1, in: .init(address: address), uid: "a")
            }
            #expect(error?.remedy == "correct spec.network.address")
        }
    }

    @Test func `rule 37: an automatic port that becomes busy before the first start is replaced`()
        async throws
    {
        let busy = BusyPorts()
        let (executor, cluster) = try Self.planner(basePort: 0, busy)
        var record: ClusterRecord?
        _ = try await executor.run(.allocate(members: 3), &record, cluster, source: "a.yaml")
        let planned = try #require(record)
        busy.take(23_792)
        _ = try await executor.run(.begin, &record, cluster, source: "a.yaml")
        let started = try #require(record)
        #expect(planned.slots[0].clientPort == 23_790)
        #expect(started.slots[0].clientPort == 23_810)
        #expect(started.activity == .bootstrapping)
        // Member IDs are derived from their URLs.
        #expect(started.clusterID != planned.clusterID)
        #expect(
            started.members[0].launch?.arguments.contains(
                "--listen-client-urls=http://127.0.0.1:23810"
            ) == true
        )
    }

    @Test func `rule 37: a port that the user chose is never replaced by another`() async throws {
        let busy = BusyPorts()
        let (executor, cluster) = try Self.planner(basePort: 4000, busy)
        var record: ClusterRecord?
        _ = try await executor.run(.allocate(members: 3), &record, cluster, source: "a.yaml")
        busy.take(4002)
        let error = await #expect(throws: OperatorError.self) {
            try await executor.run(.begin, &record, cluster, source: "a.yaml")
        }
        #expect(error?.code == .portInUse)
        #expect(record?.activity.hasStarted == false && record?.slots[0].clientPort == 4000)
    }

    @Test(arguments: [true, false])
    func `a busy metrics port matters only to a cluster that uses it`(withMetrics: Bool) throws {
        let ports = Ports(records: []) { _, port in port == 13_792 ? .busy : .free }
        let slots = try ports.allocate(3, in: .init(), uid: "a", withMetrics: withMetrics)
        let expected: Int = withMetrics ? 23_810 : 23_790
        #expect(slots[0].clientPort == expected)
    }

    @Test func `a busy metrics port in the spec's range is an error`() throws {
        let ports = Ports(records: []) { _, port in port == 14_002 ? .busy : .free }
        let error = #expect(throws: OperatorError.self) {
            try ports.allocate(3, in: .init(basePort: 4000), uid: "a", withMetrics: true)
        }
        #expect(error?.code == .portInUse && error?.place == "127.0.0.1:14002")
    }

    @Test func `metrics ports are reserved while their cluster is down`() throws {
        var record = Sample.record(.serving)
        record.applied.spec.settings.separateMetricsPort = true
        let ports = Ports(records: [record]) { _, _ in .free }
        for base in [3790, 13_790] {
            #expect(throws: OperatorError.self) {
                try ports.allocate(1, in: .init(basePort: base), uid: "b", withMetrics: true)
            }
        }
        #expect(try ports.allocate(1, in: .init(basePort: 3790), uid: "b").count == 1)
    }

    @Test func `a new member gets a client port whose metrics port is free`() throws {
        var record = Sample.record(.serving)
        record.applied.spec.settings.separateMetricsPort = true
        let ports = Ports(records: [record]) { _, port in port == 13_796 ? .busy : .free }
        #expect(try ports.extend(record, in: .init()).clientPort == 23_798)
        // This block has the metrics ports of the old one.
        #expect(try ports.extend(record, in: .init(basePort: 3790)).clientPort == 3798)
    }

    @Test func `a rollout that adds metrics ports does not begin while one is busy`() async throws {
        let busy = BusyPorts()
        let (executor, cluster) = try Self.planner(basePort: 4000, busy)
        var record: ClusterRecord?
        _ = try await executor.run(.allocate(members: 3), &record, cluster, source: "a.yaml")
        _ = try await executor.run(.begin, &record, cluster, source: "a.yaml")
        busy.take(14_002)
        var target = cluster
        target.spec.settings.separateMetricsPort = true
        let step = Step.beginRollout(target)
        let error = await #expect(throws: OperatorError.self) {
            try await executor.run(step, &record, cluster, source: "a.yaml")
        }
        #expect(error?.place == "127.0.0.1:14002")
        #expect(record?.rollout == nil)
    }

    private static func planner(
        basePort: Int,
        _ busy: BusyPorts
    ) throws -> (Executor, EtcdCluster) {
        let disk = MemoryDisk()
        var cluster = EtcdCluster(metadata: Metadata(name: "orders"))
        cluster.spec.network.basePort = basePort
        let executor = Executor(
            on: try StateDirectory(creating: "/state", on: disk).cluster(Sample.name),
            runtime: FakeMembers(disk: disk, withLog: []),
            ports: Ports(records: []) { _, port in busy.check(port) }
        )
        return (executor, cluster)
    }

    private final class BusyPorts: Sendable {
        private let ports = Mutex<Set<Int>>([])

        func take(_ port: Int) {
            ports.withLock { _ = $0.insert(port) }
        }

        func check(_ port: Int) -> PortCheck {
            ports.withLock { $0.contains(port) ? .busy : .free }
        }
    }

    @Test func `members advertise a host name and listen on its IP address`() throws {
        let slots = try Ports(records: []).allocate(1, in: .init(address: "localhost"), uid: "a")
        let url = slots[0].peerURL
        #expect(url == "http://localhost:\(slots[0].peerPort)")
        let arguments = ["--listen-peer-urls=\(url)", "--initial-advertise-peer-urls=\(url)"]
        let resolved = try ListenAddress.resolve(in: arguments, host: "localhost")
        let listen = "--listen-peer-urls=http://127.0.0.1:\(slots[0].peerPort)"
        #expect(resolved == [listen, arguments[1]])
        let both = ["--listen-client-urls=https://localhost:1,http://localhost:1"]
        let expected = ["--listen-client-urls=https://127.0.0.1:1,http://127.0.0.1:1"]
        #expect(try ListenAddress.resolve(in: both, host: "localhost") == expected)
        let metrics = ["--listen-metrics-urls=http://localhost:1"]
        let literal = ["--listen-metrics-urls=http://127.0.0.1:1"]
        #expect(try ListenAddress.resolve(in: metrics, host: "localhost") == literal)
    }

    @Test func `the process that holds a port is identified`() throws {
        let listener = try Listener()
        #expect(PortCheck.of("127.0.0.1", port: listener.port) == .busy)
        #expect(PortHolder().describe(port: listener.port).hasPrefix("process "))
        listener.stop()
        #expect(PortCheck.of("127.0.0.1", port: listener.port) == .free)
    }
}
