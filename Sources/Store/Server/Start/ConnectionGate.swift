import NIOCore
import NIOHTTP1

/// Routes accepted connections to the member once it is assembled. Until then, peers get an
/// immediate 503, since they may be waiting for a response before they start.
final class ConnectionGate {
    private var assembly: MemberComponents?

    func open(_ assembly: MemberComponents) {
        self.assembly = assembly
    }

    func acceptPeer(_ channel: any Channel) throws {
        if let assembly { return try assembly.peerPort.accept(channel) }
        let exchange = HTTPExchange(
            onHead: { _, _ in .answer(.error(.serviceUnavailable, "the member is starting")) },
            onRequest: { _, _, _ in },
            onClosed: { _ in }
        )
        try channel.serveHTTP(with: exchange)
    }

    func acceptClient(_ channel: any Channel, role: ClientPort.Role) throws {
        guard let assembly else { return channel.close(promise: nil) }
        try assembly.acceptClient(channel, role: role)
    }
}
