package import ClusterAPI

extension [Backup] {
    /// Sorts the backups oldest first. Counters order the backups of one cluster; times only order
    /// different clusters, and backups without a counter.
    ///
    /// - Parameter limit: A backup with a later time was taken while a clock was ahead.
    package func inOrder(upTo limit: Timestamp? = nil) -> [Backup] {
        sorted { ($0.time, $0.name) < ($1.time, $1.name) }.corrected(upTo: limit)
    }

    /// As `inOrder`, for backups that are already sorted by time, or by `inOrder`.
    func corrected(upTo limit: Timestamp?) -> [Backup] {
        var all = self
        if let limit { all = filter { $0.time > limit } + filter { $0.time <= limit } }
        for uid in Set(filter { $0.counter != nil }.map(\.uid)) {
            let positions = all.indices.filter { all[$0].uid == uid }
            let timelines = Dictionary(grouping: positions.map { all[$0] }, by: \.incarnation)
            let ordered = timelines.sorted { $0.key < $1.key }.flatMap { $0.value.byCounter }
            for (position, backup) in zip(positions, ordered) { all[position] = backup }
        }
        return all
    }

    /// Orders one timeline. Revisions alone cannot, because a reverted machine repeats them.
    private var byCounter: [Backup] {
        func rank(_ backup: Backup) -> (Int, Int64, String) {
            (backup.counter ?? 0, backup.revision, backup.name)
        }
        let counted = filter { $0.counter != nil }.sorted { rank($0) < rank($1) }
        var groups: [[Backup]] = [[]] + counted.map { [$0] }
        for backup in self where backup.counter == nil {
            // An earlier release, which writes no counter, may have run after a newer one.
            let before = counted.lastIndex { other in
                backup.revision >= other.revision && backup.name > (other.follows ?? "")
            }
            groups[(before ?? -1) + 1].append(backup)
        }
        return groups.flatMap { $0 }
    }
}

/// Backup names sort chronologically, because only the name of an unreadable backup is known.
extension Backup {
    /// Names that are further in the future than this do not affect the time in new names.
    private static let maxClockStep = Duration.seconds(7 * 86_400)

    /// The time in a new backup's name: now, or just after the last name if the clock was set back.
    package static func nameTime(at now: Timestamp, after names: [String]) -> Timestamp {
        let times = names.compactMap { Backup.time(inName: $0) }
        let last = times.filter { $0 > now && $0.since(now) < maxClockStep }.max()
        return last?.advanced(by: .seconds(1)) ?? now
    }

    private static func time(inName name: String) -> Timestamp? {
        var digits = name.filter(\.isNumber)[...]
        let text = "####-##-##T##:##:##Z".map { mark -> Character in
            mark == "#" ? digits.popFirst() ?? mark : mark
        }
        return Timestamp(String(text))
    }

    /// Whether the backup called `name` may be newer than this one. Two backups from the same
    /// second may be in either order.
    package func mayPrecede(_ name: String) -> Bool {
        let length = "full-20261122-101500".count
        return self.name.prefix(length) <= name.prefix(length)
    }
}

extension BackupSeries.Contents {
    /// The contents without the cluster's later timelines. A machine that was reverted to before a
    /// restore has no record of them, and must neither rely on them nor prune them.
    package func upTo(_ current: TimelineID) -> Self {
        let later = timelineNames.union(lost.map(\.timelineName)).filter { timelineName in
            guard let id = TimelineID(timelineName) else { return false }
            return id.uid == current.uid && id.incarnation > current.incarnation
        }
        if later.isEmpty { return self }
        var own = self
        for backup in backups + damaged + lost where later.contains(backup.timelineName) {
            own.problems[backup.name] = nil
        }
        for backup in unreadable where later.contains(backup.timelineName) {
            own.problems[backup.name] = nil
        }
        own.backups.removeAll { later.contains($0.timelineName) }
        own.damaged.removeAll { later.contains($0.timelineName) }
        own.lost.removeAll { later.contains($0.timelineName) }
        own.unreadable.removeAll { later.contains($0.timelineName) }
        own.deltas.extract { later.contains($0.timelineName) }
        own.users = users.filter { !later.contains($0.timelineName) }
        own.omitted = omitted.filter { !later.contains($0.key) }
        own.damagedDeltas.removeAll { later.contains($0.timelineName) }
        own.unfinished.removeAll { object in later.contains { object.name.contains("/\($0)/") } }
        own.origins = origins.filter { !later.contains($0.key.description) }
        return own
    }
}
