package import Backup
package import ClusterAPI
import Controller
import EtcdProto

/// A cluster's backups, and the spec that has their keys.
package struct KeyedSeries {
    package let series: BackupSeries
    package let spec: ClusterSpec.Backup

    init(_ series: BackupSeries, _ spec: ClusterSpec.Backup) {
        (self.series, self.spec) = (series, spec)
    }

    func delta(_ segment: DeltaObject) throws(OperatorError) -> Delta {
        let ring = try spec.keyRing()
        return try storing { () throws(StoreError) in try series.delta(segment, ring) }
    }
}

/// A full backup, and the listing in which it was found.
package struct ListedBackup {
    package let backup: Backup
    package let contents: BackupSeries.Contents
    package let store: KeyedSeries

    init(_ backup: Backup, in contents: BackupSeries.Contents, _ store: KeyedSeries) {
        (self.backup, self.contents, self.store) = (backup, contents, store)
    }

    /// Reads the backup, and marks it in the store if it is damaged.
    func verify(tell: (String) -> Void) throws(OperatorError) {
        let (ring, pace) = (try store.spec.keyRing(), ProgressLimiter())
        try storing { () throws(StoreError) in
            try store.series.verify(backup, in: contents, ring) { done in
                let text = pace.text("reading \(backup.name)", done, of: backup.object.size)
                if let text { tell(text) }
            }
        }
    }
}

/// Fetches segments in order, and marks a damaged one in its store.
struct SegmentReader {
    private let segments: [DeltaObject]
    private let series: BackupSeries
    private let ring: KeyRing
    private let pace = ProgressLimiter()

    init(_ segments: [DeltaObject], from store: KeyedSeries) throws(OperatorError) {
        self.segments = segments
        (series, ring) = (store.series.readingAhead(segments), try store.spec.keyRing())
    }

    /// - Parameter action: For the progress, such as `fetching`.
    func read(_ index: Int, _ action: String, tell: (String) -> Void) throws(OperatorError)
        -> [UInt8]
    {
        if let text = pace.text(action, at: index, of: segments) { tell(text) }
        return try storing { () throws(StoreError) in try series.fetch(segments[index], ring) }
    }
}
