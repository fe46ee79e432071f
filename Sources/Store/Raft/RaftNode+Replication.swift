/// Peers are given by their position in the tracker.
extension RaftNode {
    /// Sends every peer its missing entries, or at least the commit index.
    mutating func broadcastAppend() {
        for peer in tracker.progress.indices where tracker.progress[peer].id != id {
            sendAppend(to: peer)
        }
    }

    /// Sends the next entries if flow control allows, and returns whether it sent a message. An
    /// empty append carries the commit index and continues a probe.
    @discardableResult
    mutating func sendAppend(to peer: Int, evenIfEmpty: Bool = true) -> Bool {
        if tracker.progress[peer].isPaused { return false }
        let previous = tracker.progress[peer].next - 1
        guard let previousTerm = log.term(at: previous) else { return sendSnapshot(to: peer) }

        // With a full window, send only an empty probe.
        var entries: [Entry] = []
        if tracker.progress[peer].state != .replicate || !tracker.progress[peer].inflights.isFull {
            guard
                let next = log.entries(from: previous + 1, maxSize: configuration.maxSizePerMessage)
            else { return askForEvicted(for: peer, after: previousTerm, evenIfEmpty: evenIfEmpty) }
            entries = next
        }
        if entries.isEmpty, !evenIfEmpty { return false }
        sendEntries(entries, after: previousTerm, to: peer)
        return true
    }

    /// Sends the entries that begin at the peer's `next`, whose predecessor has `previousTerm`.
    mutating func sendEntries(_ entries: [Entry], after previousTerm: Term, to peer: Int) {
        let previous = tracker.progress[peer].next - 1
        tracker.progress[peer].sentEntries(entries.count, bytes: entries.payloadSize)
        tracker.progress[peer].sentCommit(log.committed)
        send(
            Message(
                kind: .append,
                to: tracker.progress[peer].id,
                logTerm: previousTerm,
                index: previous,
                entries: entries,
                commit: log.committed
            )
        )
    }

    /// Sends a snapshot to a peer that needs compacted entries.
    private mutating func sendSnapshot(to peer: Int) -> Bool {
        // A snapshot is too much to send to a node that may be down.
        guard tracker.progress[peer].recentActive, let snapshot = log.snapshot else {
            return false
        }
        tracker.progress[peer].becomeSnapshot(at: snapshot.index)
        send(Message(kind: .snapshot, to: tracker.progress[peer].id, snapshot: snapshot))
        return true
    }

    /// The heartbeats also carry the mark of the newest pending read.
    mutating func broadcastHeartbeat() {
        broadcastHeartbeat(context: readOnly.newestMark)
    }

    mutating func broadcastHeartbeat(context: [UInt8]) {
        for peer in tracker.progress.indices where tracker.progress[peer].id != id {
            // Never commit past `match`: the peer may have different entries there.
            let commit = min(tracker.progress[peer].match, log.committed)
            tracker.progress[peer].sentCommit(commit)
            send(
                Message(
                    kind: .heartbeat,
                    to: tracker.progress[peer].id,
                    commit: commit,
                    context: context
                )
            )
        }
    }
}
