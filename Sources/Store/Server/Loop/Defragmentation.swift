import Keyspace
import Raft

/// The state of backend defragmentation: the waiting callers and the deferred commit.
struct Defragmentation {
    typealias Reply = (Result<Void, EtcdError>) -> Void

    /// The first caller's run is in progress. Each caller gets its own run, since they asked at
    /// different times.
    var callers: [Reply] = []
    /// Nothing may be committed between writing the copy and switching to it.
    var isCopying = false
    /// The batch whose commit is deferred until the copy is in place.
    private(set) var heldBatch: WriteBatch?

    /// Defers the batch and returns true if a copy is in progress.
    mutating func holds(_ batch: WriteBatch) -> Bool {
        guard isCopying else { return false }
        invariant(
            heldBatch == nil,
            "cannot defer backend batch \(batch.number): an earlier one is still deferred"
        )
        heldBatch = batch
        return true
    }

    mutating func takeHeldBatch() -> WriteBatch? { heldBatch.take() }
}
