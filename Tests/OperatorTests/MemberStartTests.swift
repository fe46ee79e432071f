import Adapters
import ClusterAPI
import ClusterModel
import Controller
import DiskIO
import MachineOperator
import ProcessesAndFiles
import Storage
import StorageDoubles
import TestKit
import Testing

/// What the executor checks before it restarts a member: its binary and its WAL.
@Suite struct MemberStartTests {
    /// A machine with one installed binary. Pinned copies of any other are lost.
    private struct Installed: BinaryStore {
        let release: String
        var embeddedPath: String { "/bin/member" }

        func version(of source: String) async throws(OperatorError) -> EtcdVersion {
            EtcdVersion(release) ?? EtcdVersion(0, 0)
        }

        func pin(_ source: String) throws(OperatorError) -> PinnedBinary {
            PinnedBinary(program: release, sha256: release)
        }

        func path(
            of pinned: PinnedBinary,
            from source: String
        ) throws(OperatorError) -> String {
            let path = "/state/bin/\(pinned.program)"
            guard pinned.sha256 == release else {
                throw OperatorError(.binaryMissing, "missing", at: path)
            }
            return path
        }
    }

    /// A stopped cluster that has run one release. Only its first member has data.
    private final class StoppedCluster {
        let disk: MemoryDisk
        let processes: FakeMembers
        let directory: ClusterDirectory
        let cluster: EtcdCluster
        var record: ClusterRecord?

        var files: MemberDirectory { directory.member("orders-0") }
        var segment: String { files.data + "/member/wal/0000000000000000-0000000000000000.wal" }

        init(running release: String, members: Int = 1, isEmbedded: Bool = false) async throws {
            let disk = MemoryDisk()
            var cluster = EtcdCluster(metadata: Metadata(name: "orders"))
            if !isEmbedded { cluster.spec.engine = .etcd(version: nil, binary: "/usr/bin/etcd") }
            self.disk = disk
            self.cluster = cluster
            processes = FakeMembers(disk: disk, withLog: [])
            directory = try StateDirectory(creating: "/state", on: disk).cluster(Sample.name)
            _ = try await run(.allocate(members: members), installed: release)
            _ = try await run(.begin, installed: release)
            let begun = try #require(record)
            try Sample.beginLog(of: 0, begun, in: files, on: disk)
        }

        func run(_ step: Step, installed release: String) async throws -> Executor.Outcome {
            let executor = Executor(
                on: directory,
                runtime: processes,
                programs: Installed(release: release)
            )
            var current = record
            defer { record = current }
            return try await executor.run(step, &current, cluster, source: "a.yaml")
        }

        @discardableResult
        func start(installed release: String) async throws -> Executor.Outcome {
            try await run(.start(member: "orders-0", as: .existing), installed: release)
        }

        func saveStatus(version: String) throws {
            let member = edited(
                MemberStatus(
                    name: "orders-0",
                    since: Timestamp(seconds: 0),
                    slot: 0,
                    clientURL: "",
                    peerURL: ""
                )
            ) { $0.version = version }
            try directory.save(edited(ClusterStatus()) { $0.members = [member] })
        }

        func writeDatabase(bucket: String, key: String, value: [UInt8]) throws {
            try disk.createDirectory(files.data + "/member/snap")
            let file = try disk.open(files.data + "/member/snap/db", .create)
            defer { file.close() }
            let writer = BoltWriter(file)
            let name = Array(key.utf8)
            try writer.begin(bucket: bucket)
            try writer.add(name.span, value.span)
            _ = try writer.finish()
        }

        func isMarkedDamaged() throws -> Bool {
            let current = try #require(record)
            guard case .damaged = files.state(in: current) else { return false }
            return true
        }
    }

    @Test(arguments: [false, true])
    func `a member starts with the installed binary if its previous binary is missing`(
        isEmbedded: Bool
    ) async throws {
        let stopped = try await StoppedCluster(running: "3.5.1", members: 3, isEmbedded: isEmbedded)
        try stopped.saveStatus(version: "3.5.1")
        let outcome = try await stopped.start(installed: "3.5.30")
        guard case .replacedBinary(let message) = outcome else {
            Issue.record("\(outcome)")
            return
        }
        #expect(message.contains("/state/bin/3.5.1"))
        #expect(stopped.processes.commands.first?.first == "/state/bin/3.5.30")
        let saved = try #require(try stopped.directory.record())
        let pinned = saved.members.compactMap { $0.launch?.sha256 }
        #expect(pinned == ["3.5.30", "3.5.1", "3.5.1"])
    }

    @Test(arguments: ["3.4.23", "3.7.0"], [true, false])
    func `a missing etcd 3.5 binary is not replaced by an installed 3.4 or 3.7 binary`(
        installed: String,
        hasStatus: Bool
    ) async throws {
        let stopped = try await StoppedCluster(running: "3.5.30")
        if hasStatus {
            try stopped.saveStatus(version: "3.5.30")
        } else {
            let version = Array("3.5.0".utf8)
            try stopped.writeDatabase(bucket: "cluster", key: "clusterVersion", value: version)
        }
        let error = await #expect(throws: OperatorError.self) {
            _ = try await stopped.start(installed: installed)
        }
        #expect(error?.code == .binaryMissing)
        #expect(error?.what.contains("minor version") == true)
        #expect(stopped.processes.commands.isEmpty)
        #expect(stopped.record?.members.first?.launch?.sha256 == "3.5.30")
    }

    @Test
    func `an etcd 3.7 startup panic counts as data loss only if the WAL's first record is gone`()
        async throws
    {
        let stopped = try await StoppedCluster(running: "3.7.1")
        let log = """
            panic: runtime error: invalid memory address or nil pointer dereference
            [signal SIGSEGV: segmentation violation code=0x1 addr=0x0 pc=0xc78830]

            goroutine 1 [running]:
            go.etcd.io/etcd/server/v3/etcdserver.bootstrap({{0x7fff9fdc9760, 0x1}, ...})
            """
        func cause() -> ExitCause {
            ExitCause(.code(2), log: log, data: stopped.files.data, on: stopped.disk)
        }
        #expect(!cause().saysDataIsLost)
        try stopped.disk.replace(stopped.segment, with: [UInt8](repeating: 0, count: 4096))
        #expect(cause().saysDataIsLost)
    }

    @Test func `a rollout whose target binary is missing continues with the installed binary`()
        async throws
    {
        let stopped = try await StoppedCluster(running: "3.5.1")
        _ = try await stopped.run(.beginRollout(stopped.cluster), installed: "3.5.1")
        try await stopped.start(installed: "3.5.30")
        let record = try #require(stopped.record)
        #expect(record.rollout?.sha256 == "3.5.30")
        #expect(!record.hasOutdatedConfig(record.members[0]))
    }

    @Test func `etcd is not started on a WAL with a damaged frame length`() async throws {
        let stopped = try await StoppedCluster(running: "3.5.30", members: 3)
        // The second frame starts at byte 16.
        try stopped.disk.rot(stopped.segment, at: 20, bit: 0)
        let before = try stopped.disk.read(stopped.segment)
        let error = await #expect(throws: OperatorError.self) {
            _ = try await stopped.start(installed: "3.5.30")
        }
        #expect(error?.code == .damaged)
        #expect(try stopped.isMarkedDamaged())
        #expect(stopped.processes.commands.isEmpty)
        #expect(try stopped.disk.read(stopped.segment) == before)
    }

    @Test(arguments: ["3.5.1", "3.5.30"], [1, 3])
    func `a database ahead of its WAL blocks startup only for a sole voter on a recent etcd`(
        release: String,
        members: Int
    ) async throws {
        let stopped = try await StoppedCluster(running: release, members: members)
        let index: [UInt8] = [0, 0, 0, 0, 0, 0, 0, 9]
        try stopped.writeDatabase(bucket: "meta", key: "consistent_index", value: index)
        _ = try? await stopped.start(installed: release)
        let isDamage = release == "3.5.30" && members == 1
        #expect(try stopped.isMarkedDamaged() == isDamage)
        #expect(stopped.processes.commands.isEmpty == isDamage)
    }

    @Test(arguments: ["Unavailable", "FailedPrecondition"])
    func `"rpc not supported for learner" is retried whatever its gRPC code`(code: String) {
        let status = "\(code): etcdserver: rpc not supported for learner"
        #expect(MemberError.kind(of: status) == .notYet)
    }
}
