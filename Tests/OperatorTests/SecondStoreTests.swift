import Adapters
import Backup
import BackupJobs
import ClusterAPI
import ClusterModel
import Controller
import DiskIO
import Dispatch
import Foundation
import Glibc
import ProcessesAndFiles
import StorageDoubles
import TestKit
import Testing

@Suite struct SecondStoreTests {
    @Test func `a second backup store receives earlier backups, and an emptied one is refilled`()
        throws
    {
        let stores = try TwoStores()
        let first = try stores.addBackup(at: 10, to: [0])
        try stores.addBackup(at: 20, to: [0])
        for revision: Int64 in [11, 21] { try stores.addSegment(from: revision, to: [0]) }
        let all = try stores.objects(in: 0)
        let before = try stores.check(catchesUp: false)
        #expect(before.stores?.map(\.count) == [2, 0])
        #expect(before.stores?.map(\.isFilling) == [nil, true])
        #expect(before.stores?[1].behindSince ?? wallNow() <= first.time)

        let after = try stores.check()
        #expect(try stores.objects(in: 1) == all)
        #expect(after.stores?[1].last?.name == "full-20" && after.stores?[1].isFilling == nil)
        #expect(after.stores?.allSatisfy { $0.behindSince == nil && $0.failure == nil } == true)

        try FileDisk().removeAll(stores.paths[0])
        #expect(try stores.check().problems.isEmpty)
        #expect(try stores.objects(in: 0) == all)
    }

    @Test(arguments: ClusterSpec.StoreSlot.allCases)
    func `a backup store's error names the field that declares it`(slot: ClusterSpec.StoreSlot)
        throws
    {
        let directory = try TemporaryDirectory("slots")
        defer { directory.remove() }
        var (working, broken) = (ClusterSpec.Backup.Store(), ClusterSpec.Backup.Store())
        working.folder = directory.path
        broken.s3 = ClusterSpec.Backup.S3()
        // This is refused before any credentials are looked up.
        broken.s3?.bucket = ".."
        var spec = ClusterSpec()
        spec.backup.store = working
        spec[store: slot] = broken
        let series = try BackupSeries(of: Sample.name, spec.standbySource ?? spec.backup)
        let store = series.secondary ?? series.store
        let error = #expect(throws: StoreError.self) { try store.list("a") }
        #expect(error?.description.hasSuffix("in \(slot.path).s3") == true)
    }

    @Test func `a standby's unusable encryption key is reported with the standby's field`() throws {
        var spec = ClusterSpec()
        spec.standby = ClusterSpec.Standby()
        spec.standby?.keyFile = "/absent"
        let field = try #require(spec.standbySource?.keyField)
        let error = #expect(throws: StoreError.self) {
            try KeyRing(readingFrom: "/absent", on: MemoryDisk(), field: field)
        }
        #expect(error?.description.hasSuffix("check spec.standby.encryption.keyFile") == true)
    }

    @Test func `a second backup store may be a copy of the first, but not a symlink to it`() throws
    {
        let stores = try TwoStores()
        try stores.addBackup(at: 10, to: [0])
        try stores.check()
        let files = FileManager.default
        try files.removeItem(atPath: stores.paths[1])
        try files.createSymbolicLink(atPath: stores.paths[1], withDestinationPath: stores.paths[0])
        let linked = try stores.check()
        #expect(linked.stores?[0].failure == nil)
        #expect(linked.stores?[1].failure?.contains("the same store as spec.backup.store") == true)

        try files.removeItem(atPath: stores.paths[1])
        try files.copyItem(atPath: stores.paths[0], toPath: stores.paths[1])
        #expect(try stores.check().stores?.allSatisfy { $0.failure == nil } == true)
    }

    @Test func `a second store copies neither deleted backups nor those its retention would drop`()
        throws
    {
        let stores = try TwoStores()
        stores.record.accepted.spec.backup.secondary.retention.policy = .keepLast
        stores.record.accepted.spec.backup.secondary.retention.keepLast = 3
        var backups: [Backup] = []
        for revision: Int64 in [10, 20, 30, 40, 50, 60] {
            backups.append(try stores.addBackup(at: revision, to: [0]))
            try stores.addSegment(from: revision + 1, to: [0])
        }
        try stores.copies[0].delete(backups[4])
        try stores.check()
        let second = try stores.copies[1].contents()
        #expect(second.backups.map(\.revision) == [30, 40, 60])
        #expect(second.deltas.map(\.first).sorted() == [31, 41, 51, 61])

        // A backup that one store has pruned stays pruned there, and restorable from the other.
        try stores.addBackup(at: 70, to: [0, 1])
        try stores.copies[1].delete(backups[2])
        #expect(try stores.check().stores?.map(\.count) == [6, 3])
        #expect(try stores.series().contents().kept.map(\.revision) == [10, 20, 30, 40, 60, 70])
    }

    @Test func `reads combine both backup stores, and a damaged copy is repaired`() throws {
        let stores = try TwoStores()
        let backup = try stores.addBackup(at: 10, to: [0, 1])
        let segment = try stores.addSegment(from: 11, to: [0, 1])
        try stores.addSegment(from: 21, to: [1])
        try stores.addSegment(from: 31, to: [0])
        try stores.corrupt("full-10.db.zst", in: 0)
        try stores.corrupt(segment.fileName, in: 0)
        try stores.series().check(backup, .none)
        let series = try stores.series()
        let chain = try series.contents().deltas(after: backup)
        #expect(chain.map(\.last) == [20, 30, 40])
        for segment in chain { _ = try series.fetch(segment, .none) }
        #expect(try stores.copies[0].contents().damaged.count == 1)
        #expect(try series.contents().problems.isEmpty)

        try stores.check()
        #expect(try stores.objects(in: 0) == stores.objects(in: 1))
        try stores.copies[0].check(backup, .none)
        _ = try stores.copies[0].content(of: segment, .none)
    }

    @Test func `a damaged backup is reported instead of being copied to the second store`() throws {
        let stores = try TwoStores()
        try stores.addBackup(at: 10, to: [0])
        try stores.addBackup(at: 20, to: [0])
        try stores.corrupt("full-20.db.zst", in: 0)
        #expect(try stores.check().stores?[1].failure?.contains("checksum") == true)
        #expect(try stores.copies[1].contents().backups.map(\.revision) == [10])
        #expect(
            try stores.check().problems.first?.hasPrefix("full-20: its data is damaged") == true
        )
    }

    @Test func `an unreachable backup store is reported, and its backups do not count as lost`()
        throws
    {
        let stores = try TwoStores()
        try stores.addBackup(at: 10, to: [0, 1])
        try stores.addBackup(at: 20, to: [0])
        try stores.check(catchesUp: false)
        try stores.setReachable(0, false)
        let seen = try stores.check()
        #expect(seen.stores?.map { $0.failure != nil } == [true, false])
        #expect(seen.failure == nil && seen.problems.isEmpty)
        let series = try stores.series()
        let contents = try series.contents()
        #expect(contents.outage?.place == stores.paths[0])
        #expect(throws: StoreError.self) { _ = try series.holders(of: "full-10", in: contents) }

        try stores.setReachable(1, false)
        #expect(throws: StoreError.self) { _ = try stores.series().contents() }
    }

    @Test func `a backup is lost only when both stores lack it`() throws {
        let stores = try TwoStores()
        try stores.addBackup(at: 10, to: [0, 1])
        try stores.check()
        try FileDisk().remove(stores.path("full-10.json", in: 0))
        #expect(try stores.check(catchesUp: false).problems.isEmpty)
        try FileDisk().remove(stores.path("full-10.json", in: 1))
        #expect(try stores.check().problems.count == 1)
    }

    @Test
    func `once another operator takes over one backup store, nothing is copied to the other`()
        throws
    {
        let stores = try TwoStores()
        try stores.addBackup(at: 10, to: [0])
        _ = try stores.copies[0].store.create("default/orders/u0-1/epoch-2", Array("there".utf8))
        stores.record.accepted.spec.backup.store.folder = stores.paths[1]
        stores.record.accepted.spec.backup.secondary.store.folder = stores.paths[0]
        #expect(try stores.check().stores?[0].failure?.contains("has taken over") == true)
        #expect(try stores.objects(in: 1).isEmpty)
    }

    @Test
    func `a backup store that missed two takeovers accepts only the new owner once it registers`()
        throws
    {
        let stores = try TwoStores()
        let away = stores.copies[0]
        var writer = stores.fence
        for place in ["second", "third"] {
            writer = Fence.shared(writer, timelineName: "u0-1", place: place, .init())
        }
        #expect(writer.epoch == 3)
        #expect(throws: StoreError.self) { _ = try away.admitsAsOneOfTwo(writer) }
        #expect(try away.claim(writer, in: away.contents(), lastClaim: nil)?.isEnforced == true)
        #expect(try away.admitsAsOneOfTwo(writer))
        #expect(try !away.admitsAsOneOfTwo(stores.fence))
    }

    @Test
    func `a store that ignores conditional writes is detected as unable to enforce one writer`()
        throws
    {
        let stores = try TwoStores()
        let store = FaultyStore(real: stores.copies[1].store, ignoresConditions: true)
        let series = BackupSeries(of: Sample.name, in: store)
        #expect(try series.claim(stores.fence, in: .init(), lastClaim: nil)?.isEnforced == false)
    }

    @Test func `an unreadable delta log segment is a gap unless the other store has it`() throws {
        let stores = try TwoStores()
        try stores.addBackup(at: 10, to: [0, 1])
        let segment = try stores.addSegment(from: 11, to: [0, 1])
        try stores.addSegment(from: 21, to: [0, 1])
        let store = FaultyStore(real: stores.copies[0].store, denied: segment.fileName)
        let check = SegmentCheck(reads: true)
        let alone = try BackupSeries(of: Sample.name, in: store).contents(checking: check)
        #expect(alone.gaps(in: "u0-1").map(\.revisions) == [11...20])
        #expect(alone.unreadableDeltas.values.first?.contains("access denied") == true)
        let both = BackupSeries(of: Sample.name, in: store, secondary: stores.copies[1].store)
        #expect(try both.contents(checking: check).gaps(in: "u0-1").isEmpty)
    }

    @Test
    func `checking a single backup store reports an unreadable delta log segment`() async {
        await #expect(processExitsWith: .success) {
            try dropRootPrivileges()
            let stores = try TwoStores()
            stores.record.accepted.spec.backup.secondary = .init()
            try stores.addBackup(at: 10, to: [0])
            let segment = try stores.addSegment(from: 11, to: [0])
            #expect(unsafe chmod(stores.path(segment.fileName, in: 0), 0) == 0)
            let seen = try stores.check()
            #expect(seen.logLoss?.contains("11 to 20 cannot be read") == true)
            #expect(seen.problems.isEmpty && seen.unreadable != nil)
        }
    }

    @Test
    func `a manifest without read permission is not damage, and counts again once fixed`() async {
        await #expect(processExitsWith: .success) {
            try dropRootPrivileges()
            let stores = try TwoStores()
            stores.record.accepted.spec.backup.secondary = .init()
            try stores.addBackup(at: 10, to: [0])
            let manifest = stores.path("full-10.json", in: 0)
            #expect(unsafe chmod(manifest, 0) == 0)
            let denied = try stores.check()
            #expect(denied.problems.isEmpty && denied.unreadable?.contains(manifest) == true)
            #expect(unsafe chmod(manifest, 0o600) == 0)
            let readable = try stores.check()
            #expect(readable.problems.isEmpty && readable.unreadable == nil)
            #expect(readable.last?.name == "full-10")
        }
    }

    @Test func `a cached permission error is not reported as damage`() throws {
        struct Cache: Encodable {
            var store: String
            var backups: [String] = []
            var problems = ["full-10": "it cannot be read: cannot open x: Permission denied"]
            var failures = 0
        }
        let stores = try TwoStores()
        stores.record.accepted.spec.backup.secondary = .init()
        let bytes = StateFile.encode(Cache(store: stores.paths[0]))
        try stores.disk.replace(stores.cluster.backups.path + "/state.json", with: bytes)
        let seen = try #require(stores.cluster.observedBackups(stores.spec))
        #expect(seen.problems.isEmpty)
        #expect(seen.unreadable == "full-10: it cannot be read: cannot open x: Permission denied")
    }

    @Test
    func `a local delta log segment is kept for a slow backup store, but not for a failing one`()
        throws
    {
        let stores = try TwoStores()
        let first = try stores.addSegment(from: 11, to: [])
        let second = try stores.addSegment(from: 21, to: [])
        let time = Timestamp(seconds: 1)
        var ledger = SegmentLedger()
        ledger.record(first, in: 0, at: .zero)
        var released = ledger.release(at: .seconds(59), time)
        #expect(released.isEmpty && ledger.uploads[1].failure == nil)
        released = ledger.release(at: SegmentLedger.maxLag, time)
        #expect(released == [first] && ledger.uploads[1].failure != nil)
        ledger.record(second, in: 0, at: .seconds(61))
        released = ledger.release(at: .seconds(61), time)
        #expect(released == [second])
        ledger.report(nil, of: 1, at: Timestamp(seconds: 2))
        #expect(ledger.uploads[1].changed == Timestamp(seconds: 2))
    }

    @Test func `a backup store that hangs times out, and the other store is used`() throws {
        let stores = try TwoStores()
        let backup = try stores.addBackup(at: 10, to: [0, 1])
        let (gate, path) = (DispatchSemaphore(value: 0), stores.paths[0])
        defer { gate.signal() }
        let hung = TimedStore(place: path, timeout: .milliseconds(10)) { () throws(StoreError) in
            gate.wait()
            throw StoreError(.other, "the test has ended")
        }
        let series = BackupSeries(of: Sample.name, in: hung, secondary: stores.copies[1].store)
        #expect(try series.contents().outage?.failure.kind == .unavailable)
        try series.check(backup, .none)
    }

    @Test
    func `a new cluster does not start empty while an unreachable store may hold its backups`()
        async throws
    {
        let stores = try TwoStores()
        try stores.addBackup(at: 10, to: [0])
        stores.record.activity = .planned
        try stores.cluster.save(stores.record)
        try stores.setReachable(0, false)
        let failure = await restore(stores, id: "former-life")
        #expect(failure?.contains("cannot rule out existing backups") == true)
    }

    @Test func `an automatic restore waits for a store with newer data`() async throws {
        let stores = try TwoStores()
        try stores.addBackup(at: 10, to: [0, 1])
        try stores.addBackup(at: 20, to: [0])
        try stores.check(catchesUp: false)
        try stores.setReachable(0, false)
        try stores.check()
        let failure = await restore(stores, id: RestoreOrigin.dataLossID(incarnation: 1))
        #expect(failure?.contains("the changes after revision 10 are only in") == true)
        #expect(await restore(stores, id: "by-hand") == nil)
    }

    /// Prepares a restore of `latest`, and returns its error.
    private func restore(_ stores: TwoStores, id: String) async -> String? {
        var wanted = ClusterSpec.Restore()
        (wanted.id, wanted.backup) = (id, "latest")
        let job = RestoreJob(
            of: Sample.name,
            in: stores.state,
            clocks: .machine,
            tools: NoTools(),
            programs: FakePrograms(),
            snapshots: DeltaGapTests.FakeSnapshots(disk: stores.disk)
        )
        do throws(OperatorError) {
            try await job.run(wanted)
            return nil
        } catch {
            return error.description
        }
    }
}

/// A store that denies reading one object, or reports every create as the first.
private struct FaultyStore: ObjectStore {
    let real: any ObjectStore
    var denied: String?
    var ignoresConditions = false

    var place: String { real.place }

    func list(_ folder: String) throws(StoreError) -> [StoredObject] { try real.list(folder) }

    func store(_ file: any DiskFile, as name: String, progress: (Int64) -> Void) throws(StoreError)
    {
        try real.store(file, as: name, progress: progress)
    }

    func create(_ name: String, _ bytes: [UInt8]) throws(StoreError) -> CreateResult {
        let creation = try real.create(name, bytes)
        return ignoresConditions ? .made : creation
    }

    func read(_ name: String, _ receive: ([UInt8]) -> Bool) throws(StoreError) {
        if let denied, name.hasSuffix(denied) { throw StoreError(.denied, "access denied") }
        try real.read(name, receive)
    }

    func remove(_ name: String) throws(StoreError) { try real.remove(name) }

    func abandonUploads(_ folder: String, before limit: Timestamp) throws(StoreError) {}
}

/// Makes file permissions apply to this process, since root can read any file. It cannot be undone,
/// so call it only in an exit test, which has a process of its own.
func dropRootPrivileges() throws {
    guard geteuid() == 0 else { return }
    try #require(setgid(65534) == 0)
    try #require(setuid(65534) == 0)
}
