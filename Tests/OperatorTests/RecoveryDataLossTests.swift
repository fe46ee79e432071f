import ClusterAPI
import Operator
import Planning
import Raft
import Storage
import StorageDoubles
import Synchronization
import Testing

/// A recovery uses the data that is left, and never passes off other data as the cluster's.
@Suite struct RecoveryDataLossTests {
    /// Tools that fail on demand and record the first revision of the new cluster.
    private final class FakeTools: RecoveryTools {
        let failure = Mutex<OperatorError?>(nil)
        let firstRevision = Mutex<Int64>(0)

        func salvage(_ copy: SurvivorCopy) async throws(OperatorError) -> Recovery.Salvaged {
            if let error = failure.withLock({ $0 }) { throw error }
            let snapshot = copy.folder + "/salvaged.db"
            return Recovery.Salvaged(snapshot: snapshot, hasHash: true, revision: 5, bump: 0)
        }

        func restore(_ member: FirstMember) async throws(OperatorError) {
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

        /// - Parameter survivors: How many members still have a WAL. The last has the longest.
        init(survivors: Int) throws {
            directory = try StateDirectory(creating: "/state", on: disk).cluster(Sample.name)
            var record = Sample.record(phase: .bootstrapped)
            for index in record.members.indices {
                record.members[index].launched = true
                record.members[index].hasLog = true
                record.members[index].launch = LaunchRecord(
                    program: "member-00/member",
                    sha256: "00",
                    arguments: []
                )
            }
            record.recovery = Recovery(why: "quorum is lost", at: Timestamp(seconds: 0))
            try directory.writeSentinel(record.uid)
            try directory.save(record)
            self.record = record
            for index in 0..<survivors {
                let member = directory.member("orders-\(index)")
                try member.stamp(record)
                try writeWAL(upTo: UInt64(index + 1), in: member)
            }
        }

        private func writeWAL(upTo last: UInt64, in member: MemberDirectory) throws {
            let wal = try WAL.create(
                on: disk,
                directory: member.data + "/member/wal",
                // Member 0xA1 of cluster 0xC1.
                metadata: [0x08, 0xA1, 0x01, 0x10, 0xC1, 0x01],
                segmentSize: 4096
            )
            let term = Term(rawValue: 2)
            let entries = (1...last).map { index in
                Entry(term: term, index: LogIndex(rawValue: index), data: [7])
            }
            let state = HardState(term: term, commit: LogIndex(rawValue: last))
            try wal.append(entries, hardState: state)
            try wal.sync()
            wal.close()
        }

        func run(_ step: Step) async throws {
            let known = try #require(record)
            let now = Instant(monotonic: .seconds(100), wall: Timestamp(seconds: 0))
            var seen = Observation(name: Sample.name, spec: ClusterSpec(), now: now)
            seen.record = .read(known)
            seen.members = known.members.map { member in
                let state = directory.member(member.name).state(in: known)
                return MemberObservation(name: member.name, directory: state)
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

    @Test func `the first member's record copy names the new cluster only once it has data`()
        async throws
    {
        let fixture = try Fixture(survivors: 1)
        try await fixture.run(.chooseSurvivor)
        try await fixture.run(.salvage)
        fixture.tools.failure.withLock { $0 = OperatorError(.process, "killed") }
        await #expect(throws: OperatorError.self) { try await fixture.run(.buildSeed) }
        #expect(try fixture.recordCopy(of: "orders-3")?.incarnation == 1)
        fixture.tools.failure.withLock { $0 = nil }
        try await fixture.run(.buildSeed)
        #expect(try fixture.recordCopy(of: "orders-3")?.incarnation == 2)
    }

    @Test func `a recovery tries another surviving member when one cannot be snapshotted`()
        async throws
    {
        let fixture = try Fixture(survivors: 2)
        try await fixture.run(.chooseSurvivor)
        fixture.tools.failure.withLock { $0 = OperatorError(.process, "killed") }
        for _ in 0..<59 {
            await #expect(throws: OperatorError.self) { try await fixture.run(.salvage) }
        }
        // The other member has fewer entries, so it is the last resort.
        #expect(fixture.record?.recovery?.source?.survivor == "orders-1")
        try await fixture.run(.salvage)
        try await fixture.run(.chooseSurvivor)
        #expect(fixture.record?.recovery?.source?.survivor == "orders-0")
    }

    @Test func `a restore after total data loss starts above every revision a member reported`()
        async throws
    {
        let fixture = try Fixture(survivors: 0)
        // More than the margin that every restore adds to the snapshot's revision.
        let reported: Int64 = 3_000_000_000
        let member = MemberStatus(
            name: "orders-0",
            since: Timestamp(seconds: 0),
            revision: reported,
            slot: 0,
            clientURL: "",
            peerURL: ""
        )
        try fixture.directory.save(ClusterStatus(members: [member]))
        var wanted = ClusterSpec.Restore()
        wanted.id = "back"
        wanted.file = "/old.db"
        var prepared = PreparedRestore(wanted, tried: Timestamp(seconds: 1))
        prepared.revision = 7
        fixture.record?.recovery?.restore = prepared
        try await fixture.run(.chooseSurvivor)
        try await fixture.run(.buildSeed)
        let first = fixture.tools.firstRevision.withLock { $0 }
        #expect(first > reported)
    }
}
