import Backup
import ClusterAPI
import DiskIO
import EtcdProto
import StorageDoubles
import TestKit
import Testing

/// What a store is said to have is there, whole, whatever happens on the way.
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

    @Test func `rule 31: where there is a key nobody goes back to what lacks a seal unasked`()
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

    @Test func `rule 27: a backup is there from the moment on at which its manifest is`() throws {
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
                // What was left is in nobody's way.
                try add("full-2", bytes, to: series)
                #expect(try series.contents().backups.last?.name == "full-2")
            }
            if done != nil { break }
            syncs += 1
        }
        #expect(syncs > 4 && losses > 4)
    }

    @Test func `what a store has lost is told, and is no backup any more`() throws {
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

    @Test func `half a manifest, which a share has left that went away, is written again`() throws {
        let disk = MemoryDisk()
        let series = try series(on: disk)
        let backup = try add("full-1", to: series)
        let path = "/store/default/orders/u1-1/full-1.json"
        _ = try disk.file(path, Array(try disk.read(path).prefix(40)))
        #expect(try series.contents().backups.isEmpty)
        try add("full-1", to: series)
        #expect(try series.contents().backups == [backup])
        // One that is whole is somebody else's.
        #expect(throws: StoreError.self) { try add("full-1", [4, 5], to: series) }
    }

    @Test func `a backup whose manifest is lost is missed, and nobody tidies its data away`()
        throws
    {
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

    @Test func `a bit that fell over is found by looking at all of it`() throws {
        let disk = MemoryDisk()
        let series = try series(on: disk)
        let backup = try add("full-1", to: series)
        try disk.rot("/store/default/orders/u1-1/full-1.db.zst", at: 9, bit: 3)
        #expect(try series.contents().backups == [backup])
        let error = #expect(throws: StoreError.self) { try series.check(backup, .none) }
        #expect(error?.kind == .damaged)
    }

    @Test func `a backup that was found damaged counts no more, until it is found whole`() throws {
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
        // The disk was not read right, and is now.
        try disk.rot(path, at: 9, bit: 3)
        try series.verify(new, in: contents, .none)
        #expect(try series.contents().backups == [old, new])

        try disk.rot(path, at: 9, bit: 3)
        _ = try? series.verify(new, in: try series.contents(), .none)
        try series.discard("full-2", of: try series.contents())
        #expect(try series.contents().problems.isEmpty)
        #expect(try disk.list("/store/default/orders/u1-1").allSatisfy { $0.hasPrefix("full-1") })
    }

    @Test func `a manifest that leads elsewhere is none`() throws {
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

    @Test func `what is deleted can be had back for a day`() throws {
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

    @Test func `another cluster of the same name is left alone`() throws {
        let series = try series(on: MemoryDisk())
        try add("full-1", to: series)
        #expect(try series.contents(of: "u2").backups.isEmpty)
        #expect(try series.contents(of: "u1").backups.count == 1)
        #expect(try series.contents().backup("latest", of: "u2")?.name == "full-1")
    }

    @Test func `what cannot be used can be removed, and nothing else at once`() throws {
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

    @Test func `a disk that is full has room again when the next comes`() throws {
        let disk = MemoryDisk()
        let series = try series(on: disk)
        try add("full-1", to: series)
        // Somebody was killed.
        _ = try disk.file("/store/default/orders/u1-1/full-2.db.zst.part", [1, 2, 3])
        try add("full-3", to: series)
        #expect(try disk.list("/store/default/orders/u1-1").filter { $0.contains("part") } == [])
    }

    @Test func `a store that has lost all, or is not mounted, is not written to`() throws {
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

    /// A store that never says that a name is taken.
    private struct CarelessStore: ObjectStore {
        let base: FolderStore
        /// It says that it has small objects, and keeps none.
        var isForgetful = false
        /// It takes everything, and gives nothing back for now.
        var isSilent = false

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

    @Test func `what a store only says that it has is not there`() throws {
        let base = try FolderStore("/store", on: MemoryDisk())
        let store = CarelessStore(base: base, isForgetful: true)
        let series = BackupSeries(of: orders, in: store)
        #expect(throws: StoreError.self) { try add("full-1", to: series) }
        var delta = Delta()
        (delta.first, delta.last) = (5, 6)
        #expect(throws: StoreError.self) { try series.add(delta) }
    }

    @Test func `what a store has taken stays there while it does not give it back`() throws {
        let base = try FolderStore("/store", on: MemoryDisk())
        let series = BackupSeries(of: orders, in: CarelessStore(base: base, isSilent: true))
        var delta = Delta()
        (delta.first, delta.last) = (5, 6)
        let error = #expect(throws: StoreError.self) { try series.add(delta) }
        #expect(error?.kind == .unavailable)
        #expect(try base.list("default/orders").count == 1)
    }

    @Test func `rule 29: who writes ends when the store was emptied and begun anew`() throws {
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

    @Test func `where a store gives an epoch to two, the one whose name is gone from it stops`()
        throws
    {
        let store = CarelessStore(base: try FolderStore("/store", on: MemoryDisk()))
        let series = BackupSeries(of: orders, in: store)
        func pass(_ known: Fence?) throws -> Fence {
            let contents = try series.contents()
            return try .pass(known, timelineName: "u1-1", place: "here", contents, series)
        }
        let fence = try pass(nil)
        #expect(fence.epoch == 1 && !fence.isEnforced)
        #expect(try pass(fence) == fence)
        // Another has looked before it was written, and writes later.
        _ = try store.create("default/orders/u1-1/epoch-1", Array("there".utf8))
        let error = #expect(throws: StoreError.self) { try pass(fence) }
        #expect(error?.kind == .denied)
    }

    @Test func `rule 29: of two writers the one that came first stops`() throws {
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
        // The same files on another machine.
        let second = try pass(first, "there")
        #expect(second.epoch == 2)
        let error = #expect(throws: StoreError.self) { try pass(first, "here") }
        #expect(error?.kind == .denied && "\(error!)".contains("--take-over"))
        #expect(try pass(first, "here", seizes: true).epoch == 3)
        #expect(throws: StoreError.self) { try pass(second, "there") }
    }
}
