import EtcdProto
import NIOCore
import Prometheus

/// The traffic between this member and one peer. Confined to the member's event loop.
final class PeerMetrics {
    /// Snapshot transfers in one direction.
    final class Transfers {
        fileprivate var inFlight = 0
        fileprivate var successes = 0
        fileprivate var failures = 0
        fileprivate var durations = Histogram(doublingFrom: 0.1, count: 10)

        /// Returns the function to call once with whether the transfer succeeded.
        func begin() -> (Bool) -> Void {
            inFlight += 1
            let start = NIODeadline.now()
            return { isSuccess in
                self.inFlight -= 1
                if isSuccess {
                    self.successes += 1
                    self.durations.observe(start.secondsAgo)
                } else {
                    self.failures += 1
                }
            }
        }
    }

    /// Sizes of Raft messages and snapshots, without framing.
    var bytesSent = 0
    var bytesReceived = 0
    /// Dropped messages, failed posts and failed connection attempts.
    var sendFailures = 0
    var isConnected = false
    var disconnections = 0
    var roundTrips = Histogram(doublingFrom: 0.0001, count: 16)
    let snapshotsSent = Transfers()
    let snapshotsReceived = Transfers()
}

extension PeerMetrics {
    static func export(_ byID: [MemberID: PeerMetrics], local: MemberID, to out: inout Exposition) {
        let peers = byID.sorted { $0.key < $1.key }
        func labeled(_ name: String, after first: Exposition.Labels = []) -> [Labeled] {
            peers.map { Labeled(labels: first + [(name, $0.key.description)], metrics: $0.value) }
        }
        let (targets, sources) = (labeled("To"), labeled("From"))
        let pairs = labeled("Remote", after: [("Local", local.description)])

        out.begin("etcd_network_active_peers", .gauge, "Whether a stream from the peer is open.")
        for peer in pairs { out.add(peer.metrics.isConnected ? 1 : 0, peer.labels) }
        out.begin("etcd_network_disconnected_peers_total", .counter, "Losses of the connection.")
        for peer in pairs { out.add(peer.metrics.disconnections, peer.labels) }
        out.begin("etcd_network_peer_sent_bytes_total", .counter, "Bytes sent to the peer.")
        for peer in targets { out.add(peer.metrics.bytesSent, peer.labels) }
        out.begin("etcd_network_peer_received_bytes_total", .counter, "Bytes from the peer.")
        for peer in sources { out.add(peer.metrics.bytesReceived, peer.labels) }
        out.begin("etcd_network_peer_sent_failures_total", .counter, "Failed sends to the peer.")
        for peer in targets { out.add(peer.metrics.sendFailures, peer.labels) }
        out.begin("etcd_network_peer_round_trip_time_seconds", .histogram, "Duration of probes.")
        for peer in targets { out.add(histogram: peer.metrics.roundTrips, peer.labels) }
        exportSnapshots("send", targets, to: &out) { $0.snapshotsSent }
        exportSnapshots("receive", sources, to: &out) { $0.snapshotsReceived }
    }

    private struct Labeled {
        let labels: Exposition.Labels
        let metrics: PeerMetrics
    }

    private static func exportSnapshots(
        _ direction: String,
        _ peers: [Labeled],
        to out: inout Exposition,
        _ transfers: (PeerMetrics) -> Transfers
    ) {
        let prefix = "etcd_network_snapshot_\(direction)"
        out.begin("\(prefix)_inflights_total", .gauge, "Snapshot transfers in progress.")
        for peer in peers { out.add(transfers(peer.metrics).inFlight, peer.labels) }
        out.begin("\(prefix)_success", .counter, "Completed snapshot transfers.")
        for peer in peers { out.add(transfers(peer.metrics).successes, peer.labels) }
        out.begin("\(prefix)_failures", .counter, "Failed snapshot transfers.")
        for peer in peers { out.add(transfers(peer.metrics).failures, peer.labels) }
        out.begin("\(prefix)_total_duration_seconds", .histogram, "Time of completed transfers.")
        for peer in peers { out.add(histogram: transfers(peer.metrics).durations, peer.labels) }
    }
}
