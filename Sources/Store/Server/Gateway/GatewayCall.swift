import GRPC
import Keyspace
import NIOCore
import NIOHTTP1

/// One request to the JSON gateway, from its decoded body to the end of its response.
final class GatewayCall {
    private let route: GatewayRoute
    private var requests: [ByteBuffer]
    private let origin: CallOrigin
    private let response: GatewayResponse
    private let gateway: Gateway
    private var call: LocalCall?
    private var isOver = false
    /// Bytes of a stream that the socket has not taken yet.
    private var unsentBytes = 0

    private static let maxUnsentBytes = 256 << 10
    /// How many times its size a response takes on its way to JSON.
    static let expansion = 5

    init(
        _ route: GatewayRoute,
        _ requests: [ByteBuffer],
        _ origin: CallOrigin,
        _ response: GatewayResponse,
        _ gateway: Gateway
    ) {
        self.route = route
        self.requests = requests
        self.origin = origin
        self.response = response
        self.gateway = gateway
    }

    func start() {
        let opened = gateway.client.open(
            route.method,
            from: origin,
            onMessage: { self.received($0) },
            onEnd: { self.end($0) }
        )
        call = opened
        for request in requests { opened.send(request) }
        requests = []
        opened.finishSending()
    }

    /// Stops the method and frees the call's slot. Does nothing if the call has ended.
    func cancel() {
        guard !isOver else { return }
        isOver = true
        let started = call.take()
        started?.cancel()
        gateway.remove(self, hadSlot: started != nil)
    }

    private func received(_ message: ByteBuffer) {
        let charge = call?.charge
        if let charge, message.readableBytes > charge.budget.largest / Self.expansion {
            return end(ServiceCalls.status(.responseTooLarge))
        }
        switch GatewayJSON.response(message, for: route) {
        case .failure(let status): end(status)
        case .success(let json):
            guard route.kind == .unary else { return stream(json) }
            cancel()
            var answer = BufferedHTTPResponse(.ok, ["Content-Type": "application/json"], body: json)
            answer.charge = charge?.budget.reserve(Self.expansion * message.readableBytes)
            response.send(answer)
        }
    }

    private func stream(_ json: [UInt8]) {
        var line = ByteBuffer(string: "{\"result\":")
        line.writeBytes(json)
        line.writeString("}\n")
        let size = line.readableBytes
        unsentBytes += size
        if unsentBytes > Self.maxUnsentBytes { call?.pause() }
        // A failed write closes the connection, which cancels the call.
        response.write(line).assumeIsolated().whenSuccess { _ in
            self.unsentBytes -= size
            if self.unsentBytes <= Self.maxUnsentBytes { self.call?.resume() }
        }
    }

    private func end(_ status: GRPCStatus) {
        cancel()
        let dialect = gateway.dialect
        guard route.kind != .unary else { return response.send(dialect.answer(status)) }
        let last = status.code == .ok ? "" : dialect.line(status)
        response.endStream(with: ByteBuffer(string: last), dialect.httpStatus(status.code))
    }
}
