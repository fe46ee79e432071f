import Backup
import BackupJobs
import ClusterAPI
import ClusterModel
import Testing

/// The revision at which the delta log resumes after its writer has exited.
@Suite struct LogStartTests {
    private static func full(_ revision: Int64, authRevision: UInt64? = nil) -> Backup {
        var backup = Backup(
            name: "full-\(revision)",
            of: Sample.name,
            uid: "u1",
            incarnation: 1,
            clusterID: "c1",
            time: Timestamp(seconds: 1_800_000_000),
            cause: .scheduled,
            revision: revision,
            compactRevision: -1,
            hash: 1,
            member: "orders-0",
            etcdVersion: "3.5.26",
            snapshot: .init(size: 0, sha256: ""),
            object: .init(size: 0, sha256: ""),
            resource: nil
        )
        backup.authRevision = authRevision
        return backup
    }

    /// A delta log segment whose hash repeats one letter.
    private static func part(
        _ revisions: ClosedRange<Int64>,
        _ hash: String,
        after previous: String = "0"
    ) throws -> DeltaObject {
        let numbers = [revisions.lowerBound, revisions.upperBound].map { number in
            String(repeating: "0", count: 19 - "\(number)".count) + "\(number)"
        }
        let hashes = [hash, previous].map { String(repeating: $0, count: 16) }
        let words = ["delta"] + numbers + ["5"] + hashes
        let name = "n/c/u1-1/\(words.joined(separator: "-")).zst"
        return try #require(DeltaObject(name: name, size: 1))
    }

    private static func start(
        _ stored: [DeltaObject]?,
        _ waiting: [DeltaObject] = [],
        last: LogObservation? = nil
    ) -> LogStart {
        LogStart(in: "/store", after: [full(10)], stored: stored, waiting: waiting, last: last)
    }

    @Test
    func `incremental backups resume after the last one, or else after the newest full backup`()
        throws
    {
        #expect(Self.start([]).revisions == [11])
        let parts = [try Self.part(5...20, "a"), try Self.part(21...30, "b", after: "a")]
        let stored = Self.start([parts[0]], [parts[1]])
        #expect(stored.revisions == [31] && stored.previous == parts[1].hash)
        #expect(stored.seen.revision == 20 && stored.seen.saved == 30)
        let early = try Self.start([Self.part(5...8, "a")])
        #expect(early.revisions == [9, 11])
        let hole = try Self.start([parts[0], Self.part(31...40, "c")])
        #expect(hole.seen.needsFull?.contains("gap before revision 31") == true)
    }

    @Test
    func `in a backup store outage, incremental backups resume after the last saved revision`()
        throws
    {
        var last = LogObservation(incarnation: 1, first: 10, revision: 20)
        (last.store, last.saved) = ("/store", 20)
        let known = Self.start(nil, last: last)
        #expect(known.revisions == [21] && known.previous == DeltaObject.none)
        #expect(known.seen.revision == 20 && known.seen.needsFull == nil)
        let waiting = try Self.part(21...30, "b", after: "a")
        let more = Self.start(nil, [waiting], last: last)
        #expect(more.revisions == [31] && more.previous == waiting.hash)

        // The store had a backup at revision 20, which the delta log had not reached yet.
        last.saved = 8
        #expect(Self.start(nil, last: last).revisions == [9, 11])
        // Progress that was saved to another store is ignored.
        (last.store, last.saved) = ("/other", 20)
        #expect(Self.start(nil, last: last).revisions == [11])
        // The revisions before the spooled segment are unknown.
        #expect(Self.start(nil, [waiting]).seen.needsFull != nil)
    }

    @Test
    func `incremental backups resume at the full backups' auth revision, or else the saved one`() {
        var last = LogObservation(incarnation: 1, first: 10, revision: 20)
        last.authRevision = 5
        func known(_ fulls: [Backup]) -> UInt64? {
            LogStart(in: "/store", after: fulls, stored: [], waiting: [], last: last)
                .seen.authRevision
        }
        #expect(known([Self.full(10, authRevision: 3), Self.full(10, authRevision: 4)]) == 4)
        #expect(known([Self.full(10)]) == 5)
    }
}
