package import Backup
package import ClusterAPI
package import ClusterModel
package import Controller

extension BackupSeries {
    /// The timeline that `latest` refers to; nil if the store has none.
    ///
    /// - Parameters:
    ///   - uid: This cluster's timelines come first; nil if the cluster is unknown here.
    ///   - uploaded: `ClusterDirectory.lastUpload`.
    /// - Returns: The timeline, and a warning if another timeline has writes that it lacks.
    package func timeline(
        for wanted: ClusterSpec.Restore,
        in contents: Contents,
        of uid: String?,
        uploaded: StoredChange? = nil
    ) throws(OperatorError) -> (chosen: Timeline?, caveat: String?) {
        let all = contents.timelines
        if let name = wanted.timeline {
            guard let named = all.first(where: { "\($0.id)" == name && $0.isRestorable }) else {
                throw OperatorError(
                    .notFound,
                    "\(place) has no backup of timeline \(name)\(contents.outageNote)",
                    remedy: "see `\(cliName) backup list \(cluster.argument)`"
                )
            }
            return (named, nil)
        }
        let choice = TimelineChoice(uid.map { .cluster($0) } ?? .name, among: all)
        guard let newest = try timeline(of: choice) else { return (nil, nil) }
        let line = newest.line(among: all).filter(\.isRestorable)
        let holder = line.first { !$0.begins(after: wanted, uploaded) }
        let unsaved = all.last { (other: Timeline) -> Bool in
            guard other.isExternal, !other.isRestorable else { return false }
            return other.continues(newest) || other.began > newest.lastWrite
        }
        let caveat: String? = unsaved.map { "this precedes timeline \($0), which has no backup" }
        let outlived = newest.id.uid == uid ? nil : newest.outlivedSuccessors
        return (holder ?? line.last ?? newest, choice.problem ?? caveat ?? outlived)
    }

    /// Throws if only a user can choose.
    func timeline(of choice: TimelineChoice) throws(OperatorError) -> Timeline? {
        guard let conflict = choice.conflict else { return choice.timeline }
        var ways = choice.candidates.map { candidate -> String in
            let command = "run `\(cliName) restore \(cluster.argument) --to \(candidate.id)` or "
            return "to restore \(candidate.id), \(isReadForClone ? "" : command)name it in "
                + "spec.restore.from.timeline"
        }
        for promoted in choice.candidates.flatMap(\.successors) {
            ways.append(
                "to restore \(promoted.timeline), set spec.restore.from.cluster to "
                    + "\(promoted.cluster), and spec.backup.store to its store"
            )
        }
        throw OperatorError(.refused, conflict, at: place, remedy: ways.joined(separator: "; "))
    }

    /// The error for a timeline that has no backup, and whose initial data is not in the store.
    func noBackup(after origin: TimelineOrigin) -> OperatorError {
        OperatorError(
            .notFound,
            "timeline \(origin.timeline) of \(cluster) (\(origin.summary)) has no backup yet, and "
                + "\(place) lacks the data that it began with",
            remedy: "wait for its first backup; or, giving up its writes, repeat that restore with "
                + "a new ID or choose older data from "
                + "`\(cliName) backup list \(cluster.argument)`"
        )
    }
}

extension InheritedMetadata {
    /// For a cluster that gets the data of one timeline.
    ///
    /// - Parameter isNew: The cluster is being created, and so replaces all clusters in the store.
    package init(from timeline: TimelineID, in contents: BackupSeries.Contents, isNew: Bool = true)
    {
        // The manifests of damaged backups are intact.
        let all = contents.backups + contents.damaged
        let same = all.filter { $0.uid == timeline.uid && contents.deleted[$0.name] == nil }
        let timelines = contents.timelines
        let restores =
            same.flatMap { $0.restores ?? [] }
            + timelines.filter { $0.id.uid == timeline.uid }.flatMap(\.restores)
        self.init(
            uids: Set(all.map(\.uid)).sorted(),
            restores: Set(restores).sorted(),
            revision: (all.map(\.revision) + timelines.map(\.revision)).max() ?? 0
        )
        replaces = timelines.map(\.id).lastOfEach
        guard isNew else { return }
        replacedAt = contents.ends.inheriting(contents.origins[timeline]?.replacedAt)
        let last = all.filter { $0.uid == timeline.uid }.max { $0.time < $1.time }
        defaults = last?.continuedDefaults
    }
}

extension Backup {
    /// The defaults of a cluster that continues the backup's. Its clients can still connect, and
    /// its backups expire no sooner.
    var continuedDefaults: ClusterDefaults {
        var result: ClusterDefaults = defaults ?? .current
        result.spec.tls = ClusterDefaults.current.spec.tls
        if let source = resource.flatMap({ EtcdCluster.decode(stored: $0).resource }) {
            result.admitClients(of: source.spec)
            if defaults == nil { result.keepBackups(of: source.spec.backup) }
        }
        return result
    }
}
