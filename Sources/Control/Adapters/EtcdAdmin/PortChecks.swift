import EtcdClient
import GRPC
import NIOCore
import NIOPosix
import Synchronization

/// Checks that the network path to a port works: a connection is accepted or actively refused.
///
/// Connections to a hung process fill its accept queue, so each result is reused for a while.
final class PortChecks: Sendable {
    private let group: any EventLoopGroup
    private let knownAddress: @Sendable (String) -> String?
    private let found = Mutex<[String: (isOpen: Bool, at: ContinuousClock.Instant)]>([:])
    private static let pause = Duration.seconds(10)
    private static let timeout = TimeAmount.seconds(1)

    init(group: any EventLoopGroup, knownAddress: @escaping @Sendable (String) -> String?) {
        self.group = group
        self.knownAddress = knownAddress
    }

    func isWithinReach(_ url: String) async -> Bool {
        let now = ContinuousClock.now
        if let last = found.withLock({ $0[url] }), now - last.at < PortChecks.pause {
            return last.isOpen
        }
        let isOpen = await check(url)
        found.withLock { $0[url] = (isOpen, now) }
        return isOpen
    }

    func forget(where isGone: (String) -> Bool) {
        found.withLock { found in found = found.filter { !isGone($0.key) } }
    }

    private func check(_ url: String) async -> Bool {
        guard let endpoint = try? EtcdEndpoint(url) else { return false }
        let loop = group.next()
        let host = knownAddress(endpoint.host) ?? endpoint.host
        do {
            let channel = try await ClientBootstrap(group: loop)
                .connectTimeout(PortChecks.timeout)
                .connect(resolving: host, port: endpoint.port, on: loop).get()
            // The path works even if closing fails.
            try? await channel.close().get()
            return true
        } catch {
            return isConnectionRefused(error)
        }
    }
}
