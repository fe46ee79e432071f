import Glibc
import NIOCore
import NIOPosix

/// The listening sockets of one flag. They are bound early, so that a port conflict is found before
/// anything changes on disk, and start accepting later.
final class Listener: Sendable {
    private let channels: [any Channel]

    /// Bound addresses, in the order of the URLs.
    var addresses: [SocketAddress] { channels.compactMap(\.localAddress) }

    private init(_ channels: [any Channel]) {
        self.channels = channels
    }

    /// Binds all URLs of a flag. URLs that differ only in their scheme share one socket.
    /// `0.0.0.0` stands for all IPv4 and IPv6 addresses, as in etcd.
    /// `accept` runs for each connection, on one of `connectionLoops`, with the URLs of its socket.
    static func bind(
        _ urls: [ListenURL],
        flag: String,
        reusesPort: Bool,
        limit: ConnectionLimit?,
        on eventLoop: any EventLoop,
        connectionLoops: any EventLoopGroup,
        accept: @escaping @Sendable (any Channel, [ListenURL]) throws -> Void
    ) async throws(Fatal) -> Listener {
        var channels: [any Channel] = []
        var bound: Set<ListenURL.Address> = []
        for url in urls {
            guard bound.insert(url.address).inserted else { continue }
            let sharing = urls.filter { $0.address == url.address }
            let bootstrap = ServerBootstrap(group: eventLoop, childGroup: connectionLoops)
                .serverChannelOption(.backlog, value: 1_024)
                .serverChannelOption(.socketOption(.so_reuseaddr), value: 1)
                .serverChannelOption(.autoRead, value: false)
                .serverChannelInitializer { channel in
                    channel.eventLoop.makeCompletedFuture {
                        guard let handler = limit?.handler() else { return }
                        try channel.pipeline.syncOperations.addHandler(handler)
                    }
                }
                .childChannelOption(.tcpOption(.tcp_nodelay), value: 1)
                .childChannelOption(.socketOption(.so_keepalive), value: 1)
                .childChannelInitializer { channel in
                    channel.eventLoop.makeCompletedFuture { try accept(channel, sharing) }
                }
            do {
                let channel: EventLoopFuture<any Channel>
                switch url.address {
                case .tcp(let host, let port):
                    let reuse = NIOBSDSocket.Option(rawValue: SO_REUSEPORT)
                    let tcp =
                        bootstrap
                        .serverChannelOption(.socketOption(reuse), value: reusesPort ? 1 : 0)
                    // This fails without IPv6. The bind below reports errors that affect IPv4 too.
                    if host == "0.0.0.0", !namesIPv6(urls, port: port),
                        let dualStack = try? await tcp.bind(host: "::", port: port).get()
                    {
                        channels.append(dualStack)
                        continue
                    }
                    channel = tcp.bind(host: host == "localhost" ? "127.0.0.1" : host, port: port)
                case .unix(let path):
                    let isStale = await !isListening(at: path, on: eventLoop)
                    channel = bootstrap.bind(
                        unixDomainSocketPath: path,
                        cleanupExistingSocketFile: isStale
                    )
                }
                channels.append(try await channel.get())
            } catch {
                await Listener(channels).close()
                throw Self.cannotListen(url, flag, error)
            }
        }
        return Listener(channels)
    }

    /// Whether a URL has an IPv6 address on this port, which a dual-stack socket would occupy.
    private static func namesIPv6(_ urls: [ListenURL], port: Int) -> Bool {
        urls.contains { url in
            guard case .tcp(let host, let other) = url.address else { return false }
            return other == port && host.contains(":")
        }
    }

    /// A killed member leaves its socket file behind, which may be removed; that of a running
    /// process may not.
    private static func isListening(at path: String, on eventLoop: any EventLoop) async -> Bool {
        let attempt = ClientBootstrap(group: eventLoop).connect(unixDomainSocketPath: path)
        guard let channel = try? await attempt.get() else { return false }
        channel.close(promise: nil)
        return true
    }

    func startAccepting() {
        for channel in channels {
            channel.setOption(.autoRead, value: true).whenSuccess { channel.read() }
        }
    }

    /// Returns when the addresses are free.
    func close() async {
        for channel in channels {
            _ = try? await channel.close().get()  // the only error is "closed already"
        }
    }

    private static func cannotListen(_ url: ListenURL, _ flag: String, _ error: any Error) -> Fatal
    {
        var reason = "\(error)"
        if error is UnixDomainSocketPathWrongType { reason = "the file exists and is not a socket" }
        if let number = (error as? IOError)?.errnoCode, let text = unsafe strerror(number) {
            reason = unsafe String(cString: text) + " (errno \(number))"
        }
        return Fatal(
            .addressInUse,
            "cannot listen on \(url) (--\(flag)): \(reason)",
            remedy: "free the address, or choose another one"
        )
    }
}
