import EtcdProto
import GRPC
import Keyspace
import Member
import NIOCore

/// One call of `RangeStream`. The next part is read only when the client has taken the earlier
/// ones, so the memory does not depend on the range. The last part has the header and the count.
final class RangeStreamCall {
    private let stream: ServerStream
    private let calls: ServiceCalls
    private var cursor: RangeCursor?
    private var reader = AuthIdentity.anonymous

    private static let bytesPerPart = 256 << 10
    private static let maxBufferedBytes = 1 << 20

    init(_ stream: ServerStream, _ calls: ServiceCalls) {
        self.stream = stream
        self.calls = calls
    }

    func start() {
        stream.onCancel = { self.clearCallbacks() }
        stream.onMessage = { message in
            self.clearCallbacks()
            self.received(message)
        }
        guard stream.onMessage != nil else { return }
        stream.onEnd = {
            self.end(GRPCStatus(.internalError, "grpc: the request ended before its message"))
        }
    }

    private func received(_ message: ByteBuffer) {
        let request: RangeRequest
        do {
            request = try RangeRequest(clientRequest: message)
        } catch {
            return end(GRPCStatus(.internalError, "grpc: error unmarshalling request: \(error)"))
        }
        do throws(EtcdError) {
            try calls.member.keyspace.check(request)
        } catch {
            return fail(error)
        }
        guard request.isAnsweredInKeyOrder else {
            let what = request.filtersRevisions ? "revision filters" : "custom sort orders"
            return end(GRPCStatus(.unimplemented, "RangeStream does not support \(what)"))
        }
        guard !request.serializable else { return calls.loop.perform { self.begin(request) } }
        calls.member.read { error in
            if let error { return self.fail(error) }
            self.calls.loop.perform { self.begin(request) }
        }
        calls.loop.wake()
    }

    private func begin(_ request: RangeRequest) {
        do throws(EtcdError) {
            reader = try calls.auth.reader(of: stream)
            try calls.member.keyspace.authorize(request, by: reader)
            cursor = try RangeCursor(request, calls.member.keyspace)
            sendPart()
        } catch {
            fail(error)
        }
    }

    private func sendPart() {
        guard !stream.isOver else { return }
        let keyspace = calls.member.keyspace
        var records = ByteBuffer()
        do throws(EtcdError) {
            guard var next = cursor else { return }
            if let prefetch = next.prefetch(keyspace) {
                cursor = next
                return calls.prefetch(prefetch, for: stream) { self.sendPart() }
            }
            let (keys, bytes) = (MemberLoop.keysPerSlice, Self.bytesPerPart)
            let isLast = try next.read(keyspace, keys: keys, bytes: bytes) { first, second in
                records.writeField(2, length: first.count + second.count)
                records.writeSpan(first)
                records.writeSpan(second)
            }
            guard calls.largeResponses.hasRoom(for: records.readableBytes + stream.bufferedBytes)
            else { return calls.largeResponses.awaitRoom(for: stream) { self.continueSoon() } }
            cursor = next
            guard !isLast else { return try finish(with: records, next) }
            if records.readableBytes > 0 { send(records) }
            continueSoon()
        } catch {
            fail(error)
        }
    }

    private func continueSoon() {
        guard stream.bufferedBytes > Self.maxBufferedBytes else {
            stream.onWritable = nil
            return calls.loop.perform { self.sendPart() }
        }
        stream.onWritable = { self.continueSoon() }
    }

    private func finish(with records: consuming ByteBuffer, _ cursor: RangeCursor) throws(EtcdError)
    {
        try calls.member.keyspace.auth.checkUnchanged(since: reader)
        records.writeHeader(calls.header(revision: cursor.current))
        records.writeField(3, varint: cursor.hasMore ? 1 : 0)
        records.writeField(4, varint: UInt64(cursor.count))
        send(records)
        end(.ok)
    }

    /// Sends the fields of a `RangeResponse` as field 1 of a `RangeStreamResponse`.
    private func send(_ response: ByteBuffer) {
        var head = ByteBuffer()
        head.writeField(1, length: response.readableBytes)
        calls.largeResponses.send(OutgoingMessage(head, tail: response), on: stream)
    }

    private func fail(_ error: EtcdError) { end(calls.announcedStatus(error)) }

    private func end(_ status: GRPCStatus) {
        clearCallbacks()
        stream.finish(status)
    }

    /// Breaks the retain cycle between the stream's callbacks and this object.
    private func clearCallbacks() {
        stream.onMessage = nil
        stream.onEnd = nil
        stream.onWritable = nil
    }
}
