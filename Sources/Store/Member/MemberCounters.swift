import Keyspace

/// Event counts for metrics.
package struct MemberCounters: Sendable {
    package internal(set) var leaderChanges = 0
    /// Pre-votes that did not wait for Raft's election timer.
    package internal(set) var earlyCampaigns = 0
    /// Proposals that timed out or were withdrawn.
    package internal(set) var failedProposals = 0
    /// Failed proposals that failed early because their leader was replaced.
    package internal(set) var strandedProposals = 0
    /// How often queued proposals were not forwarded because the leader seemed to be down.
    package internal(set) var proposalHolds = 0
    /// ReadIndex requests that were repeated because no response came in time.
    package internal(set) var slowReadIndexes = 0
    /// Linearizable reads that timed out or were interrupted by a snapshot.
    package internal(set) var failedReads = 0
    package internal(set) var slowDiskTransfers = 0
    /// How often `Member.isBehind` became true.
    package internal(set) var timesBehind = 0
    package internal(set) var leasesRenewed = 0
    package internal(set) var leasesExpired = 0
    /// Learners that this member promoted as leader.
    package internal(set) var promotions = 0
}

extension Member {
    /// Proposals of this member that are not applied yet.
    package var pendingProposals: Int { waiters.count }

    /// Continues the counts and timings of the member that this one replaces after a snapshot.
    package func inheritCounters(from former: Member) {
        counters = former.counters
        keyspace.counters = former.keyspace.counters
        applyObserver = former.applyObserver
        writeLog = former.writeLog
    }

    func fail(_ waiter: Waiters.Waiter, with error: EtcdError) {
        counters.failedProposals += 1
        waiter.reply(.failure(error))
    }

    func fail(_ reader: ReadRounds.Reader, with error: EtcdError) {
        counters.failedReads += 1
        reader.reply(error)
    }
}
