package import ClusterAPI
package import ClusterModel
package import Controller

/// The operator's connection to the agent in a cluster's work Pod, whose name takes the place of
/// the member's. Errors are as for `AgentConnection`.
package protocol WorkConnection: Sendable {
    /// Sends the state that the jobs read, and returns a report on them. Fails after five seconds.
    ///
    /// - Parameters:
    ///   - status: Nil keeps the stored one.
    ///   - kept: The names of the requests whose backups do not expire; nil if unknown.
    ///   - credentials: Sent each time, since a new Pod has none.
    ///   - epoch: The record's epoch. A request is refused if the agent has seen a higher one.
    func observeWork(
        _ record: ClusterRecord,
        status: ClusterStatus?,
        requests: [EtcdBackup],
        keeping kept: [String]?,
        pause: LogPause?,
        credentials: JobCredentials,
        epoch: UInt64
    ) async throws(OperatorError) -> WorkReport

    /// - Parameter serial: Greater than that of every command sent to this agent before, with a
    ///   sequence above 0. For `startJob`, only the epoch is checked.
    func sendWork(
        _ order: WorkCommand,
        uid: String,
        serial: MemberCommand.Serial
    ) async throws(OperatorError) -> AgentCommandResult
}

/// A command from the operator to a work Pod's agent. Each is idempotent, and needs an earlier
/// `observeWork`. As for `MemberCommand`, nothing is renamed or removed.
package indirect enum WorkCommand: Sendable, Codable {
    /// Sets `job`, and returns at once. If the same job is running, returns its ID; if another of
    /// its kind is, fails with `.locked`.
    case startJob(job: BackgroundJob)
    case cancelFetch
    case dropFetchedSnapshot
    /// Sets `chunk`, and with the last chunk `sha256`. `path` is `PreparedRestore.snapshot`.
    case readSnapshot(path: String, offset: Int64)
    /// Stores a chunk for `keepSafetyBackup`. Offset 0 discards what was stored before.
    case writeSnapshot(chunk: SnapshotChunk, offset: Int64)
    case transfer(order: TransferCommand)
    /// Durably keeps what `writeSnapshot` stored, if it has this hash, for the next backup to
    /// upload. `record` is in the phase `retiring` of a restore.
    case keepSafetyBackup(record: ClusterRecord, sha256: String)
}

/// The contents of a work Pod's volume, and the state of its jobs.
package struct WorkReport: Sendable, Codable {
    package struct Job: Hashable, Sendable, Codable {
        /// Identifies the agent's process. Jobs do not outlive it.
        package var agent: String
        package var number: Int

        package init(agent: String, number: Int) {
            self.agent = agent
            self.number = number
        }
    }

    package struct JobResult: Sendable, Codable {
        package var job: Job
        /// Nil if the job succeeded.
        package var failure: OperatorError?

        package init(job: Job, failure: OperatorError?) {
            self.job = job
            self.failure = failure
        }
    }

    /// Identifies the agent's process.
    package var agent: String
    /// Nil if the record's spec names no store.
    package var backups: BackupObservation?
    package var lastBackup: String?
    package var pruneWarning: String?
    package var lastDrill: DrillObservation?
    package var prepared: PreparedRestore?
    /// The size of `prepared`'s snapshot.
    package var preparedBytes: Int64?
    package var fetchProgress: String?
    package var running: [Job] = []
    /// The last 32 jobs that exited. The other fields include what they recorded.
    package var results: [JobResult] = []
    /// The IDs of the restores whose safety backup is on this volume and not yet in a store.
    package var unstoredSafetyBackups: [String] = []
    /// Why no job can use the store, such as a missing key of a Secret.
    package var problem: String?

    package init(agent: String) {
        self.agent = agent
    }

    /// The last fetch or backup failed because this volume is too small.
    package var lacksSpace: Bool { prepared?.lacksSpace == true || backups?.lacksSpace == true }
}

extension AgentRequest {
    package static let observeWorkPath = "/v1/work/observe"
    package static let workOrderPath = "/v1/work/order"

    package struct ObserveWork: Sendable, Codable {
        package let recipient: Recipient
        package let record: ClusterRecord
        package let epoch: UInt64
        package var status: ClusterStatus?
        package var requests: [EtcdBackup] = []
        package var keptRequests: [String]?
        /// Nil keeps the stored one.
        package var pause: LogPause?
        /// Identifies the Kubernetes cluster.
        package var site: String?
        package var credentials: JobCredentials?

        package init(to recipient: Recipient, record: ClusterRecord, epoch: UInt64) {
            self.recipient = recipient
            self.record = record
            self.epoch = epoch
        }
    }

    package typealias ExecuteWork = Command<WorkCommand>
}
