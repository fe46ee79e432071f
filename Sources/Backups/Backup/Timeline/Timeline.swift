package import ClusterAPI

/// The backups and metadata that a store holds for one timeline.
package struct Timeline: Hashable, Sendable {
    package let id: TimelineID
    /// Nil if an earlier release started the timeline, or its cluster was adopted.
    package let origin: TimelineOrigin?
    /// The backups that a restore may choose, the newest last.
    package let backups: [Backup]
    package let began: Timestamp
    private let canRepeatOrigin: Bool
    /// The last revision that was saved, whether or not it can be reached.
    package private(set) var revision: Int64
    /// When anything was last saved. An idle cluster still takes backups.
    package private(set) var lastWrite: Timestamp
    fileprivate(set) var takeovers: [Takeover] = []
    /// See `TimelineNotes.resumed`.
    fileprivate(set) var resumedDespite: Int?
    /// Whether its cluster has reported its deletion.
    package fileprivate(set) var isDeleted = false
    /// The time of its last heartbeat before any deletion.
    fileprivate var heartbeat: Timestamp?
    /// The standbys that have replaced its cluster, and save their data elsewhere.
    package var successors: [Successor] { promoted.filter { !$0.isOutlived } }
    /// With those that no longer count.
    fileprivate var promoted: [Successor] = []
    /// Whether this is the timeline in the reading cluster's own record.
    fileprivate(set) var isCurrent = false

    /// - Parameter limit: Later times come from a wrong clock, and are ignored.
    init(
        _ id: TimelineID,
        origin: TimelineOrigin?,
        canRepeatOrigin: Bool,
        backups: [Backup],
        segments: ArraySlice<DeltaObject>,
        limit: Timestamp?
    ) {
        func credible(_ time: Timestamp) -> Timestamp {
            time <= limit ?? time ? time : Timestamp(seconds: 0)
        }
        self.canRepeatOrigin = canRepeatOrigin
        (self.id, self.origin, self.backups) = (id, origin, backups)
        began = credible(origin?.began ?? backups.first?.time ?? Timestamp(seconds: 0))
        (revision, lastWrite) = (origin?.firstRevision ?? 0, began)
        for backup in backups {
            revision = max(revision, backup.revision)
            lastWrite = max(lastWrite, credible(backup.time))
        }
        for segment in segments {
            revision = max(revision, segment.last)
            lastWrite = max(lastWrite, credible(segment.time))
        }
    }

    package var end: TimelineEnd {
        var end = TimelineEnd(id, revision: revision)
        end.lastSign = (backups.map(\.time) + [heartbeat].compactMap(\.self)).max()
        end.backups = backups.compactMap(\.counter).max()
        return end
    }

    /// Whether the timeline has a backup, or started from data that can be fetched again.
    package var isRestorable: Bool { !backups.isEmpty || canRepeatOrigin }

    /// Names the deleted successors that it has outlived; nil if there are none. The store cannot
    /// tell a practice from a failover after which this cluster returned.
    package var outlivedSuccessors: String? {
        let names = promoted.filter(\.isOutlived).map(\.description)
        return names.isEmpty ? nil : "this lacks any writes to \(names.joined(separator: " and "))"
    }

    package var isExternal: Bool { origin?.cause == .external }

    /// Nil without a backup.
    package var clusterID: String? { backups.last?.clusterID }

    /// See `Backup.historyNumber`; 0 if no backup has one.
    package var historyNumber: Int { backups.compactMap(\.historyNumber).max() ?? 0 }

    /// Whether both were saved from one external etcd, and so agree on every revision.
    package func sharesHistory(with other: Timeline) -> Bool {
        historyNumber > 0 && historyNumber == other.historyNumber && clusterID == other.clusterID
    }

    /// Whether this has later data of an external etcd; nil unless history numbers order the two.
    func isAhead(of other: Timeline) -> Bool? {
        if sharesHistory(with: other) {
            return (revision, lastWrite, id) > (other.revision, other.lastWrite, other.id)
        }
        guard isExternal, other.isExternal, historyNumber != other.historyNumber else { return nil }
        return historyNumber > other.historyNumber
    }

    /// The IDs of the restores that its cluster has run.
    package var restores: Set<String> {
        Set((origin?.restores ?? []) + backups.flatMap { $0.restores ?? [] })
    }
}

extension Timeline: CustomStringConvertible {
    package var description: String {
        let cause = origin.map { "\($0.summary), " } ?? ""
        return "\(id) (\(cause)written from \(Timestamp(seconds: began.seconds)) to "
            + "\(Timestamp(seconds: lastWrite.seconds)), at revision \(revision)"
            + "\(isDeleted ? ", deleted" : ""))"
    }
}

extension Backup {
    package var timeline: TimelineID { TimelineID(uid: uid, incarnation: incarnation) }
}

extension BackupSeries.Contents {
    /// Each cluster's timelines in order, with the most recently started cluster last. The order is
    /// for display: only `TimelineChoice` decides which has the newest data.
    package var timelines: [Timeline] {
        let backups = Dictionary(grouping: present, by: \.timeline)
        // A user may have removed a timeline's directory, and left its origin.
        let announced = origins.keys.filter { timelineNames.contains($0.description) }
        let ids = Set(backups.keys).union(announced).union([current].compactMap(\.self))
        let uids = Set(ids.map(\.uid))
        let all = ids.map { id in
            var timeline = Timeline(
                id,
                origin: origins[id],
                canRepeatOrigin: backups[id] == nil && origins[id].map(canRepeat) == true,
                backups: backups[id] ?? [],
                segments: segments(of: id.description),
                limit: limit
            )
            // The timeline that took over may have been pruned since.
            timeline.takeovers = notes.takeovers.filter { takeover in
                takeover.timeline.uid == id.uid && takeover.timeline <= id
                    && origins[id]?.skipped?.contains(takeover.timeline.incarnation) != true
            }.sorted { $0.number < $1.number }
            timeline.resumedDespite = notes.resumed[id]
            timeline.isDeleted = notes.deleted.contains(id.uid)
            if let last = notes.lastSigns[id.uid], last.timeline == id {
                timeline.heartbeat = last.isFinal ? last.checked?.time ?? last.time : last.time
            }
            timeline.promoted = notes.successors(of: timeline, besides: uids)
            timeline.isCurrent = id == current
            return timeline
        }
        let starts = Dictionary(all.map { ($0.id.uid, $0.began) }, uniquingKeysWith: min)
        func rank(_ timeline: Timeline) -> (Timestamp, TimelineID) {
            (starts[timeline.id.uid] ?? timeline.began, timeline.id)
        }
        return all.sorted { rank($0) < rank($1) }
    }

    /// Adds the origins in a cluster's record, which the store may not have received yet.
    package mutating func add(origins known: [TimelineOrigin]) {
        current = known.last?.timeline ?? current
        for origin in known {
            origins[origin.timeline] = origin
            timelineNames.insert(origin.timeline.description)
        }
    }
}
