package import Backup
package import Planning

/// Where the log of changes goes on, or begins.
package struct LogStart: Hashable, Sendable {
    /// How far it is.
    package let seen: LogObservation
    /// The hash of its last part; `DeltaObject.none` where nobody knows that.
    package let previous: String
    /// Where a watch may begin: after what is saved already, or if that is too long ago, after the
    /// newest full backup.
    package let revisions: [Int64]

    /// - Parameters:
    ///   - store: Its place.
    ///   - fulls: The full backups that it has of the cluster's present life. There is one.
    ///   - stored: The parts that it has of the log; nil: it does not answer, and whoever wrote the
    ///     log before has to know where that ended.
    ///   - waiting: Those that wait for it, in order.
    ///   - last: What was written down of the same life.
    package init(
        in store: String,
        after fulls: [Backup],
        stored: [DeltaObject]?,
        waiting: [DeltaObject],
        last: LogObservation?
    ) {
        // Revisions only grow, and clocks may be set back.
        guard let newest = fulls.max(by: { $0.revision < $1.revision }) else {
            fatalError("a delta log requires a full backup")
        }
        let full = newest.revision
        let own = ((stored ?? []) + waiting).sorted { $0.last < $1.last }
        var seen = LogObservation(incarnation: newest.incarnation, first: full, revision: full)
        var end = own.last?.last
        if stored == nil, let last, last.store == store {
            seen = last
            // Its revision may be that of a full backup, and less of the log be saved.
            end = [end, last.saved].compactMap(\.self).max()
        } else {
            seen.revision = max(full, stored?.map(\.last).max() ?? 0)
            seen.begin(with: own, fulls.map(\.revision))
        }
        if let last {
            (seen.time, seen.read) = (last.time, last.read)
            seen.isAstray = last.isAstray
            (seen.gap, seen.gapTime) = (last.gap, last.gapTime)
        }
        seen.store = store
        seen.saved = end
        // What has changed since then is in none of them.
        seen.authRevision = fulls.compactMap(\.authRevision).max() ?? last?.authRevision
        self.seen = seen
        previous = own.last.flatMap { $0.last == end ? $0.hash : nil } ?? DeltaObject.none
        // Nothing is lost where a watch can begin before the newest full backup.
        let after = [end, full].compactMap(\.self).map { $0 + 1 }
        revisions = after.count == 2 && after[0] >= after[1] ? [after[0]] : after
    }
}

extension LogObservation {
    /// The log goes back to its last hole, and begins with a full backup.
    ///
    /// - Parameters:
    ///   - parts: All of them, in the order of revisions.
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
