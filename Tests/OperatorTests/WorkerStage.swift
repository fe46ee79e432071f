import Adapters
import Backup
import BackupJobs
import ClusterAPI
import ClusterModel
import Controller
import DiskIO
import Logging
import MachineOperator
import ProcessesAndFiles
import StorageDoubles
import Synchronization
import Testing

/// A worker whose disk, processes, members and clocks the test controls.
final class WorkerStage: Sendable {
    let disk: MemoryDisk
    let processes: FakeMembers
    let members: ScriptedMembers
    let cluster: ClusterDirectory
    let worker: ClusterWorker

    /// - Parameter earlier: A worker on the same machine that has exited.
    init(after earlier: WorkerStage? = nil, userRequests: (any UserRequests)? = nil) throws {
        disk = earlier?.disk ?? MemoryDisk()
        processes = earlier?.processes ?? FakeMembers(disk: disk, withLog: [])
        members = ScriptedMembers(MemberList(clusterID: "", entries: []))
        let directory = try StateDirectory(creating: "/state", on: disk).cluster(Sample.name)
        cluster = directory
        let (_, progress) = AsyncStream.makeStream(of: Progress.self)
        let shared = Shared()
        let clocks = Clocks(
            monotonicNow: { .seconds(shared.seconds.withLock { $0 }) },
            wallNow: {
                let offset = shared.offset.withLock { $0 }
                return Timestamp(seconds: shared.seconds.withLock { $0 } + offset)
            }
        )
        self.shared = shared
        worker =
            LocalWorker(
                directory,
                trash: "/state/trash",
                catalog: {
                    let interruption = shared.interruption.withLock { $0 }
                    await interruption?()
                    return shared.catalog.withLock { $0 }
                },
                processes: processes,
                members: members,
                programs: FakePrograms(),
                tools: NoTools(),
                ports: Ports(records: []) { _, _ in .free },
                adoptionBlocker: { _ in nil },
                ballast: Ballast(path: "/state/ballast", on: disk),
                userRequests: userRequests,
                clocks: clocks,
                background: { body in shared.aside.withLock { $0.append(body) } },
                progress: progress,
                logger: Fleet.logger
            ).worker
        members.change { state in
            state.look = { url, list in WorkerStage.look(at: url, list, try? directory.record()) }
        }
    }

    private final class Shared: Sendable {
        let catalog = Mutex(SpecCatalog())
        let seconds = Mutex<Int64>(1000)
        /// The offset by which the wall clock was changed.
        let offset = Mutex<Int64>(0)
        /// The background jobs that the worker has started.
        let aside = Mutex<[@Sendable () async -> Void]>([])
        let interruption = Mutex<(@Sendable () async -> Void)?>(nil)
    }

    private let shared: Shared

    /// Every member serves, and the first is the leader.
    private static func look(
        at url: String,
        _ list: MemberList,
        _ record: ClusterRecord?
    ) -> MemberProbeResult {
        guard let record,
            let member = record.members.first(where: {
                $0.slot.clientURL == url || $0.clientURL == url
            })
        else { return MemberProbeResult(probe: Probe(.unreachable)) }
        var probe = Probe(.serving)
        probe.clusterID = record.clusterID
        probe.memberID = member.id
        probe.leaderID = record.members[0].id
        probe.revision = 5
        probe.appliedIndex = 7
        probe.isLearner = !member.isVoter
        var known = list
        if list.entries.isEmpty { known = WorkerStage.list(of: record) }
        return MemberProbeResult(probe: probe, list: member.isVoter ? known : nil)
    }

    private static func list(of record: ClusterRecord) -> MemberList {
        MemberList(
            clusterID: record.clusterID,
            entries: record.members.map { member in
                .init(
                    id: member.id ?? "",
                    name: member.name,
                    isLearner: !member.isVoter,
                    peerURLs: [member.slot.peerURL]
                )
            }
        )
    }

    /// - Parameters:
    ///   - users: The `permissions` of each EtcdUser, by name.
    ///   - usernames: The `username` of those that have one.
    func declare(_ spec: String, users: [String: String] = [:], usernames: [String: String] = [:]) {
        var text = """
            apiVersion: etcd-operator.dev/v1alpha1
            kind: EtcdCluster
            metadata: { name: orders }
            spec: { \(spec) }
            """
        for (name, permissions) in users {
            let username: String = usernames[name].map { "username: \($0), " } ?? ""
            text += """

                ---
                apiVersion: etcd-operator.dev/v1alpha1
                kind: EtcdUser
                metadata: { name: \(name) }
                spec: { cluster: orders, \(username)permissions: [\(permissions)] }
                """
        }
        let bytes = Array(text.utf8)
        shared.catalog.withLock { catalog in
            for _ in 0..<2 {
                catalog.look(
                    ["/specs/a.yaml": .content(bytes, age: .seconds(9))],
                    in: ["/specs": FileIdentity(device: 1, inode: 1)],
                    unreadable: [:],
                    at: .seconds(100)
                )
            }
        }
    }

    /// - Parameter finishing: Whether background jobs finish before the next reconcile.
    func pass(_ count: Int = 1, finishing: Bool = true) async {
        for _ in 0..<count {
            shared.seconds.withLock { $0 += 1 }
            _ = await worker.reconcile()
            if finishing { await finish() }
        }
    }

    /// Reconciles once, and runs `body` while that reconcile is in progress.
    func pass(interruptedBy body: @escaping @Sendable () async -> Void) async {
        shared.interruption.withLock { $0 = body }
        await pass()
        shared.interruption.withLock { $0 = nil }
    }

    func finish() async {
        for body in shared.aside.withLock({ $0 }) { await body() }
        shared.aside.withLock { $0 = [] }
    }

    func wait(_ time: Int64) { shared.seconds.withLock { $0 += time } }

    func setClock(by time: Int64) { shared.offset.withLock { $0 += time } }

    /// Reconciles until the members serve and the status is Running.
    func bringUp(_ spec: String = "replicas: 3") async throws {
        declare(spec)
        await pass(4)
        #expect(try cluster.status()?.phase == "Running")
        let record = try #require(try cluster.record())
        members.change { state in
            state.list = WorkerStage.list(of: record)
            for member in record.members {
                state.hashes[member.clientURL] = .init(hash: 1, compactRevision: -1)
            }
        }
    }

    func reason(_ kind: Condition.Kind) throws -> String? {
        try cluster.status()?.condition(kind)?.reason
    }

    /// The reasons of normal events, and those of warnings.
    func events() throws -> (normal: [String], warnings: [String]) {
        let all = try cluster.events()
        return (
            all.filter { $0.type == .normal }.map(\.reason),
            all.filter { $0.type == .warning }.map(\.reason)
        )
    }

    /// Persists the state of a backup store that has one backup, taken at this time.
    func remember(backupAt time: Timestamp, in store: String) throws {
        let backup = Backup(
            name: "full-1",
            of: Sample.name,
            uid: "u0",
            incarnation: 1,
            clusterID: "c1",
            time: time,
            cause: .scheduled,
            revision: 5,
            compactRevision: -1,
            hash: 1,
            member: "orders-0",
            etcdVersion: "3.5.26",
            snapshot: .init(size: 1, sha256: ""),
            object: .init(size: 1, sha256: ""),
            resource: nil
        )
        let folder = cluster.backups.path
        try disk.createDirectory(folder)
        let memory = Remembered(store: store, backups: [backup])
        try disk.replace(folder + "/state.json", with: StateFile.encode(memory))
    }

    /// The required fields of `backup/state.json`.
    private struct Remembered: Encodable {
        let store: String
        let backups: [Backup]
        var problems: [String: String] = [:]
        var failures = 0
    }

    func say(_ line: String, times: Int, from member: String) throws {
        let folder = "\(cluster.path)/members/\(member)/log"
        try disk.createDirectory(folder)
        let log = try disk.open(folder + "/member.log", .createOrOpen)
        defer { log.close() }
        for _ in 0..<times { try log.write(Array((line + "\n").utf8), at: try log.size()) }
    }
}
