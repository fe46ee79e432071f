package import ClusterAPI
package import ClusterModel

/// The ports for the members' data. No method moves, writes or deletes data that a process uses
/// (safety rule 12, proven stopped), and each can be repeated after a crash.
package protocol Volumes: Sendable {
    var reader: any VolumeReader { get }
    var storage: any ClusterStorage { get }
    var memberData: any MemberData { get }
    var replacedData: any ReplacedData { get }
    var seedBuilder: any SeedBuilder { get }
}

/// Reads the members' data at rest. No method changes it.
package protocol VolumeReader: Sendable {
    /// What the member's volume holds (safety rule 5, proven loss).
    func state(of member: String, in record: ClusterRecord) async -> DirectoryState

    /// - Parameter isRunning: The runtime has a process for the member.
    func observe(
        _ member: ClusterRecord.Member,
        in record: ClusterRecord,
        isRunning: Bool
    ) async -> VolumeObservation

    /// Free space for the record, and on the other disks that members use or may use.
    func space(of record: ClusterRecord) async -> (own: DiskSpace?, others: [DiskSpace])

    /// Trash that has been kept long enough, oldest first. It may still be needed.
    func expiredTrash(of record: ClusterRecord) async -> [DiskSpace.Trash]

    /// Why seeds that are reserved or being built have no Pod or volume, by name.
    func seedAbsences(of record: ClusterRecord) async -> [String: UnavailableReason]

    /// What exists of a cluster that has no record.
    func leftovers() async -> Leftovers

    /// Where the WAL of a stopped member ends. Throws `.damaged` if the WAL is corrupt.
    func walEnd(of member: String) async throws(OperatorError) -> WALEnd

    /// Where the database of a stopped member ends.
    func databaseEnd(of member: String) async throws(OperatorError) -> DatabaseEnd
}

package struct VolumeObservation: Hashable, Sendable, Codable {
    package var state: DirectoryState
    /// See `MemberObservation.whereabouts`.
    package var whereabouts: Whereabouts?
    /// Why the data counts as in use although the runtime has no process for it.
    package var lockedBy: String?
    /// Why the disk of a stopped member takes no writes.
    package var diskFault: String?
    /// Known only before the cluster's first start.
    package var isOnNFS: Bool?
    /// The member runs and has a WAL, but its database file is gone.
    package var lacksDatabase = false
    /// The size of a running learner's data, in bytes.
    package var received: Int64?
    /// See `MemberObservation.incoming`.
    package var incoming: Int64?
    /// The bytes that the member's process has read, written or paged in.
    package var processedBytes: Int64?
    package var claim: PVCObservation?

    package init(state: DirectoryState) {
        self.state = state
    }
}

/// Traces of a cluster without a record. Any of them forbids a bootstrap (safety rule 11).
package struct Leftovers: Hashable, Sendable {
    package var descriptions: [String] = []
    /// See `Observation.leftoverRemedy`.
    package var remedy: Remedy?
    /// The record as the members' copies have it, if they agree.
    package var rebuilt: ClusterRecord?

    package init() {}
}

package protocol ClusterStorage: Sendable {
    /// Where the cluster's data is, for messages.
    var location: String { get }

    /// Upkeep of what the runtime keeps around the members, such as files or Pods, before each
    /// observation. It stops no serving voter, and deletes no member's data.
    func maintain(_ record: ClusterRecord) async

    /// See `Observation.serviceAbsence`. It is as of the last `maintain`.
    var serviceAbsence: String? { get }

    /// What the last `maintain` could not put in place, apart from the members themselves.
    var upkeepNotes: [Note] { get }

    /// See `Observation.successorRefusal`. It is as of the last `maintain`.
    var successorRefusal: UnavailableReason? { get }

    /// See `Observation.successorSuitsNoNode`. It is as of the last `maintain`.
    var successorSuitsNoNode: Bool { get }

    /// See `Observation.strandedMembers`. It is as of the last `maintain`.
    var strandedMembers: Set<String> { get }

    /// See `Observation.undersizedMembers`. It is as of the last `maintain`.
    var undersizedMembers: Set<String> { get }

    /// The uids of deleted clusters that had this one's name; nil if there are none. Throws if
    /// there is data of one that is not known to be deleted (safety rule 11).
    func predecessors(of cluster: EtcdCluster) async throws(OperatorError) -> [String]?

    /// Marks the storage as a new cluster's, before its record is saved.
    func initialize(uid: String) async throws(OperatorError)

    /// The disks that the spec names and that cannot take a new member now.
    func missingDisks(of spec: ClusterSpec) async -> [String]

    /// Updates the members' copies of the record, and returns the failures. They matter only if
    /// the record itself is lost.
    func updateCopies(of record: ClusterRecord) async -> [OperatorError]

    /// Moves the whole cluster to the trash, with its record, and returns its location there.
    func discard(_ record: ClusterRecord) async throws(OperatorError) -> String

    /// Deletes data from the trash. What cannot be deleted is left out of `space` for a while.
    func purge(_ trash: String) async throws(OperatorError)
}

/// Prepares, checks and marks one member's data.
package protocol MemberData: Sendable {
    /// Where a member's data is, for messages.
    func location(of member: String) -> String

    /// Creates the member's volume if necessary, and writes its identity and the record to it.
    func stamp(_ member: String, in record: ClusterRecord) async throws(OperatorError)

    /// Throws unless it is proven that no process uses the data, even one that the runtime cannot
    /// see.
    func checkUnused(_ member: String) async throws(OperatorError)

    /// Like `checkUnused`, but accepts data whose own disk has failed and cannot be locked.
    func checkMovable(_ member: String) async throws(OperatorError)

    /// The cluster version in an upstream etcd member's database; nil if it has none.
    func clusterVersion(in member: String) async throws(OperatorError) -> EtcdVersion?

    /// Marks an upstream etcd member as damaged, and throws, if its WAL has lost entries.
    func verifyWAL(
        of member: String,
        binary: String,
        in record: ClusterRecord
    ) async throws(OperatorError)

    /// Marks the data as corrupt, so that no later operator starts a member on it.
    func markDamaged(_ member: String, because reason: String) async throws(OperatorError)

    /// Moves a member's misplaced data from the path of `source` to the free path of `target`.
    ///
    /// - Returns: False if the data is not at `source` any more.
    func move(
        _ member: String,
        from source: String,
        to target: String,
        in record: ClusterRecord
    ) async throws(OperatorError) -> Bool

    /// - Returns: The data's location in the trash; nil if there was no data left.
    func moveToTrash(
        _ member: String,
        in record: ClusterRecord
    ) async throws(OperatorError) -> String?

    /// Hands a stopped member's changes after a revision to the backup jobs.
    func exportChanges(
        of member: String,
        after revision: Int64
    ) async throws(OperatorError) -> LastWrites.File
}

extension ClusterStorage {
    package var serviceAbsence: String? { nil }

    package var upkeepNotes: [Note] { [] }

    package var successorRefusal: UnavailableReason? { nil }
    package var successorSuitsNoNode: Bool { false }
    package var strandedMembers: Set<String> { [] }
    package var undersizedMembers: Set<String> { [] }
}
