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

/// A recovery uses the data that is left, and never passes off other data as the cluster's.
@Suite struct RecoveryDataLossTests {
    /// Tools that fail on demand and record the first revision of the new cluster.
    private final class FakeTools: RecoveryTools {
        let failure = Mutex<OperatorError?>(nil)
        let firstRevision = Mutex<Int64>(0)

        func salvage(_ copy: SurvivorCopy) async throws(OperatorError) -> Recovery.SourceSnapshot {
            if let error = failure.withLock({ $0 }) { throw error }
            let snapshot = copy.folder + "/salvaged.db"
            return Recovery.SourceSnapshot(snapshot: snapshot, hasHash: true, revision: 5, bump: 0)
        }

        func restore(_ member: SeedParameters) async throws(OperatorError) {
            if let error = failure.withLock({ $0 }) { throw error }
            firstRevision.withLock { $0 = member.salvaged.revision + member.salvaged.bump }
        }
    }

    /// A cluster of three whose recovery has just begun.
    private final class Fixture {
        let disk = MemoryDisk()
        let tools = FakeTools()
        let directory: ClusterDirectory
        var record: ClusterRecord?

        /// - Parameter survivors: How many members still have a WAL.
        init(survivors: Int) throws {
            directory = try StateDirectory(creating: "/state", on: disk).cluster(Sample.name)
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
            record.advance(.beginSwitch(Recovery(why: "quorum is lost", at: Timestamp(seconds: 0))))
            try directory.writeSentinel(record.uid)
            try directory.save(record)
            self.record = record
            for index in 0..<survivors {
                let member = directory.member("orders-\(index)")
                try member.stamp(record)
                try Sample.beginLog(of: index, record, in: member, on: disk)
            }
        }

        func run(_ step: Step) async throws {
            let known = try #require(record)
            let now = Instant(monotonic: .seconds(100), wall: Timestamp(seconds: 0))
            var seen = Observation(name: Sample.name, spec: ClusterSpec(), now: now)
            seen.record = .read(known)
            seen.members = known.members.map { member in
                let state = directory.member(member.name).state(in: known)
                var observed = MemberObservation(name: member.name, directory: state)
                if state == .intact { observed.walEnd = WALEnd(term: 3, index: 4, commit: 4) }
                return observed
            }
            let executor = Executor(
                on: directory,
                runtime: FakeMembers(disk: disk, withLog: []),
                tools: tools
            )
            let cluster = EtcdCluster(metadata: Metadata(name: "orders"))
            _ = try await executor.run(step, &record, cluster, source: "a.yaml", seen)
        }

        /// A member's copy of the cluster record, from which a lost record is rebuilt.
        func recordCopy(of member: String) throws -> ClusterRecord? {
            let path = directory.member(member).path + "/record.json"
            return try StateFile.load(ClusterRecord.self, at: path, on: disk)
        }
    }

    @Test
    func `a recovery updates a member's copy of the cluster record only after building its data`()
        async throws
    {
        let fixture = try Fixture(survivors: 1)
        try await fixture.run(.rebuild(.chooseSurvivor(member: "orders-0")))
        try await fixture.run(.rebuild(.salvage))
        fixture.tools.failure.withLock { $0 = OperatorError(.process, "killed") }
        await #expect(throws: OperatorError.self) { try await fixture.run(.rebuild(.buildSeed)) }
        #expect(try fixture.recordCopy(of: "orders-3")?.incarnation == 1)
        fixture.tools.failure.withLock { $0 = nil }
        try await fixture.run(.rebuild(.buildSeed))
        #expect(try fixture.recordCopy(of: "orders-3")?.incarnation == 2)
    }

    @Test
    func `a recovery counts failures to snapshot a member, and marks it damaged on giving up`()
        async throws
    {
        let fixture = try Fixture(survivors: 2)
        try await fixture.run(.rebuild(.chooseSurvivor(member: "orders-1")))
        fixture.tools.failure.withLock { $0 = OperatorError(.process, "killed") }
        for _ in 0..<2 {
            await #expect(throws: OperatorError.self) { try await fixture.run(.rebuild(.salvage)) }
        }
        let failed = try #require(try fixture.directory.record()?.activity.recovery)
        #expect(failed.source?.survivor == "orders-1" && failed.failedSalvages == 2)
        #expect(failed.lastFailure?.message == "killed")
        try await fixture.run(
            .rebuild(.abandonSurvivor(damage: "cannot snapshot its data: killed"))
        )
        let record = try #require(fixture.record)
        let recovery = try #require(record.activity.recovery)
        #expect(recovery.phase == .stopping && recovery.source == nil)
        #expect(recovery.failedSalvages == nil && recovery.lastFailure == nil)
        let state = fixture.directory.member("orders-1").state(in: record)
        guard case .damaged = state else {
            Issue.record("\(state)")
            return
        }
    }

    @Test func `a restore after total data loss starts above every revision a member reported`()
        async throws
    {
        let fixture = try Fixture(survivors: 0)
        // More than the margin that every restore adds to the snapshot's revision.
        let reported: Int64 = 3_000_000_000
        let member = edited(
            MemberStatus(
                name: "orders-0",
                since: Timestamp(seconds: 0),
                slot: 0,
                clientURL: "",
                peerURL: ""
            )
        ) { $0.revision = reported }
        try fixture.directory.save(edited(ClusterStatus()) { $0.members = [member] })
        var wanted = ClusterSpec.Restore()
        wanted.id = "back"
        wanted.file = "/old.db"
        var prepared = PreparedRestore(wanted, tried: Timestamp(seconds: 1))
        prepared.revision = 7
        fixture.record?.updateRecovery { $0.restore = prepared }
        try await fixture.run(.rebuild(.chooseSurvivor(member: nil)))
        try await fixture.run(.rebuild(.buildSeed))
        let first = fixture.tools.firstRevision.withLock { $0 }
        #expect(first > reported)
    }
}
