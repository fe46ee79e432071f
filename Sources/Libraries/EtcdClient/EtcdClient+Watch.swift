import Encoding
import Essentials
package import EtcdProto
package import GRPC
import NIOCore
import SwiftProtobuf

extension EtcdClient {
    /// Starts a watch on all keys.
    ///
    /// - Parameter revision: The first revision to report. If it is already compacted, the first
    ///   response says so and no others follow.
    /// - Parameter inFragments: Lets the member split large responses. See `WatchCursor`.
    package func watchEverything(
        from revision: Int64,
        inFragments: Bool = false
    ) async -> Result<WatchStream, EtcdClientError> {
        var request = WatchRequest()
        request.createRequest.key = Data([0])
        request.createRequest.rangeEnd = Data([0])
        request.createRequest.startRevision = revision
        request.createRequest.fragment = inFragments
        do throws(GRPCStatus) {
            let bytes = try encode(request)
            var metadata = try await streamAuthMetadata()
            let due = NIODeadline.now() + EtcdClient.defaultTimeout
            // Otherwise the watch would hang silently on a partitioned member.
            metadata.add("hasleader", "true")
            let connection = try await connected(by: due)
            let path = "/etcdserverpb.\(WatchStream.operation)"
            let stream = await connection.stream(path, metadata: metadata)
            try await stream.send(ByteBuffer(bytes: bytes))
            return .success(WatchStream(endpoint: endpoint, messages: stream.messages))
        } catch {
            return .failure(WatchStream.failure(error, endpoint))
        }
    }
}

/// Where and how to reopen a watch. It asks for fragments only while responses are too large,
/// because etcd's time to build a fragment is quadratic in its number of events.
package struct WatchCursor: Sendable {
    /// The first revision that has not arrived completely.
    package private(set) var revision: Int64
    package private(set) var needsFragments: Bool
    private let keepsFragments: Bool

    /// - Parameter keepsFragments: For `etcd-member`, which builds them in linear time.
    package init(from revision: Int64, keepsFragments: Bool = false) {
        self.revision = revision
        self.keepsFragments = keepsFragments
        needsFragments = keepsFragments
    }

    /// Returns true if the watch has caught up, and should be reopened without fragments.
    package mutating func advance(past responses: [WatchResponse]) -> Bool {
        guard let last = responses.last(where: { !$0.events.isEmpty }), !last.fragment,
            let reached = last.events.last?.kv.modRevision
        else { return false }
        revision = reached + 1
        guard needsFragments, !keepsFragments, reached >= last.header.revision else { return false }
        needsFragments = false
        return true
    }

    /// Returns true if the watch should be reopened with fragments.
    package mutating func recover(from status: GRPCStatus) -> Bool {
        guard !needsFragments, status.code == .resourceExhausted else { return false }
        needsFragments = true
        return true
    }
}

package struct WatchStream: Sendable {
    static let operation = "Watch/Watch"

    let endpoint: String
    var messages: ClientStream.Messages

    private var arrived: ArraySlice<ByteBuffer> = []
    /// A response without its events, and the bytes that still have some of them.
    private var large: (head: WatchResponse, rest: ByteBuffer)?

    /// About how much is decoded at once. Decoded, small events take ten times their size.
    private static let pieceBytes = 256 << 10
    private static let eventsField: UInt64 = 11

    init(endpoint: String, messages: ClientStream.Messages) {
        (self.endpoint, self.messages) = (endpoint, messages)
    }

    /// Waits for the next response and returns it with some others already received; nil if the
    /// member closed the watch. A large response comes in fragments, even if the member sent none.
    package mutating func next() async -> Result<[WatchResponse]?, EtcdClientError> {
        do throws(GRPCStatus) {
            if arrived.isEmpty, large == nil {
                guard let batch = try await messages.nextBatch() else { return .success(nil) }
                arrived = batch[...]
            }
            var answers: [WatchResponse] = []
            var size = 0
            while large == nil, size < Self.pieceBytes, let message = arrived.popFirst() {
                size += message.readableBytes
                guard message.readableBytes <= Self.pieceBytes else {
                    large = (try Self.head(of: message), message)
                    break
                }
                let answer: WatchResponse = try decode(Array(message.readableBytesView))
                // The stream stays open after a cancellation, so the caller would wait forever.
                if answer.canceled, answer.compactRevision == 0 {
                    throw GRPCStatus(.cancelled, "the watch was canceled: \(answer.cancelReason)")
                }
                answers.append(answer)
            }
            if let fragment = try nextFragment() { answers.append(fragment) }
            if arrived.isEmpty { arrived = [] }
            return .success(answers)
        } catch {
            return .failure(WatchStream.failure(error, endpoint))
        }
    }

    private static func head(of message: ByteBuffer) throws(GRPCStatus) -> WatchResponse {
        let bytes = message.readableBytesUInt8Span
        var scanner = FieldScanner(bytes, 0..<bytes.count)
        var others: [UInt8] = []
        while !scanner.isAtEnd {
            let start = scanner.position
            guard let field = scanner.next(bytes) else { throw malformed }
            guard field.number != eventsField else { continue }
            for offset in start..<scanner.position { others.append(bytes[offset]) }
        }
        return try decode(others)
    }

    private mutating func nextFragment() throws(GRPCStatus) -> WatchResponse? {
        guard let (head, message) = large else { return nil }
        let bytes = message.readableBytesUInt8Span
        var scanner = FieldScanner(bytes, 0..<bytes.count)
        while !scanner.isAtEnd, scanner.position < Self.pieceBytes {
            guard scanner.next(bytes) != nil else { throw Self.malformed }
        }
        var rest = message
        let piece: WatchResponse = try decode(rest.readBytes(length: scanner.position) ?? [])
        large = scanner.isAtEnd ? nil : (head, rest)
        var fragment = head
        fragment.events = piece.events
        fragment.fragment = head.fragment || large != nil
        return fragment
    }

    private static let malformed = GRPCStatus(.internalError, "cannot decode a watch response")

    static func failure(_ status: GRPCStatus, _ endpoint: String) -> EtcdClientError {
        EtcdClientError(endpoint: endpoint, operation: operation, status: status)
    }
}
