import Backup
import ClusterAPI
import ClusterModel

/// Each `EtcdBackup` is taken once, even if its backup expires and the machine is lost.
extension CachedBackupState {
    private static let maxRequestsInManifest = 100

    /// Learns the requests that this cluster or its ancestors have fulfilled, and which of their
    /// backups are gone.
    ///
    /// - Parameter isOwn: The listing has only this cluster's backups.
    mutating func noteRequests(
        in contents: BackupSeries.Contents,
        of record: ClusterRecord,
        isOwn: Bool = false
    ) {
        let line = Set((record.origin?.ancestors ?? []).map(\.uid) + [record.uid])
        var all = requested ?? [:]
        for backup in contents.backups + contents.damaged where line.contains(backup.uid) {
            var found = backup.requests ?? [:]
            if let name = backup.request { found[name] = FulfilledRequest(backup) }
            all.merge(found.mapValues { .init($0, ownUID: record.uid) }) { first, _ in first }
        }
        // An unreachable store may have the backup.
        if contents.outage == nil {
            let present = contents.names.subtracting(contents.deleted.keys)
            for (name, summary) in all where !isOwn || summary.uid == nil {
                all[name]?.isGone = present.contains(summary.name) ? nil : true
            }
        }
        requested = all
    }

    /// The last requests, which a new backup's manifest passes on; nil if there are none.
    func fulfilledRequests(ownUID: String) -> [String: FulfilledRequest]? {
        let ordered = (requested ?? [:]).sorted {
            ($0.value.time, $0.key) < ($1.value.time, $1.key)
        }
        let last = ordered.suffix(Self.maxRequestsInManifest).map { name, backup in
            let request = FulfilledRequest(
                backup: backup.name,
                timeline: TimelineID(uid: backup.uid ?? ownUID, incarnation: backup.incarnation),
                time: backup.time,
                revision: backup.revision,
                size: backup.size
            )
            return (name, request)
        }
        return last.isEmpty ? nil : Dictionary(uniqueKeysWithValues: last)
    }
}

extension BackupObservation.Summary {
    fileprivate init(_ request: FulfilledRequest, ownUID: String) {
        self.init(
            name: request.backup,
            time: request.time,
            revision: request.revision,
            size: request.size,
            incarnation: request.timeline.incarnation,
            generation: 0
        )
        if request.timeline.uid != ownUID { uid = request.timeline.uid }
    }
}
