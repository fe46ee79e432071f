import Backup
import BackupJobs
import ClusterAPI
import ClusterModel

/// The records of one name in one store. Times are reduced to what the rules compare, so that
/// histories with the same outcome have equal values.
struct ModelStore: Hashable {
    struct Saved: Hashable {
        let record: Hashed<TimelineOrigin>
        var revision: Int64
        /// By the cluster's own clock.
        var lastSign: Int64

        init(_ origin: TimelineOrigin, lastSign: Int64 = 1) {
            (record, revision, self.lastSign) = (Hashed(origin), origin.firstRevision, lastSign)
        }

        var origin: TimelineOrigin { record.value }
    }

    struct Marker: Hashable {
        let promotion: Promotion
        var isDeleted = false
        var hasLifeAfterDeletion = false
    }

    /// Each cluster's timelines, by `Letter`.
    var clusters: [[Saved]] = Letter.allCases.map { _ in [] }
    var deleted: Letters = []
    private var takeovers: [Hashed<Takeover>] = []
    var markers: [Marker] = []

    subscript(cluster: Letter) -> [Saved] {
        get { clusters[cluster.rawValue] }
        set { clusters[cluster.rawValue] = newValue }
    }

    mutating func add(_ takeover: Hashed<Takeover>?) {
        if let takeover { takeovers.append(takeover) }
    }

    /// Whether the store has another cluster or a marker, unless this cluster took over last.
    func hasRival(since cluster: Letter) -> Bool {
        takeovers.last?.value.timeline.uid != cluster.uid
            && clusters.count { !$0.isEmpty } + markers.count > 1
    }

    /// A backup or a heartbeat.
    ///
    /// - Parameter isNews: A record may have this cluster's last sign.
    mutating func addSign(of cluster: Letter, isNews: Bool) {
        if isNews { self[cluster][self[cluster].count - 1].lastSign += 1 }
        for index in markers.indices where markers[index].isDeleted {
            markers[index].hasLifeAfterDeletion = true
        }
    }

    private static let backup = Backup(
        name: "full",
        of: ClusterName(name: "orders"),
        uid: "a",
        incarnation: 1,
        clusterID: "c1",
        time: Founding.time,
        cause: .scheduled,
        revision: 1,
        compactRevision: 1,
        hash: 1,
        member: "orders-0",
        etcdVersion: "3.6.0",
        snapshot: .init(size: 0, sha256: ""),
        object: .init(size: 0, sha256: ""),
        resource: nil
    )

    /// The listing of this store.
    func contents() -> BackupSeries.Contents {
        var (contents, times) = (BackupSeries.Contents(), StoreTimes())
        for (index, timelines) in clusters.enumerated() {
            for saved in timelines {
                let id = saved.origin.timeline
                var backup = Self.backup
                (backup.uid, backup.incarnation) = (id.uid, id.incarnation)
                (backup.revision, backup.time) = (
                    saved.revision, Timestamp(seconds: saved.lastSign)
                )
                contents.backups.append(backup)
                contents.origins[id] = saved.origin
                times.began[id.uid] = Timestamp(seconds: Int64(10 * index + 1))
            }
        }
        times.lastLife = Timestamp(seconds: 500)
        for marker in markers {
            let id = marker.promotion.timeline
            let index = Letter(uid: id.uid)?.rawValue ?? 0
            times.promoted[id] = Timestamp(seconds: Int64(10 * index))
            contents.notes.promotions.insert(marker.promotion)
            guard marker.isDeleted else { continue }
            times.deleted[id] = Timestamp(seconds: marker.hasLifeAfterDeletion ? 400 : 600)
        }
        contents.notes.times = [times]
        for takeover in takeovers { contents.notes.takeovers.insert(takeover.value) }
        for letter in deleted.all { contents.notes.deleted.insert(letter.uid) }
        return contents
    }

    func contents(readBy cluster: Letter) -> BackupSeries.Contents {
        var contents = contents()
        contents.current = self[cluster].last?.origin.timeline
        return contents
    }

    /// What a standby of this cluster has after its last fetch, for which it may move to another.
    func finalSync(following source: Letter) -> (StandbyPoint, InheritedMetadata?) {
        let (listed, now) = (contents(), Timestamp(seconds: 0))
        func plan(from base: Backup) -> (StandbyPoint, InheritedMetadata?) {
            var order = StandbyFetchRequest(staged: StandbyPoint(base), stagedAt: now, asked: now)
            order.isFinal = true
            let course = StandbySyncPlan(order, named: nil, in: listed, saved: 0, waits: .none)
            return course?.base.map(plan) ?? (StandbyPoint(base), course?.inheritance)
        }
        let own = listed.backups.filter { $0.uid == source.uid }
        guard let newest = own.max(by: { $0.incarnation < $1.incarnation }) else {
            fatalError("\(source) has no backup")
        }
        return plan(from: newest)
    }
}

/// A value whose hash is computed once.
final class Hashed<Value: Hashable>: Hashable {
    let value: Value
    private let digest: Int

    init(_ value: Value) { (self.value, digest) = (value, value.hashValue) }

    static func == (left: Hashed, right: Hashed) -> Bool { left.value == right.value }
    func hash(into hasher: inout Hasher) { hasher.combine(digest) }
}
