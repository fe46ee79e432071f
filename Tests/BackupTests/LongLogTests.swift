import Backup
import ClusterAPI
import EtcdProto
import StorageDoubles
import TestKit
import Testing

/// Listing a delta log of many pages.
@Suite struct LongLogTests {
    /// Stores 40 segments of ten revisions, from 11 to 410, and backups at 10, 205 and 385.
    @discardableResult
    private func fill(_ series: BackupSeries) throws -> [DeltaObject] {
        let disk = MemoryDisk()
        let object = try disk.file("/object", [])
        let sums = try ObjectFile.encode(try disk.file("/db", [1]), to: object, .none, context: "")
        for revision: Int64 in [10, 205, 385] {
            var full = backup("full-\(revision)", sums)
            (full.revision, full.counter) = (revision, Int(revision))
            try series.add(full, object, .none) { _ in }
        }
        return try stride(from: Int64(11), to: 410, by: 10).map { first in
            var delta = Delta()
            (delta.first, delta.last) = (first, first + 9)
            return try series.add(delta)
        }
    }

    private func directory(pageSize: Int = 4) throws -> BackupSeries {
        BackupSeries(
            of: orders,
            in: try FolderStore("/store", on: MemoryDisk(), pageSize: pageSize)
        )
    }

    @Test
    func `a listing of only the delta segments since the newest backup still finds gaps in them`()
        throws
    {
        let series = try directory()
        let segments = try fill(series)
        let (all, recent) = (try series.contents(), try series.recentContents())
        #expect(all.deltas.map(\.path) == segments.map(\.path) && all.omitted.isEmpty)
        #expect(recent.backups == all.backups && recent.deltas == Array(all.deltas.suffix(5)))
        #expect(recent.end(of: "u1-1") == 410 && recent.gaps(in: "u1-1").isEmpty)
        _ = try series.store.create("default/orders/\(segments[38].path).damaged", [])
        #expect(try series.recentContents().gaps(in: "u1-1").map(\.revisions) == [391...400])
        try series.store.remove("default/orders/\(segments[37].path)")
        #expect(try series.recentContents().gaps(in: "u1-1").map(\.revisions) == [386...400])
    }

    @Test
    func `listing recent delta segments starts at the previous backup if the newest is damaged`()
        throws
    {
        let series = try directory()
        try fill(series)
        _ = try series.store.create("default/orders/u1-1/full-385.damaged", [])
        let recent = try series.recentContents()
        #expect(recent.end(of: "u1-1") == 410 && recent.deltas.first?.first == 181)
    }

    @Test
    func `purging a backup deletes its delta segments even if the listing skipped old segments`()
        throws
    {
        let series = try directory()
        try fill(series)
        try series.delete(try series.contents().backups[0])
        let later = Timestamp(seconds: 1 << 33)
        #expect(try series.purge(try series.recentContents(), at: later) == ["full-10"])
        let left = try series.contents().deltas
        #expect(left.first?.first == 201 && left.count == 21)
    }

    @Test
    func `an old delta segment missing from the second store is not reported as a gap or copied`()
        throws
    {
        let (first, second) = (try directory(), try directory(pageSize: 100))
        try fill(first)
        try second.store.remove("default/orders/\(try fill(second)[5].path)")
        let both = BackupSeries(of: orders, in: first.store, secondary: second.store)
        let recent = try both.recentContents()
        #expect(recent.gaps(in: "u1-1").isEmpty && recent.end(of: "u1-1") == 410)
        let own = try recent.listings.map { try $0.get() }
        let backlog = Backlog(of: own[0], from: own[1]) { _ in [] }
        #expect(backlog.items.isEmpty)
    }

    @Test
    func `an operator that is unaware of a restore does not purge the delta segments after it`()
        throws
    {
        let series = try directory()
        var delta = Delta()
        (delta.first, delta.last) = (8, 9)
        for timelineName in ["u1-1", "u1-2"] { try series.add(delta, to: timelineName) }
        let own = try series.contents().upTo(TimelineID(uid: "u1", incarnation: 1))
        _ = try series.purge(own, at: noon)
        #expect(try series.contents().deltas.map(\.timelineName) == ["u1-2"])
    }

    @Test(arguments: CloudStoreServer.Service.allCases)
    func `a cloud store's listing skips old delta segments if the service supports a start key`(
        service: CloudStoreServer.Service
    ) async throws {
        try await CloudStores.with(service) { stores in
            let series = BackupSeries(of: orders, in: stores.open(prefix: "etcd"))
            try fill(series)
            try await stores.server.inject(["pageSize": 4])
            #expect(try series.recentContents().deltas.count == 5)
            let requests = try await stores.server.inject(["ignoreStart": true])
            #expect(requests.filter { $0.contains("prefix=") }.count == 6)
            #expect(try series.recentContents().deltas.count == 40)
            guard service == .azure else { return }
            try await stores.server.inject(["ignoreStart": false])
            try stores.write(stores.server.readOnlyCredentials, to: "/sas")
            let reader = BackupSeries(of: orders, in: stores.open(file: "/sas", prefix: "etcd"))
            #expect(try reader.recentContents().deltas.count == 5)
            try await stores.server.inject(["version": "2025-01-05"])
            #expect(try series.recentContents().deltas.count == 40)
        }
    }

    @Test func `the listing entry of a delta segment takes 64 bytes of memory`() {
        #expect(MemoryLayout<DeltaObject>.stride == 64)
    }
}
