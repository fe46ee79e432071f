import EtcdProto
import Keyspace
import KeyspaceDoubles
import SwiftProtobuf
import Testing

/// Every kind of operation counts the records of its response against the member's memory.
@Suite struct HeldRecordsTests {
    enum Kind: CaseIterable {
        case gets, puts, deletes, range, sortedRange, rangeDeletion
    }

    private static let keys = (0..<10).map { "k\($0)" }

    private func operations(_ kind: Kind) -> [RequestOp] {
        let isSingle = [.gets, .puts, .deletes].contains(kind)
        return (isSingle ? Self.keys : ["k"]).map { key in
            let (key, end) = (bytes(key), bytes(isSingle ? "" : "l"))
            return .with { operation in
                switch kind {
                case .puts: operation.requestPut = .with { ($0.key, $0.prevKv) = (key, true) }
                case .deletes, .rangeDeletion:
                    operation.requestDeleteRange = .with {
                        ($0.key, $0.rangeEnd, $0.prevKv) = (key, end, true)
                    }
                case .gets, .range:
                    operation.requestRange = .with { ($0.key, $0.rangeEnd) = (key, end) }
                case .sortedRange:
                    operation.requestRange = .with {
                        ($0.key, $0.rangeEnd, $0.keysOnly) = (key, end, true)
                        ($0.sortTarget, $0.sortOrder) = (.value, .ascend)
                    }
                }
            }
        }
    }

    /// Applies a put and the operations to ten values of 1,000 bytes.
    private func apply(_ kind: Kind, isNested: Bool, _ limit: (Keyspace) -> Void) throws
        -> (isCut: Bool, hash: UInt32)
    {
        var driver = try Driver(MemoryBackend())
        for key in Self.keys { _ = driver.put(key, String(repeating: "v", count: 1_000)) }
        limit(driver.keyspace)
        var all = operations(kind)
        if isNested { all = all.map { inner in .with { $0.requestTxn.success = [inner] } } }
        let outcome = driver.txn(
            .with { $0.success = all + [.with { $0.requestPut.key = bytes("a") }] }
        )
        _ = try outcome.result.get()
        return (outcome.isResponseCut, try driver.keyspace.hashKV(at: 0).hash)
    }

    @Test(arguments: Kind.allCases, [false, true])
    func `a response beyond the limit is cut, and the write is the same`(kind: Kind, isNested: Bool)
        throws
    {
        let whole = try apply(kind, isNested: isNested) { $0.mostHeldBytes = 12_000 }
        let cut = try apply(kind, isNested: isNested) { $0.mostHeldBytes = 9_000 }
        #expect(!whole.isCut && cut.isCut && whole.hash == cut.hash)
    }

    @Test(arguments: Kind.allCases.filter { $0 != .sortedRange })
    func `unsent responses leave less room for that of a write`(kind: Kind) throws {
        #expect(try apply(kind, isNested: false) { $0.roomForResponse = { 9_000 } }.isCut)
    }

    @Test func `a sort by value tells what it will hold before it has read all`() throws {
        var driver = try Driver(MemoryBackend())
        for key in Self.keys { _ = driver.put(key, String(repeating: "v", count: 1_000)) }
        var walk = try RangeWalk(operations(.sortedRange)[0].requestRange, driver.keyspace)
        var records = try #require(try walk.step(driver.keyspace, keys: .max))
        _ = records.read(driver.keyspace, bytes: 1) { _, _ in }
        #expect(records.expectedHeldBytes == 10_000)
    }
}
