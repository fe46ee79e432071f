package import ClusterAPI

/// The backup that was taken for an `EtcdBackup`.
package struct FulfilledRequest: Hashable, Sendable, Codable {
    package let backup: String
    package let timeline: TimelineID
    package let time: Timestamp
    package let revision: Int64
    /// In bytes, as stored.
    package let size: Int64

    package init(
        backup: String,
        timeline: TimelineID,
        time: Timestamp,
        revision: Int64,
        size: Int64
    ) {
        (self.backup, self.timeline, self.time) = (backup, timeline, time)
        (self.revision, self.size) = (revision, size)
    }

    package init(_ backup: Backup) {
        self.init(
            backup: backup.name,
            timeline: backup.timeline,
            time: backup.time,
            revision: backup.revision,
            size: backup.object.size
        )
    }
}
