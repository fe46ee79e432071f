/// The progress of installing a snapshot from the leader. A `Member` installs at most one, and is
/// then reopened from disk.
struct SnapshotInstallation {
    private enum Phase: Equatable {
        case idle
        case accepted
        case staged(batch: UInt64)
        case durable
    }

    private var phase = Phase.idle

    var hasStarted: Bool { phase != .idle }

    /// The snapshot's marker is durable in the WAL: the member must not apply any more entries.
    var isDurable: Bool { phase == .durable }

    /// Raft has accepted a snapshot.
    mutating func start() {
        phase = .accepted
    }

    mutating func markerStaged(inBatch batch: UInt64) {
        phase = .staged(batch: batch)
    }

    /// The WAL batches up to `number` are durable.
    mutating func logged(_ number: UInt64) {
        if case .staged(let batch) = phase, number >= batch { phase = .durable }
    }
}
