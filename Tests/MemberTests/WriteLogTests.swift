import EtcdProto
import Keyspace
import Member
import SwiftProtobuf
import Testing

@Suite struct WriteLogTests {
    private let lone: LoneMember
    private let author = WriteAuthor.client(user: "shop", address: "10.0.0.1:5")

    init() throws {
        lone = try LoneMember {
            $0.writeLogPrefixes = ["/d/", "/b/", "/b/x"].map { Array($0.utf8) }
        }
    }

    /// Returns what the command added to the log.
    @discardableResult
    private func write(_ text: String) throws -> [LoggedWrite] {
        let before = lone.loggedWrites.count
        lone.member.propose(try InternalRaftRequest(textFormatString: text), author: author) { _ in
        }
        lone.settle()
        return Array(lone.loggedWrites[before...])
    }

    private func keys(_ writes: [LoggedWrite]) -> [String] {
        writes.map { String(decoding: $0.key, as: UTF8.self) }
    }

    @Test
    func `the write audit log covers only configured prefixes, with no repeats after a crash`()
        throws
    {
        #expect(try write(#"put{key:"/a/1"}"#).isEmpty)
        #expect(try write(#"put{key:"/b/1" lease:9}"#).isEmpty)
        #expect(try write(#"delete_range{key:"/b/1"}"#).isEmpty)
        lone.losesBatches = true
        let put = try #require(try write(#"put{key:"/b/x1"}"#).first)
        #expect(put.author == author && put.operation == .put && put.revision == 3)
        try lone.crash()
        #expect(lone.loggedWrites.count == 1)
    }

    @Test
    func `the write audit log has one entry per DeleteRange, listing keys under its prefixes`()
        throws
    {
        for key in ["/a/1", "/b/1", "/b/x", "/c/1", "/d/1", "/e"] { try write("put{key:'\(key)'}") }
        let taken = ["/b/1", "/b/x", "/d/1"].map { Array($0.utf8) }
        let writes = try write(#"delete_range{key:"/" range_end:"0"}"#)
        #expect(writes.map(\.operation) == [.deleteRange(end: [0x30], count: 3, keys: taken)])
    }

    @Test func `the write audit log records only the transaction branches that ran`() throws {
        for key in ["/a/1", "/a/2", "/d/1"] { try write("put{key:'\(key)'}") }
        let writes = try write(
            """
            txn{compare{key:"none" target:VERSION version:1}
              success{request_put{key:"/b/no"}}
              failure{request_delete_range{key:"/a/" range_end:"/a0"}}
              failure{request_txn{success{request_put{key:"/b/yes"}}}}
              failure{request_delete_range{key:"/d/1"}}}
            """
        )
        #expect(keys(writes) == ["/b/yes", "/d/1"])
        #expect(writes.map(\.operation) == [.put, .delete])
    }

    @Test
    func `the write audit log attributes a lease's deleted keys to the revoker or to expiry`()
        throws
    {
        for lease: Int64 in [1, 2] {
            try lone.grant(lease, ttl: 5)
            for prefix in ["/a/", "/b/"] {
                try write("put{key:'\(prefix)\(lease)' lease:\(lease)}")
            }
        }
        try write("lease_revoke{ID:1}")
        lone.tick(60)
        let ends = Array(lone.loggedWrites.suffix(2))
        #expect(keys(ends) == ["/b/1", "/b/2"])
        #expect(ends.map(\.author) == [author, .expiry])
        #expect(ends.map(\.operation) == [.leaseEnd(1), .leaseEnd(2)])
    }

    @Test func `a write that commits after its request timed out still appears in the audit log`()
        throws
    {
        var failure: EtcdError?
        let put = try InternalRaftRequest(textFormatString: #"put{key:"/b/late"}"#)
        lone.member.propose(put, timeoutTicks: 1, author: author) {
            if case .failure(let error) = $0 { failure = error }
        }
        lone.takeTurn()
        lone.tick()
        #expect(failure != nil && keys(lone.loggedWrites) == ["/b/late"])
    }
}
