import ClusterAPI
import ClusterModel
import Controller
import DiskIO
import Logging
import MachineOperator
import NIOCore
import NIOPosix
import ProcessesAndFiles
import StorageDoubles
import Synchronization
import TestKit
import Testing

/// A worker whose reconciles the test drives, with an in-memory disk and members.
final class Workshop: Sendable {
    let disk: MemoryDisk
    let members: FakeMembers
    let local: LocalWorker
    let cluster: ClusterDirectory

    var worker: ClusterWorker { local.worker }

    /// - Parameter disk: The disk that an earlier operator has left.
    init(disk: MemoryDisk = MemoryDisk(), backupWork: (any BackupWork)? = nil) throws {
        self.disk = disk
        members = FakeMembers(disk: disk, withLog: [])
        cluster = try StateDirectory(creating: "/state", on: disk).cluster(Sample.name)
        let (_, progress) = AsyncStream.makeStream(of: Progress.self)
        let shared = Shared()
        let members = members
        let directory = cluster
        local = LocalWorker(
            directory,
            trash: "/state/trash",
            catalog: { await shared.read() },
            processes: members,
            members: SilentMembers(),
            programs: FakePrograms(),
            tools: NoTools(),
            ports: Ports(records: []) { _, _ in .free },
            adoptionBlocker: { _ in nil },
            backupWork: backupWork,
            progress: progress,
            logger: Fleet.logger
        )
        self.shared = shared
    }

    final class Shared: Sendable {
        let catalog = Mutex(SpecCatalog())
        let pause = Mutex<Pause?>(nil)

        func read() async -> SpecCatalog {
            let current = catalog.withLock { $0 }
            guard let due = pause.withLock({ $0 }) else { return current }
            due.reached.open()
            await due.ended.wait()
            return current
        }
    }

    struct Pause: Sendable {
        let reached = Latch()
        let ended = Latch()
    }

    private let shared: Shared

    /// Holds the next reconcile once it has read the specs, until `ended` is opened.
    func pauseAfterReadingSpecs() -> Pause {
        let pause = Pause()
        shared.pause.withLock { $0 = pause }
        return pause
    }

    /// Sets the contents of the only spec file; nil removes the file.
    func declare(_ spec: String?) {
        let text = """
            apiVersion: etcd-operator.dev/v1alpha1
            kind: EtcdCluster
            metadata: { name: orders }
            spec: { \(spec ?? "") }
            """
        shared.catalog.withLock { catalog in
            for _ in 0..<2 {
                catalog.look(
                    spec == nil
                        ? [:] : ["/specs/a.yaml": .content(Array(text.utf8), age: .seconds(9))],
                    in: ["/specs": FileIdentity(device: 1, inode: 1)],
                    unreadable: [:],
                    at: .seconds(100)
                )
            }
        }
    }

    /// Reconciles until the members run.
    func bringUp(_ spec: String = "replicas: 3") async throws {
        declare(spec)
        for _ in 0..<3 { _ = await worker.reconcile() }
        #expect(members.running.count == 3)
    }

    /// Queues commands so that one reconcile finds them all. Returns each command's error.
    func order(_ commands: ClusterCommand..., passes: Int = 1) async throws -> [OperatorError?] {
        try await withThrowingTaskGroup(of: (Int, OperatorError?).self) { group in
            for (index, command) in commands.enumerated() {
                group.addTask { [worker] in
                    do throws(OperatorError) {
                        try await worker.perform(command)
                        return (index, nil)
                    } catch {
                        return (index, error)
                    }
                }
                try await eventually("the command is queued") {
                    await worker.pendingCommands > index
                }
            }
            for _ in 0..<passes { _ = await worker.reconcile() }
            var answers = [OperatorError?](repeating: nil, count: commands.count)
            for try await (index, answer) in group { answers[index] = answer }
            return answers
        }
    }
}

@Suite struct ClusterWorkerTests {
    @Test func `the allocation of a cluster triggers the next reconcile`() async throws {
        let stage = try WorkerStage()
        stage.declare("replicas: 3")
        #expect(!stage.worker.isTriggered)
        await stage.pass()
        #expect(try stage.cluster.record()?.members.count == 3)
        #expect(stage.worker.isTriggered)
    }

    @Test func `a reconcile of a healthy cluster triggers no other`() async throws {
        let earlier = try WorkerStage()
        try await earlier.bringUp()
        let stage = try WorkerStage(after: earlier)
        stage.declare("replicas: 3")
        await stage.pass(finishing: false)
        #expect(!stage.worker.isTriggered)
    }

    @Test(.timeLimit(.minutes(1)))
    func `a replace command that the disruption budget refuses fails with the reason`() async throws
    {
        let shop = try Workshop()
        try await shop.bringUp()
        let id = try #require(try shop.cluster.record()?.members[1].id)
        let answers = try await shop.order(.replace(id))
        #expect(answers[0]?.code == .refused)
        #expect(answers[0]?.what.hasPrefix("cannot replace orders-1: ") == true)
        #expect(try shop.cluster.record()?.members[1].departure == nil)
    }

    @Test(.timeLimit(.minutes(1)))
    func `a refused command does not undo another command in the same reconcile`() async throws {
        let shop = try Workshop()
        try await shop.bringUp()
        let answers = try await shop.order(.down, .delete, passes: 3)
        #expect(answers[0] == nil)
        #expect(answers[1]?.code == .refused)
        #expect(try shop.cluster.record()?.desired == .down)
        // A later change of the record does not undo `down` either.
        shop.declare("replicas: 3, healing: { unhealthyAfter: 2m }")
        _ = await shop.worker.reconcile()
        #expect(try shop.cluster.record()?.desired == .down)
        #expect(shop.members.running.isEmpty)
    }

    /// `FakePrograms` are all etcd 3.5.1.
    @Test(.timeLimit(.minutes(1)))
    func `a spec edit that fails validation leaves the last accepted spec in force`() async throws {
        let shop = try Workshop()
        try await shop.bringUp("engine: { embedded: { compatibility: '3.5' } }")
        let engine = "engine: { type: etcd, etcd: { binary: /bin/etcd, version: VERSION } }"
        shop.declare("replicas: 5, " + engine.replacing("VERSION", with: "'3.6'"))
        _ = await shop.worker.reconcile()
        let record = try #require(try shop.cluster.record())
        #expect(record.accepted.spec.isEmbedded && record.rollout == nil)
        let ready = try shop.cluster.status()?.condition(.ready)
        #expect(ready?.reason == "SpecRejected", "\(String(describing: ready))")
        #expect(ready?.message.contains("/specs/a.yaml: error: spec.engine.etcd.version") == true)
        #expect(ready?.message.contains("/bin/etcd is 3.5.1, not 3.6") == true)
        #expect(shop.local.rejection?.file == "/specs/a.yaml")

        shop.declare("replicas: 5, " + engine.replacing("VERSION", with: "'3.5'"))
        _ = await shop.worker.reconcile()
        let accepted = try #require(try shop.cluster.record()).accepted
        #expect(accepted.spec.replicas == 5)
        #expect(accepted.spec.engine == .etcd(version: "3.5", binary: "/bin/etcd"))
        #expect(accepted.metadata.generation == record.accepted.metadata.generation + 1)
        #expect(try shop.cluster.status()?.condition(.ready)?.reason != "SpecRejected")
        #expect(shop.local.rejection == nil)
    }

    @Test(.timeLimit(.minutes(1)))
    func `a spec that cannot be persisted is not acted on`() async throws {
        let shop = try Workshop()
        try await shop.bringUp()
        shop.disk.setCapacity(0)
        shop.declare("replicas: 0")
        for _ in 0..<2 { _ = await shop.worker.reconcile() }
        #expect(shop.members.running.count == 3)
        shop.disk.setCapacity(.max)
        for _ in 0..<3 { _ = await shop.worker.reconcile() }
        #expect(shop.members.running.isEmpty)
        #expect(try shop.cluster.record()?.accepted.metadata.generation == 2)
    }

    @Test(.timeLimit(.minutes(1)))
    func `a refused command leaves observedGeneration unchanged`() async throws {
        let shop = try Workshop()
        try await shop.bringUp()
        _ = try await shop.order(.delete)
        #expect(try shop.cluster.status()?.observedGeneration == 1)
    }

    @Test(.timeLimit(.minutes(1)))
    func `the delete command is refused if a spec file exists, and the down command if paused`()
        async throws
    {
        let shop = try Workshop()
        try await shop.bringUp()
        shop.declare("replicas: [")
        let unsure = try await shop.order(.delete)
        #expect(unsure[0]?.code == .refused && unsure[0]?.what.contains("still declares") == true)
        shop.declare("replicas: 3, paused: true")
        _ = await shop.worker.reconcile()
        let paused = try await shop.order(.down)
        #expect(paused[0]?.code == .refused && paused[0]?.what.contains("is paused") == true)
        #expect(shop.members.running.count == 3)
        #expect(try shop.cluster.record()?.desired == .up)
    }

    @Test(.timeLimit(.minutes(1)))
    func `the delete command is not judged by a spec that was read before it arrived`()
        async throws
    {
        let shop = try Workshop()
        try await shop.bringUp()
        let worker = shop.worker
        let pause = shop.pauseAfterReadingSpecs()
        let reconcile = Task { await worker.reconcile() }
        await pause.reached.wait()
        shop.declare(nil)
        let deletion = Task { try await worker.perform(.delete) }
        try await eventually("the command is queued") { await worker.pendingCommands > 0 }
        pause.ended.open()
        _ = await reconcile.value
        while await worker.pendingCommands > 0 {
            try Task.checkCancellation()
            _ = await worker.reconcile()
        }
        try await deletion.value
        #expect(try shop.cluster.record() == nil)
    }

    @Test(.timeLimit(.minutes(1)), arguments: [ClusterCommand.down, .delete])
    func `the down and delete commands are refused while an existing cluster is being adopted`(
        command: ClusterCommand
    )
        async throws
    {
        let shop = try Workshop()
        try await shop.bringUp()
        var record = try #require(try shop.cluster.record())
        let address = ClusterRecord.Member.Address(
            clientURL: "http://127.0.0.1:2379",
            peerURL: "http://127.0.0.1:2380"
        )
        let theirs = MemberList.Entry(id: "e1", name: "infra", isLearner: false)
        record.advance(.serve)
        record.adopt(MemberList(clusterID: "c1", entries: [theirs]), at: [address])
        try shop.cluster.save(record)
        let next = try Workshop(disk: shop.disk)
        next.declare("replicas: 3")
        _ = await next.worker.reconcile()
        if command == .delete { next.declare(nil) }
        let answer = try await next.order(command)
        #expect(answer[0]?.code == .refused && answer[0]?.what.contains("being adopted") == true)
    }

    @Test(.timeLimit(.minutes(1)), arguments: [ClusterCommand.up, .down])
    func `the up and down commands are refused once the cluster's deletion has begun`(
        command: ClusterCommand
    ) async throws {
        let shop = try Workshop()
        try await shop.bringUp()
        shop.declare(nil)
        let answers = try await shop.order(.delete, command, passes: 4)
        #expect(answers[0] == nil)
        #expect(answers[1]?.code == .refused)
        #expect(try shop.cluster.record() == nil)
    }

    @Test(.timeLimit(.minutes(1)), arguments: ["cluster.json.previous", "status.json"])
    func `rule 11: a cluster that lost its state file and member data is not bootstrapped again`(
        left: String
    ) async throws {
        let shop = try Workshop()
        try await shop.bringUp()
        let path = shop.cluster.path
        for name in fileNames(on: shop.disk, in: path) where name != left {
            try shop.disk.removeAll("\(path)/\(name)")
        }
        let next = try Workshop(disk: shop.disk)
        next.declare("replicas: 3")
        for _ in 0..<3 { _ = await next.worker.reconcile() }
        #expect(next.members.commands.isEmpty)
        #expect(try next.cluster.record() == nil)
        #expect(try next.cluster.status()?.condition(.degraded)?.reason == "BootstrapRefused")
    }

    @Test func `a new cluster on NFS starts no member`() async throws {
        let shop = try Workshop()
        shop.disk.moveToNFS()
        shop.declare("replicas: 3")
        for _ in 0..<3 { _ = await shop.worker.reconcile() }
        #expect(shop.members.commands.isEmpty)
        #expect(try shop.cluster.status()?.condition(.degraded)?.reason == "DataOnNFS")
    }

    private func fileNames(on disk: MemoryDisk, in path: String) -> [String] {
        (try? disk.list(path)) ?? []
    }

    @Test(.timeLimit(.minutes(1)), arguments: [ClusterCommand.down, .up])
    func `rule 14: a cluster stays stopped or running after the operator loses its state file`(
        last: ClusterCommand
    ) async throws {
        let shop = try Workshop()
        try await shop.bringUp()
        _ = try await shop.order(.down, passes: 3)
        if last == .up {
            _ = try await shop.order(.up, passes: 2)
            for data in shop.members.running { shop.members.end(data, .signal(9)) }
        }
        try shop.disk.remove(shop.cluster.path + "/cluster.json")
        let next = try Workshop(disk: shop.disk)
        next.declare("replicas: 3")
        for _ in 0..<3 { _ = await next.worker.reconcile() }
        #expect(next.members.running.count == (last == .up ? 3 : 0))
        #expect(try next.cluster.record()?.desired == (last == .up ? .up : .down))
    }

    /// Covers `simulate --world operators --seed 14`.
    @Test(.timeLimit(.minutes(1)))
    func `rule 14: a cluster stays down if its cluster record is lost and a user starts a member`()
        async throws
    {
        let shop = try Workshop()
        try await shop.bringUp()
        _ = try await shop.order(.down, passes: 3)
        try shop.disk.remove(shop.cluster.path + "/cluster.json")
        let next = try Workshop(disk: shop.disk)
        next.members.startForeign(next.cluster.member("orders-1").data)
        next.declare("replicas: 3")
        for _ in 0..<3 { _ = await next.worker.reconcile() }
        #expect(next.members.running.isEmpty)
        #expect(try next.cluster.record()?.desired == .down)
    }

    /// Otherwise losing the record would undo it (`simulate --world operators --seed 25`).
    @Test(.timeLimit(.minutes(1)))
    func `rule 14: the down command succeeds only once it is saved in every member's directory`()
        async throws
    {
        let shop = try Workshop()
        try await shop.bringUp()
        let sentinel = shop.cluster.path + "/members/.sentinel"
        let uid = try shop.disk.read(sentinel)
        // Another disk is mounted there.
        try shop.disk.replace(sentinel, with: Array("another\n".utf8))
        let early = try await shop.order(.down, passes: 3)
        #expect(early[0]?.code == .refused && early[0]?.what.contains("sentinel") == true)
        #expect(shop.members.running.isEmpty)
        // An operator that starts now updates the members' copies once the disk is back.
        let second = try Workshop(disk: shop.disk)
        second.declare("replicas: 3")
        let again = try await second.order(.down, passes: 3)
        #expect(again[0]?.code == .refused && again[0]?.what.contains("sentinel") == true)
        try shop.disk.replace(sentinel, with: uid)
        let late = try await second.order(.down, passes: 1)
        #expect(late[0] == nil)
        try shop.disk.remove(shop.cluster.path + "/cluster.json")
        let next = try Workshop(disk: shop.disk)
        next.declare("replicas: 3")
        for _ in 0..<3 { _ = await next.worker.reconcile() }
        #expect(next.members.running.isEmpty)
    }

    @Test(.timeLimit(.minutes(1)))
    func `the file that proves the data disk is mounted is recreated if member data is intact`()
        async throws
    {
        let shop = try Workshop()
        try await shop.bringUp()
        let sentinel = shop.cluster.path + "/members/.sentinel"
        let uid = try shop.disk.read(sentinel)
        try shop.disk.remove(sentinel)
        _ = await shop.worker.reconcile()
        #expect(try shop.disk.read(sentinel) == uid)
    }

    @Test(.timeLimit(.minutes(1)))
    func `a lost cluster record is rebuilt from members' copies when one member is gone`()
        async throws
    {
        for left in ["/log", "/data/member"] {
            let shop = try Workshop()
            try await shop.bringUp()
            for data in shop.members.running { shop.members.end(data, .signal(9)) }
            let gone = shop.cluster.member("orders-1").path
            try shop.disk.removeAll(gone)
            try shop.disk.createDirectory(gone + left)
            try shop.disk.remove(shop.cluster.path + "/cluster.json")
            let next = try Workshop(disk: shop.disk)
            next.declare("replicas: 3")
            _ = await next.worker.reconcile()
            // Data without a known owner could belong to any member, so it blocks the rebuild.
            #expect(try shop.cluster.record()?.members.count == (left == "/log" ? 3 : nil))
        }
    }

    @Test(.timeLimit(.minutes(1)))
    func `a full disk does not prevent members from being restarted`() async throws {
        let shop = try Workshop()
        try await shop.bringUp()
        for data in shop.members.running { shop.members.end(data, .signal(9)) }
        shop.disk.setCapacity(0)
        _ = await shop.worker.reconcile()
        #expect(shop.members.running.count == 3)
    }

    @Test(.timeLimit(.minutes(1)))
    func `the down command fails while a member's data is locked, and the cluster stops later`()
        async throws
    {
        let shop = try Workshop()
        try await shop.bringUp()
        let data = shop.cluster.member("orders-0").data
        for data in shop.members.running { shop.members.end(data, .signal(9)) }
        try shop.disk.replace(data + "/member/lock", with: [])
        let lock = try shop.disk.lock(data + "/member/lock")
        let answers = try await shop.order(.down, passes: 4)
        #expect(answers[0]?.code == .refused && answers[0]?.what.contains("lock") == true)
        #expect(try shop.cluster.record()?.desired == .down)
        lock.release()
        _ = await shop.worker.reconcile()
        #expect(try shop.cluster.status()?.phase == "Stopped")
    }

    @Test(.timeLimit(.minutes(1)))
    func `a cluster that has never started takes its size and ports from the edited spec`()
        async throws
    {
        let shop = try Workshop()
        shop.declare("replicas: 3")
        _ = await shop.worker.reconcile()
        #expect(try shop.cluster.record()?.activity.hasStarted == false)
        shop.declare("replicas: 1, network: { basePort: 4000 }")
        for _ in 0..<3 { _ = await shop.worker.reconcile() }
        let record = try #require(try shop.cluster.record())
        #expect(record.members.count == 1 && record.slots[0].clientPort == 4000)
        #expect(shop.members.running.count == 1)
    }

    @Test(.timeLimit(.minutes(1)))
    func `a member with corrupt data stays stopped until a user removes the damage marker`()
        async throws
    {
        let shop = try Workshop()
        try await shop.bringUp()
        shop.members.end(shop.cluster.member("orders-0").data, .code(65))
        _ = await shop.worker.reconcile()
        let first = try shop.cluster.status()?.condition(.degraded)
        #expect(first?.message.contains("/damaged to retry it") == true)
        for data in shop.members.running { shop.members.end(data, .signal(9)) }
        let next = try Workshop(disk: shop.disk)
        next.declare("replicas: 3")
        for _ in 0..<2 { _ = await next.worker.reconcile() }
        #expect(next.members.running.count == 2)
        let condition = try next.cluster.status()?.condition(.degraded)
        #expect(condition?.reason == "DataDamaged")
        let mark = next.cluster.member("orders-0").path + "/damaged"
        #expect(condition?.message.contains("remove \(mark)") == true)
        try next.disk.remove(mark)
        _ = await next.worker.reconcile()
        #expect(next.members.running.count == 3)
    }

    @Test(.timeLimit(.minutes(1)))
    func `rule 11: a member that loses its data during bootstrap is not bootstrapped again`()
        async throws
    {
        let shop = try Workshop()
        try await shop.bringUp()
        let data = shop.cluster.member("orders-0").data
        #expect(try shop.cluster.record()?.activity == .bootstrapping)
        try shop.disk.removeAll(data)
        shop.members.end(data, .code(1))
        let starts = shop.members.commands.count
        for _ in 0..<3 { _ = await shop.worker.reconcile() }
        #expect(shop.members.commands.count == starts)
        #expect(try shop.cluster.status()?.condition(.degraded)?.reason == "BootstrapRefused")
    }
}
