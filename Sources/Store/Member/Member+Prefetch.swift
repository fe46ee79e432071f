package import Keyspace
import Raft

/// While the page cache is cold, an entry pauses before it reads the database. The shell runs
/// `Turn.prefetch` on another thread, and heartbeats and renewals go on meanwhile.
extension Member {
    private static let lookAheadEntries = 256
    private static let lookAheadBytes = 1 << 20

    /// Asks for what the unfinished command has paused for, if anything.
    func beginPrefetch(for command: Command) {
        let prefetch = keyspace.takePrefetch { [command.request] + upcomingRequests() }
        guard let prefetch else { return }
        output.prefetch = prefetch
        slowDisk.prefetchSince = now
    }

    /// - Parameter done: What `Prefetch.run` returned.
    package func finishPrefetch(_ done: Prefetch) {
        keyspace.notePrefetched(done)
        slowDisk.prefetchSince = nil
        hasNewWork = true
    }

    private func upcomingRequests() -> [LogRequest] {
        var requests: [LogRequest] = []
        var bytes = 0
        for entry in applyQueue.upcoming.prefix(Self.lookAheadEntries) where entry.kind == .normal {
            bytes += entry.data.count
            guard bytes <= Self.lookAheadBytes else { break }
            if case .request(let request) = EntryCommand(decoding: entry.data) {
                requests.append(request)
            }
        }
        return requests
    }
}
