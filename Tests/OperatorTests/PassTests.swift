import Adapters
import ClusterAPI
import ClusterModel
import Controller
import DiskIO
import MachineOperator
import ProcessesAndFiles
import StorageDoubles
import Synchronization
import TestKit
import Testing

/// A worker's reconciles of a responsive cluster, from observation to steps, status and events.
@Suite struct PassTests {
    @Test(.timeLimit(.minutes(1)))
    func `a scale-up reports its start, progress and completion in status and events`() async throws
    {
        let stage = try WorkerStage()
        try await stage.bringUp()
        stage.declare("replicas: 4")
        await stage.pass()
        #expect(try stage.cluster.status()?.phase == "Scaling")
        #expect(try stage.reason(.progressing) == "Scaling")
        #expect(try stage.reason(.ready) == "Scaling")
        #expect(try stage.reason(.degraded) == "AsExpected")
        await stage.pass(3)
        #expect(stage.members.asked.filter { $0.hasPrefix("add") }.count == 1)
        #expect(stage.processes.running.count == 4)
        await stage.pass(2)
        stage.wait(3)
        await stage.pass(5)
        #expect(stage.members.asked.contains("promote f9"))
        #expect(try stage.cluster.status()?.phase == "Running")
        let (normal, warnings) = try stage.events()
        #expect(warnings.isEmpty)
        let told = normal.filter { ["Scaling", "Scaled"].contains($0) }
        #expect(told == ["Scaling", "Scaling", "Scaled"])
        let journal = try stage.cluster.journal()
        let admitted = journal.first { $0.kind == "RecordVoter" && $0.target == "orders-3" }
        #expect(admitted?.before?.hasSuffix(", non-voter") == true)
        #expect(admitted?.after?.hasSuffix(", voter") == true)
    }

    @Test(.timeLimit(.minutes(1)))
    func `rule 41: members below the floor are left alone, until they start again`() async throws {
        let stage = try WorkerStage()
        try await stage.bringUp()
        var record = try #require(try stage.cluster.record())
        for index in 0..<3 { record.members[index].launch?.sha256 = "old" }
        try stage.cluster.save(record)
        let next = try WorkerStage(after: stage)
        func binaries() throws -> [String?]? {
            try next.cluster.record()?.members.map(\.launch?.sha256)
        }
        next.declare("replicas: 4")
        await next.pass(4)
        #expect(try next.cluster.status()?.plan?.blockedBy == "ReleaseTooOld")
        #expect(try binaries() == ["old", "old", "old"])
        next.declare("replicas: 0")
        await next.pass(4)
        #expect(next.processes.running.isEmpty)
        next.declare("replicas: 3")
        await next.pass(4)
        #expect(try binaries() == ["00", "00", "00"])
    }

    @Test(.timeLimit(.minutes(1)))
    func `a stuck reconcile sets conditions to Unknown while it lasts, and emits a warning`()
        async throws
    {
        let stage = try WorkerStage()
        try await stage.bringUp()
        let during = Mutex<[ClusterStatus?]>([])
        await stage.pass(interruptedBy: {
            await stage.worker.reportIfStuck()
            let before = try? stage.cluster.status()
            stage.wait(61)
            await stage.worker.reportIfStuck()
            let after = try? stage.cluster.status()
            during.withLock { $0 = [before, after] }
        })
        let told = during.withLock { $0 }
        #expect(told.first??.phase == "Running")
        let stuck = try #require(told.last ?? nil)
        #expect(stuck.phase == "Unknown" && stuck.readyReplicas == 0)
        #expect(stuck.members.allSatisfy { $0.health == .unknown && $0.processID != nil })
        for kind in [Condition.Kind.ready, .available, .quorumHealthy] {
            #expect(stuck.condition(kind)?.status == .unknown)
            #expect(stuck.condition(kind)?.reason == "OperatorStuck")
        }
        #expect(try stage.cluster.status()?.phase == "Running")
        #expect(try stage.events().warnings == ["OperatorStuck"])
    }

    @Test(.timeLimit(.minutes(1)))
    func `rule 11: a stuck reconcile writes no status for a cluster that was just deleted`()
        async throws
    {
        let stage = try WorkerStage()
        try await stage.bringUp()
        await stage.pass(interruptedBy: {
            stage.wait(61)
            let folder = stage.cluster.path
            try? stage.disk.rename(folder, to: "/elsewhere")
            await stage.worker.reportIfStuck()
            #expect((try? stage.disk.status(folder)) == nil)
            try? stage.disk.rename("/elsewhere", to: folder)
        })
        #expect(try stage.cluster.status()?.phase == "Running")
    }

    @Test(.timeLimit(.minutes(1)))
    func `events report the start and the end of an outage`() async throws {
        let stage = try WorkerStage()
        try await stage.bringUp()
        let usual = stage.members.look
        stage.members.change { state in
            state.look = { _, _ in MemberProbeResult(probe: Probe(.unreachable)) }
        }
        await stage.pass()
        #expect(try stage.events().warnings == ["NotServing"])
        stage.members.change { $0.look = usual }
        await stage.pass()
        #expect(try stage.events().normal.contains("ServingAgain"))
    }

    /// A disk that is gone for good has the fewest members, so it would otherwise be chosen.
    @Test(.timeLimit(.minutes(1)))
    func `a new member is not placed on a storage path that is missing`() async throws {
        let stage = try WorkerStage()
        for disk in ["/a", "/b", "/c"] { try stage.disk.createDirectory(disk) }
        let storage = "storage: { paths: [/a, /b, /c] }"
        try await stage.bringUp("replicas: 2, \(storage)")
        try stage.disk.removeAll("/c")
        stage.declare("replicas: 3, \(storage)")
        await stage.pass()
        #expect(try stage.cluster.record()?.members.map(\.disk) == ["/a", "/b", "/a"])
    }

    @Test(.timeLimit(.minutes(1)))
    func `member restart counts survive an operator restart`() async throws {
        let stage = try WorkerStage()
        try await stage.bringUp()
        func restarts() throws -> [Int]? { try stage.cluster.status()?.members.map(\.restarts) }
        stage.processes.end(stage.cluster.member("orders-1").data, .signal(9))
        await stage.pass(2)
        #expect(try restarts() == [0, 1, 0])
        let next = try WorkerStage(after: stage)
        next.declare("replicas: 3")
        await next.pass(2)
        next.processes.end(next.cluster.member("orders-1").data, .signal(9))
        await next.pass(2)
        #expect(try restarts() == [0, 2, 0])
    }

    @Test(.timeLimit(.minutes(1)))
    func `rule 35: another operator version's defaults do not change an existing cluster`()
        async throws
    {
        let stage = try WorkerStage()
        try await stage.bringUp()
        var record = try #require(try stage.cluster.record())
        // The record as an operator with different defaults would have left it.
        let beat = Duration.milliseconds(150)
        record.defaults.spec.settings.heartbeatInterval = beat
        record.accepted.spec.settings.heartbeatInterval = beat
        record.applied.spec.settings.heartbeatInterval = beat
        try stage.cluster.save(record)
        let next = try WorkerStage(after: stage)
        next.declare("replicas: 3")
        await next.pass(4)
        #expect(try next.cluster.record() == record)
        #expect(try next.cluster.status()?.phase == "Running")
        func interval() throws -> Duration? {
            try next.cluster.record()?.accepted.spec.settings.heartbeatInterval
        }
        // An explicit value in the spec applies, even if it equals this version's default.
        next.declare("replicas: 3, settings: { heartbeatInterval: 100ms }")
        await next.pass()
        #expect(try interval() == .milliseconds(100))
        next.declare("replicas: 3")
        await next.pass()
        #expect(try interval() == beat)
        // The edit conflicts with the recorded default, which this version's defaults would hide.
        next.declare("replicas: 3, settings: { electionTimeout: 600ms }")
        await next.pass()
        #expect(try next.reason(.ready) == "SpecRejected")
        #expect(try interval() == beat)
    }

    @Test(.timeLimit(.minutes(1)))
    func `etcd compatibility defaults to the newest version, and cannot drop two minors at once`()
        async throws
    {
        let stage = try WorkerStage()
        try await stage.bringUp()
        let edits = [("3.5", "3.7"), ("3.6", "3.6"), ("3.5", "3.6"), ("null", "3.6")]
        for (stated, accepted) in edits {
            stage.declare("engine: { embedded: { compatibility: \(stated) } }")
            await stage.pass()
            let record = try #require(try stage.cluster.record())
            #expect(record.accepted.spec.engine == .embedded(compatibility: accepted), "\(stated)")
        }
    }

    @Test(.timeLimit(.minutes(1)))
    func `rule 35: an earlier release's default etcd version does not change a cluster`()
        async throws
    {
        let stage = try WorkerStage()
        try await stage.bringUp()
        var old = try #require(try stage.cluster.record())
        old.defaults.spec.engine = .embedded(compatibility: "3.6")
        try stage.cluster.save(old)
        let next = try WorkerStage(after: stage)
        next.declare("replicas: 3")
        await next.pass()
        #expect(try next.cluster.record()?.accepted == old.accepted)
    }

    @Test(.timeLimit(.minutes(1)))
    func `rule 35: a field missing from an old cluster record is persisted at once`() async throws {
        let stage = try WorkerStage()
        try await stage.bringUp()
        func without(_ name: String, _ tree: FieldTree) -> FieldTree {
            switch tree.value {
            case .map(let fields):
                let rest = fields.filter { $0.key != name }
                return FieldTree(.map(rest.map { .init($0.key, without(name, $0.value)) }))
            case .list(let items): return FieldTree(.list(items.map { without(name, $0) }))
            default: return tree
            }
        }
        let path = stage.cluster.path + "/cluster.json"
        let written = try stage.disk.read(path)
        let old = without("hashCheck", try StateFile.decode(FieldTree.self, from: written))
        try stage.disk.replace(path, with: StateFile.encode(old))
        let next = try WorkerStage(after: stage)
        next.declare("replicas: 3")
        await next.pass()
        #expect(try stage.disk.read(path) == written)
    }

    @Test(.timeLimit(.minutes(1)))
    func `a compaction interrupted by an operator crash is logged once, as begun`()
        async throws
    {
        let stage = try WorkerStage()
        try await stage.bringUp()
        let known = try #require(try stage.cluster.record())
        stage.members.change { state in
            let look = state.look
            state.look = { url, list in
                var answer = look(url, list)
                answer.alarms = [Alarm(.noSpace, memberID: known.members[0].id ?? "")]
                return answer
            }
        }
        await stage.pass(finishing: false)
        func lines(_ stage: WorkerStage) throws -> [JournalEntry] {
            try stage.cluster.journal().filter { $0.kind == Step.compact.kind }
        }
        #expect(try lines(stage).isEmpty, "it is still being done")
        for _ in 0..<2 {
            let next = try WorkerStage(after: stage)
            next.declare("replicas: 3")
            await next.pass()
            #expect(try lines(next).map { $0.result.hasPrefix("begun") } == [true])
        }
        await stage.finish()
    }

    @Test(.timeLimit(.minutes(1)))
    func `a wall clock jump emits an event, but elapsed time does not`() async throws {
        let stage = try WorkerStage()
        try await stage.bringUp()
        stage.wait(3600)
        await stage.pass()
        stage.setClock(by: 7200)
        await stage.pass(2)
        let told = try stage.cluster.events().filter { $0.reason == "ClockJumped" }
        #expect(told.map(\.message) == ["the system clock jumped forward by 7200s"])
    }

    @Test(
        .timeLimit(.minutes(1)),
        arguments: [
            // 02:30 is skipped in the night when the clocks go from 02:00 to 03:00.
            ("Europe/Paris", "2026-03-28T01:30:00Z", "2026-03-29T01:00:00Z"),
            ("Europe/Paris", "2026-03-29T01:00:00Z", "2026-03-30T00:30:00Z"),
            // 02:30 occurs twice in the night when the clocks go from 03:00 to 02:00.
            ("Europe/Paris", "2026-10-24T00:30:00Z", "2026-10-25T00:30:00Z"),
            ("Europe/Paris", "2026-10-25T00:30:00Z", "2026-10-26T01:30:00Z"),
            // A backup at the wrong hour is better than no backup.
            ("Mars/Olympus", "2026-03-28T02:30:00Z", "2026-03-29T02:30:00Z"),
        ]
    )
    func `backup schedules follow their time zone, or UTC if the zone is unknown`(
        zone: String,
        last: String,
        next: String
    ) async throws {
        let stage = try WorkerStage()
        try await stage.bringUp()
        try stage.remember(backupAt: try #require(Timestamp(last)), in: "/backups")
        let place = "continuous: { enabled: false }, store: { file: { path: /backups } }"
        stage.declare(
            "replicas: 3, backup: { schedule: '30 2 * * *', timeZone: \(zone), \(place) }"
        )
        await stage.pass(2)
        let backup = try #require(try stage.cluster.status()?.backup)
        #expect(backup.next?.description == next)
        let isUnknown = backup.message?.contains("time zone \(zone) is unknown") ?? false
        #expect(isUnknown == (zone == "Mars/Olympus"))
    }

    @Test(.timeLimit(.minutes(1)))
    func `a member's copy of the cluster record is updated once its disk is mounted again`()
        async throws
    {
        let stage = try WorkerStage()
        try await stage.bringUp()
        stage.declare("replicas: 4")
        await stage.pass(5)
        let folder = stage.cluster.path + "/members"
        let uid = try stage.disk.read(folder + "/.sentinel")
        // Another disk is mounted there.
        try stage.disk.replace(folder + "/.sentinel", with: Array("another\n".utf8))
        stage.wait(3)
        await stage.pass(5)
        #expect(try stage.cluster.record()?.members.allSatisfy(\.isVoter) == true)
        func copyKnows() throws -> Bool {
            let copy = String(
                decoding: try stage.disk.read(folder + "/orders-0/record.json"),
                as: UTF8.self
            )
            return !copy.filter { $0 != " " }.contains("\"isVoter\":false")
        }
        #expect(try !copyKnows())
        try stage.disk.replace(folder + "/.sentinel", with: uid)
        await stage.pass()
        #expect(try copyKnows())
    }

    @Test(.timeLimit(.minutes(1)))
    func `the exit of a member that is being removed causes no warning`() async throws {
        let stage = try WorkerStage()
        try await stage.bringUp()
        stage.declare("replicas: 2")
        // Data hashes are compared before any member is removed.
        await stage.pass(3)
        let id = try #require(try stage.cluster.record()?.members[2].id)
        #expect(stage.members.asked.contains("remove \(id)"))
        // The member learns of its removal, and exits before the operator stops it.
        stage.processes.end(stage.cluster.member("orders-2").path + "/data", .code(68))
        await stage.pass(2)
        #expect(try stage.cluster.record()?.members.count == 2)
        let (normal, warnings) = try stage.events()
        #expect(warnings.isEmpty && normal.contains("MemberStopped"))
        #expect(!normal.contains("StartRefused"))
        #expect(normal.last == "Scaled")
        #expect(try stage.cluster.status()?.phase == "Running")
    }

    @Test(.timeLimit(.minutes(1)))
    func `the status keeps its endpoints while a lost cluster record is rebuilt`() async throws {
        let stage = try WorkerStage()
        try await stage.bringUp()
        let endpoints = try #require(try stage.cluster.status()?.endpoints)
        #expect(endpoints.count == 3)
        try stage.disk.remove(stage.cluster.path + "/cluster.json")
        let next = try WorkerStage(after: stage)
        next.declare("replicas: 3")
        await next.pass()
        #expect(try next.cluster.record()?.activity.hasBootstrapped == true)
        #expect(try next.cluster.status()?.endpoints == endpoints)
        await next.pass()
        #expect(try next.cluster.status()?.phase == "Running")
    }

    @Test(.timeLimit(.minutes(1)))
    func `members are defragmented when their schedule says so, the leader last`() async throws {
        let stage = try WorkerStage()
        try await stage.bringUp()
        stage.declare("replicas: 3, maintenance: { defragment: { schedule: '20 0 * * *' } }")
        stage.members.change { state in
            let look = state.look
            state.look = { url, list in
                var answer = look(url, list)
                (answer.probe.dbSize, answer.probe.dbSizeInUse) = (1 << 30, 1)
                return answer
            }
        }
        await stage.pass()
        #expect(!stage.members.asked.contains { $0.hasPrefix("defragment") })
        // Twenty past midnight.
        stage.wait(300)
        await stage.pass(8)
        let urls = try #require(try stage.cluster.record()).members.map(\.clientURL)
        let asked = stage.members.asked.filter { !$0.hasPrefix("hash") }
        #expect(asked.prefix(2) == ["defragment \(urls[1])", "defragment \(urls[2])"])
        #expect(asked.dropFirst(2).first?.hasPrefix("move") == true)
    }

    @Test(
        .timeLimit(.minutes(1)),
        arguments: [
            #"{"level":"warn","msg":"slow fdatasync","took":"1.4s"}"#,
            "W | wal: sync duration of 1.4s, expected less than 1s",
        ]
    )
    func `rule 17: leadership is transferred from a leader that logs slow fsyncs`(line: String)
        async throws
    {
        let stage = try WorkerStage()
        try await stage.bringUp()
        // Lines that were logged before the operator started are ignored.
        try stage.say(line, times: 9, from: "orders-0")
        await stage.pass()
        #expect(stage.members.asked.isEmpty)
        try stage.say(line, times: 3, from: "orders-0")
        await stage.pass()
        #expect(stage.members.asked.map { $0.prefix(4) } == ["move"])
        #expect(try stage.reason(.degraded) == "SlowDisk")
        #expect(try stage.events().warnings == ["SlowDisk"])
        // The cool-down.
        await stage.pass(3)
        #expect(stage.members.asked.count == 1)
        stage.wait(301)
        await stage.pass()
        #expect(try stage.reason(.degraded) == "AsExpected")
    }

    @Test(.timeLimit(.minutes(1)))
    func `during a hash check, a crashed member is restarted but a scale-up waits`()
        async throws
    {
        let stage = try WorkerStage()
        try await stage.bringUp()
        stage.declare("replicas: 3, maintenance: { hashCheck: 10s }")
        stage.wait(11)
        await stage.pass(finishing: false)
        let waiting = "completion of: compare the members' data hashes"
        #expect(try stage.cluster.status()?.plan?.waitingFor == waiting)

        let starts = stage.processes.commands.count
        stage.processes.end(stage.cluster.member("orders-1").path + "/data", .signal(9))
        await stage.pass(2, finishing: false)
        #expect(stage.processes.commands.count == starts + 1)
        // A scale-up has to wait for the step.
        stage.declare("replicas: 4, maintenance: { hashCheck: 10s }")
        await stage.pass(3, finishing: false)
        #expect(try stage.cluster.record()?.members.count == 3)
        #expect(try stage.cluster.status()?.plan?.waitingFor == waiting)
        #expect(stage.members.asked.allSatisfy { !$0.hasPrefix("hash") })
        await stage.finish()
        #expect(stage.members.asked.contains { $0.hasPrefix("hash") })
        await stage.pass()
        #expect(try stage.cluster.record()?.members.count == 4)

        let worker = stage.worker
        let down = Task { try await worker.perform(.down) }
        try await eventually("the command is queued") { await worker.pendingCommands > 0 }
        await stage.pass(3, finishing: false)
        try await down.value
        #expect(stage.processes.running.isEmpty)
    }

    @Test(.timeLimit(.minutes(1)))
    func `rule 9: a full disk reports DiskPressure, blocks scaling and deletes the ballast file`()
        async throws
    {
        let stage = try WorkerStage()
        try await stage.bringUp()
        #expect(try stage.disk.status("/state/ballast")?.size == 16 << 20)
        let used = Int64.max - (try stage.disk.freeSpace("/state"))
        stage.disk.setCapacity(used + (1 << 20))
        stage.declare("replicas: 4")
        await stage.pass(2)
        #expect(try stage.reason(.degraded) == "DiskPressure")
        #expect(stage.members.asked.isEmpty)
        #expect(try stage.cluster.record()?.members.count == 3)
        // There was enough free space to persist the spec.
        #expect(try stage.cluster.record()?.accepted.spec.replicas == 4)
        #expect(try stage.disk.status("/state/ballast") == nil)
        stage.disk.setCapacity(.max)
        await stage.pass()
        #expect(try stage.disk.status("/state/ballast")?.size == 16 << 20)
        #expect(try stage.cluster.record()?.members.count == 4)
    }
}
