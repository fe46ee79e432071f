import GRPC
import NIOCore

/// Lets several renewals of one keep-alive stream wait at once, and responds in request order.
///
/// etcd's Go client renews all its leases on one stream. One at a time, each would take a quorum
/// round of its own.
final class KeepAliveResponses {
    enum Response {
        case message(ByteBuffer)
        /// Ends the stream, after the earlier responses.
        case end(GRPCStatus)
    }

    private final class Slot {
        var response: Response?
    }

    /// Reading pauses while more than this is unsent.
    private static let maxUnsentBytes = 64 << 10
    private static let maxWaiting = 128
    /// If each takes a connection to the leader.
    private static let maxForwarded = 8

    private let forwarder: LeaseForwarder
    private var slots = CircularBuffer<Slot>()
    private var isEnding = false

    init(_ forwarder: LeaseForwarder) {
        self.forwarder = forwarder
    }

    /// Takes the next position in the order. Call the result once, with the response.
    func reserve(on stream: ServerStream) -> (Response) -> Void {
        let slot = Slot()
        slots.append(slot)
        if isFull { stream.pauseReading() }
        return { response in
            slot.response = response
            if case .end = response { self.isEnding = true }
            self.flush(stream)
        }
    }

    private var isFull: Bool {
        slots.count >= Self.maxWaiting
            || slots.count >= Self.maxForwarded && forwarder.forwardsOneByOne
    }

    private func flush(_ stream: ServerStream) {
        while !stream.isOver, let response = slots.first?.response {
            _ = slots.removeFirst()
            switch response {
            case .message(let bytes): stream.send(bytes)
            case .end(let status): return stream.finish(status)
            }
        }
        guard !stream.isOver else { return }
        let isBackedUp = stream.bufferedBytes > Self.maxUnsentBytes
        if isBackedUp {
            stream.onWritable = { [weak stream] in
                guard let stream else { return }
                self.flush(stream)
            }
        } else {
            stream.onWritable = nil
        }
        if isBackedUp || isEnding || isFull {
            stream.pauseReading()
        } else {
            stream.resumeReading()
        }
    }
}
