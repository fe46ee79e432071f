import GRPC
import NIOCore
import NIOHTTP1

/// Sets up and tracks the client connections of one event loop.
final class ClientPort {
    enum Role: Sendable {
        case grpcAndHTTP
        case grpc
        case http
        /// Only the metrics and health routes.
        case metrics
    }

    private let configuration: GRPCServerConfiguration
    private let flushQueue: FlushQueue
    private let routes: ClientHTTP.Routes
    private let http: ClientHTTP
    private let certificates: CertificateLedger
    private let handshakeDelay: HandshakeDelay
    private var servers: [ObjectIdentifier: GRPCServerHandler] = [:]
    private var channels: [ObjectIdentifier: any Channel] = [:]
    private var whenEmpty: (() -> Void)?

    /// The body limit for all HTTP/1.1 routes except the gateway's.
    static let maxBodyBytes = 64 << 10

    init(_ services: ClientServices, _ settings: Settings, eventLoop: any EventLoop) {
        configuration = GRPCServerConfiguration(settings, router: services.router)
        routes = services.routes
        certificates = services.certificates
        handshakeDelay = services.handshakeDelay
        http = ClientHTTP(settings, configuration, services, eventLoop: eventLoop)
        flushQueue = FlushQueue(eventLoop: eventLoop)
    }

    func accept(_ channel: any Channel, role: Role) throws {
        let id = ObjectIdentifier(channel)
        channels[id] = channel
        channel.closeFuture.assumeIsolated().whenComplete { _ in
            self.channels[id] = nil
            self.servers[id] = nil
            if self.channels.isEmpty { self.whenEmpty?() }
        }
        let sniffer = ProtocolSniffer(delay: handshakeDelay) { found, channel in
            switch (found, role) {
            case (.http2, .grpcAndHTTP), (.http2, .grpc): try self.installGRPC(channel)
            case (.http1, .grpcAndHTTP), (.http1, .http): try self.installHTTP(channel)
            case (.http1, .metrics): try self.installMetrics(channel)
            // The sniffer closes the connection.
            case (.http1, .grpc), (.http2, .http), (.http2, .metrics):
                throw ChannelError.operationUnsupported
            }
        }
        try channel.pipeline.syncOperations.addHandler(sniffer)
    }

    private func installMetrics(_ channel: any Channel) throws {
        let exchange = HTTPExchange(
            onHead: { head, _ in
                let isServed = ["metrics", "health", "livez", "readyz"].contains(head.route)
                return isServed ? .readBody(limit: Self.maxBodyBytes) : .answer(.notFound)
            },
            onRequest: { head, _, reply in self.routes(head, reply) },
            onClosed: { _ in }
        )
        try channel.serveHTTP(with: exchange)
    }

    private func installGRPC(_ channel: any Channel) throws {
        let handler = GRPCServerHandler(configuration: configuration, flushQueue: flushQueue)
        servers[ObjectIdentifier(channel)] = handler
        certificates.add(channel, drain: handler.shutdownGracefully)
        try channel.pipeline.syncOperations.addHandler(handler)
    }

    private func installHTTP(_ channel: any Channel) throws {
        let exchange = http.exchange(on: channel, otherRoutes: routes)
        certificates.add(channel) { exchange.allowsKeepAlive = false }
        try channel.serveHTTP(with: exchange)
    }

    /// Rejects new calls and lets open ones finish. Calls back when all connections have closed.
    func drain(_ done: @escaping () -> Void) {
        for (id, channel) in channels {
            if let server = servers[id] {
                server.shutdownGracefully()
            } else {
                channel.close(promise: nil)
            }
        }
        if channels.isEmpty { done() } else { whenEmpty = done }
    }

    func closeAll() {
        for channel in channels.values { channel.close(promise: nil) }
    }
}
