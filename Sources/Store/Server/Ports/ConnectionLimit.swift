import Glibc
import NIOCore

/// Stops accepting connections while too many are open, so that clients cannot take the file
/// descriptors that the WAL and the peers need. Further clients wait in the listen queue.
///
/// Several sockets may share one limit. It is confined to their event loop.
final class ConnectionLimit {
    /// File descriptors reserved for files and peers, as in etcd.
    private static let reserved = 150

    private let limit: Int
    private let onReached: (_ limit: Int) -> Void
    private var open = 0
    /// The sockets that have asked to accept while the limit was reached.
    private var waiting: [ObjectIdentifier: any Channel] = [:]

    init(_ limit: Int, onReached: @escaping (_ limit: Int) -> Void) {
        self.limit = limit
        self.onReached = onReached
    }

    /// Raises the process's soft limit to its hard limit, as Go does for etcd, and divides it. The
    /// metrics port has its own share, so that probes get through a flood of clients.
    static func shares() -> (clients: Int, metrics: Int) {
        let resource = __rlimit_resource_t(RLIMIT_NOFILE.rawValue)
        var files = rlimit(rlim_cur: 1024, rlim_max: 1024)
        if unsafe getrlimit(resource, &files) == 0 {
            var raised = rlimit(rlim_cur: files.rlim_max, rlim_max: files.rlim_max)
            if unsafe setrlimit(resource, &raised) == 0 { files = raised }
        }
        let total = Int(clamping: files.rlim_cur)
        let available = max(total / 4, total - reserved)
        let metrics = max(4, available / 32)
        return (max(4, available - metrics), metrics)
    }

    /// For the pipeline of a listening socket.
    func handler() -> some ChannelHandler { Handler(self) }

    private func closed() {
        open -= 1
        guard open < limit else { return }
        let sockets = waiting.values
        waiting = [:]
        for socket in sockets { socket.read() }
    }

    private final class Handler: ChannelDuplexHandler {
        typealias InboundIn = any Channel
        typealias OutboundIn = Never

        private let shared: ConnectionLimit

        init(_ shared: ConnectionLimit) {
            self.shared = shared
        }

        func channelRead(context: ChannelHandlerContext, data: NIOAny) {
            shared.open += 1
            unwrapInboundIn(data).closeFuture.hop(to: context.eventLoop).assumeIsolated()
                .whenComplete { [shared] _ in shared.closed() }
            context.fireChannelRead(data)
        }

        func read(context: ChannelHandlerContext) {
            guard shared.open >= shared.limit else { return context.read() }
            shared.waiting[ObjectIdentifier(context.channel)] = context.channel
            shared.onReached(shared.limit)
        }
    }
}
