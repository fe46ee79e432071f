package import Keyspace
package import Raft
package import Storage

/// The I/O that one turn of the member asks the shell to perform. The items are independent:
/// anything that depends on a disk write is emitted in a later turn.
package struct Turn {
    /// To be sent to peers now, in this order. Losing one is allowed.
    package var messages: [Message] = []
    /// Requests to send a snapshot. The shell sends the backend's rows with their own index, term
    /// and conf state, not those in the message, and reports the outcome to `Member.snapshotSent`.
    package var snapshots: [Message] = []
    /// To be handed to the log's thread; its number comes back through `Member.logged`. Batches
    /// must become durable in the order of their numbers.
    package var log: (number: UInt64, batch: LogBatch)?
    /// To be handed to the backend's thread; `batch.number` comes back through `Member.committed`.
    package var backend: WriteBatch?
    /// WAL segments entirely before this index are obsolete. The shell releases them once every
    /// earlier WAL batch is durable.
    package var releaseLogBefore: LogIndex?
    /// To be read from the WAL on another thread; the results go to `Member.finishLogRead`.
    package var logReads: [WALReader.Read] = []
    /// Applying waits for this to run on another thread; see `Member.finishPrefetch`.
    package var prefetch: Prefetch?
    /// The shell must measure the WAL's disk, and report to `Member.noteFreeSpace`.
    package var needsFreeSpace = false
    /// The key changes applied in this turn, one array per transaction, for watchers.
    package var changes: [[Change]] = []
    /// The changes that a large, partly applied entry has made since the last turn. They follow
    /// `changes`, which will repeat all of them once the entry is fully applied.
    package var earlyChanges: [Change] = []
    /// The lines of the write log for those `changes` that this member proposed.
    package var loggedWrites: [LoggedWrite] = []
    /// The members, their URLs or the removed IDs changed, so the transport must update its peers.
    package var membershipChanged = false
    /// The known leader changed, including to or from none.
    package var leaderChanged = false
    /// Requests sent to leaders of terms before this one should not wait for a response any longer.
    package var settledTerm: Term?
    /// This member's attributes were published for the first time since startup, so it can serve.
    package var becameReady = false
    /// The cluster has removed this member. It runs for about another second, then the process
    /// exits.
    package var removedSelf = false
    /// This member acknowledged entries up to this index but no longer has them: its files are an
    /// old copy, or the disk lost synced data. The process must exit without sending anything more.
    package var lostUpTo: LogIndex?
    /// A received snapshot is ready to install. After this turn's I/O, the member must be discarded
    /// and reopened from disk.
    package var mustReopen = false
    /// The turn ran out of budget. Take another soon, after polling the sockets and the clock.
    package var hasMore = false
}
