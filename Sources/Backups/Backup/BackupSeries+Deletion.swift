package import ClusterAPI

/// Deleting backups, with a grace period of one day.
extension BackupSeries {
    /// Marks a backup for deletion in a day. Until then, `restoreDeleted` undoes this.
    package func delete(_ backup: Backup) throws(StoreError) {
        try addDeletionMark(backup.tombstoneName)
    }

    package func restoreDeleted(_ backup: Backup) throws(StoreError) {
        try removeMark(backup.tombstoneName)
    }

    /// Marks or unmarks a backup that the store does not return. It may be intact, so it has the
    /// grace period too.
    ///
    /// - Returns: False if the listing has no such backup.
    package func setDeleted(_ isDeleted: Bool, unreadable name: String, of contents: Contents)
        throws(StoreError) -> Bool
    {
        guard let backup = contents.unreadable.first(where: { $0.name == name && !$0.isArchived })
        else { return false }
        if isDeleted { try contents.checkChangeable(name) }
        let mark = "\(folder)/\(backup.timelineName)/\(name).deleted"
        if isDeleted { try addDeletionMark(mark) } else { try removeMark(mark) }
        return true
    }

    /// The store's own time, from an empty object, or from a full store's refusal of it. Nil if
    /// the listing does not show that object yet.
    ///
    /// - Parameter name: Sorts after the names of earlier calls.
    package func readClock(name: String) throws(StoreError) -> Timestamp? {
        let own = "\(folder)/clock-\(name)"
        do throws(StoreError) {
            _ = try store.create(own, [])
        } catch {
            guard error.kind == .full, let time = error.storeTime else { throw error }
            return time
        }
        let all = try store.list(folder, startingWith: "clock-")
        for object in all {
            do throws(StoreError) {
                try store.remove(object.name)
            } catch {
                // A lock protects the newer ones too. Pruning reports a missing permission.
                if error.kind == .unavailable { throw error }
                break
            }
        }
        return all.first { $0.name == own }?.stored
    }

    /// Removes backups whose grace period has expired, and the remains of old interrupted uploads.
    /// The manifest is removed first, because without it the rest does not count as a backup.
    ///
    /// - Parameter cuts: See `LogWindow.cuts`.
    /// - Returns: The names of the removed backups.
    /// - Throws: The first error, after trying the other objects too.
    package func purge(
        _ contents: Contents,
        cuts: [String: Int64] = [:],
        at now: Timestamp
    ) throws(StoreError) -> [String] {
        let limit = now.advanced(by: .zero - BackupSeries.grace)
        var gone: [String] = []
        var marks = contents.leftoverMarks
        var failures: [StoreError] = []
        // Stops at the first error, so that a manifest never outlives its data.
        func remove(inOrder names: [String]) -> Bool {
            let isHopeless = failures.count >= BackupSeries.maxPurgeFailures
            if isHopeless || failures.last?.kind == .unavailable { return false }
            do throws(StoreError) {
                for name in names { try store.remove(name) }
                return true
            } catch {
                failures.append(error)
                return false
            }
        }
        for backup in contents.backups + contents.damaged {
            guard let since = contents.deleted[backup.name], since < limit else { continue }
            guard remove(inOrder: [backup.manifestName, backup.objectName]) else { continue }
            gone.append(backup.name)
            if contents.damaged.contains(backup) { marks.append(backup.damageName) }
            marks.append(backup.tombstoneName)
        }
        for backup in contents.unreadable where !backup.isTooNew {
            guard let since = contents.deleted[backup.name], since < limit else { continue }
            let stem = "\(folder)/\(backup.timelineName)/\(backup.name)"
            guard remove(inOrder: objectNames(of: backup.name, backup.timelineName)) else {
                continue
            }
            gone.append(backup.name)
            marks += ["\(stem).damaged", "\(stem).deleted"]
        }
        // A bucket's retention policy protects each marker from the time of its own creation, so
        // for longer than the backup. Later runs retry a refused deletion.
        for mark in marks where failures.last?.kind != .unavailable {
            do throws(StoreError) {
                try removeMark(mark)
            } catch {
                if error.kind == .unavailable { failures.append(error) }
            }
        }
        for object in contents.unfinished where object.stored < limit {
            _ = remove(inOrder: [object.name])
        }
        if contents.problems.isEmpty {
            do throws(StoreError) {
                try purgeLogs(contents, without: gone, cuts: cuts, before: limit)
            } catch {
                failures.append(error)
            }
        }
        // Without permission to list incomplete uploads, the bucket's lifecycle rules must remove
        // them.
        try? store.abandonUploads(folder, before: limit)
        if let failure = failures.first { throw failure }
        return gone
    }

    /// Removes the segments that no remaining backup precedes, and those before a cut.
    private func purgeLogs(
        _ contents: Contents,
        without gone: [String],
        cuts: [String: Int64],
        before limit: Timestamp
    ) throws(StoreError) {
        let left = contents.backups.filter { !gone.contains($0.name) }
        let oldest = Dictionary(left.map { ($0.timelineName, $0.revision) }, uniquingKeysWith: min)
        let starts: [String: Int64] = oldest.merging(cuts) { max($0, $1) }
        let unbacked = Set(contents.originsInUse.map(\.timeline.description))
        func isUseless(_ part: DeltaObject) -> Bool {
            part.last <= starts[part.timelineName] ?? .max && !unbacked.contains(part.timelineName)
        }
        func isSpent(_ part: DeltaObject) -> Bool { part.time < limit && isUseless(part) }
        for (timelineName, omitted) in contents.omitted.sorted(by: { $0.key < $1.key })
        where isUseless(omitted.oldest) {
            let request = ListRequest("\(folder)/\(timelineName)", startingWith: "delta-")
            try store.scan(request) { page throws(StoreError) in
                var names: [String] = []
                var continues = true
                for object in page {
                    let own = object.name.dropLast(object.name.hasSuffix(".damaged") ? 8 : 0)
                    guard let part = DeltaObject(name: String(own), size: 0) else { continue }
                    continues = isUseless(part) && part.first < omitted.before
                    if continues, isSpent(part) { names.append(object.name) }
                }
                try store.remove(names)
                return continues
            }
        }
        // Work in batches: a week of segments can expire at once, and their names take much memory.
        for start in stride(from: 0, to: contents.deltas.count, by: 1000) {
            try store.remove(contents.deltas[start...].prefix(1000).filter(isSpent).map(name(of:)))
        }
        let damaged = contents.damagedDeltas.filter(isSpent)
        try store.remove(damaged.map(name(of:)) + damaged.map(damageName(of:)))
        let users = Dictionary(
            left.map { ($0.timelineName, $0.authRevision ?? 0) },
            uniquingKeysWith: min
        )
        let spent = contents.users.filter {
            $0.time < limit && $0.authRevision <= users[$0.timelineName] ?? .max
        }
        if !spent.isEmpty { try store.remove(spent.map { $0.name(in: self) }.sorted()) }
    }

    /// Without the permission to delete, every further attempt would only delay the backup.
    private static let maxPurgeFailures = 20

    /// Immediately removes the remains of an unusable backup.
    package func discard(_ name: String, of contents: Contents) throws(StoreError) {
        try contents.checkChangeable(name)
        guard contents.problems[name] != nil else {
            throw StoreError(.denied, "cannot delete \(name) immediately: it is usable")
        }
        let inventory = try Inventory(of: self, skipsLogs: true) { _ in false }
        let parts = inventory.objects.map(\.name).filter { part in
            part.split(separator: "/").last?.hasPrefix("\(name).") == true
        }
        for part in parts { try store.remove(part) }
    }

    /// How long a deleted backup can be recovered.
    package static let grace = Duration.seconds(86_400)
}
