import Backup
import ClusterAPI
import DiskIO
import EtcdProto
import StorageDoubles
import TestKit
import Testing

/// Backups in a bucket with lifecycle rules and restricted permissions.
@Suite struct BucketRulesTests {
    /// A store whose rules apply to the objects with the given last path components.
    private final class Bucket: ObjectStore {
        let base: FolderStore
        var archived: Set<String> = []
        var unreadable: Set<String> = []
        var undeletable: Set<String> = []
        var deniesMissingKeys = false

        init() throws { base = try FolderStore("/store", on: MemoryDisk()) }

        var place: String { base.place }

        private func matches(_ name: String, _ rule: Set<String>) -> Bool {
            rule.contains { name.hasSuffix("/\($0)") }
        }

        func list(_ folder: String) throws(StoreError) -> [StoredObject] {
            var objects = try base.list(folder)
            for index in objects.indices {
                let isArchived = matches(objects[index].name, archived)
                objects[index].isArchived = isArchived
            }
            return objects
        }

        func store(
            _ file: any DiskFile,
            as name: String,
            progress: (Int64) -> Void
        ) throws(StoreError) {
            try base.store(file, as: name, progress: progress)
        }

        func create(_ name: String, _ bytes: [UInt8]) throws(StoreError) -> CreateResult {
            try base.create(name, bytes)
        }

        func read(_ name: String, _ receive: ([UInt8]) -> Bool) throws(StoreError) {
            let denied = StoreError(.denied, "\(name): AccessDenied")
            if matches(name, archived.union(unreadable)) { throw denied }
            do throws(StoreError) {
                try base.read(name, receive)
            } catch {
                throw deniesMissingKeys && error.kind == .notFound ? denied : error
            }
        }

        func remove(_ name: String) throws(StoreError) {
            if matches(name, undeletable) { throw StoreError(.denied, "\(name): AccessDenied") }
            try base.remove(name)
        }

        func abandonUploads(_ folder: String, before limit: Timestamp) throws(StoreError) {}
    }

    private let bucket: Bucket
    private let series: BackupSeries

    init() throws {
        let bucket = try Bucket()
        self.bucket = bucket
        series = BackupSeries(of: orders, in: bucket)
    }

    /// Stores `full-<number>`; higher numbers are newer.
    @discardableResult
    private func add(_ number: Int, epoch: Int = 1) throws -> Backup {
        let name = "full-\(number)"
        let local = MemoryDisk()
        let context = BackupSeries.encryptionContext(
            of: orders,
            uid: "u1",
            incarnation: 1,
            name: name
        )
        let object = try local.file("/object", [])
        let snapshot = try local.file("/snapshot", [1, 2, 3])
        let sums = try ObjectFile.encode(snapshot, to: object, .none, context: context)
        var manifest = backup(name, at: noon.advanced(by: .seconds(number)), sums)
        manifest.epoch = epoch
        try series.add(manifest, object, .none) { _ in }
        return manifest
    }

    @discardableResult
    private func addSegment() throws -> DeltaObject {
        var delta = Delta()
        (delta.first, delta.last) = (8, 9)
        return try series.add(delta)
    }

    private func pass(_ known: Fence?, at place: String = "here") throws -> Fence {
        let contents = try series.contents()
        return try Fence.pass(known, timelineName: "u1-1", place: place, contents, series)
    }

    private func expire(_ names: String...) throws {
        for name in names { try bucket.remove("default/orders/u1-1/\(name)") }
    }

    @Test(arguments: [false, true])
    func `a backup writer recreates its fencing marker after the bucket expires it`(
        deniesMissingKeys: Bool
    ) throws {
        bucket.deniesMissingKeys = deniesMissingKeys
        let fence = try pass(nil)
        let stored = try add(1)
        try expire("epoch-1")
        #expect(try pass(fence) == fence)
        #expect(try series.writer(of: stored) == "here")
        try expire("epoch-1")
        #expect(try series.admits(fence))
        #expect(try series.writer(of: stored) == "here")
    }

    @Test
    func `a backup writer fails if both its fencing marker and the delta log have disappeared`()
        throws
    {
        let fence = try pass(nil)
        let segment = try addSegment()
        try expire("epoch-1")
        #expect(try pass(fence) == fence)
        try expire("epoch-1", segment.fileName)
        let error = #expect(throws: StoreError.self) { try pass(fence) }
        #expect(error?.kind == .misconfigured)
        #expect(throws: StoreError.self) { try series.admits(fence) }
    }

    @Test func `a second backup writer is detected after all fencing markers have expired`() throws
    {
        let first = try pass(nil)
        try add(1)
        let second = try pass(nil, at: "there")
        try add(2, epoch: second.epoch)
        try expire("epoch-1", "epoch-2")
        #expect(try !series.admits(first))
        let error = #expect(throws: StoreError.self) { try pass(first) }
        #expect(error?.kind == .denied)
        #expect(try series.admits(second))
    }

    @Test
    func `a backup writer takes a new fencing epoch if its marker has moved to archive storage`()
        throws
    {
        let fence = try pass(nil)
        bucket.archived = ["epoch-1"]
        #expect(try series.admits(fence))
        let next = try pass(fence)
        #expect(next.epoch == 2)
        #expect(try series.admits(next))
    }

    @Test func `a backup writer stops if a newer writer's fencing marker exists but is unreadable`()
        throws
    {
        let first = try pass(nil)
        _ = try pass(nil, at: "there")
        bucket.unreadable = ["epoch-2"]
        #expect(try !series.admits(first))
        #expect(throws: StoreError.self) { try pass(first) }
    }

    @Test
    func `only the newest backup writer may write to a bucket that returns 403 for missing keys`()
        throws
    {
        bucket.deniesMissingKeys = true
        let first = try pass(nil)
        #expect(try series.admits(first))
        let second = try pass(nil, at: "there")
        #expect(try !series.admits(first))
        #expect(try series.admits(second))
    }

    @Test func `an unreadable manifest is reported and hides no other backup`() throws {
        for number in 1...3 { try add(number) }
        bucket.unreadable = ["full-1.json"]
        let contents = try series.contents()
        #expect(contents.backups.map(\.name) == ["full-2", "full-3"])
        #expect(contents.problems["full-1"]?.contains("AccessDenied") == true)
        #expect(contents.unfinished.isEmpty)
        #expect(contents.unreadableBackup("full-1")?.name == "full-1")
        #expect(contents.unreadableBackup("latest", of: "u1") == nil)
    }

    @Test func `deleting an unreadable backup can be undone`() throws {
        try add(1)
        bucket.unreadable = ["full-1.json"]
        #expect(try series.setDeleted(true, unreadable: "full-1", of: series.contents()))
        #expect(try series.contents().deleted["full-1"] != nil)
        #expect(try series.setDeleted(false, unreadable: "full-1", of: series.contents()))
        bucket.unreadable = []
        #expect(try series.contents().kept.map(\.name) == ["full-1"])
        #expect(try !series.setDeleted(true, unreadable: "full-1", of: series.contents()))
    }

    @Test func `a promotion marker that the store refuses to return is reported`() throws {
        let name = "\(series.originsFolder)/u1-1.promoted"
        _ = try bucket.create(name, [])
        bucket.unreadable = ["u1-1.promoted"]
        let expected = [name: "it cannot be read: \(name): AccessDenied"]
        #expect(try series.contents().notes.unreadable == expected)
    }

    @Test func `looking up the latest backup reports an unreadable newest one until it is deleted`()
        throws
    {
        try add(1)
        let newest = try add(2)
        bucket.unreadable = ["full-2.json"]
        let contents = try series.contents()
        #expect(contents.unreadableBackup("latest", of: "u1")?.name == "full-2")
        #expect(contents.unreadableBackup("latest")?.name == "full-2")
        #expect(contents.unreadableBackup("full-1") == nil)
        try series.delete(newest)
        let after = try series.contents()
        #expect(after.unreadableBackup("latest") == nil)
        let later = try #require(after.deleted["full-2"]).advanced(by: .seconds(90_000))
        #expect(try series.purge(after, at: later) == ["full-2"])
        #expect(try series.contents().problems.isEmpty)
    }

    @Test
    func `backups and delta segments in an archive storage class do not count as restorable`()
        throws
    {
        let known = [try add(1), try add(2)]
        let segment = try addSegment()
        bucket.archived = ["full-1.db.zst", segment.fileName]
        let contents = try series.contents(known: known)
        #expect(contents.kept.map(\.name) == ["full-2"])
        #expect(contents.unreadable.map(\.isArchived) == [true])
        #expect(contents.lost.isEmpty && contents.deltas.isEmpty)
    }

    @Test
    func `purging a deleted backup succeeds even if its tombstone can only be removed later`()
        throws
    {
        try series.delete(try add(1))
        bucket.undeletable = ["full-1.deleted"]
        let contents = try series.contents()
        let later = try #require(contents.deleted["full-1"]).advanced(by: .seconds(90_000))
        #expect(try series.purge(contents, at: later) == ["full-1"])
        #expect(try series.contents().deleted["full-1"] != nil)
        bucket.undeletable = []
        #expect(try series.purge(try series.contents(), at: later).isEmpty)
        #expect(try series.contents().deleted.isEmpty)
    }

    @Test
    func `deleted backups are purged even if the bucket refuses to remove one of them`() throws {
        for number in 1...2 { try series.delete(try add(number)) }
        bucket.undeletable = ["full-1.json"]
        let contents = try series.contents()
        let later = try #require(contents.newest).advanced(by: .seconds(90_000))
        let error = #expect(throws: StoreError.self) { try series.purge(contents, at: later) }
        #expect(error?.kind == .denied)
        #expect(try series.contents().backups.map(\.name) == ["full-1"])
    }
}
