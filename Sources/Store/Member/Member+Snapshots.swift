package import EtcdProto
import Keyspace
import Logging
package import Raft
import Storage

/// Snapshots for followers that are behind the compacted Raft log.
///
/// Sending: Raft requests a snapshot in `Turn.snapshots`. The shell sends the keyspace as of the
/// backend's last commit, which is never older than the start of the log, and reports the result
/// to `snapshotSent`.
///
/// Receiving: the shell makes the snapshot's keyspace durable beside the backend, then calls
/// `install`. If Raft accepts the snapshot, a marker goes into the WAL. Once the marker is durable,
/// `Turn.mustReopen` makes the shell reopen the member from disk, as it would after a crash.
extension Member {
    /// Whether a snapshot is ahead of the commit index. Checked before its data is received.
    package func isNews(_ message: Message) -> Bool {
        guard message.kind == .snapshot, let snapshot = message.snapshot else { return false }
        return snapshot.index > raftStatus.commit && message.term >= raftStatus.term
    }

    /// Offers Raft a snapshot whose keyspace is durable beside the backend. Returns false if the
    /// snapshot is not needed; the caller then discards that keyspace.
    package func install(_ message: Message) -> Bool {
        guard isNews(message), let snapshot = message.snapshot, !installation.hasStarted else {
            return false
        }
        step(message)
        // Raft ignores a snapshot whose last entry is already in its log.
        guard raft.restoring == snapshot.index else { return false }
        logger.info(
            "applying snapshot",
            metadata: ["from": "\(message.from)", "index": "\(snapshot.index)"]
        )
        installation.start()
        hasNewWork = true
        return true
    }

    /// Reports the result of a transfer that `Turn.snapshots` requested.
    package func snapshotSent(to id: MemberID, failed: Bool) {
        outgoingSnapshots.finish(to: id, applied: appliedIndex)
        if !failed { slowDisk.snapshotSentAt = now }
        raft.reportSnapshot(id.node, failed: failed)
        hasNewWork = true
    }

    /// Fails all pending requests before the member is reopened. Proposals may still be applied.
    package func abandon() {
        for waiter in waiters.takeAll() { fail(waiter, with: .timeout) }
        if let waiter = unfinishedCommand?.waiter { fail(waiter, with: .timeout) }
        for reader in reads.takeAll() { fail(reader, with: .leaderChanged) }
        leases.abandon()
    }

    func requestSnapshot(_ message: Message) {
        let id = message.to.member
        // A transfer from an earlier term may still be running. Raft retries on the next heartbeat.
        guard outgoingSnapshots.begin(to: id, covering: durableAppliedIndex) else {
            return raft.reportSnapshot(message.to, failed: true)
        }
        raft.raiseSnapshot(for: message.to, to: durableAppliedIndex)
        output.snapshots.append(message)
        logger.info(
            "sending database snapshot to member that is behind the compacted Raft log",
            metadata: ["member": "\(id)", "log begins at": "\(log.firstIndex)"]
        )
    }

    /// Replaces the Raft log with an accepted snapshot, and stages its marker for the WAL.
    func replaceLog(by snapshot: Snapshot) {
        do {
            try log.apply(snapshot)
        } catch {
            fatalError("cannot apply accepted snapshot at index \(snapshot.index): \(error)")
        }
        let marker = WAL.Marker(
            index: snapshot.index,
            term: snapshot.term,
            confState: snapshot.confState
        )
        let batch = logWrites.stage(marker)
        installation.markerStaged(inBatch: batch)
    }
}
