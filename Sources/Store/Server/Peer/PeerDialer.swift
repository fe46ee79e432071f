import GRPC
import NIOCore
import NIOHTTP1
import NIOPosix
import Synchronization
import TLS

/// Opens HTTP/1.1 connections to peers. The peer's URL alone decides between TCP and a Unix socket,
/// and whether TLS is used.
final class PeerDialer: Sendable {
    private let context: Mutex<TLSContext?>

    /// Without a context, TLS peers are verified by the system's CAs. Those are loaded on first
    /// use, since most members without TLS flags never need them.
    init(context: TLSContext?) {
        self.context = Mutex(context)
    }

    /// Succeeds once the socket is connected; a failed TLS handshake reaches the handler as an
    /// error. `makeHandler` runs on the loop, once for each address that is tried.
    func connect(
        to url: ListenURL,
        within timeout: TimeAmount = PeerContext.dialTimeout,
        on eventLoop: any EventLoop,
        makeHandler: @escaping @Sendable (any Channel) -> any ChannelHandler
    ) -> EventLoopFuture<any Channel> {
        let bootstrap = ClientBootstrap(group: eventLoop)
            .connectTimeout(min(timeout, PeerContext.dialTimeout))
            .channelOption(.socketOption(.so_keepalive), value: 1)
            .channelOption(.tcpOption(.tcp_nodelay), value: 1)
            .channelInitializer { channel in
                channel.eventLoop.makeCompletedFuture {
                    let pipeline = channel.pipeline.syncOperations
                    if url.usesTLS {
                        let tls = try TLSHandler(client: self.loadContext(), serverName: url.host)
                        try pipeline.addHandler(tls)
                    }
                    try pipeline.addHTTPClientHandlers()
                    try pipeline.addHandler(makeHandler(channel))
                }
            }
        switch url.address {
        case .tcp(let host, let port):
            return bootstrap.connect(resolving: host, port: port, on: eventLoop)
        case .unix(let path):
            return bootstrap.connect(unixDomainSocketPath: path)
        }
    }

    private func loadContext() throws -> TLSContext {
        if let loaded = context.withLock({ $0 }) { return loaded }
        let loaded = try TLSContext(client: TLSSettings())
        context.withLock { $0 = loaded }
        return loaded
    }
}
