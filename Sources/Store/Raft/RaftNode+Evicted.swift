/// Asks a leader's owner to read entries that are only on disk, and to pass them to `supply`.
package struct EntryRequest: Hashable, Sendable {
    package let peer: NodeID
    package let first: LogIndex
    /// The terms of the entries from `first` on. They identify the entries among overwritten ones.
    package let terms: [TermRun]
    /// Reading may stop after this many bytes, but not before the first entry.
    package let maxSize: Int

    package init(peer: NodeID, first: LogIndex, terms: [TermRun], maxSize: Int) {
        self.peer = peer
        self.first = first
        self.terms = terms
        self.maxSize = maxSize
    }
}

/// Replication to a peer whose next entry has been evicted from the `MemoryLog`.
extension RaftNode {
    /// One read is as large as what a turn applies, so that a follower gains on the writers. No
    /// read starts while twice as much is in flight, which bounds the memory that they take.
    private static let readBytes = 4 << 20

    /// Stands in for `sendAppend`, and returns whether it sent a message.
    mutating func askForEvicted(for peer: Int, after previousTerm: Term, evenIfEmpty: Bool) -> Bool
    {
        let node = tracker.progress[peer].id
        if needsEvicted(peer), !peersAwaitingEntries.contains(node) {
            peersAwaitingEntries.append(node)
        }
        guard evenIfEmpty, !isAtStart(peer) else { return false }
        // This shows where the peer's log ends, or that the appends in flight were lost.
        sendEntries([], after: previousTerm, to: peer)
        if tracker.progress[peer].state == .probe { tracker.progress[peer].pause() }
        return true
    }

    /// An empty append cannot probe index 0: the response would look like one to an older term.
    private func isAtStart(_ peer: Int) -> Bool { tracker.progress[peer].next.rawValue == 1 }

    private func needsEvicted(_ peer: Int) -> Bool {
        let progress = tracker.progress[peer]
        return accepts(progress.next, peer) && progress.next < log.firstInMemory
            && progress.inflights.bytes < 2 * Self.readBytes
            && (progress.state == .replicate || isAtStart(peer))
    }

    /// Whether an append that begins at `index` may be sent now.
    private func accepts(_ index: LogIndex, _ peer: Int) -> Bool {
        let progress = tracker.progress[peer]
        return index == progress.next && index >= log.firstIndex && !progress.isPaused
            && !progress.inflights.isFull
    }

    /// Takes the reads that peers wait for. The owner may drop one while another for that peer
    /// runs, because `supply` asks again.
    package mutating func takeEntryRequests() -> [EntryRequest] {
        if peersAwaitingEntries.isEmpty { return [] }
        var requests: [EntryRequest] = []
        for node in peersAwaitingEntries {
            guard role == .leader, let peer = tracker.position(of: node), needsEvicted(peer) else {
                continue
            }
            let first = tracker.progress[peer].next
            let isProbe = tracker.progress[peer].state == .probe
            requests.append(
                EntryRequest(
                    peer: node,
                    first: first,
                    terms: log.evictedTerms(from: first),
                    maxSize: isProbe ? 0 : Self.readBytes
                )
            )
        }
        peersAwaitingEntries = []
        return requests
    }

    /// Sends the entries that were read for a peer, if it still needs them. They are committed, so
    /// it does not matter in which term they were requested.
    package mutating func supply(_ entries: [Entry], for node: NodeID) {
        guard role == .leader, let peer = tracker.position(of: node) else { return }
        var rest = entries[...]
        while let first = rest.first, accepts(first.index, peer),
            let previousTerm = log.term(at: first.index - 1)
        {
            let page = Array(rest.prefix(encodedWithin: configuration.maxSizePerMessage))
            rest = rest.dropFirst(page.count)
            sendEntries(page, after: previousTerm, to: peer)
        }
        while sendAppend(to: peer, evenIfEmpty: false) {}
    }
}
