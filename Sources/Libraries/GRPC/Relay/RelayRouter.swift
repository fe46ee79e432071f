import NIOCore

/// Passes the calls of this event loop's connections to a `RelayServer` on another loop. Deadlines
/// are enforced here. Responses keep their order, also across calls.
package final class RelayRouter: GRPCRouter {
    private final class ForwardedCall {
        let call: ServerCall
        /// Bytes of responses that have arrived from the server.
        var receivedBytes = 0
        /// Bytes of framed requests that the server has not reported as read.
        var unreadBytes = 0

        init(_ call: ServerCall) { self.call = call }
    }

    private let methods: [String: (index: Int, isUnary: Bool)]
    private let outbox: RelayOutbox<RelayRequest>
    private var calls = SlotTable<ForwardedCall>()

    /// Call once per address, on its connection loop.
    package init(to address: RelayServer.Address) {
        methods = address.methods
        let (inbox, server) = (address.inbox, address.server)
        outbox = RelayOutbox(on: address.router.eventLoop) { batch in
            inbox.post { server.value.receive(batch) }
        }
        address.router.value = self
    }

    package func method(_ path: String) -> GRPCMethod? {
        guard let (index, isUnary) = methods[path] else { return nil }
        return isUnary
            ? .unary { self.forward($0, method: index) }
            : .streaming { self.forward($0, method: index) }
    }

    package func hasService(_ name: String) -> Bool {
        methods.keys.contains { $0.hasPrefix("/\(name)/") }
    }

    // MARK: Requests

    private func register(_ call: ServerCall) -> Int {
        let slot = calls.insert(ForwardedCall(call))
        call.onCancel = {
            self.outbox.append(.cancel(slot: slot, self.calls[slot]?.call.abortStatus))
        }
        return slot
    }

    private func forward(_ call: UnaryCall, method: Int) {
        outbox.append(.unary(slot: register(call), method: method, call.origin, call.request))
    }

    private func forward(_ stream: ServerStream, method: Int) {
        let slot = register(stream)
        outbox.append(.open(slot: slot, method: method, stream.origin))
        stream.onWritable = { self.reportWritten(slot) }
        stream.onMessage = { self.forward($0, slot) }
        stream.onEnd = { self.outbox.append(.endOfRequests(slot: slot)) }
    }

    private func forward(_ message: ByteBuffer, _ slot: Int) {
        guard let forwarded = calls[slot] else { return }
        outbox.append(.message(slot: slot, message))
        forwarded.unreadBytes += message.readableBytes + 5
        if forwarded.unreadBytes >= RelayWindow.size {
            (forwarded.call as? ServerStream)?.pauseReading()
        }
    }

    private func reportWritten(_ slot: Int) {
        guard let forwarded = calls[slot], let stream = forwarded.call as? ServerStream else {
            return
        }
        outbox.append(
            .written(slot: slot, received: forwarded.receivedBytes, buffered: stream.bufferedBytes)
        )
    }

    // MARK: Responses

    func receive(_ batch: [RelayResponse]) {
        for response in batch {
            switch response {
            case .message(let slot, let message):
                guard let forwarded = calls[slot] else { continue }
                forwarded.receivedBytes += message.size
                if let unary = forwarded.call as? UnaryCall {
                    unary.respond(message)
                } else {
                    (forwarded.call as? ServerStream)?.send(message)
                }
            case .consumed(let slot, let count):
                guard let forwarded = calls[slot] else { continue }
                forwarded.unreadBytes -= count
                if forwarded.unreadBytes < RelayWindow.size {
                    (forwarded.call as? ServerStream)?.resumeReading()
                }
            case .drain(let slot): calls[slot]?.call.drainConnection()
            case .end(let slot, let status): calls.remove(slot)?.call.end(status, [:])
            }
        }
    }
}
