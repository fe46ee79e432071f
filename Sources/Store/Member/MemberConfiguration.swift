package import EtcdProto
import Keyspace

package struct MemberConfiguration: Sendable {
    package var name: String
    package var memberID: MemberID
    package var clusterID: ClusterID
    /// Where peers reach this member; published only at bootstrap, later changed by member update.
    package var peerURLs: [String]
    /// Where clients reach this member; published through the log after every start.
    package var clientURLs: [String]
    /// The version announced to peers; the leader takes the lowest of all members' versions.
    package var serverVersion = ServerVersion(major: 3, minor: 6, patch: 0)

    package var tickMilliseconds = 100
    package var electionTicks = 10
    package var heartbeatTicks = 1
    package var preVote = true
    /// Whether a member that has just started campaigns up to an election timeout sooner, once two
    /// others are connected: etcd's `--initial-election-tick-advance`.
    package var hastensFirstElection = true

    /// How many entries are applied between two compactions of the log.
    package var snapshotCount: UInt64 = 10_000
    /// How many entries a follower keeps for slower members, in case it is elected.
    package var catchUpEntries: UInt64 = 5_000
    /// How many bytes of entries a compaction leaves even if no follower needs them.
    package var catchUpBytes = 4 << 20
    /// How many bytes of entries a leader keeps for a follower that is further behind than
    /// `catchUpBytes`; beyond it the follower needs a snapshot.
    package var laggardBytes = 256 << 20
    /// Or this share of the database's size, if that is more: a snapshot would cost as much.
    package var laggardPercent = 100
    /// How many bytes of the entries that the backend has stay in memory. The WAL has the others.
    package var logMemoryBytes = 4 << 20

    package var maxRequestBytes = 1_572_864
    /// The backend size above which writes are refused; 0 means etcd's default of 2 GiB, negative
    /// means none.
    package var quotaBackendBytes: Int64 = 0
    /// Nil disables automatic compaction.
    package var autoCompaction: AutoCompaction.Policy?
    /// The number of keys and rows that one compaction step examines.
    package var compactionBatchLimit = 1_000
    /// Whether the shell makes a checksum at each compaction.
    package var hashesCompactions = false
    package var strictReconfigCheck = true
    package var maxLearners = 1

    /// Whether the leader periodically checkpoints the leases' remaining TTLs through the log.
    package var leaseCheckpoint = false
    package var leaseCheckpointSeconds: Int64 = 300
    /// Whether lease checkpoints are persisted even below cluster version 3.6.
    package var leaseCheckpointPersist = false
    /// A simple token expires after it has been unused for this long.
    package var simpleTokenSeconds = 300
    /// Writes to keys with one of these prefixes appear in `Turn.loggedWrites`.
    package var writeLogPrefixes: [[UInt8]] = []

    /// Backlog limits, beyond which clients wait or get `too many requests`.
    package var limits = Limits()

    /// Feeds the randomised election timeout; members of one cluster should differ.
    package var seed: UInt64
    /// Unix milliseconds at start, part of every request id.
    package var startMilliseconds: UInt64

    package init(
        name: String,
        memberID: MemberID,
        clusterID: ClusterID,
        peerURLs: [String],
        clientURLs: [String],
        seed: UInt64,
        startMilliseconds: UInt64
    ) {
        self.name = name
        self.memberID = memberID
        self.clusterID = clusterID
        self.peerURLs = peerURLs
        self.clientURLs = clientURLs
        self.seed = seed
        self.startMilliseconds = startMilliseconds
    }

    /// Limits on the member's backlog and on the work of one turn.
    package struct Limits: Sendable {
        /// Entries committed and not yet applied.
        package var unappliedEntries: UInt64 = 5_000
        /// Whether lease revocations are accepted up to twice as many: etcd's `PriorityRequest`.
        package var prioritizesRevocations = false
        /// Bytes of unapplied entries, and of writes that the WAL or the backend does not have yet.
        /// Further writes wait.
        package var pendingBytes = 64 << 20
        /// Bytes of the writes whose clients wait at this member. Further writes are refused.
        package var waitingBytes = 256 << 20
        /// From this `Keyspace.indexBytes` on, puts are refused. Entries are applied regardless.
        package var indexBytes = Int.max
        /// Entries applied in one turn of the loop.
        package var entriesPerTurn = 1_000
        /// Bytes of entries applied in one turn of the loop.
        package var bytesPerTurn = 4 << 20
        /// Keys that entries may compare, read or delete in one turn; one entry gets as many.
        package var keysPerTurn = 2_000
        /// The number of operations that triggers an early backend commit.
        package var operationsPerBatch = 10_000
    }

    /// etcd's request timeout: 5 s plus two election timeouts.
    package var requestTimeoutTicks: Int {
        ticks(milliseconds: 5_000) + 2 * electionTicks
    }

    var lessorRules: Lessor.Rules {
        Lessor.Rules(
            tickMilliseconds: tickMilliseconds,
            checkpointSeconds: leaseCheckpoint ? leaseCheckpointSeconds : nil
        )
    }

    /// A lease must outlive the election of a new leader.
    func leaseRules(in clusterVersion: ServerVersion?) -> LeaseSettings {
        let milliseconds = 3 * electionTicks / 2 * tickMilliseconds
        let isNew = clusterVersion.map { $0 >= ServerVersion(major: 3, minor: 6) } ?? false
        return LeaseSettings(
            minimumTTL: Int64((milliseconds + 999) / 1_000),
            persistsCheckpoints: leaseCheckpointPersist || isNew
        )
    }

    /// The number of ticks that last at least this long.
    package func ticks(milliseconds: Int) -> Int {
        max(1, (milliseconds + tickMilliseconds - 1) / tickMilliseconds)
    }
}
