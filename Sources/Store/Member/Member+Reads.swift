package import Keyspace
import Raft

extension Member {
    /// Calls back once a read of the local state is linearizable, or with an error on timeout.
    package func read(
        timeoutTicks: Int? = nil,
        _ reply: @escaping (EtcdError?) -> Void
    ) {
        let timeout = max(1, timeoutTicks ?? configuration.requestTimeoutTicks)
        reads.add(ReadRounds.Reader(deadline: now + timeout, reply: reply))
        hasNewWork = true
    }

    /// Like `read`, but does not wait for the committed entries to be applied.
    func askQuorum(_ reply: @escaping (EtcdError?) -> Void) {
        let deadline = now + configuration.requestTimeoutTicks
        reads.add(ReadRounds.Reader(deadline: deadline, needsState: false, reply: reply))
        hasNewWork = true
    }

    /// Starts a ReadIndex round for all waiting readers, unless one is in progress.
    func beginReadRound() {
        guard reads.isDue, canAskForReadIndex else { return }
        let context = requestIDs.next().bigEndianBytes
        reads.begin(context: context, at: now)
        raft.readIndex(context: context)
    }

    /// Without a leader, Raft drops the request. A leader knows the commit index only once an entry
    /// of its own term is committed. With a single voter Raft would respond anyway, possibly with a
    /// stale commit index read from disk after a crash.
    private var canAskForReadIndex: Bool {
        let status = raftStatus
        if status.leader == .none { return false }
        guard status.role == .leader else { return true }
        return (try? log.term(at: status.commit)) == status.term
    }

    /// Resends the ReadIndex request after half a second, in case it or its response was lost.
    func repeatReadRound() {
        let timeout = configuration.ticks(milliseconds: 500)
        guard let context = reads.takeRetry(at: now, after: timeout) else { return }
        counters.slowReadIndexes += 1
        raft.readIndex(context: context)
    }

    /// Resends the ReadIndex request now that the new leader can respond.
    func repeatReadRoundForNewTerm() {
        if let context = reads.currentContext { raft.readIndex(context: context) }
    }

    func answerReads() {
        for reader in reads.takeReady(applied: appliedIndex) { reader.reply(nil) }
    }
}
