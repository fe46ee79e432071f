import Backup
import ClusterAPI
import DiskIO
import EtcdProto
import StorageDoubles
import TestKit
import Testing

/// A backup that a store lists is intact, whatever failed while it was written.
@Suite struct SeriesTests {
    private let local = MemoryDisk()

    private func series(on disk: MemoryDisk) throws -> BackupSeries {
        BackupSeries(of: orders, in: try FolderStore("/store", on: disk))
    }

    /// Stores a snapshot of these bytes.
    @discardableResult
    private func add(
        _ name: String,
        _ bytes: [UInt8] = [1, 2, 3],
        at time: Timestamp = noon,
        to series: BackupSeries,
        _ ring: KeyRing = .none
    ) throws -> Backup {
        let context = BackupSeries.encryptionContext(
            of: orders,
            uid: "u1",
            incarnation: 1,
            name: name
        )
        let object = try local.file("/object", [])
        let sums = try ObjectFile.encode(
            try local.file("/snapshot", bytes),
            to: object,
            ring,
            context: context
        )
        var backup = backup(name, at: time, sums)
        backup.keyID = ring.sealingKey
        try series.add(backup, object, ring) { _ in }
        return backup
    }

    /// Safety rule 31: no unencrypted fallback.
    @Test
    func `with an encryption key configured, asking for the latest backup skips unencrypted ones`()
        throws
    {
        var series = try series(on: MemoryDisk())
        try add("full-1", to: series)
        try add("full-2", at: noon.advanced(by: .seconds(1)), to: series, local.ring(1))
        try add("full-3", at: noon.advanced(by: .seconds(2)), to: series)
        #expect(try series.contents().backup("latest")?.name == "full-3")
        series.hasKey = true
        let contents = try series.contents()
        #expect(contents.backup("latest")?.name == "full-2")
        #expect(contents.backup("full-3") != nil && contents.backup("full-1") != nil)
    }

    @Test func `a backup from the future of the caller's clock does not count as the newest`()
        throws
    {
        let store = try FolderStore("/store", on: MemoryDisk())
        func names(at time: Timestamp) throws -> [String] {
            let series = BackupSeries(of: orders, in: store, now: { time })
            return try series.contents().present.map(\.name)
        }
        let tomorrow = noon.advanced(by: .seconds(86_400))
        try add("full-1", to: BackupSeries(of: orders, in: store))
        try add("full-2", at: tomorrow, to: BackupSeries(of: orders, in: store))
        #expect(try names(at: noon) == ["full-2", "full-1"])
        #expect(try names(at: tomorrow) == ["full-1", "full-2"])
    }

    /// Safety rule 27: manifest last.
    @Test func `after a power loss, a backup is either intact or not listed`() throws {
        let bytes = [UInt8](repeating: 3, count: 3_000_000)
        var syncs = 0
        var losses = 0
        while true {
            let disk = MemoryDisk(crashAfterSyncs: syncs)
            let done = try? add("full-1", bytes, to: try series(on: disk))
            for loss: UInt64 in 1...3 {
                let series = try series(on: disk.afterPowerLoss(seed: loss))
                let contents = try series.contents()
                #expect(done == nil || contents.backups.map(\.name) == ["full-1"])
                for backup in contents.backups { try series.check(backup, .none) }
                if contents.backups.isEmpty { losses += 1 }
                // Leftover files do not block the next backup.
                try add("full-2", bytes, to: series)
                #expect(try series.contents().backups.last?.name == "full-2")
            }
            if done != nil { break }
            syncs += 1
        }
        #expect(syncs > 4 && losses > 4)
    }

    @Test func `a backup with missing or truncated files is reported and not listed`() throws {
        let disk = MemoryDisk()
        let series = try series(on: disk)
        for name in ["full-1", "full-2", "full-3", "full-4"] { try add(name, to: series) }
        let folder = "/store/default/orders/u1-1"
        try disk.remove("\(folder)/full-1.db.zst")
        let short = try disk.open("\(folder)/full-2.db.zst", .write)
        try short.truncate(to: 5)
        _ = try disk.file("\(folder)/full-3.json", Array("{}".utf8))
        let contents = try series.contents()
        #expect(contents.backups.map(\.name) == ["full-4"])
        #expect(contents.problems["full-1"]?.contains("data is missing") == true)
        #expect(contents.problems["full-2"]?.contains("5 bytes") == true)
        #expect(contents.problems["full-3"]?.contains("cannot be read") == true)
    }

    @Test func `a partially written manifest is overwritten on retry`() throws {
        let disk = MemoryDisk()
        let series = try series(on: disk)
        let backup = try add("full-1", to: series)
        let path = "/store/default/orders/u1-1/full-1.json"
        _ = try disk.file(path, Array(try disk.read(path).prefix(40)))
        #expect(try series.contents().backups.isEmpty)
        try add("full-1", to: series)
        #expect(try series.contents().backups == [backup])
        // A complete manifest belongs to another backup and is not overwritten.
        #expect(throws: StoreError.self) { try add("full-1", [4, 5], to: series) }
    }

    @Test func `a backup with a lost manifest is reported, and its data is not purged`() throws {
        let disk = MemoryDisk()
        let series = try series(on: disk)
        let known = [try add("full-1", to: series), try add("full-2", to: series)]
        let folder = "/store/default/orders/u1-1"
        try disk.remove("\(folder)/full-1.json")
        let contents = try series.contents(known: known)
        #expect(contents.backups.map(\.name) == ["full-2"])
        #expect(contents.lost.map(\.name) == ["full-1"])
        #expect(contents.problems["full-1"]?.contains("manifest is missing") == true)
        let later = noon.advanced(by: .seconds(100 * 86_400))
        _ = try series.purge(contents, at: later)
        #expect(try disk.status("\(folder)/full-1.db.zst") != nil)
    }

    @Test func `a store that refuses every write is freed after the day of grace`() throws {
        let disk = MemoryDisk()
        let old = try add("full-1", to: series(on: disk))
        try add("full-2", to: series(on: disk))
        let store = CarelessStore(base: try FolderStore("/store", on: disk), isFull: true)
        var full = BackupSeries(of: orders, in: store)
        full.refusedMarks = RefusedMarks(at: "/backup/marks.json", on: local)
        #expect(try full.readClock(name: "1") == noon)
        try full.delete(old)
        try full.restoreDeleted(old)
        #expect(try full.contents().deleted.isEmpty)
        try full.delete(old)
        func purge(afterHours hours: Int) throws -> [String] {
            try full.purge(full.contents(), at: noon.advanced(by: .seconds(hours * 3600)))
        }
        #expect(try purge(afterHours: 23).isEmpty)
        #expect(try purge(afterHours: 25) == ["full-1"])
        #expect(try full.contents().backups.map(\.name) == ["full-2"])
    }

    @Test func `verifying a backup's contents detects a flipped bit`() throws {
        let disk = MemoryDisk()
        let series = try series(on: disk)
        let backup = try add("full-1", to: series)
        try disk.rot("/store/default/orders/u1-1/full-1.db.zst", at: 9, bit: 3)
        #expect(try series.contents().backups == [backup])
        let error = #expect(throws: StoreError.self) { try series.check(backup, .none) }
        #expect(error?.kind == .damaged)
    }

    @Test
    func `a backup that failed verification is not listed as usable until it passes again`() throws
    {
        let disk = MemoryDisk()
        let series = try series(on: disk)
        let (old, new) = (try add("full-1", to: series), try add("full-2", to: series))
        let path = "/store/default/orders/u1-1/full-2.db.zst"
        try disk.rot(path, at: 9, bit: 3)
        #expect(throws: StoreError.self) {
            try series.verify(new, in: try series.contents(), .none)
        }
        let contents = try series.contents(known: [old, new])
        #expect(contents.backups == [old] && contents.damaged == [new] && contents.lost.isEmpty)
        #expect(contents.backup("latest") == old)
        #expect(contents.problems["full-2"] == "its data is damaged")
        // The read error was temporary.
        try disk.rot(path, at: 9, bit: 3)
        try series.verify(new, in: contents, .none)
        #expect(try series.contents().backups == [old, new])

        try disk.rot(path, at: 9, bit: 3)
        _ = try? series.verify(new, in: try series.contents(), .none)
        try series.discard("full-2", of: try series.contents())
        #expect(try series.contents().problems.isEmpty)
        #expect(try disk.list("/store/default/orders/u1-1").allSatisfy { $0.hasPrefix("full-1") })
    }

    @Test func `a manifest copied under another backup's name is rejected`() throws {
        let disk = MemoryDisk()
        let series = try series(on: disk)
        try add("full-1", to: series)
        let folder = "/store/default/orders/u1-1"
        let manifest = try disk.read("\(folder)/full-1.json")
        _ = try disk.file("\(folder)/full-9.json", manifest)
        let contents = try series.contents()
        #expect(contents.backups.map(\.name) == ["full-1"])
        #expect(contents.problems.keys.sorted() == ["full-9"])
    }

    @Test(arguments: [true, false])
    func `a manifest of a newer format is not damaged, and its backup is never skipped or removed`(
        hasKnownFields: Bool
    ) throws {
        let disk = MemoryDisk()
        let series = try series(on: disk)
        try add("full-1", to: series)
        var newer = try add("full-2", to: series)
        (newer.format, newer.counter) = (2, 2)
        let folder = "/store/default/orders/u1-1"
        let stored = String(decoding: try disk.read("\(folder)/full-2.json"), as: UTF8.self)
        let changed: String = stored.replacing(#""format" : 1"#, with: #""format" : 2"#)
        let manifest: String = hasKnownFields ? changed : #"{"format": 2}"#
        _ = try disk.file("\(folder)/full-2.json", Array(manifest.utf8))

        // A newer operator may have left the manifest in the local cache too.
        let contents = try series.contents(known: [newer])
        #expect(contents.backups.map(\.name) == ["full-1"])
        #expect(contents.damaged.isEmpty && contents.unfinished.isEmpty)
        #expect(contents.unreadableBackup("latest", of: "u1")?.isTooNew == true)
        #expect(contents.problems["full-2"]?.hasSuffix("upgrade the operator") == true)
        let refusal = #expect(throws: StoreError.self) {
            try series.discard("full-2", of: contents)
        }
        #expect(refusal?.kind == .tooNew)
        #expect(throws: StoreError.self) {
            try series.setDeleted(true, unreadable: "full-2", of: contents)
        }
        #expect(throws: StoreError.self) { try add("full-2", to: series) }

        // Only a newer operator completes a deletion that it has begun.
        try series.delete(newer)
        #expect(try series.purge(series.contents(), at: noon).isEmpty)
        #expect(try disk.read("\(folder)/full-2.json") == Array(manifest.utf8))
        #expect(try disk.status("\(folder)/full-2.db.zst") != nil)
    }

    @Test(arguments: [true, false])
    func `a backup in a newer encryption format is not marked as damaged`(isShort: Bool) throws {
        let disk = MemoryDisk()
        let series = try series(on: disk)
        let ring = try local.ring(1)
        let backup = try add("full-1", to: series, ring)
        let contents = try series.contents()
        let path = "/store/default/orders/u1-1/full-1.db.zst.sealed"
        var bytes: [UInt8] = try disk.read(path)
        bytes[8] = 2
        _ = try disk.file(path, isShort ? Array(bytes.prefix(20)) : bytes)
        let error = #expect(throws: StoreError.self) {
            try series.verify(backup, in: contents, ring)
        }
        #expect(error?.kind == .tooNew)
        #expect(try disk.status("/store/default/orders/u1-1/full-1.damaged") == nil)
    }

    @Test func `a deleted backup can be recovered for a day`() throws {
        let disk = MemoryDisk()
        let series = try series(on: disk)
        let backup = try add("full-1", to: series)
        try add("full-2", to: series)
        try series.delete(backup)
        var contents = try series.contents()
        #expect(contents.kept.map(\.name) == ["full-2"] && contents.backups.count == 2)
        let deleted = try #require(contents.deleted["full-1"])
        #expect(try series.purge(contents, at: deleted.advanced(by: .seconds(86_000))).isEmpty)
        try series.restoreDeleted(backup)
        #expect(try series.contents().kept.count == 2)
        try series.delete(backup)
        contents = try series.contents()
        let later = try #require(contents.deleted["full-1"]).advanced(by: .seconds(90_000))
        #expect(try series.purge(contents, at: later) == ["full-1"])
        #expect(try disk.list("/store/default/orders/u1-1").filter { $0.contains("full-1") } == [])
        #expect(try series.contents().backups.map(\.name) == ["full-2"])
    }

    @Test func `backups of another cluster with the same name are listed separately`() throws {
        let series = try series(on: MemoryDisk())
        try add("full-1", to: series)
        #expect(try series.contents(of: "u2").backups.isEmpty)
        #expect(try series.contents(of: "u1").backups.count == 1)
        #expect(try series.contents().backup("latest", of: "u2")?.name == "full-1")
    }

    @Test
    func `deleting a backup without a grace period is allowed only if the backup is unusable`()
        throws
    {
        let disk = MemoryDisk()
        let series = try series(on: disk)
        for name in ["full-1", "full-10"] { try add(name, to: series) }
        let folder = "/store/default/orders/u1-1"
        _ = try disk.file("\(folder)/full-1.json", [])
        try series.discard("full-1", of: try series.contents())
        let contents = try series.contents()
        #expect(contents.problems.isEmpty && contents.backups.map(\.name) == ["full-10"])
        #expect(try disk.list(folder).count == 2)
        #expect(throws: StoreError.self) { try series.discard("full-10", of: contents) }
    }

    @Test func `the next backup removes the partial file of an interrupted one`() throws {
        let disk = MemoryDisk()
        let series = try series(on: disk)
        try add("full-1", to: series)
        // Left by a writer that was killed.
        _ = try disk.file("/store/default/orders/u1-1/full-2.db.zst.part", [1, 2, 3])
        try add("full-3", to: series)
        #expect(try disk.list("/store/default/orders/u1-1").filter { $0.contains("part") } == [])
    }

    @Test
    func `a backup writer refuses an emptied or unmounted store unless told to take it over`()
        throws
    {
        let series = try series(on: MemoryDisk())
        let fence = try Fence.pass(
            nil,
            timelineName: "u1-1",
            place: "here",
            try series.contents(),
            series
        )
        let empty = try self.series(on: MemoryDisk())
        func goOn(seizes: Bool) throws -> Fence {
            let contents = try empty.contents()
            return try .pass(
                fence,
                timelineName: "u1-1",
                place: "here",
                contents,
                empty,
                seizes: seizes
            )
        }
        let error = #expect(throws: StoreError.self) { try goOn(seizes: false) }
        #expect(error?.kind == .misconfigured && "\(error!)".contains("mount it"))
        #expect(try goOn(seizes: true).epoch == 1)
    }

    /// A store whose creates never report that the object exists.
    private struct CarelessStore: ObjectStore {
        let base: FolderStore
        /// Acknowledges small objects without storing them.
        var isForgetful = false
        /// Stores everything, but fails every read.
        var isSilent = false
        /// Refuses even an empty object, at noon.
        var isFull = false

        var place: String { base.place }

        func list(_ folder: String) throws(StoreError) -> [StoredObject] { try base.list(folder) }

        func store(
            _ file: any DiskFile,
            as name: String,
            progress: (Int64) -> Void
        ) throws(StoreError) {
            try base.store(file, as: name, progress: progress)
        }

        func create(_ name: String, _ bytes: [UInt8]) throws(StoreError) -> CreateResult {
            if isForgetful { return .made }
            if isFull {
                var refusal = StoreError(.full, "the quota is reached")
                refusal.storeTime = noon
                throw refusal
            }
            try base.remove(name)
            return try base.create(name, bytes)
        }

        func read(_ name: String, _ receive: ([UInt8]) -> Bool) throws(StoreError) {
            if isSilent { throw StoreError(.unavailable, "it does not answer") }
            try base.read(name, receive)
        }

        func remove(_ name: String) throws(StoreError) { try base.remove(name) }

        func abandonUploads(_ folder: String, before limit: Timestamp) throws(StoreError) {
            try base.abandonUploads(folder, before: limit)
        }
    }

    @Test func `a write fails if the backup store acknowledges it without storing it`() throws {
        let base = try FolderStore("/store", on: MemoryDisk())
        let store = CarelessStore(base: base, isForgetful: true)
        let series = BackupSeries(of: orders, in: store)
        #expect(throws: StoreError.self) { try add("full-1", to: series) }
        var delta = Delta()
        (delta.first, delta.last) = (5, 6)
        #expect(throws: StoreError.self) { try series.add(delta) }
    }

    @Test
    func `an uploaded delta segment is not deleted when the read that verifies it fails`() throws {
        let base = try FolderStore("/store", on: MemoryDisk())
        let series = BackupSeries(of: orders, in: CarelessStore(base: base, isSilent: true))
        var delta = Delta()
        (delta.first, delta.last) = (5, 6)
        let error = #expect(throws: StoreError.self) { try series.add(delta) }
        #expect(error?.kind == .unavailable)
        #expect(try base.list("default/orders").count == 1)
    }

    /// Safety rule 29: single writer.
    @Test func `a backup writer stops when another writer claims the store after it was emptied`()
        throws
    {
        let series = try series(on: MemoryDisk())
        func begin(at place: String) throws -> Fence {
            try .pass(nil, timelineName: "u1-1", place: place, series.contents(), series)
        }
        let (first, second) = (try begin(at: "here"), try begin(at: "here"))
        #expect(try !series.admits(first))
        #expect(try series.admits(second))
        for epoch in 1...2 { try series.store.remove("default/orders/u1-1/epoch-\(epoch)") }
        #expect(throws: StoreError.self) { try series.admits(second) }
        let other = try begin(at: "there")
        #expect(other.epoch == first.epoch)
        #expect(try series.admits(other))
        #expect(try !series.admits(second))
        #expect(try !series.admits(first), "it has the same epoch")
        let error = #expect(throws: StoreError.self) {
            try Fence.pass(first, timelineName: "u1-1", place: "here", series.contents(), series)
        }
        #expect(error?.kind == .denied)
    }

    @Test func `a backup writer stops when another writer overwrites its fencing marker`() throws {
        let store = CarelessStore(base: try FolderStore("/store", on: MemoryDisk()))
        let series = BackupSeries(of: orders, in: store)
        func pass(_ known: Fence?) throws -> Fence {
            let contents = try series.contents()
            return try .pass(known, timelineName: "u1-1", place: "here", contents, series)
        }
        let fence = try pass(nil)
        #expect(fence.epoch == 1 && !fence.isEnforced)
        #expect(try pass(fence) == fence)
        // Another writer checked before the marker existed, and writes it afterwards.
        _ = try store.create("default/orders/u1-1/epoch-1", Array("there".utf8))
        let error = #expect(throws: StoreError.self) { try pass(fence) }
        #expect(error?.kind == .denied)
    }

    /// Safety rule 29: single writer.
    @Test func `the older of two writers to a backup store stops`() throws {
        let series = try series(on: MemoryDisk())
        func pass(_ known: Fence?, _ place: String, seizes: Bool = false) throws -> Fence {
            let contents = try series.contents()
            return try .pass(
                known,
                timelineName: "u1-1",
                place: place,
                contents,
                series,
                seizes: seizes
            )
        }
        let first = try pass(nil, "here")
        #expect(first.epoch == 1 && first.isEnforced)
        #expect(try pass(first, "here") == first)
        // A copy of the state directory on another machine.
        let second = try pass(first, "there")
        #expect(second.epoch == 2)
        let error = #expect(throws: StoreError.self) { try pass(first, "here") }
        #expect(error?.kind == .denied && "\(error!)".contains("--take-over"))
        #expect(try pass(first, "here", seizes: true).epoch == 3)
        #expect(throws: StoreError.self) { try pass(second, "there") }
    }
}
