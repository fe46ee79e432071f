import Logging
package import Raft
package import Storage

/// The reads of old entries from the WAL. Each follower has at most one at a time.
struct LogReads {
    var running: Set<NodeID> = []
    var cursors: [NodeID: WALReader.Cursor] = [:]
}

/// Entries for followers that are behind the log in memory. Raft requests them in `Turn.logReads`.
/// The shell reads them off the loop, and reports the result to `finishLogRead`.
extension Member {
    func beginLogReads() {
        for request in raft.takeEntryRequests() {
            guard logReads.running.insert(request.peer).inserted else { continue }
            output.logReads.append(WALReader.Read(request, from: logReads.cursors[request.peer]))
        }
    }

    package func finishLogRead(_ read: WALReader.Read, _ result: Result<WALReader.Page, WALError>) {
        let peer = read.request.peer
        logReads.running.remove(peer)
        switch result {
        case .success(let page):
            logReads.cursors[peer] = page.cursor
            raft.supply(page.entries, for: peer)
        case .failure(let error):
            logReads.cursors[peer] = nil
            // A compaction during the read may have released its segment.
            guard read.request.first >= log.firstIndex else { return }
            logger.error(
                "failed to read entries from the WAL; sending a snapshot instead",
                metadata: ["member": "\(peer)", "why": "\(error)"]
            )
            logCompaction.raiseBarrier(to: durableAppliedIndex)
            compactLog()
        }
    }

    /// The entries that are in memory although the backend has their effects, for checkers.
    package var cachedEntries: [Entry] {
        let (first, end) = (log.firstInMemory, durableAppliedIndex + 1)
        guard first < end else { return [] }
        return (try? log.entries(from: first, to: end)) ?? []
    }
}
