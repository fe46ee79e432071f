import EtcdClient
import EtcdProto
import FoundationEssentials
import NIOCore
import SwiftProtobuf
import Testing

extension RunningMembers {
    /// Read-only transactions whose ranges are too long for the member's loop.
    @Suite(.timeLimit(.minutes(2))) struct ReadOnlyTxnTests {
        private func withKeys(_ body: (EtcdClient) async throws -> Void) async throws {
            try await TestCluster.with(size: 1) { cluster in
                try await cluster.startAll()
                let client = await cluster.client(0)
                for number in 10..<40 {
                    let value = String(repeating: "\(number)", count: 20_000)
                    _ = try await client.put(PutRequest("k\(number)", value))
                }
                try await body(client)
            }
        }

        private func get(_ key: String, _ edit: (inout RangeRequest) -> Void = { _ in })
            -> RequestOp
        {
            var request = RangeRequest(key)
            edit(&request)
            return .with { $0.requestRange = request }
        }

        private func list(_ edit: (inout RangeRequest) -> Void = { _ in }) -> RequestOp {
            get("k") {
                $0.rangeEnd = Data("l".utf8)
                edit(&$0)
            }
        }

        private func put(_ key: String, _ value: String) -> RequestOp {
            .with { $0.requestPut = PutRequest(key, value) }
        }

        @Test
        func
            `a read-only transaction gets the same response as one that goes through the Raft log`()
            async throws
        {
            try await withKeys { client in
                let branch = [
                    list(), get("k12"), get("absent"), get("k12") { $0.countOnly = true },
                    list { $0.revision = 5 }, list { $0.limit = 2 }, list { $0.keysOnly = true },
                    list { $0.sortOrder = .descend },
                ]
                for (success, failure) in [(branch, []), ([], branch)] {
                    for version: Int64 in [1, 2] {
                        var request = TxnRequest()
                        request.compare = [
                            .with {
                                $0.key = Data("k10".utf8)
                                $0.version = version
                            }
                        ]
                        (request.success, request.failure) = (success, failure)
                        let read = try await client.txn(request)
                        // A write in the other branch makes it a writing transaction.
                        if version == 1 {
                            request.failure = [put("x", "")]
                        } else {
                            request.success = [put("x", "")]
                        }
                        let isSame = try await client.txn(request) == read
                        #expect(isSame)
                        #expect(read.succeeded == (version == 1))
                    }
                }
            }
        }

        @Test func `a read-only transaction sees one revision despite writes and compactions`()
            async throws
        {
            try await withKeys { client in
                let writes = (0..<150).map { number in
                    TxnRequest.with { $0.success = [put("a", "\(number)"), put("z", "\(number)")] }
                }
                let read = TxnRequest.with { $0.success = [get("a"), list(), list(), get("z")] }
                let written = Task {
                    for (number, write) in writes.enumerated() {
                        let revision = try await client.txn(write).header.revision
                        if number % 10 == 9 {
                            _ = try await client.compact(.with { $0.revision = revision })
                        }
                    }
                }
                for _ in 0..<30 {
                    let response = try await client.txn(read)
                    let ranges = response.responses.map(\.responseRange)
                    #expect(ranges[0].values == ranges[3].values)
                    #expect(ranges[1].kvs.count == 30 && ranges[2].kvs.count == 30)
                    #expect(ranges.allSatisfy { $0.header.revision == response.header.revision })
                }
                try await written.value
                let old = TxnRequest.with { $0.success = [list { $0.revision = 5 }] }
                let error = await #expect(throws: (any Error).self) { try await client.txn(old) }
                #expect("\(String(describing: error))".contains("compacted"))
            }
        }
    }
}
