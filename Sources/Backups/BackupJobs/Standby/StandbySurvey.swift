import Backup
import ClusterAPI
import Planning

/// What the last complete listing of a standby's source showed, stored as `restore/survey.json`.
///
/// A store may hold hundreds of thousands of segments. So between surveys, the next segment and
/// any new full backup are looked up by the prefixes of their names.
struct StandbySurvey: Codable {
    private static let interval = Duration.seconds(600)
    /// A promotion lists a store of this many segments in full, to miss nothing unusual.
    private static let smallStore = 3000

    var time: Timestamp
    /// The data that was continued; the survey says nothing about other data.
    var backup: String
    /// The names of the manifests and markers of this incarnation and the next.
    var fullBackups: [String]
    var segmentCount: Int
    /// The last revision that the log of this incarnation is known to have; nil if it is empty.
    var logEnd: Int64?
    /// Unencrypted segments are not trusted.
    var requiresEncryption: Bool
    var warning: String?

    /// The segments after the staged data; nil if it takes a new survey to tell.
    mutating func segments(
        for order: StandbyOrder,
        in series: BackupSeries
    ) throws(StoreError) -> [DeltaObject]? {
        let age = order.asked.since(time)
        guard let point = order.staged, point.backup == backup, age >= .zero, age < Self.interval,
            point.revision >= logEnd ?? 0 || warning != nil,
            !order.isFinal || segmentCount > Self.smallStore,
            try Self.fullBackups(after: point, in: series) == fullBackups
        else { return nil }
        if point.isDetached { return [] }
        var found: [DeltaObject] = []
        // The segment that follows a full backup may begin before that backup's revision.
        var starts: Set<Int64> = [point.revision + 1]
        if let logEnd, logEnd < point.revision { starts.insert(logEnd + 1) }
        var reached = point.revision
        while let first = starts.min(), found.count < 100 {
            starts.remove(first)
            let candidates = try series.segments(of: point.lineage, startingAt: first)
                .filter { [requiresEncryption] in $0.isSealed || !requiresEncryption }
            guard let next = candidates.max(by: { $0.last < $1.last }) else { continue }
            starts.insert(next.last + 1)
            logEnd = max(logEnd ?? 0, next.last)
            guard next.last > reached else { continue }
            found.append(next)
            reached = next.last
        }
        // With a backlog, one listing is faster.
        return starts.isEmpty ? found : nil
    }

    static func fullBackups(
        after point: StandbyPoint,
        in series: BackupSeries
    ) throws(StoreError) -> [String] {
        var names: [String] = []
        for lineage in [point.lineage, "\(point.uid)-\(point.incarnation + 1)"] {
            names += try series.objects(of: lineage, startingWith: "full-").map(\.name)
        }
        return names.filter { $0.hasSuffix(".json") || $0.hasSuffix(".damaged") }
    }
}

extension BackupSeries {
    fileprivate func objects(
        of lineage: String,
        startingWith prefix: String
    ) throws(StoreError) -> [StoredObject] {
        try store.list("\(cluster.namespace)/\(cluster.name)/\(lineage)", startingWith: prefix)
    }

    fileprivate func segments(
        of lineage: String,
        startingAt revision: Int64
    ) throws(StoreError) -> [DeltaObject] {
        let digits = String(repeating: "0", count: 19 - "\(revision)".count) + "\(revision)"
        return try objects(of: lineage, startingWith: "delta-\(digits)-")
            .compactMap { DeltaObject(name: $0.name, size: $0.size) }
    }
}
