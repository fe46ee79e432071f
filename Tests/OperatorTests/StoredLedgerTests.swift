import Backup
import ClusterAPI
import ClusterModel
import DiskIO
import StorageDoubles
import Testing

@Suite struct StoredLedgerTests {
    private let stores: TwoStores

    init() throws {
        stores = try TwoStores()
        try stores.addBackup(at: 10, to: [0, 1])
    }

    private func files(in store: Int) throws -> [String] {
        let folder = "\(stores.paths[store])/default/orders/users/u0"
        return try FileDisk().list(folder).sorted().map { "\(folder)/\($0)" }
    }

    private func add(_ name: String) throws {
        var ledger = UserLedger()
        ledger.set([name: .init(permissions: [Permission(.range(from: "a", to: "\0"), .write)])])
        stores.record.inherit(ledger)
        #expect(try stores.check().ledgerVersion == stores.record.ledgerVersion)
    }

    private func read(with ring: KeyRing = .none) throws -> (ledger: UserLedger?, problem: String?)
    {
        let series = try stores.series()
        return try series.ledger(of: "u0", for: "other", in: try series.contents(), ring)
    }

    @Test func `both backup stores keep the last two versions of the managed user list`()
        throws
    {
        for name in ["a", "b", "c"] { try add(name) }
        let stored = try files(in: 1)
        try stores.check()
        #expect(try files(in: 1) == stored && stored.count == 2)
        try stores.setReachable(0, false)
        #expect(try read().ledger == stores.record.ledger)
    }

    @Test
    func `a truncated managed user list is skipped and rewritten, and a corrupt one is reported`()
        throws
    {
        try add("a")
        try add("b")
        let newest = try [0, 1].map { try #require(try files(in: $0).last) }
        for path in newest { try FileDisk().replace(path, with: [1]) }
        #expect(try read().ledger?.names == ["a"])
        try stores.check()
        #expect(try read().ledger?.names == ["a", "b"])
        for path in newest {
            try FileDisk().replace(path, with: try FileDisk().read(path).reversed())
        }
        #expect(try read().problem?.contains("may have their old access") == true)
    }

    @Test func `an encrypted list of managed users cannot be read without its key`() throws {
        try stores.disk.replace("/key", with: Array((String(repeating: "A", count: 43) + "=").utf8))
        let ring = try KeyRing(readingFrom: "/key", on: stores.disk)
        let (store, ledger) = (stores.copies[0], UserLedger(names: ["secret-tenant"]))
        try store.save(ledger, of: "u0", ring, in: .init(), own: .init())
        let bytes = try FileDisk().read(try #require(try files(in: 0).first))
        #expect(bytes.firstRange(of: Array("secret-tenant".utf8)) == nil)
        #expect(try read(with: ring).ledger == ledger)
        #expect(try read().problem != nil)
    }
}
