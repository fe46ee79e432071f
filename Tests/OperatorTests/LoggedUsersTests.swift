import Backup
import BackupJobs
import ClusterAPI
import ClusterModel
import EtcdProto
import Foundation
import SwiftProtobuf
import TestKit
import Testing

/// Users and roles in the delta log (safety rule 25).
@Suite final class LoggedUsersTests {
    private let folder: TemporaryDirectory
    private let series: BackupSeries
    private var store = Histories()
    private let base: Backup

    /// The backup has revision 10 and auth revision 1.
    init() throws {
        folder = try TemporaryDirectory("backups")
        series = BackupSeries(of: ClusterName(name: "orders"), in: try FolderStore(folder.path))
        base = store.backup("a-1", 10, at: 100)
    }

    deinit { folder.remove() }

    private func log(_ users: UInt64, after earlier: UInt64, _ revision: Int64, at time: Int64)
        throws
    {
        var delta = Delta()
        (delta.authRevision, delta.authRows) = (users, [AuthRow()])
        try series.add(
            users: try delta.serializedBytes(),
            authRevision: users,
            after: (earlier, revision, Timestamp(seconds: time)),
            to: "a-1",
            .none
        )
        store.contents.users = try series.contents().users
    }

    private func choice(_ point: UsersChoice.Point, from later: Backup? = nil) -> UsersChoice {
        UsersChoice(at: point, from: later ?? base, in: store.contents)
    }

    private func check(_ users: UInt64, _ time: Int64) -> UsersProgress.Check {
        .init(authRevision: users, revision: 10, time: Timestamp(seconds: time))
    }

    @Test func `a point-in-time restore gets the users of that time, even if no key changed`()
        throws
    {
        try log(5, after: 1, 10, at: 110)
        try log(9, after: 5, 10, at: 120)
        try log(13, after: 9, 12, at: 130)
        let times: [Int64] = [105, 115, 125]
        let found = times.map { choice(.time(Timestamp(seconds: $0), revision: 10)) }
        #expect(found.map(\.authRevision) == [1, 5, 9] && found.allSatisfy(\.isConfirmed))
        #expect([10, 11, 12, 13].map { choice(.revision($0)).authRevision } == [1, 9, 9, 13])
        let last = try #require(choice(.end(of: .max)).object)
        #expect(try series.read(last, .none).authRevision == 13)
        // Its keys are the same, but its users are not.
        let later = store.backup("a-1", 10, at: 126) { $0.authRevision = 9 }
        #expect(choice(.time(Timestamp(seconds: 115), revision: 10), from: later).authRevision == 5)
    }

    @Test
    func `a restore flags etcd users as possibly stale if a backup of auth changes is missing`()
        throws
    {
        try log(13, after: 9, 20, at: 130)
        #expect(choice(.revision(15)).authRevision == 1 && !choice(.revision(15)).isConfirmed)
    }

    @Test func `a truncated backup of users and roles is omitted from the backup store's listing`()
        throws
    {
        try log(5, after: 1, 10, at: 110)
        let path = "\(folder.path)/default/orders/a-1"
        let name = try #require(try FileManager.default.contentsOfDirectory(atPath: path).first)
        try Data([1]).write(to: URL(fileURLWithPath: "\(path)/\(name)"))
        #expect(try series.contents().users.isEmpty)
        try log(5, after: 1, 10, at: 110)
        #expect(store.contents.users.count == 1)
    }

    @Test
    func `a standby cluster syncs auth changes without a full backup`()
        throws
    {
        try log(5, after: 1, 10, at: 110)
        store.backup("a-1", 10, at: 200) { $0.authRevision = 5 }
        let now = Timestamp(seconds: 5000)
        var order = StandbyFetchRequest(staged: StandbyPoint(base), stagedAt: now, asked: now)
        func course() -> StandbySyncPlan? {
            StandbySyncPlan(order, named: nil, in: store.contents, saved: 0, waits: .none)
        }
        #expect(course()?.users?.authRevision == 5 && course()?.base == nil)
        order.staged?.authRevision = 5
        #expect(course()?.users == nil && course()?.base == nil)
    }

    @Test
    func `a backup store that missed several auth changes needs only one upload to catch up`() {
        var progress = UsersProgress(saved: [1, 1], since: check(1, 100))
        progress.note(check(1, 110))
        #expect(progress.dueCopy == nil)
        for (users, time, since) in [(5, 120, check(1, 110)), (9, 130, check(5, 120))] {
            let found = check(UInt64(users), Int64(time))
            progress.note(found)
            #expect(progress.dueCopy == found)
            progress.noteCopy(of: found.authRevision)
            #expect(progress.dueCopy == nil && progress.dueUpload(to: 0) == since)
            progress.noteUpload(of: found.authRevision, after: found, to: 0)
        }
        #expect(progress.dueUpload(to: 0) == nil && progress.dueUpload(to: 1) == check(1, 110))
        #expect(progress.lastSavedCheck == check(9, 130))
    }

    @Test
    func `auth changes get no backup of their own if a requested full backup will cover them`() {
        var progress = UsersProgress(saved: [1], since: check(1, 100))
        progress.note(check(5, 110))
        progress.leaveToBackup()
        #expect(progress.dueCopy == nil)
        progress.note(check(6, 120))
        #expect(progress.dueCopy == check(6, 120))
    }
}
