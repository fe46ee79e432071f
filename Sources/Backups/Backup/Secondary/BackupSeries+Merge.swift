import ClusterAPI

extension BackupSeries {
    /// Combines the listings of two stores: an object is usable if either has a usable copy.
    ///
    /// - Parameter lost: Backups that should exist, and that neither store has.
    package func merge(_ listings: [StoreListing], lost: [Backup]) -> Contents {
        var merged = Contents()
        var all: [Contents] = []
        for (copy, listing) in zip(copies, listings) {
            switch listing {
            case .success(let own): all.append(own)
            case .failure(let failure):
                merged.outage = Contents.Outage(place: copy.store.place, failure: failure)
            }
        }
        merged.mergeBackups(of: all)
        merged.mergeSegments(of: all)
        for own in all {
            merged.epochs.merge(own.epochs) { max($0, $1) }
            merged.timelineNames.formUnion(own.timelineNames)
            merged.notes.merge(own.notes)
            merged.users.formUnion(own.users)
            merged.origins.merge(own.origins) { $0.parent == nil ? $1 : $0 }
            merged.unsealedDeltas += own.unsealedDeltas
        }
        for (name, problem) in all.first?.notes.unreadable ?? [:]
        where all.allSatisfy({ $0.notes.unreadable[name] != nil }) {
            merged.notes.unreadable[name] = problem
        }
        merged.newest = all.compactMap(\.newest).max()
        merged.found = all.compactMap(\.found).max()
        merged.report(lost: lost)
        if hasKey { merged.distrustUnencrypted() }
        merged.listings = listings.map { listing in
            listing.map { [merged] contents in
                var own = contents
                own.report(lost: merged.lost)
                own.unsealed = merged.unsealed
                own.origins = merged.origins
                own.deltas.extract { merged.deltas.counterpart(of: $0) == nil }
                return own
            }
        }
        // If one store's listing omits part of a log, the other's segments of that part would show
        // false gaps.
        for (timelineName, omitted) in merged.omitted {
            merged.deltas.extract { $0.first < omitted.before && $0.timelineName == timelineName }
        }
        return merged
    }
}

extension BackupSeries.Contents {
    /// One of two stores could not be listed.
    package struct Outage: Hashable, Sendable, CustomStringConvertible {
        package let place: String
        package let failure: StoreError

        /// A warning to attach to the source of a restore.
        package var caveat: String {
            "backup store \(place) is unreachable and may hold newer data"
        }

        package var description: String { "\(caveat): \(failure)" }
    }

    /// The names of all backups that have a manifest, usable or not, and of lost ones.
    package var names: Set<String> { Set((backups + damaged).map(\.name)).union(problems.keys) }

    fileprivate mutating func mergeBackups(of all: [Self]) {
        var usable: Set<String> = []
        backups = all.flatMap(\.backups).filter { usable.insert($0.name).inserted }.inOrder()
        var seen = usable
        damaged = all.flatMap(\.damaged).filter { seen.insert($0.name).inserted }
        seen = usable
        // A copy of a newer format may be intact, whatever is wrong with the other.
        let copies: [UnreadableBackup] = all.flatMap(\.unreadable)
        let ranked: [UnreadableBackup] = copies.filter { $0.isTooNew } + copies
        unreadable = ranked.filter { seen.insert($0.name).inserted }
        for backup in unreadable where backup.isTooNew { problems[backup.name] = backup.problem }
        // Each store has its own retention, so a backup counts while either keeps it.
        let kept = Set(all.flatMap(\.kept).map(\.name))
        for own in all {
            deleted.merge(own.deleted.filter { !kept.contains($0.key) }) { max($0, $1) }
            problems.merge(own.problems.filter { !usable.contains($0.key) }) { first, _ in first }
        }
    }

    fileprivate mutating func mergeSegments(of all: [Self]) {
        for own in all {
            deltas = deltas.union(own.deltas.inOrder)
            omitted.merge(own.omitted) { $0.before > $1.before ? $0 : $1 }
        }
        let usable = deltas
        damagedDeltas = all.flatMap(\.damagedDeltas).inOrder.filter {
            usable.counterpart(of: $0) == nil
        }
        for own in all { unreadableDeltas.merge(own.unreadableDeltas) { first, _ in first } }
    }

    /// Also keeps the data of the lost backups from being pruned as an unfinished upload.
    fileprivate mutating func report(lost backups: [Backup]) {
        lost = backups
        for backup in backups { problems[backup.name] = BackupSeries.lostManifest }
        let objects = Set(backups.map(\.objectName))
        unfinished.removeAll { objects.contains($0.name) }
    }
}

extension DeltaObject {
    /// Identifies the segment among those of one cluster.
    package var path: String { "\(timelineName)/\(fileName)" }
}
