import Glibc
import NIOCore
import NIOHTTP1
import NIOPosix
import Synchronization
package import TLS

package struct ListenError: Error, Sendable, CustomStringConvertible {
    package let description: String
}

/// Accepts HTTP/1 connections for one service.
package final class Listener: Sendable {
    /// Dedicated, so that probes get a response however busy the process is.
    private static let loop = MultiThreadedEventLoopGroup(numberOfThreads: 1)

    package let port: Int
    private let channel: any Channel
    private let clients: Clients

    /// - Parameter host: A name or an address; nil for every IPv4 and IPv6 address.
    package init(
        host: String?,
        port: Int,
        tls: TLSContext? = nil,
        service: HTTPService,
        onError: @escaping @Sendable (String) -> Void = { _ in }
    ) throws(ListenError) {
        let action = "cannot listen on \(host ?? "*"):\(port)"
        guard UInt16(exactly: port) != nil else {
            throw ListenError(description: "\(action): the port must be between 0 and 65535")
        }
        let clients = Clients()
        let bootstrap = ServerBootstrap(group: Self.loop)
            .serverChannelOption(.socketOption(.so_reuseaddr), value: 1)
            .serverChannelInitializer { channel in
                // Without a pause, a process that is out of descriptors would spin on accept.
                channel.eventLoop.makeCompletedFuture {
                    try channel.pipeline.syncOperations.addHandler(AcceptBackoffHandler())
                }
            }
            .childChannelOption(.tcpOption(.tcp_nodelay), value: 1)
            .childChannelInitializer { channel in
                guard clients.admit(channel, to: service) else {
                    onError("port \(port) has too many connections")
                    return channel.close()
                }
                if let lifetime = service.connectionLifetime {
                    let end = channel.eventLoop.scheduleTask(in: lifetime) {
                        channel.close(promise: nil)
                    }
                    channel.closeFuture.whenComplete { _ in end.cancel() }
                }
                return channel.eventLoop.makeCompletedFuture {
                    let pipeline = channel.pipeline.syncOperations
                    if let tls { try pipeline.addHandler(TLSHandler(server: tls)) }
                    try pipeline.configureHTTPServerPipeline()
                    let handler = RequestHandler(
                        service,
                        onHandshake: { clients.markAuthenticated(channel) },
                        onError: { onError("port \(port): \($0)") }
                    )
                    try pipeline.addHandler(handler)
                }
            }
        func bind(_ address: String) throws -> any Channel {
            do {
                return try bootstrap.bind(to: SocketAddress(ipAddress: address, port: port)).wait()
            } catch let error as IOError where address == "::" && error.errnoCode == EAFNOSUPPORT {
                return try bind("0.0.0.0")
            }
        }
        do {
            channel = try host.map { try bootstrap.bind(host: $0, port: port).wait() } ?? bind("::")
        } catch {
            throw ListenError(description: "\(action): \(plainMessage(of: error))")
        }
        self.clients = clients
        self.port = channel.localAddress?.port ?? port
    }

    /// Returns once the socket has failed, or a cancellation of the task has closed it.
    package func waitUntilClosed() async throws {
        defer { stop() }
        try await withTaskCancellationHandler {
            try await channel.closeFuture.get()
        } onCancel: {
            stop()
        }
    }

    package func stop() {
        channel.close(promise: nil)
        channel.closeFuture.whenComplete { [clients] _ in clients.closeAll() }
    }
}

private final class Clients: Sendable {
    /// Oldest first.
    private let all = Mutex<[(channel: any Channel, isAuthenticated: Bool)]>([])

    func admit(_ channel: any Channel, to service: HTTPService) -> Bool {
        let known = all.withLock { $0 }
        if known.count >= service.connectionLimit {
            guard service.dropsOldestClient,
                let oldest = known.first(where: { !$0.isAuthenticated })
            else { return false }
            remove(oldest.channel)
            oldest.channel.close(promise: nil)
        }
        all.withLock { $0.append((channel, false)) }
        channel.closeFuture.whenComplete { _ in self.remove(channel) }
        return true
    }

    func markAuthenticated(_ channel: any Channel) {
        all.withLock { clients in
            guard let index = clients.firstIndex(where: { $0.channel === channel }) else { return }
            clients[index].isAuthenticated = true
        }
    }

    func closeAll() {
        for client in all.withLock({ $0 }) { client.channel.close(promise: nil) }
    }

    private func remove(_ channel: any Channel) {
        all.withLock { clients in clients.removeAll { $0.channel === channel } }
    }
}
