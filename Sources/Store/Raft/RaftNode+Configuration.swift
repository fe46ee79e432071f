package enum ConfigurationError: Error, Hashable, Sendable {
    case noID
    /// The heartbeat interval must be positive and shorter than the election timeout.
    case ticks(election: Int, heartbeat: Int)
    case noInflightMessages
    /// A window in bytes must have room for one message of the largest size.
    case inflightBytes(Int, belowMessageSize: Int)
    case leaseWithoutCheckQuorum
    /// The log's snapshot does not describe a possible group.
    case confState(ConfChangeError)
}

extension RaftNode {
    /// Times are in ticks, sizes in bytes.
    package struct Configuration {
        package var id: NodeID
        /// The state recovered from disk: the group in `snapshot.confState`, the hard state and the
        /// entries.
        package var log: MemoryLog
        /// The state machine's applied index. Entries up to it are not handed out again.
        package var applied: LogIndex
        /// A follower campaigns after between one and two times this many ticks without a leader.
        package var electionTicks: Int
        package var heartbeatTicks: Int
        /// Storage work is emitted as messages to the local threads, whose responses go to `step`.
        package var asyncStorageWrites: Bool
        /// With asynchronous storage, committed entries are handed out before they are on this
        /// node's disk. The owner must not persist their effects beyond `stableIndex`.
        package var appliesUnstable = false
        /// A leader that forms a quorum with the follower that asks for a read index responds
        /// without a round of heartbeats.
        package var countsReadRequester = false
        /// Limits the entries of one append. A single entry may be larger.
        package var maxSizePerMessage: Int
        /// Limits the committed entries that are handed out and not yet applied.
        package var maxCommittedSizePerReady: Int
        /// Limits the unapplied payload in a leader's log. Proposals beyond it are dropped.
        package var maxUncommittedSize: Int
        /// Limits the in-flight appends to one follower.
        package var maxInflightMessages: Int
        package var maxInflightBytes: Int
        /// A leader that has not heard from a quorum for an election timeout steps down, and a
        /// follower that has heard from its leader in that time does not vote.
        package var checkQuorum: Bool
        /// Enables the PreVote phase, so that a node does not disrupt the group with a new term.
        package var preVote: Bool
        package var readOnly: ReadOnlyMode
        /// A follower drops proposals instead of passing them to its leader.
        package var disableProposalForwarding: Bool
        /// Lets every configuration change into the log; the proposer has checked it.
        package var disableConfChangeValidation: Bool
        /// A leader steps down when it applies its own removal or demotion.
        package var stepDownOnRemoval: Bool
        package var seed: UInt64

        package init(
            id: NodeID,
            log: MemoryLog,
            applied: LogIndex = .zero,
            electionTicks: Int = 10,
            heartbeatTicks: Int = 1,
            asyncStorageWrites: Bool = false,
            maxSizePerMessage: Int = 1 << 20,
            maxCommittedSizePerReady: Int? = nil,
            maxUncommittedSize: Int = .max,
            maxInflightMessages: Int = 512,
            maxInflightBytes: Int = .max,
            checkQuorum: Bool = false,
            preVote: Bool = false,
            readOnly: ReadOnlyMode = .safe,
            disableProposalForwarding: Bool = false,
            disableConfChangeValidation: Bool = false,
            stepDownOnRemoval: Bool = false,
            seed: UInt64
        ) {
            self.id = id
            self.log = log
            self.applied = applied
            self.electionTicks = electionTicks
            self.heartbeatTicks = heartbeatTicks
            self.asyncStorageWrites = asyncStorageWrites
            self.maxSizePerMessage = maxSizePerMessage
            self.maxCommittedSizePerReady = maxCommittedSizePerReady ?? maxSizePerMessage
            self.maxUncommittedSize = maxUncommittedSize
            self.maxInflightMessages = maxInflightMessages
            self.maxInflightBytes = maxInflightBytes
            self.checkQuorum = checkQuorum
            self.preVote = preVote
            self.readOnly = readOnly
            self.disableProposalForwarding = disableProposalForwarding
            self.disableConfChangeValidation = disableConfChangeValidation
            self.stepDownOnRemoval = stepDownOnRemoval
            self.seed = seed
        }

        /// The configuration that `etcd-member` runs. Tests and simulators start from it too. The
        /// initializer's defaults are the plain protocol, which etcd's conversation scripts expect.
        package static func production(
            id: NodeID,
            log: MemoryLog,
            applied: LogIndex,
            seed: UInt64
        ) -> Configuration {
            var configuration = Configuration(
                id: id,
                log: log,
                applied: applied,
                asyncStorageWrites: true,
                maxSizePerMessage: 512 << 10,
                maxCommittedSizePerReady: 4 << 20,
                // A follower whose sync is late acknowledges nothing, and serves from this window.
                maxInflightMessages: 4096,
                maxInflightBytes: 128 << 20,
                checkQuorum: true,
                preVote: true,
                seed: seed
            )
            configuration.appliesUnstable = true
            configuration.countsReadRequester = true
            return configuration
        }

        func check() throws(ConfigurationError) {
            if id == .none || id >= .localApplyThread { throw .noID }
            if heartbeatTicks <= 0 || electionTicks <= heartbeatTicks {
                throw .ticks(election: electionTicks, heartbeat: heartbeatTicks)
            }
            if maxInflightMessages <= 0 { throw .noInflightMessages }
            if maxInflightBytes < max(1, maxSizePerMessage) {
                throw .inflightBytes(maxInflightBytes, belowMessageSize: maxSizePerMessage)
            }
            if readOnly == .leaseBased && !checkQuorum { throw .leaseWithoutCheckQuorum }
        }
    }
}
