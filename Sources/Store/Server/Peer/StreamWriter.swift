import NIOCore
import Raft

/// Writes a stream to a peer, as the chunked body of the response to its request.
///
/// It frames the chunks itself, because the HTTP encoder needs three writes and promises per chunk.
final class StreamWriter {
    let kind: StreamKind
    /// The HTTP encoder's context, so that writes bypass it.
    private let context: ChannelHandlerContext
    private let channel: any Channel
    private var encoder: StreamEncoder
    /// The next chunk, starting with space for its size.
    private var gathered = ByteBuffer()
    private var gatheredCount = 0
    /// Bytes handed to the channel that the socket has not taken.
    private var unsentBytes = 0
    /// Consecutive heartbeats during which data was waiting and none was sent.
    private var stuckBeats = 0

    /// The message limit matches etcd's stream queue. `maxUnsentBytes` also bounds the memory.
    private static let maxGathered = 4_096
    private static let maxUnsentBytes = 64 << 20
    private static let pieceBytes = 256 << 10
    private static let lineEnd: UInt16 = 0x0D0A

    init(_ kind: StreamKind, below context: ChannelHandlerContext) {
        self.kind = kind
        self.context = context
        channel = context.channel
        encoder = StreamEncoder(kind)
    }

    /// Queues a message; false if the stream is full or closed.
    func write(_ message: Message) -> Bool {
        guard channel.isActive, gatheredCount < Self.maxGathered,
            unsentBytes + gathered.readableBytes < Self.maxUnsentBytes
        else { return false }
        if gatheredCount == 0 {
            gathered.writeInteger(UInt64(0))
            gathered.writeInteger(Self.lineEnd)
        }
        encoder.encode(message, into: &gathered)
        gatheredCount += 1
        return true
    }

    /// Writes in pieces, so that a slow reader's progress is visible.
    func flush() {
        guard gatheredCount > 0 else { return }
        gathered.setInteger(Self.hexDigits(UInt32(gathered.readableBytes - 10)), at: 0)
        gathered.writeInteger(Self.lineEnd)
        gatheredCount = 0
        while gathered.readableBytes > 0 { writePiece() }
        context.flush()
        if gathered.capacity > Self.pieceBytes { gathered = ByteBuffer() } else { gathered.clear() }
    }

    private func writePiece() {
        let count = min(gathered.readableBytes, Self.pieceBytes)
        guard let piece = gathered.readSlice(length: count) else { return }
        unsentBytes += count
        let written = context.eventLoop.makePromise(of: Void.self)
        written.futureResult.assumeIsolated().whenComplete { _ in
            self.unsentBytes -= count
            self.stuckBeats = 0
        }
        context.write(NIOAny(piece), promise: written)
    }

    /// Eight ASCII digits, the first in the highest byte.
    private static func hexDigits(_ number: UInt32) -> UInt64 {
        stride(from: 28, through: 0, by: -4).reduce(0) { digits, shift in
            let digit = UInt8(number >> UInt32(shift) & 0xF)
            let character = digit < 10 ? UInt8(ascii: "0") + digit : UInt8(ascii: "a") + digit - 10
            return digits << 8 | UInt64(character)
        }
    }

    /// Sends a link heartbeat, or closes the stream if the reader has stalled.
    func beat() {
        if unsentBytes > 0 {
            stuckBeats += 1
            if stuckBeats > 3 { return close() }
        } else {
            stuckBeats = 0
        }
        _ = write(.linkHeartbeat)
        flush()
    }

    func close() {
        channel.close(promise: nil)
    }
}
