package import ClusterAPI
import PlainText

/// One backup: its manifest, which is stored last. What has none is no backup (safety rule 27).
package struct Backup: Hashable, Sendable, Codable {
    /// Why it was taken.
    package enum Cause: String, Hashable, Sendable, Codable {
        case scheduled = "Scheduled"
        /// Somebody asked for it.
        case manual = "Manual"
        /// The present, before a restore puts something else in its place.
        case safety = "Safety"
    }

    static let format = 1
    package static let maxCounter = 1 << 50
    /// Bytes; no database is so large, and sums of such numbers stay numbers.
    private static let largest: Int64 = 1 << 50

    /// Grows when older programs would misread it.
    package var format = Backup.format
    /// `full-20261122-101500-1f2e3d4c`: when it was begun, and a random number. A label, as names
    /// of resources are.
    package var name: String
    package var namespace: String
    package var cluster: String
    /// Tells the cluster from others that had or will have its name.
    package var uid: String
    /// Counts the times the cluster was built anew: revisions of one are not those of another.
    package var incarnation: Int
    /// etcd's cluster id in lower-case hexadecimal.
    package var clusterID: String
    /// When it was begun.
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
    /// The last revision that it holds.
    package var revision: Int64
    /// Older revisions are gone; -1: none are.
    package var compactRevision: Int64
    /// `HashKV` at that revision, computed from the file.
    package var hash: UInt32
    /// The member that it was taken from.
    package var member: String
    /// Another member that had the same hash; nil where there was none to ask.
    package var confirmedBy: String?
    /// What that member announced.
    package var etcdVersion: String
    /// Of who wrote it (`Fence`).
    package var epoch: Int
    /// etcd's snapshot file, as `etcdctl snapshot save` writes it.
    package var snapshot: ObjectFile.Sum
    /// The same as it is stored.
    package var object: ObjectFile.Sum
    /// The key that it is sealed with; nil: it is not.
    package var keyID: String?
    /// Restores that the cluster had begun by then, by their ids; nil: none. A cluster whose own
    /// files are lost does not carry them out again.
    package var restores: [String]?
    /// The cluster's `metadata.generation` at that time.
    package var generation: Int64?
    /// The name of the `EtcdBackup` that asked for it.
    package var request: String?
    /// The cluster had gone back to an earlier state by itself: the log of changes is of another
    /// history, and does not bring this backup forward. Nil: it had not.
    package var isAstray: Bool?
    /// etcd's count of changes of users and roles, before the copy was begun; nil where nobody
    /// could tell.
    package var authRevision: UInt64?
    /// How its timeline began; nil for a safety backup, and where that is unknown.
    package var origin: TimelineOrigin?
    /// The users that the operator managed; nil if unknown.
    package var users: [String]?
    /// The number of leases; nil if unknown.
    package var leases: Int64?
    /// The cluster's declaration at that time; nil where only the rest is remembered.
    package var resource: FieldTree?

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
        snapshot: ObjectFile.Sum,
        object: ObjectFile.Sum,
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

    /// A name for a backup that begins now.
    ///
    /// - Parameter random: Keeps two of the same second apart.
    package static func name(at time: Timestamp, random: UInt32) -> String {
        let moment = Timestamp(seconds: time.seconds).description.filter {
            $0.isNumber || $0 == "T"
        }
        return "full-\(moment.replacing("T", with: "-"))-\(paddedHexadecimal(random))"
    }

    /// One life of the cluster; nothing of another is ever written into its folder.
    package var lineage: String { "\(uid)-\(incarnation)" }

    var folder: String { "\(namespace)/\(cluster)/\(lineage)" }
    var manifestName: String { "\(folder)/\(name).json" }
    var tombstoneName: String { "\(folder)/\(name).deleted" }
    /// Of an object that says that the backup's data was read and is damaged.
    var damageName: String { "\(folder)/\(name).damaged" }
    var objectName: String { "\(folder)/\(name).db.zst\(keyID == nil ? "" : ".sealed")" }

    /// What goes with every seal of the object.
    var context: String { "\(folder)/\(name)" }

    /// Nil for a manifest that nobody of ours wrote for this place: its parts lead to others.
    func isAt(_ manifestName: String) -> Bool {
        let parts = [namespace, cluster, uid, name]
        return format >= 1 && parts.allSatisfy { !$0.isEmpty && !$0.contains("/") && $0 != ".." }
            && self.manifestName == manifestName
            && (0...DeltaObject.mostRevisions).contains(revision)
            && (0...Backup.maxCounter).contains(counter ?? 0)
            && origin?.isPlausible != false
            && [snapshot.size, object.size].allSatisfy((0...Backup.largest).contains)
    }
}
