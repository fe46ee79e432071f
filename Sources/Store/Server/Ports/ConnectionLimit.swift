import EtcdProto
import GRPC
import Glibc
import NIOCore
import Synchronization
import TLS

/// Applies a `ConnectionTable` to listening sockets, so that clients can take neither the file
/// descriptors that the WAL and the peers need, nor the operator's way in.
///
/// Several sockets may share one limit, and their connections may be on any event loop.
final class ConnectionLimit: Sendable {
    private struct State {
        var table: ConnectionTable<ObjectIdentifier>
        var channels: [ObjectIdentifier: any Channel] = [:]
        /// The sockets that have asked to accept while there was no room.
        var waiting: [ObjectIdentifier: any Channel] = [:]
        var reportsUntil = NIODeadline.distantPast
    }

    /// File descriptors reserved for files and peers, as in etcd.
    private static let reserved = 150
    /// A member that hovers at its limit is reported without gaps.
    private static let reportTime = TimeAmount.seconds(30)

    private let state: Mutex<State>
    private let log: RejectionLog

    private init(_ limit: Int, reserve: Int, _ log: RejectionLog) {
        state = Mutex(State(table: ConnectionTable(limit: limit, reserve: reserve)))
        self.log = log
    }

    /// Raises the process's soft limit to its hard limit, as Go does for etcd, and divides it. The
    /// metrics port has its own share, so that probes get through a flood of clients.
    static func shares(_ log: RejectionLog) -> (clients: ConnectionLimit, metrics: ConnectionLimit)
    {
        let resource = __rlimit_resource_t(RLIMIT_NOFILE.rawValue)
        var files = rlimit(rlim_cur: 1024, rlim_max: 1024)
        if unsafe getrlimit(resource, &files) == 0 {
            var raised = rlimit(rlim_cur: files.rlim_max, rlim_max: files.rlim_max)
            if unsafe setrlimit(resource, &raised) == 0 { files = raised }
        }
        let total = Int(clamping: files.rlim_cur)
        let available = max(total / 4, total - reserved)
        let metrics = max(4, available / 32)
        let reserve = min(128, max(24, available / 8))
        return (
            ConnectionLimit(max(4, available - metrics - reserve), reserve: reserve, log),
            ConnectionLimit(metrics, reserve: 0, log)
        )
    }

    /// Nil unless the limit is reached, or has just been.
    var report: MemberReport? {
        state.withLock { state -> MemberReport? in
            guard state.table.isFull || NIODeadline.now() < state.reportsUntil,
                let busiest = state.table.busiest,
                // Most connections have closed, so the busiest address would be an innocent one.
                state.channels.count > state.table.limit / 2
            else { return nil }
            var report = MemberReport()
            report.limit = Int64(state.table.limit)
            report.address = busiest.address
            report.held = Int64(busiest.count)
            return report
        }
    }

    /// For the pipeline of a listening socket.
    func handler() -> some ChannelHandler { Acceptor(self) }

    /// Makes a connection beyond the limit claim the reserve. Call it after adding TLS, and before
    /// adding anything that responds.
    func screen(_ channel: any Channel) throws {
        let id = ObjectIdentifier(channel)
        if state.withLock({ $0.table.isAdmitted(id) }) { return }
        try channel.pipeline.syncOperations.addHandler(Screen(self))
    }

    private func opened(_ channel: any Channel) {
        let id = ObjectIdentifier(channel)
        let address: String = channel.remoteAddress?.unmapped.ipAddress ?? "localhost"
        let (isBeyond, evicted) = state.withLock { state -> (Bool, (any Channel)?) in
            let isBeyond = state.table.isFull
            if isBeyond { state.reportsUntil = NIODeadline.now() + Self.reportTime }
            state.channels[id] = channel
            guard let evicted = state.table.open(id, from: address) else { return (isBeyond, nil) }
            return (isBeyond, state.channels[evicted])
        }
        channel.closeFuture.whenComplete { _ in self.closed(id) }
        evicted?.close(promise: nil)
        if isBeyond { logLimit() }
    }

    private func closed(_ id: ObjectIdentifier) {
        let sockets = state.withLock { state -> [any Channel] in
            state.table.close(id)
            state.channels[id] = nil
            guard state.table.mayAccept else { return [] }
            let sockets = Array(state.waiting.values)
            state.waiting = [:]
            return sockets
        }
        for socket in sockets { socket.read() }
    }

    /// If not, the socket is asked to read again once there is room.
    private func mayAccept(_ socket: any Channel) -> Bool {
        let hasRoom = state.withLock { state -> Bool in
            if state.table.mayAccept { return true }
            state.waiting[ObjectIdentifier(socket)] = socket
            return false
        }
        if !hasRoom { logLimit() }
        return hasRoom
    }

    private func mayStay(_ channel: any Channel, claimsReserve: Bool) -> Bool {
        let id = ObjectIdentifier(channel)
        return state.withLock { $0.table.decide(id, claimsReserve: claimsReserve) }
    }

    private func logLimit() {
        let limit = state.withLock { $0.table.limit }
        log.reportLimit(limit) { self.report?.address ?? "" }
    }

    private final class Acceptor: ChannelDuplexHandler {
        typealias InboundIn = any Channel
        typealias OutboundIn = Never

        private let shared: ConnectionLimit

        init(_ shared: ConnectionLimit) {
            self.shared = shared
        }

        func channelRead(context: ChannelHandlerContext, data: NIOAny) {
            shared.opened(unwrapInboundIn(data))
            context.fireChannelRead(data)
        }

        func read(context: ChannelHandlerContext) {
            if shared.mayAccept(context.channel) { context.read() }
        }
    }

    /// Holds a connection's first bytes back until the table has decided on it. A gRPC client that
    /// is closed before the server's first frame has sent no call, and tries other members.
    private final class Screen: ChannelInboundHandler {
        typealias InboundIn = ByteBuffer
        typealias InboundOut = ByteBuffer

        private let shared: ConnectionLimit
        private var received = ByteBuffer()
        /// Nil until the table has decided.
        private var stays: Bool?

        init(_ shared: ConnectionLimit) {
            self.shared = shared
        }

        func channelRead(context: ChannelHandlerContext, data: NIOAny) {
            if let stays {
                if stays { context.fireChannelRead(data) }
                return
            }
            received.writeImmutableBuffer(unwrapInboundIn(data))
            guard let claims = ReserveClaim.isMade(in: received) else { return }
            stays = shared.mayStay(context.channel, claimsReserve: claims)
            guard stays == true else { return context.close(promise: nil) }
            context.fireChannelRead(wrapInboundOut(received))
        }
    }
}
