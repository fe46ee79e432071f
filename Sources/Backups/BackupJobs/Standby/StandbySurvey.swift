package import Backup
import ClusterAPI
import Controller
package import Planning

/// What the last complete listing of a standby's source showed, stored as `restore/survey.json`.
///
/// A store may hold hundreds of thousands of segments. So between surveys, only the timelines, the
/// full backups and the segments after the standby's data are listed.
package struct StandbySurvey: Codable {
    /// Only a survey shows that a replaced cluster is still written, so a small store gets more.
    private static let interval = Duration.seconds(30)...Duration.seconds(600)

    var time: Timestamp
    /// That of the spec, which names the stores, the keys and perhaps the timeline.
    var generation: Int64
    /// How long the listing took.
    var milliseconds: Int64
    /// The data that was continued; the survey says nothing about other data.
    var backup: String
    var timeline: TimelineID
    /// What `landmarks(after:in:)` returned.
    var landmarks: [String]
    /// The last revision that the timeline's log is known to have; 0 if it is empty.
    var logEnd: Int64
    /// The same for each of two stores. The one that is behind may get a segment that begins before
    /// the other's end.
    var storeEnds: [Int64]?
    /// Unencrypted segments are not trusted.
    var requiresEncryption: Bool
    var warning: String?
    var notice: String?
    var isPartial: Bool
    /// Set if the store lists a whole log in order to return its end, as Azure does. Until then,
    /// only the next segment is looked up.
    var nextListing: Timestamp?

    /// Nil if it takes a new survey to tell. A promotion always makes one.
    package mutating func course(
        for order: StandbyOrder,
        in series: BackupSeries
    ) throws(StoreError) -> StandbyCourse? {
        let age = order.asked.since(time)
        let isUnsettled = warning != nil || isPartial
        let took = Duration.milliseconds(milliseconds)
        let pause = isUnsettled ? took * 10 : max(took * 100, Self.interval.lowerBound)
        let limit = min(pause, Self.interval.upperBound)
        guard let point = order.staged, point.backup == backup, point.timeline == timeline,
            age >= .zero, age < limit, !order.isFinal, point.revision >= logEnd || isUnsettled,
            try Self.landmarks(after: point, in: series) == landmarks
        else { return nil }
        var found = BackupSeries.Contents()
        var isListed = true
        if !point.isDetached { (found.deltas, isListed) = try later(than: point, order, series) }
        let last = found.deltas.map(\.last).max() ?? 0
        found.deltas.removeAll { [requiresEncryption] in requiresEncryption && !$0.isSealed }
        let segments = found.deltas(of: "\(timeline)", after: point.revision)
        // The survey says why the rest cannot be used.
        guard last <= segments.last?.last ?? point.revision || warning != nil else { return nil }
        logEnd = max(logEnd, last)
        return StandbyCourse(
            segments: segments,
            warning: warning,
            notice: notice,
            isPartial: isPartial || !isListed
        )
    }

    /// The segments that may have later revisions, and whether those are all.
    private mutating func later(
        than point: StandbyPoint,
        _ order: StandbyOrder,
        _ series: BackupSeries
    ) throws(StoreError) -> ([DeltaObject], Bool) {
        let isDue = nextListing.map { $0 <= order.asked } ?? true
        let folder = "\(series.folder)/\(timeline)"
        let began = host.clocks.monotonicNow()
        var found: [DeltaObject] = []
        var stores = WriteSet(series)
        try stores.write { copy, index throws(StoreError) in
            // The segment that follows a full backup may begin before that backup's revision.
            let end = storeEnds?.dropFirst(index).first ?? logEnd
            let next = DeltaObject.prefix(startingAt: min(end, point.revision) + 1)
            let objects =
                isDue
                ? try copy.store.list(folder, startingWith: "delta-", after: next)
                : try copy.store.list(folder, startingWith: next)
            let segments = objects.compactMap { DeltaObject(name: $0.name, size: $0.size) }
            if storeEnds?.indices.contains(index) == true {
                storeEnds?[index] = max(end, segments.map(\.last).max() ?? 0)
            }
            found += segments
        }
        let took = host.clocks.monotonicNow() - began
        if isDue {
            let pause = min(.seconds(120), took * 10)
            nextListing = took < .seconds(1) ? nil : order.asked.advanced(by: pause)
        }
        return (found, isDue)
    }

    /// The names whose change calls for a survey: origins, and the manifests and marks of this
    /// timeline and the next. An earlier release stores no origins.
    static func landmarks(after point: StandbyPoint, in series: BackupSeries) throws(StoreError)
        -> [String]
    {
        let next = TimelineID(uid: point.uid, incarnation: point.incarnation + 1)
        let objects = try series.objects { store throws(StoreError) in
            var found = try store.list(series.originsFolder)
            for timeline in [point.timeline, next] {
                found += try store.list("\(series.folder)/\(timeline)", startingWith: "full-")
                    .filter { $0.name.hasSuffix(".json") || $0.name.hasSuffix(".damaged") }
            }
            return found
        }
        return objects.map(\.name)
    }
}

extension BackupSeries {
    /// What each store lists, one after the other. Throws only if all fail.
    fileprivate func objects(
        _ list: (any ObjectStore) throws(StoreError) -> [StoredObject]
    ) throws(StoreError) -> [StoredObject] {
        var stores = WriteSet(self)
        var found: [StoredObject] = []
        try stores.write { copy, _ throws(StoreError) in found += try list(copy.store) }
        return found
    }
}
