import EtcdClient
import EtcdProto
import GRPC
import Testing

@Suite struct WatchCursorTests {
    /// From a member that is at revision 9.
    private func responses(at revision: Int64, isFragment: Bool = false) -> [WatchResponse] {
        var response = WatchResponse()
        response.events = [.init()]
        response.events[0].kv.modRevision = revision
        response.header.revision = 9
        response.fragment = isFragment
        return [response]
    }

    @Test
    func `after an oversized response, a watch asks for fragmented responses until it catches up`()
    {
        let tooLarge = GRPCStatus(.resourceExhausted, "grpc: received message larger than max")
        var cursor = WatchCursor(from: 5)
        var reopens = [
            cursor.advance(past: responses(at: 6)),
            cursor.recover(from: GRPCStatus(.unavailable, "no leader")),
            cursor.recover(from: tooLarge),
        ]
        #expect(reopens == [false, false, true])
        #expect(cursor.needsFragments && cursor.revision == 7)
        reopens = [
            cursor.recover(from: tooLarge),
            cursor.advance(past: responses(at: 8)),
            cursor.advance(past: responses(at: 9, isFragment: true)),
            cursor.advance(past: responses(at: 9)),
        ]
        #expect(reopens == [false, false, false, true])
        #expect(!cursor.needsFragments && cursor.revision == 10)
    }
}
