/// How far a snapshot's view may enlarge the database. Pages that are freed while the view is open
/// cannot be reused, so writes take the older free pages, and then extend the file.
package struct SnapshotAllowance: Sendable {
    package enum Verdict: Hashable, Sendable {
        case keepView
        /// Move the remaining pages to a file.
        case releaseView
        /// Clients' writes are about to fail, and they matter more than one snapshot.
        case abort
    }

    private let size: Int64
    private let quota: Int64
    private let growth: Int64
    private let maxPinned: Int64

    /// The sizes are those at which the view was opened.
    package init(size: Int64, inUse: Int64, quota: Int64?) {
        self.size = size
        self.quota = quota ?? .max
        // Measured from the live data, so that each snapshot does not add to the last one's growth.
        let limit = inUse + max(inUse / 32, 1 << 20)
        growth = max(0, min(limit - size, (self.quota - size) / 2))
        // The other half of the free pages is for the writes during the move to a file.
        maxPinned = (size - inUse) / 2 + growth
    }

    /// - Parameter pinned: See `Backend.bytesPinned`.
    package func verdict(size now: Int64, pinned: Int64) -> Verdict {
        let left = quota - now
        if left > 0, left < min((quota - size) / 4, pinned) { return .abort }
        // Value files grow with or without a view.
        return min(now - size, pinned) > growth || pinned > maxPinned ? .releaseView : .keepView
    }
}
