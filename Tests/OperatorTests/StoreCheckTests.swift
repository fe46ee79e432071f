import Adapters
import Backup
import BackupJobs
import ClusterAPI
import ClusterModel
import Controller
import DiskIO
import ProcessesAndFiles
import StorageDoubles
import Testing

@Suite struct StoreCheckTests {
    @Test func `a check of one store notices that the latest manifest now has a newer format`()
        throws
    {
        let stores = try TwoStores()
        stores.record.accepted.spec.backup.secondary = .init()
        for revision: Int64 in [10, 20] { try stores.addBackup(at: revision, to: [0]) }
        #expect(try stores.check(catchesUp: false).last?.name == "full-20")
        let path = stores.path("full-20.json", in: 0)
        try FileDisk().replace(path, with: Array(#"{"format": 2}"#.utf8))
        for _ in 0..<2 {
            let seen = try stores.check(catchesUp: false)
            #expect(seen.problems.isEmpty)
            #expect(seen.unreadable?.hasSuffix("upgrade the operator") == true)
        }
    }

    @Test(arguments: [true, false])
    func `a backup of a newer format asks for an upgrade, and blocks a restore of the latest`(
        isOtherCopyDamaged: Bool
    ) throws {
        let stores = try TwoStores()
        for revision: Int64 in [10, 20] { try stores.addBackup(at: revision, to: [0, 1]) }
        for store in 0...1 {
            let path = stores.path("full-20.json", in: store)
            try FileDisk().replace(path, with: Array(#"{"format": 2}"#.utf8))
        }
        if isOtherCopyDamaged { try stores.corrupt("full-20.json", in: 0) }
        let seen = try stores.check(catchesUp: false)
        #expect(seen.problems.isEmpty)
        #expect(seen.unreadable?.hasSuffix("upgrade the operator") == true)

        let series = try stores.series()
        let contents = try series.contents()
        try series.checkReadable("full-10", in: contents, of: "u0")
        let error = #expect(throws: OperatorError.self) {
            try series.checkReadable("latest", in: contents, of: "u0")
        }
        #expect(error?.code == .store)
        #expect(error?.what.hasSuffix("upgrade the operator") == true)
    }

    @Test
    func `a cluster on a rolled-back machine ignores backups of a restore it no longer knows of`()
        throws
    {
        let stores = try TwoStores()
        var later = try stores.addBackup(at: 10, to: [0, 1])
        (later.name, later.incarnation) = ("full-20", 2)
        let object = try stores.disk.open("/full-10.object", .read)
        for copy in stores.copies { try copy.add(later, object, .none) { _ in } }
        let seen = try stores.check(catchesUp: false)
        #expect(seen.last?.name == "full-10" && seen.count == 1 && seen.problems.isEmpty)
    }

    @Test
    func `a backup store check skips old delta log segments, but detects a missing recent one`()
        throws
    {
        let stores = try TwoStores()
        for revision: Int64 in [10, 180] { try stores.addBackup(at: revision, to: [0, 1]) }
        let segments = try stride(from: Int64(11), to: 210, by: 10).map { first in
            try stores.addSegment(from: first, to: [0, 1])
        }
        let path = stores.cluster.backups.path + "/log"
        let log = LogObservation(incarnation: 1, first: 10, revision: 210)
        try stores.disk.createDirectory(path)
        try stores.disk.replace(path + "/state.json", with: StateFile.encode(log))
        var host = JobHost()
        host.store = { spec in
            guard let store = try? FolderStore(spec.folder ?? "", pageSize: 4) else {
                fatalError("cannot open the store")
            }
            return store
        }
        func check(without segment: DeltaObject?) throws -> BackupObservation {
            if let segment {
                for store in 0...1 {
                    try FileDisk().remove(stores.path(segment.fileName, in: store))
                }
            }
            return try JobHost.$current.withValue(host) { try stores.check(catchesUp: false) }
        }
        #expect(try check(without: nil).log?.first == 10)
        let skipping = try check(without: segments[5])
        #expect(skipping.log?.first == 10 && skipping.logLoss == nil)
        #expect(try check(without: segments[18]).logLoss?.contains("191 to 200") == true)
    }
}
