import EtcdProto
import NIOCore
import Prometheus
import Raft

/// The connections to one peer. Messages that do not fit into a bounded queue are dropped and
/// reported, as Raft expects.
///
/// The peer opens two streams to this member. Appends use the msgApp stream if it is open;
/// everything else uses the message stream. Without a stream, each message is sent by POST.
final class PeerLink {
    let id: MemberID
    private(set) var addresses: PeerAddresses
    /// The peer is known only from its request headers, not yet from the membership. Messages to it
    /// are sent by POST.
    let isRemote: Bool
    private var writers: [StreamKind: StreamWriter] = [:]
    private(set) var readers: [StreamReader] = []
    private let poster: RaftPostSender
    private var wasConnected = false
    private let events: PeerEvents
    let metrics: PeerMetrics
    var snapshotBackoff = SnapshotBackoff()
    /// As of the peer's latest request.
    var acceptsStreamedSnapshots = false
    var acceptsRenewalBatches = false
    private var nextProbe = NIODeadline.distantPast

    init(
        id: MemberID,
        addresses: PeerAddresses,
        isRemote: Bool,
        context: PeerContext,
        events: PeerEvents,
        metrics: PeerMetrics
    ) {
        self.id = id
        self.addresses = addresses
        self.isRemote = isRemote
        self.events = events
        self.metrics = metrics
        poster = RaftPostSender(
            peer: id,
            addresses: addresses,
            context: context,
            metrics: metrics,
            events.unreachable
        )
        if !isRemote {
            readers = StreamKind.allCases.map {
                StreamReader(
                    $0,
                    peer: id,
                    addresses: addresses,
                    context: context,
                    onChange: { [weak self] in self?.connectionMayHaveChanged() },
                    onRefused: { [weak self] in self?.reportRefusal() }
                )
            }
        }
    }

    func start() {
        for reader in readers { reader.dial() }
    }

    func stop() {
        for reader in readers { reader.stop() }
        for kind in StreamKind.allCases { writers[kind]?.close() }
        writers = [:]
        poster.stop()
        metrics.isConnected = false
    }

    func send(_ message: Message) {
        let isSent: Bool
        let appends = message.kind == .append ? writers[.msgApp] : nil
        if let writer = appends ?? writers[.message] {
            isSent = writer.write(message)
            if isSent { metrics.bytesSent += message.encodedSize }
        } else {
            isSent = poster.post(message)
        }
        guard !isSent else { return }
        metrics.sendFailures += 1
        events.unreachable(id)
    }

    /// Sends what `send` has buffered, with one write per stream.
    func flush() {
        for kind in StreamKind.allCases { writers[kind]?.flush() }
    }

    /// Adds a stream that the peer has opened, replacing any older one of its kind.
    func attach(_ writer: StreamWriter) {
        writers[writer.kind]?.close()
        writers[writer.kind] = writer
        // The peer is up, so skip the backoff before the next dial.
        for reader in readers { reader.dialNow() }
    }

    func detach(_ writer: StreamWriter) {
        guard writers[writer.kind] === writer else { return }
        writers[writer.kind] = nil
        events.unreachable(id)
    }

    /// Keeps silent streams alive and closes those that are stuck.
    func beat() {
        for kind in StreamKind.allCases { writers[kind]?.beat() }
        for reader in readers { reader.checkSilence() }
    }

    /// Measures the round-trip time every few seconds, before etcd closes an idle connection.
    /// Failed probes are not recorded; the streams detect that the peer is gone.
    func probe(with client: PeerClient) {
        let start = NIODeadline.now()
        guard isConnected, start >= nextProbe, let url = addresses.current else { return }
        nextProbe = start + .seconds(3)
        let request = PeerRequest(path: "/raft/probing", keepsConnection: true)
        client.ask(request, at: url) { [metrics] result in
            if case .success = result { metrics.roundTrips.observe(start.secondsAgo) }
        }
    }

    private func reportRefusal() {
        events.refused(id, !writers.isEmpty)
    }

    private func connectionMayHaveChanged() {
        guard isConnected != wasConnected else { return }
        wasConnected = isConnected
        metrics.isConnected = isConnected
        if !isConnected { metrics.disconnections += 1 }
        events.connection(id, isConnected)
    }

    /// Whether at least one stream from the peer is open.
    var isConnected: Bool {
        readers.contains { $0.isOpen }
    }
}

struct PeerEvents {
    /// Messages to the peer were lost.
    let unreachable: (MemberID) -> Void
    /// Called with true when the first stream from the peer opens, and with false when the last
    /// closes.
    let connection: (MemberID, Bool) -> Void
    /// The peer's address has refused a connection.
    let refused: (MemberID, _ hasOpenStreams: Bool) -> Void
}
