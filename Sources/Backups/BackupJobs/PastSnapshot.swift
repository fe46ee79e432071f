package import Backup
package import ClusterAPI
package import Controller
import DiskIO
package import Machine
import StateFiles

/// A cluster's keyspace as it was at some moment, for whoever wants to look into it.
package struct PastSnapshot {
    /// `latest`, a backup's name, a revision, a time, or `NAME+N`: N revisions after a backup.
    package struct Moment: Hashable, Sendable {
        package var wanted = ClusterSpec.Restore()
        /// How many revisions after the backup that is named; nil: the backup itself.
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

        /// What is wanted, once it is known which revision the backup has that is named.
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
    /// Nil where that is all that is asked for.
    package let target: LogTarget?
    private let contents: BackupSeries.Contents
    private let series: BackupSeries
    private let spec: ClusterSpec.Backup

    /// - Parameters:
    ///   - contents: What the series has.
    ///   - uid: Tells the cluster from others of its name; nil where nothing is known of it here.
    ///   - known: What is kept of it here, likewise.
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

    /// The same, with a look at the store.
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

    /// For people.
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

    /// Writes it as the snapshot file that etcd's own programs read.
    ///
    /// - Parameters:
    ///   - path: A file that does not exist. After a failure there is none. Beside it is `workPath`
    ///     for as long as it takes, which must not exist either.
    ///   - memberBinary: Nil: `etcd-member` beside this program.
    package func write(
        to path: String,
        memberBinary: String? = nil,
        tell: (String) -> Void
    ) async throws(OperatorError) {
        let disk = host.disk
        let ring = try spec.keyRing()
        let work = PastSnapshot.workPath(of: path)
        let file = try onDisk { () throws(DiskError) in
            // What somebody has left there would count as changes of this cluster.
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
            // Half of it would look like all.
            try? disk.remove(path)
            try? disk.removeAll(work)
            throw error
        }
    }

    package static func workPath(of path: String) -> String { path + ".work" }
}
