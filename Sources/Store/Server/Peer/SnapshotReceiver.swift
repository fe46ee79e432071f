import EtcdProto
import Logging
import Member
import NIOCore
import NIOHTTP1
import NIOPosix
import Raft

/// Receives one snapshot from a peer. The Raft message comes first, and the transfer is dropped if
/// the member does not need it. The data is then verified and loaded next to the current keyspace
/// before the snapshot is offered to Raft.
final class SnapshotReceiver {
    private let loop: MemberLoop
    private let sink: any SnapshotSink
    private var gathered = ByteBuffer()
    private var message: Message?
    /// Set while a snapshot that the member needs is in transfer.
    private var onFinish: ((Bool) -> Void)?
    private var isWriting = false
    private var failure: BufferedHTTPResponse?
    private var end: ((BufferedHTTPResponse) -> Void)?
    private var isAccepted = false
    private var isOver = false
    private var isReleased = false
    /// Called when the buffered data is written, to resume reading the body.
    var onReadable: (() -> Void)?

    private static let maxMessageBytes = 64 << 20
    /// The limit on data buffered in memory.
    private static let maxGatheredBytes = 1 << 20

    init(_ loop: MemberLoop, _ sink: any SnapshotSink) {
        self.loop = loop
        self.sink = sink
    }

    /// Takes a chunk of the body. Returns false to pause reading until `onReadable`.
    func take(_ bytes: inout ByteBuffer) -> Bool {
        guard failure == nil else { return true }
        gathered.writeBuffer(&bytes)
        if message == nil { readMessage() }
        writeNext()
        return message == nil || gathered.readableBytes < Self.maxGatheredBytes
    }

    /// The body is complete.
    func finish(_ reply: @escaping (BufferedHTTPResponse) -> Void) {
        end = reply
        writeNext()
    }

    /// Call when the connection has closed or the response was sent.
    func close() {
        isOver = true
        recordEnd(isSuccess: false)
        releaseIfDone()
    }

    private var senderMetrics: PeerMetrics? {
        message.flatMap { loop.transport.metrics[$0.from.member] }
    }

    private func recordEnd(isSuccess: Bool) {
        onFinish?(isSuccess)
        onFinish = nil
    }

    /// Allows the next snapshot, but not while this one is still being written or loaded.
    private func releaseIfDone() {
        guard isOver, !isWriting, !isReleased else { return }
        isReleased = true
        let (sink, store) = (sink, loop.replica.store)
        guard !isAccepted else {
            loop.snapshotReceived()
            return NIOThreadPool.singleton.submit { _ in sink.close() }
        }
        // The next snapshot uses the same directory, so it has to wait for this.
        let discard: @Sendable () throws -> Void = {
            sink.close()
            try store.discard()
        }
        work(discard) { _ in self.loop.snapshotReceived() }
    }

    private func readMessage() {
        guard let length = gathered.getInteger(at: gathered.readerIndex, as: UInt64.self) else {
            return
        }
        guard length <= UInt64(Self.maxMessageBytes) else {
            return fail(.badRequest, "snapshot message is too large")
        }
        guard gathered.readableBytes >= 8 + Int(length) else { return }
        gathered.moveReaderIndex(forwardBy: 8)
        do throws(WireError) {
            let bytes = gathered.readBytes(length: Int(length)) ?? []
            let message = try Message(decoding: bytes[...])
            guard message.kind == .snapshot,
                MessageFilter.accepts(message, local: loop.transport.identity.memberID)
            else { return fail(.badRequest, "expected a snapshot for this member") }
            self.message = message
            // Skip loading a snapshot that is not needed. etcd loads all of it and then drops it.
            guard loop.member.isNews(message) else { return fail(.noContent, "") }
            onFinish = senderMetrics?.snapshotsReceived.begin()
        } catch {
            fail(.badRequest, "error unmarshalling raft message")
        }
    }

    private func fail(_ status: HTTPResponseStatus, _ text: String) {
        let headers = loop.transport.identity.answerHeaders
        failure =
            status == .noContent
            ? BufferedHTTPResponse(status, headers) : .error(status, text, headers)
        gathered.clear()
    }

    private func writeNext() {
        guard !isWriting, !isOver else { return }
        if failure == nil, message != nil, gathered.readableBytes > 0 {
            let bytes = gathered.readBytes(length: gathered.readableBytes) ?? []
            gathered.clear()
            let sink = sink
            senderMetrics?.bytesReceived += bytes.count
            work({ try sink.write(bytes) }) { _ in
                self.onReadable?()
                self.writeNext()
            }
        } else if let end {
            self.end = nil
            install(end)
        }
    }

    private func install(_ reply: @escaping (BufferedHTTPResponse) -> Void) {
        func answer() {
            recordEnd(isSuccess: failure == nil)
            reply(
                failure ?? BufferedHTTPResponse(.noContent, loop.transport.identity.answerHeaders)
            )
            close()
        }
        guard failure == nil else { return answer() }
        guard let message, let expected = message.snapshot else {
            fail(.badRequest, "request body ends before the snapshot data")
            return answer()
        }
        let sink = sink
        work({ try sink.finish(as: expected) }) { isLoaded in
            // The snapshot may have become obsolete during the transfer.
            self.isAccepted = isLoaded && self.loop.install(message)
            answer()
        }
    }

    /// Runs disk work on another thread. An error becomes the response.
    private func work(
        _ body: @escaping @Sendable () throws -> Void,
        _ done: @escaping (Bool) -> Void
    ) {
        isWriting = true
        NIOThreadPool.singleton.runIfActive(eventLoop: loop.eventLoop, body)
            .assumeIsolated()
            .whenComplete { result in
                self.isWriting = false
                if case .failure(let error) = result {
                    self.loop.logger.error(
                        "failed to receive database snapshot",
                        metadata: ["why": "\(error)"]
                    )
                    self.fail(.internalServerError, "failed to save the snapshot: \(error)")
                    done(false)
                } else {
                    done(true)
                }
                self.releaseIfDone()
            }
    }
}
