/// Divides the memory that a member may use between what can grow under load. The index of keys
/// comes first, and the rest is for copies in transit and the page cache.
package struct MemoryBudget: Equatable, Sendable {
    /// See `MemberConfiguration.Limits`. A write is held several times, so these two are small.
    package let pendingBytes: Int
    package let waitingBytes: Int
    /// Large responses that are being built, or are unread.
    package let responseBytes: Int
    /// Unread watch events.
    package let watchBytes: Int
    /// One response whose records are copied straight into it. It then runs alone.
    package let largestResponse: Int
    /// The records of one response or watch event that are held before they are encoded.
    package let heldBytes: Int
    /// Larger buffers go back to the system when they are freed, and are not kept for reuse.
    let largestKeptBuffer: Int

    /// The size of the index at which a member with this much memory is near a kill. The rest is
    /// for the program, the smallest budget, and a compaction.
    package static func indexLimit(within bytes: Int) -> Int {
        max(bytes - max(bytes / 4, 28 << 20), bytes / 4)
    }

    /// - Parameter share: The member's memory in bytes, less its index.
    package init(share: Int = .max) {
        pendingBytes = min(max(share / 16, 4 << 20), 64 << 20)
        waitingBytes = min(max(share / 16, 4 << 20), 256 << 20)
        responseBytes = min(max(share / 4, 16 << 20), 256 << 20)
        watchBytes = min(max(share / 8, 8 << 20), 256 << 20)
        largestResponse = min(max(share / 3 * 2, 16 << 20), 2 << 30)
        heldBytes = min(max(share / 4, 16 << 20), 1 << 30)
        largestKeptBuffer = min(max(share / 256, 256 << 10), 16 << 20)
    }
}
