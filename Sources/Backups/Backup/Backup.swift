package import ClusterAPI
import Encoding

/// A backup's manifest. It is stored last, and data without a manifest does not count as a backup
/// (safety rule 27). A brief manifest lacks each `Detail`.
package struct Backup: Hashable, Sendable, Codable {
    package enum Cause: String, Hashable, Sendable, Codable {
        case scheduled = "Scheduled"
        /// Requested by a user.
        case manual = "Manual"
        /// Preserves the current data before a restore replaces it.
        case safety = "Safety"
    }

    static let format = 1
    package static let maxCounter = 1 << 50
    /// The largest valid size in bytes: above any real database, and low enough that sums do not
    /// overflow.
    private static let largest: Int64 = 1 << 50

    /// Incremented when older releases would misread the manifest.
    package var format = Backup.format
    /// The start time and a random number, such as `full-20261122-101500-1f2e3d4c`. It is a valid
    /// DNS label, like a resource name.
    package var name: String
    package var namespace: String
    package var cluster: String
    /// Distinguishes the cluster from earlier or later clusters with the same name.
    package var uid: String
    /// The timeline number, which counts the cluster's rebuilds. Revisions of different timelines
    /// are unrelated.
    package var incarnation: Int
    /// etcd's cluster id in lower-case hexadecimal.
    package var clusterID: String
    /// When the backup started.
    package var time: Timestamp
    /// Orders the backups of a timeline: one above the highest that its writer knew. Nil if an
    /// earlier release took it.
    package var counter: Int?
    /// The last name among the timeline's backups without a counter, when this one was taken.
    package var follows: String?
    package var cause: Cause
    /// The operator took it outside the schedule, for example after a restore. This is not a
    /// `Cause`, because earlier releases treat a manifest with an unknown cause as damaged.
    package var isAutomatic: Bool?
    /// The operator took it only to shorten the replay of a long delta log. It expires with that
    /// log, and counts for no rule of the retention.
    package var isExtra: Bool?
    /// The last revision in the snapshot.
    package var revision: Int64
    /// Older revisions are compacted; -1 if none are.
    package var compactRevision: Int64
    /// `HashKV` at `revision`, computed from the file.
    package var hash: UInt32
    package var member: String
    /// Another member that had the same hash; nil if no other member was available.
    package var confirmedBy: String?
    /// The etcd version that `member` reported.
    package var etcdVersion: String
    /// The writer's fencing epoch (`Fence`).
    package var epoch: Int
    /// etcd's snapshot file, as `etcdctl snapshot save` writes it.
    package var snapshot: ObjectFile.FileDigest
    /// The snapshot file as stored, after compression and encryption.
    package var object: ObjectFile.FileDigest
    /// The ID of the encryption key; nil if the backup is not encrypted.
    package var keyID: String?
    /// The IDs of the restores that the cluster had started by then; nil if none. They keep a
    /// cluster that has lost its state files from repeating those restores.
    package var restores: [String]?
    /// The cluster's `metadata.generation` at that time.
    package var generation: Int64?
    /// The name of the `EtcdBackup` that asked for it.
    package var request: String?
    /// The last `EtcdBackup`s that were fulfilled before, by name; nil if there are none.
    @Detail package var requests: [String: FulfilledRequest]?
    /// True if the cluster had diverged from its delta log by reverting to an earlier state, so
    /// that the log cannot be replayed onto this backup. Nil otherwise.
    package var isAstray: Bool?
    /// etcd's auth revision before the snapshot started; nil if unknown.
    package var authRevision: UInt64?
    /// How its timeline began; nil for a safety backup, and where that is unknown.
    @Detail package var origin: TimelineOrigin?
    /// For an external etcd: rises whenever its data is replaced, and is the same for all operators
    /// that back it up. Nil if an earlier release took the backup.
    package var historyNumber: Int?
    /// The users that the operator managed; nil if unknown.
    @Detail package var users: [String]?
    /// The number of leases; nil if unknown.
    package var leases: Int64?
    /// The cluster resource at that time.
    @Detail package var resource: FieldTree?
    /// The cluster's defaults; nil if unknown.
    @Detail package var defaults: ClusterDefaults?

    package init(
        name: String,
        of cluster: ClusterName,
        uid: String,
        incarnation: Int,
        clusterID: String,
        time: Timestamp,
        cause: Cause,
        revision: Int64,
        compactRevision: Int64,
        hash: UInt32,
        member: String,
        confirmedBy: String? = nil,
        etcdVersion: String,
        epoch: Int = 1,
        snapshot: ObjectFile.FileDigest,
        object: ObjectFile.FileDigest,
        keyID: String? = nil,
        restores: [String]? = nil,
        generation: Int64? = nil,
        request: String? = nil,
        resource: FieldTree?
    ) {
        self.name = name
        namespace = cluster.namespace
        self.cluster = cluster.name
        self.uid = uid
        self.incarnation = incarnation
        self.clusterID = clusterID
        self.time = time
        self.cause = cause
        self.revision = revision
        self.compactRevision = compactRevision
        self.hash = hash
        self.member = member
        self.confirmedBy = confirmedBy
        self.etcdVersion = etcdVersion
        self.epoch = epoch
        self.snapshot = snapshot
        self.object = object
        self.keyID = keyID
        self.restores = restores
        self.generation = generation
        self.request = request
        self.resource = resource
    }

    /// - Parameter random: Distinguishes two backups from the same second.
    package static func name(at time: Timestamp, random: UInt32) -> String {
        let moment = Timestamp(seconds: time.seconds).description.filter {
            $0.isNumber || $0 == "T"
        }
        return "full-\(moment.replacing("T", with: "-"))-\(paddedHexadecimal(random))"
    }

    /// Identifies the timeline. Each timeline has a directory of its own.
    package var timelineName: String { "\(uid)-\(incarnation)" }

    var folder: String { "\(namespace)/\(cluster)/\(timelineName)" }
    var manifestName: String { "\(folder)/\(name).json" }
    var tombstoneName: String { "\(folder)/\(name).deleted" }
    var damageName: String { "\(folder)/\(name).damaged" }
    var objectName: String { "\(folder)/\(name).db.zst\(keyID == nil ? "" : ".sealed")" }

    /// The associated data for encrypting the object.
    var context: String { "\(folder)/\(name)" }

    /// Whether the manifest is valid and belongs under this name. The fields of a misplaced or
    /// forged manifest would point to other objects.
    func isAt(_ manifestName: String) -> Bool {
        let parts = [namespace, cluster, uid, name]
        return format >= 1 && parts.allSatisfy { !$0.isEmpty && !$0.contains("/") && $0 != ".." }
            && self.manifestName == manifestName
            && (0...DeltaObject.maxRevision).contains(revision)
            && (0...Backup.maxCounter).contains(counter ?? 0)
            && origin?.isPlausible != false
            && [snapshot.size, object.size].allSatisfy((0...Backup.largest).contains)
    }
}
