package import Backup
package import ClusterAPI
package import ClusterModel

/// The position at which the delta log resumes or starts.
package struct LogStart: Hashable, Sendable {
    package let seen: LogObservation
    /// The hash of the last segment; `DeltaObject.none` if unknown.
    package let previous: String
    /// The revisions at which a watch may start: after the last saved one or, if that is too old,
    /// after the newest full backup.
    package let revisions: [Int64]

    /// - Parameters:
    ///   - store: The location of the backup store.
    ///   - fulls: The stored full backups of the current timeline.
    ///   - origin: That timeline's origin, which is the base of its log until it has a full backup.
    ///   - stored: The stored segments; nil if the store is unreachable, in which case the previous
    ///     writer's record determines where the log ends.
    ///   - waiting: The segments queued for upload, in order.
    ///   - last: The persisted observation of the same timeline.
    package init(
        in store: String,
        after fulls: [Backup],
        origin: TimelineOrigin? = nil,
        stored: [DeltaObject]?,
        waiting: [DeltaObject],
        last: LogObservation?
    ) {
        // Compare revisions, which only grow, and not times, since clocks may be set back.
        let bases = fulls.isEmpty ? origin.map { [$0.firstRevision] } ?? [] : fulls.map(\.revision)
        guard let full = bases.max(), let timeline = fulls.first?.timeline ?? origin?.timeline
        else {
            fatalError("a delta log requires a full backup or an origin")
        }
        let own = ((stored ?? []) + waiting).sorted { $0.last < $1.last }
        var seen = LogObservation(incarnation: timeline.incarnation, first: full, revision: full)
        var end = own.last?.last
        if stored == nil, let last, last.store == store {
            seen = last
            // `last.revision` may be a full backup's, beyond the saved end of the delta log.
            end = [end, last.saved].compactMap(\.self).max()
        } else {
            seen.revision = max(full, stored?.map(\.last).max() ?? 0)
            seen.begin(with: own, bases)
        }
        if let last {
            (seen.time, seen.read, seen.bytes) = (last.time, last.read, last.bytes)
            (seen.isAstray, seen.users) = (last.isAstray, last.users)
            (seen.gap, seen.gapTime, seen.keys) = (last.gap, last.gapTime, last.keys)
        }
        seen.store = store
        seen.saved = end
        seen.authRevision = fulls.compactMap(\.authRevision).max() ?? last?.authRevision
        self.seen = seen
        previous = own.last.flatMap { $0.last == end ? $0.hash : nil } ?? DeltaObject.none
        // Prefer to resume at the end of the log, even before the newest full backup, so that
        // nothing is lost.
        let after = [end, full].compactMap(\.self).map { $0 + 1 }
        revisions = after.count == 2 && after[0] >= after[1] ? [after[0]] : after
    }
}

extension LogObservation {
    /// Starts the usable log at the first full backup after its last gap, or requests one.
    ///
    /// - Parameters:
    ///   - parts: All segments, in revision order.
    ///   - fulls: The revisions of full backups.
    fileprivate mutating func begin(with parts: [DeltaObject], _ fulls: [Int64]) {
        guard let begin = parts.firstAfterHole else { return }
        if let full = fulls.filter({ $0 >= begin - 1 }).min() {
            first = full
        } else {
            needsFull = "the delta log has a gap before revision \(begin)"
            need = host.random()
        }
    }
}
