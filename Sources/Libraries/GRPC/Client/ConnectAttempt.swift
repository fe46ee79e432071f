import Libc
import NIOCore
import NIOPosix
import TLS

/// One connection attempt. DNS, TCP, TLS and the HTTP/2 handshake share a single timeout.
struct ConnectAttempt: Sendable {
    let host: String
    let port: Int
    let configuration: GRPCClientConfiguration
    let loop: any EventLoop

    /// The connection closed before the server's first SETTINGS frame.
    private struct HTTP2HandshakeFailure: Error {
        let reason: String
        let cause: ConnectionFailure?
    }

    func connect(
        _ make: @escaping @Sendable (any Channel, ClientConnection) -> GRPCConnection
    ) -> EventLoopFuture<GRPCConnection> {
        let greeted = loop.makePromise(of: GRPCConnection.self)
        // Identifies the channel that connected. One is tried for each address of the host.
        let connected = loop.makePromise(of: ObjectIdentifier.self)
        let timeout = loop.scheduleTask(in: configuration.connectTimeout) {
            greeted.fail(ChannelError.connectTimeout(configuration.connectTimeout))
        }
        ClientBootstrap(group: loop)
            .connectTimeout(configuration.connectTimeout)
            .channelOption(.socketOption(.so_keepalive), value: 1)
            .channelOption(.tcpOption(.tcp_nodelay), value: 1)
            .channelInitializer { channel in
                channel.eventLoop.makeCompletedFuture {
                    try addTLS(to: channel)
                    try channel.pipeline.syncOperations.addHandler(
                        handler(channel, connected.futureResult, greeted, make)
                    )
                }
            }
            .connect(resolving: configuration.knownAddress(host) ?? host, port: port, on: loop)
            .whenComplete { result in
                switch result {
                case .failure(let error):
                    greeted.fail(error)
                    connected.fail(error)
                case .success(let channel):
                    connected.succeed(ObjectIdentifier(channel))
                    greeted.futureResult.whenFailure { _ in channel.close(promise: nil) }
                }
            }
        greeted.futureResult.whenComplete { _ in timeout.cancel() }
        return greeted.futureResult
    }

    private func addTLS(to channel: any Channel) throws {
        guard let context = configuration.tls else { return }
        // The attempt's timer started earlier, so a silent server is reported as a timeout.
        let tls = try TLSHandler(
            client: context,
            serverName: host,
            handshakeTimeout: configuration.connectTimeout
        )
        try channel.pipeline.syncOperations.addHandler(tls)
    }

    private func handler(
        _ channel: any Channel,
        _ connected: EventLoopFuture<ObjectIdentifier>,
        _ greeted: EventLoopPromise<GRPCConnection>,
        _ make: @escaping @Sendable (any Channel, ClientConnection) -> GRPCConnection
    ) -> GRPCClientHandler {
        let link = WeakConnectionRefs()
        let connection = ClientConnection(
            eventLoop: loop,
            authority: host.contains(":") ? "[\(host)]:\(port)" : "\(host):\(port)",
            configuration: configuration,
            onReady: { failure in
                if let failure {
                    // Ignore channels that never connected: the bootstrap reports a better error,
                    // and another address may still work.
                    let id = ObjectIdentifier(channel)
                    let cause: ConnectionFailure? =
                        configuration.tls == nil
                        ? .closedPlaintext : link.connection?.handshakeFailure
                    let error = HTTP2HandshakeFailure(reason: failure, cause: cause)
                    connected.whenSuccess { if $0 == id { greeted.fail(error) } }
                    return
                }
                guard let connection = link.connection else { return }
                let made = make(channel, connection)
                link.made = made
                greeted.succeed(made)
            },
            onRefusal: { link.made?.stopAccepting() }
        )
        link.connection = connection
        return GRPCClientHandler(connection)
    }

    /// Lets the callbacks refer to objects that are created after them.
    private final class WeakConnectionRefs {
        weak var connection: ClientConnection?
        weak var made: GRPCConnection?
    }

    private func handshakeFailure(_ reason: String) -> String {
        guard configuration.tls != nil else { return "HTTP/2 handshake failed: \(reason)" }
        // etcd refuses a revoked certificate by closing after the handshake, without an alert.
        let prefix = TLSError.handshakePrefix
        return reason.hasPrefix(prefix) ? reason : prefix + reason
    }

    func failure(_ error: any Error) -> GRPCConnectError {
        let cause = (error as? HTTP2HandshakeFailure)?.cause ?? ConnectionFailure(connecting: error)
        return GRPCConnectError(host: host, port: port, reason: reason(error), cause: cause)
    }

    private func reason(_ error: any Error) -> String {
        switch error {
        case let error as HTTP2HandshakeFailure: handshakeFailure(error.reason)
        case ChannelError.connectTimeout:
            "\(TLSError.timeoutWords) \(Double(configuration.connectTimeout.nanoseconds) / 1e9)s"
        case let error as NIOConnectionError:
            error.connectionErrors.first.map { plainMessage(of: $0.error) }
                ?? error.dnsAError.map { "\($0)" } ?? error.dnsAAAAError.map { "\($0)" }
                ?? "\(error)"
        default: plainMessage(of: error)
        }
    }
}
