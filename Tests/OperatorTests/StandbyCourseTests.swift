import Backup
import BackupJobs
import ClusterAPI
import Planning
import Testing

/// When a standby continues with the delta log, and when it starts over.
@Suite struct StandbyCourseTests {
    private func backup(_ revision: Int64, at time: Int64, uid: String = "u1", incarnation: Int = 1)
        -> Backup
    {
        var backup = Backup(
            name: "full-\(time)",
            of: ClusterName(name: "orders"),
            uid: uid,
            incarnation: incarnation,
            clusterID: "c1",
            time: Timestamp(seconds: time),
            cause: .scheduled,
            revision: revision,
            compactRevision: -1,
            hash: 1,
            member: "orders-0",
            etcdVersion: "3.6.0",
            snapshot: .init(size: 0, sha256: ""),
            object: .init(size: 0, sha256: ""),
            resource: nil
        )
        backup.authRevision = 1
        return backup
    }

    /// For a standby that has loaded a backup of revision 10.
    private func course(_ newer: [Backup], log: [ClosedRange<Int64>]) throws -> StandbyCourse {
        let base = backup(10, at: 100)
        var contents = BackupSeries.Contents()
        contents.backups = [base] + newer
        contents.deltas = try log.map { range in
            let hashes = "\(DeltaObject.none)-\(DeltaObject.none)"
            let file = "delta-\(range.lowerBound)-\(range.upperBound)-1-\(hashes).zst"
            return try #require(DeltaObject(name: "default/orders/u1-1/\(file)", size: 1))
        }
        return try #require(StandbyCourse(from: StandbyPoint(base), in: contents))
    }

    @Test func `a full backup that the log covers is not loaded`() throws {
        let found = try course([backup(15, at: 200)], log: [8...12, 13...20])
        #expect(found.base == nil && found.warning == nil)
        #expect(found.segments.map(\.last) == [12, 20])
    }

    @Test func `a gap is reported until a full backup closes it`() throws {
        let open = try course([], log: [11...12, 16...20])
        #expect(open.segments.map(\.last) == [12] && open.warning != nil)
        #expect(try course([backup(15, at: 200)], log: [11...12, 16...20]).base?.revision == 15)
    }

    @Test func `changed users and a restore start over`() throws {
        var users = backup(15, at: 200)
        users.authRevision = 2
        #expect(try course([users], log: [11...20]).base == users)
        // The source's clock was set back.
        let restored = backup(1_000_000_020, at: 50, incarnation: 2)
        #expect(try course([restored], log: [11...20]).base == restored)
    }

    @Test func `a source that is created again is followed only if it was restored`() throws {
        let empty = try course([backup(1, at: 200, uid: "u2")], log: [])
        #expect(empty.base == nil && empty.warning != nil)
        let restored = backup(1_000_000_020, at: 200, uid: "u2")
        #expect(try course([restored], log: []).base == restored)
    }
}
