import EtcdProto
import Foundation
import GRPC
import Keyspace
import KeyspaceDoubles
import NIOCore
import Server
import SwiftProtobuf
import Testing

@Suite struct WatchMessagesTests {
    @Test
    func `events shared by several watches are encoded as by SwiftProtobuf, with each watch's ID`()
        throws
    {
        let keyspace = try Keyspace(backend: MemoryBackend())
        let hub = WatchHub(revision: keyspace.revision)
        let ids: [Int64] = [0, 0, 300, 5, 5, 1 << 40]
        for id in ids {
            let range = KeyRange(key: Data("a".utf8), rangeEnd: Data())
            hub.create(Watch(id: id, range), on: hub.openStream())
        }
        _ = hub.takeReplies()

        var wanted = WatchResponse()
        wanted.header.clusterID = .max
        wanted.header.memberID = 7
        wanted.header.revision = 3
        wanted.header.raftTerm = 2
        var transactions: [[Change]] = []
        for index: UInt64 in 1...2 {
            var request = InternalRaftRequest()
            request.put.key = Data("a".utf8)
            request.put.value = Data(repeating: 1, count: 100 * Int(index))
            transactions.append(keyspace.apply(request, index: index, term: 2).changes)
            let stored = try keyspace.range(RangeRequest.with { $0.key = Data("a".utf8) }).kvs[0]
            wanted.events.append(.with { $0.kv = stored })
        }
        hub.publish(transactions, keyspace)

        var messages = WatchMessages(
            clusterID: ClusterID(rawValue: .max),
            memberID: MemberID(rawValue: 7),
            mostBytes: 1 << 20
        )
        let replies = hub.takeReplies()
        #expect(replies.map(\.watch).sorted() == ids.sorted())
        for reply in replies {
            var sent: [[UInt8]] = []
            messages.encode(reply, term: 2) { sent.append(Array($0.joined.readableBytesView)) }
            wanted.watchID = reply.watch
            let plain: [UInt8] = try wanted.serializedBytes()
            #expect(sent == [plain])
        }
    }
}
