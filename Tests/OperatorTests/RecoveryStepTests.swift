import BackupJobs
import ClusterAPI
import ClusterModel
import Controller
import DiskIO
import MachineOperator
import ProcessesAndFiles
import Raft
import Rules
import Storage
import StorageDoubles
import Synchronization
import TestKit
import Testing

/// The steps of a recovery and their failures (safety rules 3 to 5, 9, 12 and 19).
@Suite struct RecoveryStepTests {
    /// The member with the newest WAL in a default `Desk`.
    private let chooseNewest = Step.rebuild(.chooseSurvivor(member: "orders-1"))

    /// Tools that fail as the test specifies, and record their arguments.
    private final class ScriptedTools: RecoveryTools {
        let failure = Mutex<OperatorError?>(nil)
        let restored = Mutex<[SeedParameters]>([])
        let disk: MemoryDisk

        init(_ disk: MemoryDisk) {
            self.disk = disk
        }

        func salvage(_ copy: SurvivorCopy) async throws(OperatorError) -> Recovery.SourceSnapshot {
            if let error = failure.withLock({ $0 }) { throw error }
            if copy.isAbandoned() { throw OperatorError(.process, "the cluster is stopping") }
            let snapshot = copy.folder + "/salvaged.db"
            write(snapshot)
            return Recovery.SourceSnapshot(snapshot: snapshot, hasHash: true, revision: 5, bump: 0)
        }

        func restore(_ member: SeedParameters) async throws(OperatorError) {
            restored.withLock { $0.append(member) }
            for data in [member.data] + member.copies.values {
                write(data + "/member/wal/0000000000000000-0000000000000000.wal")
            }
            if let error = failure.withLock({ $0 }) { throw error }
        }

        private func write(_ path: String) {
            let folder = path.split(separator: "/").dropLast().reduce("") { "\($0)/\($1)" }
            #expect(throws: Never.self) {
                try disk.createDirectory(folder)
                try disk.replace(path, with: [1])
            }
        }
    }

    /// Three members during a recovery. The last has lost its data.
    private final class Desk {
        let disk = MemoryDisk()
        let tools: ScriptedTools
        let directory: ClusterDirectory
        var record: ClusterRecord?
        private let executor: Executor

        /// - Parameter logs: The term and number of entries of each member's WAL.
        init(logs: [(term: UInt64, last: UInt64)] = [(2, 9), (3, 4)]) throws {
            tools = ScriptedTools(disk)
            directory = try StateDirectory(creating: "/state", on: disk).cluster(Sample.name)
            executor = Executor(
                on: directory,
                runtime: FakeMembers(disk: disk, withLog: []),
                tools: tools
            )
            var record = Sample.record(.serving)
            for index in record.members.indices {
                record.members[index].launched = true
                record.members[index].hasLog = true
                record.members[index].launch = MemberLaunchConfig(
                    program: "member-00/member",
                    sha256: "00",
                    arguments: []
                )
            }
            record.advance(.beginSwitch(Recovery(why: "it is lost", at: Timestamp(seconds: 0))))
            try directory.writeSentinel(record.uid)
            try directory.save(record)
            self.record = record
            for (index, log) in logs.enumerated() {
                try directory.member("orders-\(index)").stamp(record)
                try write(log, "orders-\(index)")
            }
        }

        private func write(_ log: (term: UInt64, last: UInt64), _ member: String) throws {
            let wal = try WAL.create(
                on: disk,
                directory: directory.member(member).data + "/member/wal",
                // Member 0xA1 of cluster 0xC1.
                metadata: [0x08, 0xA1, 0x01, 0x10, 0xC1, 0x01],
                segmentSize: 4096
            )
            let entries = (1...log.last).map { index in
                Entry(
                    term: Term(rawValue: log.term),
                    index: LogIndex(rawValue: index),
                    data: [7]
                )
            }
            let state = HardState(
                term: Term(rawValue: log.term),
                commit: LogIndex(rawValue: log.last)
            )
            try wal.append(entries, hardState: state)
            try wal.sync()
            wal.close()
        }

        var known: ClusterRecord {
            guard let record else { fatalError("there is no record") }
            return record
        }

        var recovery: Recovery? { record?.activity.recovery }

        @discardableResult
        func run(_ step: Step) async throws -> Executor.Outcome {
            let cluster = EtcdCluster(metadata: Metadata(name: "orders"))
            let seen = await observe()
            return try await executor.run(step, &record, cluster, source: "a.yaml", seen)
        }

        func observe() async -> Observation {
            let now = Instant(monotonic: .seconds(100), wall: Timestamp(seconds: 0))
            var seen = Observation(name: Sample.name, spec: ClusterSpec(), now: now)
            seen.record = .read(known)
            seen.members = known.members.map { member in
                let state = directory.member(member.name).state(in: known)
                var observed = MemberObservation(name: member.name, directory: state)
                if state == .intact { observed.walEnd = WALEnd(term: 3, index: 4, commit: 4) }
                return observed
            }
            await executor.observeRebuild(&seen)
            return seen
        }

        func fails(_ step: Step) async -> String {
            do {
                return "it did not fail: \(try await run(step))"
            } catch {
                return "\(error)"
            }
        }

        /// The entries of a directory of the cluster; nil if it does not exist.
        func names(_ folder: String) -> [String]? {
            try? disk.list("\(directory.path)/\(folder)")
        }
    }

    @Test func `a recovery builds a new cluster from the chosen surviving member`() async throws {
        let desk = try Desk()
        try await desk.run(chooseNewest)
        #expect(desk.recovery?.source?.survivor == "orders-1")
        #expect(desk.recovery?.source?.lastTerm == 3 && desk.recovery?.source?.lastIndex == 4)
        try await desk.run(.rebuild(.salvage))
        try await desk.run(.rebuild(.buildSeed))
        #expect(desk.known.members.map(\.name) == ["orders-3"])
        #expect(desk.known.incarnation == 2)
        try await desk.run(.rebuild(.retireOld))
        #expect(desk.recovery == nil)
        // The old members' data is kept and marked as retired. Working copies are deleted.
        #expect(desk.names("members/trash")?.count == 2)
        for name in desk.names("members/trash") ?? [] {
            let stamp = try desk.disk.status("\(desk.directory.trash)/\(name)/data/retired")
            #expect(stamp != nil, "\(name)")
        }
        #expect(desk.names("recovery") == nil)
        #expect(try desk.directory.memberNames() == ["orders-3"])
    }

    @Test func `a recovery persists the revision it recovered and the highest one seen before it`()
        async throws
    {
        let desk = try Desk()
        let lost = edited(
            MemberStatus(
                name: "orders-2",
                since: Timestamp(seconds: 0),
                slot: 2,
                clientURL: "",
                peerURL: ""
            )
        ) { $0.revision = 90 }
        try desk.directory.save(edited(ClusterStatus()) { $0.members = [lost] })
        for step in [chooseNewest, .rebuild(.salvage), .rebuild(.buildSeed)] {
            try await desk.run(step)
        }
        let loss = try #require(try desk.directory.record()?.lastDataLoss)
        #expect(loss.incarnation == 2 && loss.source == "member orders-1")
        #expect(loss.highestRevision == 90 && loss.recoveredRevision == 5)
    }

    @Test func `a recovery reports when the only surviving member has suspect data`()
        async throws
    {
        let departure = MemberRemoval(.dataDiffers, "", at: Timestamp(seconds: 0))
        let alone = try Desk(logs: [(2, 9)])
        alone.record?.update("orders-0") { $0.departure = departure }
        let outcome = try await alone.run(.rebuild(.chooseSurvivor(member: "orders-0")))
        guard case .changed(_, let to) = outcome else {
            Issue.record("nobody was chosen")
            return
        }
        #expect(to.hasSuffix("its data is suspect, but no other member survived"))
    }

    @Test func `rule 9: a recovery without disk space reports the size needed, and cleans up`()
        async throws
    {
        let desk = try Desk()
        try await desk.run(chooseNewest)
        desk.disk.setCapacity(256 << 20)
        let error = await desk.fails(.rebuild(.salvage))
        #expect(error.contains("not enough free space") && error.contains(", need "), "\(error)")
        #expect(desk.names("recovery") == nil)
        desk.disk.setCapacity(.max)
        try await desk.run(.rebuild(.salvage))
        #expect(desk.recovery?.phase == .building)
    }

    @Test func `a restore can continue without a safety backup if snapshotting the old data fails`()
        async throws
    {
        let desk = try Desk()
        try await desk.run(chooseNewest)
        var wanted = ClusterSpec.Restore()
        wanted.id = "a"
        desk.record?.updateRecovery {
            $0.restore = PreparedRestore(wanted, tried: Timestamp(seconds: 1))
        }
        desk.tools.failure.withLock { $0 = OperatorError(.process, "it was killed") }
        _ = await desk.fails(.rebuild(.salvage))
        #expect(desk.recovery?.phase == .salvaging)
        try await desk.run(.rebuild(.skipSalvage))
        #expect(desk.recovery?.lastFailure == nil)
        #expect(desk.recovery?.phase == .building && desk.recovery?.salvaged == nil)
        // Rule 8 (undoable restore): the newest WAL that was not tried can still undo it.
        desk.tools.failure.withLock { $0 = nil }
        let begun = Timestamp(seconds: 0)
        let restore = RestoreRecord(id: "a", begun: begun, source: "", revision: 0)
        #expect(try desk.directory.saved(before: restore) == nil)
        try await desk.run(.rebuild(.buildSeed))
        try await desk.run(.rebuild(.retireOld))
        let saved = try desk.directory.saved(before: restore)
        #expect(saved?.file?.hasPrefix("\(desk.directory.trash)/") == true)
        #expect(saved?.file?.hasSuffix("-orders-0") == true)
    }

    /// A restore that may defer its salvage, up to the selection of the survivor.
    private func deferredRestore() async throws -> Desk {
        let desk = try Desk()
        desk.record?.updateRecovery {
            $0.restore = restoreA
            $0.deferred = DeferredSafetyBackup(revision: 5, appliedIndex: 4)
        }
        try await desk.run(chooseNewest)
        return desk
    }

    private func savedData(_ desk: Desk) throws -> String {
        let restore = RestoreRecord(id: "a", begun: Timestamp(seconds: 0), source: "", revision: 0)
        return try desk.directory.saved(before: restore)?.file ?? ""
    }

    @Test func `rule 8: a deferred pre-restore backup is made once, from a replaced member's data`()
        async throws
    {
        let desk = try await deferredRestore()
        #expect(desk.recovery?.phase == .building)
        #expect(desk.recovery?.deferred?.members == ["orders-1", "orders-0"])
        for step in [Step.rebuild(.buildSeed), .rebuild(.retireOld)] { try await desk.run(step) }
        #expect(desk.recovery == nil && desk.known.lastDataLoss == nil)
        #expect(desk.names("backup/safety") == ["a.pending"])
        #expect(try savedData(desk).hasSuffix("-orders-1"))
        let marker = "\(desk.directory.path)/backup/safety/a.pending"
        let pending = try desk.disk.read(marker)

        let outcome = try await desk.run(.rebuild(.saveReplacedData(restore: "a")))
        let source = "the data of orders-1 in the trash"
        #expect(outcome == .changed(from: source, to: "a snapshot at revision 5"))
        #expect(try savedData(desk).hasSuffix("/backup/safety/a.db"))
        #expect(desk.names("saving") == nil && desk.names("members/trash")?.count == 2)

        // Simulates a crash just before the marker is removed.
        try desk.disk.replace(marker, with: pending)
        let repeated = try await desk.run(.rebuild(.saveReplacedData(restore: "a")))
        #expect(repeated == .unchanged)
        #expect(desk.names("backup/safety")?.sorted() == ["a.db", "a.json"])
    }

    @Test func `rule 3: a deferred pre-restore backup finds the old member with the newest WAL`()
        async throws
    {
        let desk = try Desk()
        desk.record?.updateRecovery {
            $0.restore = restoreA
            $0.deferred = DeferredSafetyBackup(revision: 5, appliedIndex: 4)
        }
        for step in [Step.rebuild(.deferSalvage), .rebuild(.buildSeed), .rebuild(.retireOld)] {
            try await desk.run(step)
        }
        let outcome = try await desk.run(.rebuild(.saveReplacedData(restore: "a")))
        let source = "the data of orders-1 in the trash"
        #expect(outcome == .changed(from: source, to: "a snapshot at revision 5"))
    }

    private var restoreA: PreparedRestore {
        var wanted = ClusterSpec.Restore()
        wanted.id = "a"
        return PreparedRestore(wanted, tried: Timestamp(seconds: 1))
    }

    @Test(arguments: ["nothing", "revision", "authentication", "data"])
    func `data prepared for a restore is rebuilt only if it is missing or out of date`(
        change: String
    ) async throws {
        let desk = try Desk()
        var recovery = try #require(desk.recovery)
        desk.record?.advance(.endSwitch)
        for step in [
            Step.rebuild(.reserveSeed), .rebuild(.prepareSeed(restoreA, like: "orders-0")),
        ] {
            try await desk.run(step)
        }
        let revision: Int64 = change == "revision" ? 200_000_000 : 5
        recovery.restore = restoreA
        recovery.deferred = DeferredSafetyBackup(revision: revision, appliedIndex: 4)
        desk.record?.advance(.beginSwitch(recovery))
        if change == "authentication" { desk.record?.accepted.spec.auth.enabled = false }
        if change == "data" { try desk.disk.removeAll(desk.directory.member("orders-4").data) }
        try await desk.run(chooseNewest)
        var seen = await desk.observe()
        seen.spec.restore = ClusterSpec.Restore()
        seen.spec.restore?.id = restoreA.id
        let steps = plan(seen).steps
        #expect(steps == [.rebuild(change == "nothing" ? .usePreparedSeed : .buildSeed)])
        for step in steps { try await desk.run(step) }

        let builds = desk.tools.restored.withLock { $0 }
        let last = try #require(builds.last)
        #expect(builds.count == (change == "nothing" ? 1 : 2))
        #expect(last.salvaged.bump >= revision + 1_000_000_000)
        let members = desk.known.members.map { ($0.name, $0.peerURL) }
        #expect(last.token == desk.known.token)
        #expect(last.cluster == Dictionary(uniqueKeysWithValues: members))
        #expect([last.name] + last.copies.keys.sorted() == members.map(\.0))
    }

    @Test func `a recovery can fall back to one initial member if building several fails`()
        async throws
    {
        let desk = try Desk()
        desk.record?.reserveSeed(at: Timestamp(seconds: 1))
        for step in [chooseNewest, .rebuild(.salvage)] { try await desk.run(step) }
        desk.tools.failure.withLock { $0 = OperatorError(.process, "it was killed") }
        _ = await desk.fails(.rebuild(.buildSeed))
        desk.tools.failure.withLock { $0 = nil }
        #expect(await desk.observe().otherSeedsAbsence?.message.contains("it was killed") == true)
        for step in [Step.rebuild(.keepOneSeed), .rebuild(.buildSeed)] { try await desk.run(step) }

        #expect(desk.known.members.map(\.name) == ["orders-3"])
        #expect(desk.known.nextOrdinal == 6)
        #expect(desk.names("members/orders-4") == nil && desk.names("members/orders-5") == nil)
        #expect(desk.tools.restored.withLock { $0.last?.cluster.count } == 1)
    }

    @Test func `a withdrawn restore leaves no prepared member data behind`() async throws {
        let desk = try Desk()
        desk.record?.advance(.endSwitch)
        for step in [
            Step.rebuild(.reserveSeed), .rebuild(.prepareSeed(restoreA, like: "orders-0")),
            .rebuild(.releaseSeed),
        ] {
            try await desk.run(step)
        }
        #expect(desk.known.activity.reservedSeed == nil)
        #expect(desk.names("members")?.contains { $0 >= "orders-3" } == false)
    }

    @Test func `a stop puts a deferred pre-restore backup off, and counts as no failure`()
        async throws
    {
        let desk = try await deferredRestore()
        for step in [Step.rebuild(.buildSeed), .rebuild(.retireOld)] { try await desk.run(step) }
        var stopped = desk.known
        stopped.want(.down)
        try desk.directory.save(stopped)
        let putOff = try await desk.run(.rebuild(.saveReplacedData(restore: "a")))
        #expect(putOff == .unchanged)
        #expect(desk.names("saving") == nil && desk.names("backup/safety") == ["a.pending"])
        try desk.directory.save(desk.known)
        try await desk.run(.rebuild(.saveReplacedData(restore: "a")))
        #expect(desk.names("backup/safety")?.sorted() == ["a.db", "a.json"])
    }

    @Test func `a deferred pre-restore backup skips an old member whose data has been deleted`()
        async throws
    {
        let desk = try await deferredRestore()
        for step in [Step.rebuild(.buildSeed), .rebuild(.retireOld)] { try await desk.run(step) }
        try desk.disk.removeAll(try savedData(desk))
        let outcome = try await desk.run(.rebuild(.saveReplacedData(restore: "a")))
        let source = "the data of orders-0 in the trash"
        #expect(outcome == .changed(from: source, to: "a snapshot at revision 5"))
    }

    @Test
    func `rule 8: if backing up an old member fails, undoing the restore uses another's data`()
        async throws
    {
        let desk = try await deferredRestore()
        for step in [Step.rebuild(.buildSeed), .rebuild(.retireOld)] { try await desk.run(step) }
        desk.tools.failure.withLock { $0 = OperatorError(.process, "it was killed") }
        let error = await desk.fails(.rebuild(.saveReplacedData(restore: "a")))
        #expect(error.contains("it was killed"))
        #expect(desk.names("saving") == nil && desk.names("backup/safety") == ["a.pending"])
        try await desk.run(.rebuild(.skipReplacedData(restore: "a")))
        #expect(desk.names("backup/safety") == [])
        #expect(try savedData(desk).hasSuffix("-orders-0"))
    }

    @Test func `a deferred pre-restore backup succeeds even if the old data cannot be locked`()
        async throws
    {
        let desk = try await deferredRestore()
        let (path, disk) = (desk.directory.member("orders-1").path, "/ssd/orders-1")
        try desk.disk.createDirectory("/ssd")
        try desk.disk.rename(path, to: disk)
        try desk.disk.link(path, to: disk)
        for step in [Step.rebuild(.buildSeed), .rebuild(.retireOld)] { try await desk.run(step) }
        // A directory cannot be opened as a lock file.
        try desk.disk.removeAll(disk + "/data/member/lock")
        try desk.disk.createDirectory(disk + "/data/member/lock")
        try await desk.run(.rebuild(.saveReplacedData(restore: "a")))
        #expect(desk.names("backup/safety")?.sorted() == ["a.db", "a.json"])
    }

    @Test func `a pre-restore backup is no longer deferred once another member becomes its source`()
        async throws
    {
        let desk = try await deferredRestore()
        try await desk.run(.rebuild(.abandonSurvivor(damage: nil)))
        try await desk.run(.rebuild(.chooseSurvivor(member: "orders-0")))
        #expect(desk.recovery?.phase == .salvaging && desk.recovery?.deferred == nil)
    }

    @Test func `an old member's unwritable disk does not block the end of a recovery`() async throws
    {
        let desk = try Desk()
        let (path, disk) = (desk.directory.member("orders-0").path, "/ssd/orders-0")
        try desk.disk.createDirectory("/ssd")
        try desk.disk.rename(path, to: disk)
        try desk.disk.link(path, to: disk)
        for step in [chooseNewest, .rebuild(.salvage), .rebuild(.buildSeed)] {
            try await desk.run(step)
        }
        try desk.disk.createDirectory(disk + "/data/retired")
        try await desk.run(.rebuild(.retireOld))
        #expect(desk.recovery == nil)
        #expect(try desk.disk.status(path) == nil)
        #expect(try desk.disk.status(disk + "/data/member") != nil)
    }

    @Test
    func `rule 4: a recovery falls back to a surviving member if the newer backup is damaged`()
        async throws
    {
        let desk = try Desk()
        try await desk.run(chooseNewest)
        try await desk.run(.rebuild(.salvage))
        var wanted = ClusterSpec.Restore()
        wanted.id = "data-loss-1"
        try await desk.run(
            .rebuild(.beginRestore(PreparedRestore(wanted, tried: Timestamp(seconds: 1))))
        )
        // A tool may fail for lack of memory, and succeed shortly afterwards.
        desk.tools.failure.withLock { $0 = OperatorError(.process, "it was killed") }
        _ = await desk.fails(.rebuild(.buildSeed))
        #expect(desk.recovery?.lastFailure?.isDamage == false)
        desk.tools.failure.withLock { $0 = OperatorError(.damaged, "page 7 is torn") }
        _ = await desk.fails(.rebuild(.buildSeed))
        #expect(desk.recovery?.lastFailure?.isDamage == true)
        #expect(desk.recovery?.restore != nil && desk.recovery?.failedBuilds == 2)
        try await desk.run(.rebuild(.dropRestore))
        #expect(desk.recovery?.restore == nil && desk.known.restores == [])
        desk.tools.failure.withLock { $0 = nil }
        try await desk.run(.rebuild(.buildSeed))
        #expect(desk.known.incarnation == 2)
    }

    @Test func `an automatic restore is canceled if a surviving member is newer than the backup`()
        async throws
    {
        for (revision, isKept) in [(Int64(4), false), (6, true)] {
            let desk = try Desk()
            var wanted = ClusterSpec.Restore()
            wanted.id = "data-loss-1"
            desk.record?.updateRecovery {
                $0.restore = PreparedRestore(wanted, tried: Timestamp(seconds: 1))
                $0.restore?.revision = revision
            }
            try await desk.run(chooseNewest)
            try await desk.run(.rebuild(.salvage))
            // The survivor is at revision 5.
            #expect((desk.recovery?.restore != nil) == isKept)
        }
    }

    @Test
    func `rule 8: a restore begun during a recovery is recorded with the recovery's start time`()
        async throws
    {
        let desk = try Desk()
        var wanted = ClusterSpec.Restore()
        wanted.id = "data-loss-1"
        try await desk.run(
            .rebuild(.beginRestore(PreparedRestore(wanted, tried: Timestamp(seconds: 1))))
        )
        #expect(desk.recovery != nil && desk.known.restores?.last?.begun == desk.recovery?.at)
    }

    @Test func `failed recovery attempts leave no copies of data behind`() async throws {
        let desk = try Desk()
        try await desk.run(chooseNewest)
        desk.tools.failure.withLock { $0 = OperatorError(.process, "it was killed") }
        _ = await desk.fails(.rebuild(.salvage))
        #expect(desk.names("recovery") == nil)
        #expect(desk.recovery?.phase == .salvaging)
        desk.tools.failure.withLock { $0 = nil }
        try await desk.run(.rebuild(.salvage))
        desk.tools.failure.withLock { $0 = OperatorError(.process, "it was killed") }
        for _ in 0..<3 { _ = await desk.fails(.rebuild(.buildSeed)) }
        #expect(desk.names("members/trash") == nil)
        #expect(desk.recovery?.phase == .building)
        // After a canceled recovery, the half-built member is not mistaken for a real one.
        try await desk.run(.rebuild(.cancelRecovery))
        #expect(desk.recovery == nil && desk.names("recovery") == nil)
        #expect(desk.known.seedNames.first == "orders-3" && desk.known.nextOrdinal > 3)
        try await desk.run(.rebuild(.releaseSeed))
        #expect(desk.directory.member("orders-3").state(in: desk.known) == .gone)
    }

    @Test func `a recovery can switch to another surviving member if one's database is damaged`()
        async throws
    {
        let desk = try Desk()
        try await desk.run(chooseNewest)
        desk.tools.failure.withLock { $0 = OperatorError(.damaged, "page 7 is torn") }
        try await desk.run(.rebuild(.salvage))
        try await desk.run(.rebuild(.abandonSurvivor(damage: nil)))
        #expect(desk.recovery?.phase == .stopping && desk.recovery?.source == nil)
        guard case .damaged(let why) = desk.directory.member("orders-1").state(in: desk.known)
        else {
            Issue.record("it may be chosen again")
            return
        }
        #expect(why.contains("page 7 is torn"))
        desk.tools.failure.withLock { $0 = nil }
        try await desk.run(.rebuild(.chooseSurvivor(member: "orders-0")))
        #expect(desk.recovery?.source?.survivor == "orders-0")
    }
}
