/// A compaction in progress. It removes revisions from the index in key order, and then deletes
/// their rows in revision order. Rows are stored in that order, so each page is rewritten about
/// once, and a crash never leaves a put without its later tombstone.
///
/// Reads below its revision fail as soon as it is applied; the slices only free space, so each
/// member runs them at its own pace. After an interruption, `scheduledCompactRev` restarts the
/// compaction on the next start.
struct Compaction {
    let revision: Int64
    /// The batch that holds `scheduledCompactRev`, or 0 if that is already durable. Nothing is
    /// deleted until the batch is committed.
    let scheduledIn: UInt64
    /// The key to resume from; nil once the index is done.
    var next: [UInt8]? = []
    var obsolete = SortedRows()
}

package enum CompactionProgress: Hashable, Sendable {
    /// There is nothing to compact.
    case idle
    /// Pending writes (`scheduledCompactRev`, or too many deletions) must be committed first. Seal
    /// a batch and report its commit.
    case waiting
    case working
    /// Everything of this revision is deleted, once the open batch is committed.
    case finished(Int64)
}

extension Keyspace {
    /// Compaction pauses at this many deletions in the open batch. It produces them faster than a
    /// disk can commit them, and pending writes throttle client puts.
    private static let mostOpenDeletions = 10_000

    /// Runs one bounded step of the scheduled compaction. The owner calls it when idle.
    package func compactStep() -> CompactionProgress {
        guard let scheduledIn = compaction?.scheduledIn else { return .idle }
        // Taking the value avoids a copy of the rows.
        guard hashesDue.isEmpty, pending.committedNumber >= scheduledIn,
            pending.open.deletions.count < Keyspace.mostOpenDeletions, var work = compaction.take()
        else { return .waiting }
        counters.compactionSlices += 1
        if let start = work.next {
            work.next = index.compact(
                at: work.revision,
                from: start,
                limit: compactionBatchLimit,
                into: &work.obsolete
            )
        }
        if work.next == nil {
            let rows = work.obsolete.takeFirst(compactionBatchLimit)
            if let newest = rows.last?.revision, newest.main > work.revision {
                fatalError("compaction at \(work.revision) would delete revision \(newest)")
            }
            pending.delete(rows)
            counters.compactedRevisions += rows.count
        }
        guard work.next == nil, work.obsolete.count == 0 else {
            compaction = work
            return .working
        }
        finishedCompactRevision = work.revision
        write(.meta, MetaKey.finishedCompaction, RecordKey(Revision(main: work.revision)).bytes)
        return .finished(work.revision)
    }

    /// Schedules a compaction, absorbing any that is still in progress.
    func schedule(compactionAt revision: Int64) throws(EtcdError) {
        guard revision > compactRevision else { throw .compacted }
        guard revision <= self.revision else { throw .futureRev }
        if hashesCompactions { hashesDue.append((revision, compactRevision)) }
        compactRevision = revision
        write(.meta, MetaKey.scheduledCompaction, RecordKey(Revision(main: revision)).bytes)
        var work = Compaction(revision: revision, scheduledIn: pending.open.number)
        if let unfinished = compaction { work.obsolete = unfinished.obsolete }
        compaction = work
    }
}
