import Backup
import ClusterAPI
import ClusterModel
import Controller
import ProcessesAndFiles

/// Relating an external etcd to the data that any operator has saved under its name.
extension BackupJob {
    /// The `Backup.historyNumber` of the next backup.
    ///
    /// - Parameter contents: The listing of this cluster only.
    /// - Throws: `.refused` if the backup would make other data the latest, unless a user has
    ///   restored that data or takes over.
    func historyNumber(
        of record: ClusterRecord,
        _ series: BackupSeries,
        _ contents: BackupSeries.Contents,
        takesOver: Bool,
        _ memory: CachedBackupState
    ) async throws(OperatorError) -> Int? {
        guard record.isExternal else { return nil }
        let all = try succession(of: record, series, contents, memory).all
        let timelines = all.timelines.filter { $0.isExternal && $0.isRestorable }
        let known: [Backup] = memory.known + contents.backups + contents.damaged
        let taken = known.filter { $0.timeline == record.timeline }
        let usable = all.present.filter { taken.isEmpty || $0.timeline == record.timeline }
        if !takesOver, usable.isEmpty, all.hasUnusableBackup {
            // Only the delta log is left to compare with.
            let saved = savedHistory(of: record.timeline, in: all, takesOver: false)
            let verdict = try await compare(record, with: saved, series)
            if verdict != .same { throw OperatorError(uncompared: record) }
        }
        let own: Int? = taken.compactMap(\.historyNumber).max()
        let highest: Int = timelines.map(\.historyNumber).max() ?? 0
        if let own, own >= highest { return own }
        let next = min(highest, Backup.maxCounter) + 1
        let previous = timelines.last { $0.id.uid == record.uid && $0.id < record.timeline }
        let newest = TimelineChoice(.name, among: timelines).leaders.filter {
            $0.id != record.timeline
        }
        for timeline in newest {
            var evidence = "its cluster ID is now \(record.clusterID)"
            if timeline.clusterID == record.clusterID {
                let saved = savedHistory(of: timeline.id, in: all, takesOver: takesOver)
                switch try await compare(record, with: saved, series) {
                case .same: continue
                case .reverted(let found): evidence = found
                case .unreadable:
                    guard taken.isEmpty else { return own }
                    throw OperatorError(uncompared: record)
                case .unknown:
                    // This operator may have seen that history end.
                    guard let previous, taken.isEmpty,
                        previous.historyNumber >= timeline.historyNumber
                    else { continue }
                    evidence = "it was restored or recreated since"
                }
            }
            let what = "the etcd does not continue timeline \(timeline.id): \(evidence)"
            if takesOver { return next }
            guard taken.isEmpty else { return own }
            let clusterIDs: [String?] = [record.clusterID, previous?.clusterID]
            let isSameEtcd = newest.allSatisfy { clusterIDs.contains($0.clusterID) }
            if isSameEtcd, record.origin?.isFromSnapshot == true { return next }
            throw OperatorError(
                .refused,
                "\(what); it may have lost its data, so it is not backed up",
                remedy: "restore it from `latest`, or if it has the right data, run "
                    + "`\(cliName) backup create \(record.cluster.argument) --take-over`"
            )
        }
        return highest > 0 && newest.first?.historyNumber == highest ? highest : next
    }

    /// - Parameter takesOver: A user has accepted the etcd's data, even if the saved keys cannot be
    ///   fetched.
    func savedHistory(of timeline: TimelineID, in contents: BackupSeries.Contents, takesOver: Bool)
        -> SavedHistory
    {
        var saved = SavedHistory(of: "\(timeline)", in: contents, LogDirectory(of: directory))
        if !takesOver { saved.workspace = (directory.spool + "/saved", reader) }
        return saved
    }

    private func compare(
        _ record: ClusterRecord,
        with saved: SavedHistory,
        _ series: BackupSeries
    ) async throws(OperatorError) -> HistoryVerdict {
        let members = host.members(cluster)
        do throws(OperatorError) {
            let source = try await BackupSource.choose(of: record, members)
            let verdict = try await saved.compareStored(in: series, record, on: source, members)
            await members.close()
            return verdict
        } catch {
            await members.close()
            throw error
        }
    }
}

extension BackupSeries.Contents {
    /// Whether the store holds a backup that is damaged or unreadable, and not deleted.
    fileprivate var hasUnusableBackup: Bool {
        problems.keys.contains { name in
            name.hasPrefix("full-") && deleted[name] == nil && !lost.contains { $0.name == name }
        }
    }
}
