import Controller

/// What the delta log and a comparison with the past say about a deleted object.
package struct UndeleteEvidence {
    typealias Position = RegistryChange.Position

    let target: RegistryKey
    /// The point in time whose values return, as `--to` takes it.
    private(set) var point = ""
    private(set) var revision: Int64 = 0
    /// Only the differences that may concern the target.
    private(set) var differences: [RegistryKey: RegistryDifference] = [:]
    /// Nil if the log has no deletion after a point that the user named.
    private(set) var accident: Accident?
    /// The volumes that were last set to `Retain`.
    private(set) var retained: Set<RegistryKey> = []
    /// Where the accidents began that deleted earlier objects with the target's name.
    private(set) var earlier: [Position] = []
    /// Why the log could not be read after a point that the user named.
    private(set) var logFailure: String?
    private let isExact: Bool

    var own: RegistryDifference? { differences[target].flatMap { $0.past == nil ? nil : $0 } }

    /// Goes by exactly this point.
    package init(of target: RegistryKey, at point: String, in source: some RegistrySource)
        async throws
    {
        (self.target, isExact) = (target, true)
        try await compare(with: point, in: source)
        do {
            let position = try source.comparedPosition()
            revision = position.revision
            var search = DeletionSearch(for: target)
            try source.readLog(sinceSeconds: position.seconds - DeletionSearch.pause) { entry in
                if case .change(let change) = entry, change.position.revision <= position.revision {
                    return true
                }
                search.add(entry)
                return true
            }
            retained = search.retained
            if let deletion = search.deletions.first ?? search.purges?.first {
                accident = try Accident(deletion, of: target, in: source)
            }
        } catch let error as OperatorError {
            // A full backup is enough to bring the target back.
            logFailure = error.what
        }
    }

    /// Goes by the target's last deletion.
    ///
    /// - Parameter command: The start of an `undelete` command, for advice.
    package init(of target: RegistryKey, in source: some RegistrySource, command: String)
        async throws
    {
        (self.target, isExact) = (target, false)
        // The log may span weeks, and most deletions are recent.
        let (hourAgo, dayAgo) = (source.nowSeconds - 3600, source.nowSeconds - 86400)
        var search = DeletionSearch(for: target)
        for since in [hourAgo, dayAgo, nil] {
            search = DeletionSearch(for: target)
            try source.readLog(sinceSeconds: since) { entry in
                search.add(entry)
                return true
            }
            guard let deletion = search.deletions.last else { continue }
            if deletion.start != accident?.deletion.start {
                accident = try Accident(deletion, of: target, in: source)
                try await compareBeforeAccident(in: source)
            }
            if search.hasReturned, own?.isDeleted == true {
                throw search.notFound(target, in: source, command: command)
            }
            let past = own?.past
            let mayBeginEarlier =
                past?.isTerminating == true || target.isContainer && past?.isReadable == false
            let isYoung = search.sawCreation || past?.createdSeconds ?? .min > dayAgo
            // A young object may have replaced one that was deleted before this part of the log.
            if !mayBeginEarlier, !isYoung || since != hourAgo { break }
        }
        guard accident != nil else { throw search.notFound(target, in: source, command: command) }
        retained = search.retained
        // If this object was deleted before, the later ones with its name are no originals.
        let uid = own?.past?.uid
        let older = search.deletions.dropLast().prefix { uid == nil || $0.uid != uid }
        for deletion in older.filter({ !$0.isUndone }).suffix(5) {
            earlier.append(try Accident(deletion, of: target, in: source).start())
        }
    }

    /// Compares the same point with today's keys again.
    package mutating func refresh(from source: some RegistrySource) async throws {
        try await compare(with: point, in: source)
        try await keepLaterWrites(in: source)
    }

    private mutating func compareBeforeAccident(in source: some RegistrySource) async throws {
        guard let accident else { return }
        var start = accident.start()
        try await compare(with: start.before, in: source)
        // The log does not show the owner or lease of an object that had not changed for a minute.
        if accident.start(given: differences) != start {
            start = accident.start(given: differences)
            try await compare(with: start.before, in: source)
        }
        revision = start.revision - 1
        try await keepLaterWrites(in: source)
    }

    private mutating func compare(with point: String, in source: some RegistrySource) async throws {
        var found: [RegistryKey: RegistryDifference] = [:]
        try await source.compare(with: point) { [target, isExact, accident] difference in
            let key = difference.key
            // For an exact point, the accident is not known yet.
            let mayBeNear = isExact ? !key.isBookkeeping : accident?.removals[key] != nil
            if key == target || target.contains(key) || key.isContainer || mayBeNear
                || difference.isDeleted && !key.isBookkeeping
            {
                found[key] = difference
            }
        }
        (self.point, differences) = (point, found)
    }

    /// Gives the objects that changed between the point and the namespace's deletion those values.
    private mutating func keepLaterWrites(in source: some RegistrySource) async throws {
        guard !isExact, let accident else { return }
        for (key, write) in accident.writes where write.revision > revision {
            if differences[key] == nil, try await source.liveValue(of: key) == nil {
                differences[key] = RegistryDifference(
                    key,
                    past: nil,
                    present: nil,
                    modRevision: 0,
                    isNewKey: false,
                    isLeased: false
                ) { [] }
            }
            differences[key]?.replacePast(with: write.value)
        }
    }
}

extension DeletionSearch {
    fileprivate func notFound(
        _ target: RegistryKey,
        in source: some RegistrySource,
        command: String
    ) -> OperatorError {
        var reach: [String] = [source.logExtent] + gaps
        if let last = deletions.last {
            reach.append("it has only an earlier deletion, at revision \(last.start.revision)")
        }
        var advice: [String] = namesakes.reversed().map { path in
            guard let key = RegistryKey(path: path) else {
                return "\(path) was deleted, but only `restore --only-prefix` writes outside "
                    + RegistryKey.prefix
            }
            return "did you mean `\(key.undoing(with: command))`?"
        }
        if deletions.isEmpty, let purge = purges?.last {
            advice.insert(
                "objects in it were deleted at \(purge.start.time), and "
                    + "`\(target.undoing(with: command, to: purge.start.before))` brings them back",
                at: 0
            )
        }
        let general =
            "check the kind and NAMESPACE/NAME, wait until a recent deletion is saved, or name a "
            + "point with --to"
        return OperatorError(
            .notFound,
            "found no deletion of \(target.path): \(reach.joined(separator: "; "))",
            remedy: advice.isEmpty ? general : advice.joined(separator: "; ")
        )
    }
}
