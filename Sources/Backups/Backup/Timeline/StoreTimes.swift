package import ClusterAPI

/// When one store received the objects that decide whether a promotion's marker counts. A marker
/// holds no time, and the clocks of two sites cannot be compared.
package struct StoreTimes: Hashable, Sendable {
    /// Each cluster's first object, by UID.
    package var began: [String: Timestamp] = [:]
    /// Each marker, by the promoted cluster's first timeline.
    package var promoted: [TimelineID: Timestamp] = [:]
    /// The reports that those clusters were deleted.
    package var deleted: [TimelineID: Timestamp] = [:]
    /// The last backup or heartbeat of any cluster with the name, except that of a deletion.
    package var lastLife: Timestamp?

    package init() {}

    mutating func note(objectOf uid: String, at time: Timestamp) {
        began[uid] = min(time, began[uid] ?? time)
    }

    mutating func note(lifeAt time: Timestamp) { lastLife = max(time, lastLife ?? time) }

    fileprivate func isMarker(_ marker: TimelineID, laterThan uid: String) -> Bool {
        guard let start = began[uid], let marked = promoted[marker] else { return false }
        return start <= marked
    }

    fileprivate func hasLife(afterDeletionOf marker: TimelineID) -> Bool {
        guard let lastLife, let deletion = deleted[marker] else { return false }
        return lastLife >= deletion
    }
}

extension TimelineNotes {
    /// The promotions into another name or store that have replaced a timeline, and that it has not
    /// overruled by a takeover.
    ///
    /// - Parameter present: The UIDs of the clusters in this store, which their origins order.
    func successors(of timeline: Timeline, besides present: Set<String>) -> [Successor] {
        let uid = timeline.id.uid
        let overruled = timeline.takeovers.flatMap(\.replaces).map(\.timeline.uid)
        // The markers of one promotion in two stores may differ in their `stop`.
        var seen: Set<TimelineID> = []
        return promotions.sorted { $0.timeline < $1.timeline }.compactMap { promotion in
            let marker = promotion.timeline
            guard seen.insert(marker).inserted else { return nil }
            if present.contains(marker.uid) || overruled.contains(marker.uid) { return nil }
            let isDescendant = timeline.origin?.ancestors.contains { $0.uid == marker.uid } == true
            let isEarlier = times.contains { $0.isMarker(marker, laterThan: uid) }
            guard promotion.source.uid == uid || isEarlier && !isDescendant else { return nil }
            return Successor(
                promotion: promotion,
                isDeleted: times.contains { $0.deleted[marker] != nil },
                isOutlived: times.contains { $0.hasLife(afterDeletionOf: marker) }
            )
        }
    }
}
