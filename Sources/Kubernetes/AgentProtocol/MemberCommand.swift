package import Adapters
package import ClusterModel
package import Controller
import FoundationEssentials

/// A command from the operator to an agent. Most cases are the methods of `Runtime` and `Volumes`
/// with the same names; their comments name the fields of `AgentCommandResult` that they set.
///
/// Agents outlive operator upgrades, and the names of cases and labels are JSON keys. So nothing is
/// renamed or removed while a release at the floor uses it, and new values are optional.
package indirect enum MemberCommand: Sendable, Codable {
    /// Sets `process`. The volume must have its marker file.
    case start(arguments: [String], state: InitialState)
    /// Sets `process` if a signal was sent. Also keeps the agent from restarting the member on its
    /// own.
    case stop(gracePeriod: Duration)
    /// Fails the readiness probe for this long, or until the next start. The member keeps serving.
    case leaveService(duration: Duration)
    case stamp(record: AgentRecord)
    case updateCopy(record: AgentRecord)
    case markDamaged(reason: String)
    case checkUnused
    /// Sets `state`.
    case state(record: AgentRecord)
    /// Sets `walEnd`.
    case walEnd
    /// Sets `databaseEnd`.
    case databaseEnd
    /// Writes `LastWrites.exportPath`, which can be read like a snapshot.
    case exportChanges(after: Int64)
    /// Sets `version`, if etcd's database has one.
    case clusterVersion
    case verifyWAL(record: AgentRecord)
    /// Sets `flag`.
    case checkSpaceToSalvage
    /// Sets `salvaged`. Refused if keys are lost, unless the operator reads
    /// `SourceSnapshot.dropped`.
    case salvage(readsDropped: Bool? = nil)
    /// Sets `chunk`, and with the last chunk `sha256`. `path` is `SourceSnapshot.snapshot`.
    case readSnapshot(path: String, offset: Int64)
    /// Stores a chunk for `buildSeed`. Offset 0 discards what was stored before.
    case writeSnapshot(chunk: SnapshotChunk, offset: Int64)
    /// Preferred to `readSnapshot` and `writeSnapshot`, which serve when its port is blocked.
    case transfer(order: TransferCommand)
    /// Restores what `writeSnapshot` stored, if it has this hash.
    case buildSeed(order: SeedOrder, snapshot: Recovery.SourceSnapshot, sha256: String)
    /// Sets `flag`, to false if it must be repeated. Refused for a member that `record` names.
    case clearSeed(record: AgentRecord)
    /// Sets `flag`, to false if it must be repeated.
    case clearRecoveryWork
    /// Refused unless the record's recovery retires the member.
    case retire(record: AgentRecord)
    /// Replaces all files in the directory that `AgentReport.certificates` names.
    case replaceCertificates(files: [CertificateFile])

    /// Sets `standby`, if there is data. With `fetched`, applies the received file, if it has this
    /// hash.
    case stageStandby(fetched: PreparedRestore?, sha256: String?, record: AgentRecord)
    /// Sets `leases` and `accounts`, if they are known.
    case promote(order: SeedOrder, promotion: StandbyPromotion)
    /// Makes the received file, if it has this hash, a copy of the standby's data.
    case installStandby(point: StandbyPoint, sha256: String, record: AgentRecord)

    // Only for 0.6.0; see MemberCommand+PreviousRelease.swift.

    case seed(
        member: ClusterRecord.Member,
        snapshot: Recovery.SourceSnapshot,
        sha256: String,
        token: String,
        record: ClusterRecord,
        rootUsers: SecretText?,
        cluster: [ClusterRecord.Member]?,
        users: SeedUsers?
    )
    case promoteStandby(
        point: StandbyPoint,
        record: ClusterRecord,
        rootUsers: SecretText?,
        users: SeedUsers?
    )

    /// The path by which a standby's first member offers its data for `installStandby`. That is an
    /// archive of the file's whole directory.
    package static let stagedFile = "standby/store/data.mdb"

    /// Orders commands across all operators that a cluster has had.
    package struct Serial: Hashable, Comparable, Sendable, Codable {
        package var epoch: UInt64
        package var sequence: UInt64
        /// The revision of the record that the command is based on. Not compared.
        package var revision: UInt64?

        package init(epoch: UInt64, sequence: UInt64) {
            self.epoch = epoch
            self.sequence = sequence
        }

        package static func < (left: Serial, right: Serial) -> Bool {
            (left.epoch, left.sequence) < (right.epoch, right.sequence)
        }
    }
}

/// How long nodes may still send new connections to a Pod that is terminating or no longer ready.
/// By default, kube-proxy updates its rules at most once a second.
package let serviceRoutingDelay = Duration.seconds(2)

package struct AgentCommandResult: Sendable, Codable {
    /// Describes the process that was started or signaled.
    package var process: String?
    package var flag: Bool?
    package var state: DirectoryState?
    package var walEnd: WALEnd?
    package var databaseEnd: DatabaseEnd?
    package var version: String?
    package var salvaged: Recovery.SourceSnapshot?
    package var chunk: SnapshotChunk?
    /// The hash of the whole snapshot, in lower-case hexadecimal.
    package var sha256: String?
    package var size: Int64?
    package var job: WorkReport.Job?
    package var standby: StandbyPoint?
    /// The number of leases that a promoted standby's data had.
    package var leases: Int64?
    /// The names of that data's accounts.
    package var accounts: [String]?

    package init() {}

    /// Returns a field that the command must set, or throws if it is missing.
    package func required<Value>(
        _ field: KeyPath<AgentCommandResult, Value?>
    ) throws(OperatorError) -> Value {
        guard let value = self[keyPath: field] else {
            throw OperatorError(.control, "the agent's response lacks the result of the order")
        }
        return value
    }
}

package struct SnapshotChunk: Sendable, Codable {
    package static let maxSize = 4 << 20

    /// Base64 in JSON.
    private let data: Data

    package init(_ bytes: [UInt8]) { data = Data(bytes) }

    package var count: Int { data.count }

    package var bytes: [UInt8] { Array(data) }
}
