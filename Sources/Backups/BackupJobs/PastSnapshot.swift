package import Backup
package import ClusterAPI
package import Controller
import DiskIO
package import Machine
import StateFiles

/// A cluster's keyspace at a past point in time, for inspection.
package struct PastSnapshot {
    /// `latest`, a backup's name, a revision, a time, or `NAME+N`: N revisions after a backup.
    package struct Moment: Hashable, Sendable {
        package var wanted = ClusterSpec.Restore()
        /// The number of revisions after the named backup; nil for the backup itself.
        package private(set) var distance: Int64?

        package init(_ text: String) {
            self.init(backup: "latest")
            if let time = Timestamp(text) {
                wanted.time = time
            } else if let revision = Int64(text) {
                wanted.revision = revision
            } else {
                self = Moment(backup: text)
            }
        }

        /// - Parameter text: `latest`, a name, or `NAME+N`.
        package init(backup text: String) {
            wanted.backup = text
            let parts = text.split(separator: "+").map(String.init)
            guard parts.count == 2, let distance = Int64(parts[1]), distance >= 0 else { return }
            (wanted.backup, self.distance) = (parts[0], distance)
        }

        /// Returns the restore target, given the revision of the named backup.
        package func restore(from revision: Int64) throws(OperatorError) -> ClusterSpec.Restore {
            guard let distance else { return wanted }
            guard wanted.backup != "latest" else {
                throw OperatorError(
                    .notFound,
                    "latest+\(distance) does not exist: latest is the last revision backed up",
                    remedy: "specify a backup by name: NAME+\(distance)"
                )
            }
            var restore = wanted
            restore.revision = revision + min(distance, Int64.max - revision)
            return restore
        }

        var isLatest: Bool {
            wanted.backup == "latest" && wanted.time == nil && wanted.revision == nil
        }
    }

    package let backup: Backup
    /// The target in the delta log; nil if the backup alone is enough.
    package let target: LogTarget?
    private let contents: BackupSeries.Contents
    private let series: BackupSeries
    private let spec: ClusterSpec.Backup

    /// - Parameters:
    ///   - contents: The listing of the series.
    ///   - uid: Distinguishes clusters of the same name; nil if the cluster is unknown locally.
    ///   - known: The cluster's local state directory; nil if it is unknown locally.
    ///   - uploaded: `ClusterDirectory.lastUpload`, from before `contents` was listed.
    init(
        at moment: Moment,
        in contents: BackupSeries.Contents,
        _ series: BackupSeries,
        _ spec: ClusterSpec.Backup,
        uid: String?,
        _ known: ClusterDirectory?,
        uploaded: StoredChange?
    ) throws(OperatorError) {
        let name = moment.wanted.backup ?? ""
        try series.checkReadable(moment.wanted, in: contents, of: uid)
        let named = try series.backup(name, in: contents, of: uid)
        let wanted = try moment.restore(from: named.revision)
        target = try LogTarget(wanted, near: named, in: contents, series, spec, uploaded: uploaded)
        {
            known?.logTime(of: $0, in: contents)
        }
        backup = target?.base ?? named
        (self.contents, self.series, self.spec) = (contents, series, spec)
    }

    /// Lists the backup store and resolves `moment` against the listing.
    package init(
        at moment: Moment,
        of cluster: ClusterName,
        _ spec: ClusterSpec.Backup,
        uid: String?,
        _ known: ClusterDirectory?
    ) throws(OperatorError) {
        let series = try BackupSeries(of: cluster, spec, with: known)
        let uploaded = known?.lastUpload(to: spec)
        let contents = try storing { () throws(StoreError) in try series.contents() }
        try self.init(at: moment, in: contents, series, spec, uid: uid, known, uploaded: uploaded)
    }

    /// A name for use in messages.
    package var name: String {
        target.map { "revision \($0.revision)" } ?? "backup \(backup.name)"
    }

    /// Set if only one of two stores could be listed.
    package var outage: BackupSeries.Contents.Outage? { contents.outage }

    /// Fails if a gap in the delta log keeps `latest` from reaching the last saved revision.
    func checkForGap() throws(OperatorError) {
        guard let target, let gap = target.gap else { return }
        throw OperatorError(
            .damaged,
            "a restore of \(series.cluster) would stop at revision \(target.revision): \(gap)",
            at: series.place,
            remedy: "put the segments back, or take a full backup with `etcd-operator backup "
                + "create \(series.cluster.argument)`"
        )
    }

    /// Reads everything that a restore would need, and marks damaged objects in the store.
    package func verify(tell: (String) -> Void) throws(OperatorError) {
        let ring = try spec.keyRing()
        let pace = Pace()
        try storing { () throws(StoreError) in
            try series.verify(backup, in: contents, ring) { done in
                let text = pace.text("reading \(backup.name)", done, of: backup.object.size)
                if let text { tell(text) }
            }
        }
        // The target omits a damaged last segment, which has to be read to get marked.
        let segments = target?.gap == nil ? target?.deltas : contents.deltas(after: backup)
        for part in segments ?? [] {
            tell("reading delta log segments up to revision \(part.last)")
            _ = try storing { () throws(StoreError) in try series.fetch(part, ring) }
        }
        try checkForGap()
    }

    /// Writes the keyspace as a snapshot file that etcd's tools can read.
    ///
    /// - Parameters:
    ///   - path: Must not exist, and is removed on failure. The temporary directory `workPath` next
    ///     to it must not exist either.
    ///   - memberBinary: Nil selects the `etcd-member` next to this binary.
    package func write(
        to path: String,
        memberBinary: String? = nil,
        tell: (String) -> Void
    ) async throws(OperatorError) {
        let disk = host.disk
        let ring = try spec.keyRing()
        let work = PastSnapshot.workPath(of: path)
        let file = try onDisk { () throws(DiskError) in
            // Leftover files there would be applied as changes of this cluster.
            guard try disk.status(work) == nil else {
                throw DiskError(.alreadyExists, "create", work, reason: "it already exists")
            }
            let size = backup.snapshot.size
            try disk.checkRoom(for: size, to: "fetch \(backup.name) to", Path.parent(of: path))
            return try disk.open(path, .create)
        }
        do throws(OperatorError) {
            defer { file.close() }
            let pace = Pace()
            try storing { () throws(StoreError) in
                try series.fetch(backup, ring, to: file) { done in
                    let text = pace.text("reading \(backup.name)", done, of: backup.object.size)
                    if let text { tell(text) }
                }
            }
            try onDisk { () throws(DiskError) in try file.sync() }
            guard let target else { return }
            let tools = try host.snapshots(memberBinary)
            try await target.apply(to: path, series, spec, in: work, on: disk, tools) { tell($0) }
        } catch {
            // A partial file could be mistaken for a complete one.
            try? disk.remove(path)
            try? disk.removeAll(work)
            throw error
        }
    }

    package static func workPath(of path: String) -> String { path + ".work" }
}
