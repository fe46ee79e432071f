import Backup
import SimulationKit

extension SiteChecker {
    static let retention = "safe retention"
    static let space = "space returns"
}

/// Checks what a site deletes, in its stores and in its trash.
extension Site {
    /// A site expires only its own backups, and those of a lost site whose data it has in full.
    ///
    /// - Parameter mark: The name of a `.deleted` object.
    func checkExpiry(of mark: String, in bucket: Bucket) {
        guard external == nil, let backup = bucket.manifests[mark.dropLast(7) + "json"],
            backup.uid != uid, let owner = world.sites.first(where: { $0.uid == backup.uid })
        else { return }
        guard owner.isDestroyed else {
            return report(SiteChecker.retention, "it expires \(backup.name) of a living site")
        }
        let heir = sequence(first: self, next: \.predecessor).first { $0.predecessor === owner }
        guard let heir, let first = heir.timelines.first, let data = heir.seeds[first.clusterID],
            let last = owner.timeline
        else { return report(SiteChecker.retention, "it expires \(backup.name) of no ancestor") }
        guard bucket.lastSaved(of: last, asOf: stage.now) ?? 0 > data.revision else { return }
        report(SiteChecker.retention, "it expires \(backup.name) of a site that has saved more")
    }

    /// A backup is removed only a day after it was marked.
    func checkRemoval(of name: String, from bucket: Bucket) {
        checkCut(of: name, from: bucket)
        guard let backup = bucket.manifests[name] else { return }
        if let mark = bucket.objects[name.dropLast(4) + "deleted"], mark.day < world.day { return }
        report(SiteChecker.retention, "it removes \(backup.name) without a day of grace")
    }

    /// A segment that continues a backup goes only once two later backups have its revisions.
    private func checkCut(of name: String, from bucket: Bucket) {
        // A writer replaces its own segments, and an abandoned branch still has backups.
        guard let segment = DeltaObject(name: name, size: 0), world.abandonedObjects.isEmpty,
            let object = bucket.objects[name], object.day < world.day
        else { return }
        let own: [Backup] = bucket.manifests.values.filter {
            $0.timelineName == segment.timelineName && $0.cause != .safety
        }
        let later = own.count { $0.revision >= segment.last }
        guard later < own.count, later < 2 else { return }
        report(SiteChecker.retention, "it removes \(name), which a newest backup needs")
    }

    /// Whether a safety backup was stored with every write that this cluster acknowledged.
    func hasSafetyBackup(of clusterID: String) -> Bool {
        guard let saved = safetyRevisions[clusterID], let id = UInt64(clusterID, radix: 16)
        else { return false }
        let writes = world.history.timelines[id]?.acknowledgements ?? []
        return writes.allSatisfy { $0.revision <= saved }
    }
}
