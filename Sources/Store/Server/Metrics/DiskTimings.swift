import NIOCore
import Prometheus
import Synchronization

/// Durations of disk operations. The WAL and backend threads record them, and they outlast a
/// replica that a snapshot replaces.
final class DiskTimings: Sendable {
    final class Durations: Sendable {
        private let state: Mutex<Histogram>

        fileprivate init(doublingFrom first: Double, count: Int) {
            state = Mutex(Histogram(doublingFrom: first, count: count))
        }

        func observe(_ seconds: Double) { state.withLock { $0.observe(seconds) } }

        fileprivate var histogram: Histogram { state.withLock { $0 } }
    }

    let walSyncs = Durations(doublingFrom: 0.001, count: 14)
    let walWrites = Durations(doublingFrom: 0.001, count: 14)
    let commits = Durations(doublingFrom: 0.001, count: 14)
    let defragmentations = Durations(doublingFrom: 0.1, count: 13)
    let snapshots = Durations(doublingFrom: 0.01, count: 17)
    let storeHashes = Durations(doublingFrom: 0.01, count: 15)
    let revisionHashes = Durations(doublingFrom: 0.01, count: 15)
    let walBytes = Atomic<Int64>(0)

    func export(to out: inout Exposition) {
        out.histogram(
            "etcd_disk_wal_fsync_duration_seconds",
            walSyncs.histogram,
            "Time to write and sync a WAL batch."
        )
        out.histogram(
            "etcd_disk_wal_write_duration_seconds",
            walWrites.histogram,
            "Time to write a WAL batch, without its sync."
        )
        out.histogram(
            "etcd_disk_backend_commit_duration_seconds",
            commits.histogram,
            "Time to commit a batch to the backend."
        )
        out.histogram(
            "etcd_disk_backend_defrag_duration_seconds",
            defragmentations.histogram,
            "Time to write a defragmented copy of the backend."
        )
        out.histogram(
            "etcd_disk_backend_snapshot_duration_seconds",
            snapshots.histogram,
            "Time to send a snapshot to a client."
        )
        out.histogram(
            "etcd_mvcc_hash_duration_seconds",
            storeHashes.histogram,
            "Time to hash the backend."
        )
        out.histogram(
            "etcd_mvcc_hash_rev_duration_seconds",
            revisionHashes.histogram,
            "Time to hash the keys up to a revision."
        )
        out.gauge(
            "etcd_disk_wal_write_bytes_total",
            walBytes.load(ordering: .relaxed),
            "Bytes of records written to the WAL."
        )
    }
}

extension NIODeadline {
    var secondsAgo: Double {
        let elapsed: TimeAmount = NIODeadline.now() - self
        return Double(elapsed.nanoseconds) / 1e9
    }
}
