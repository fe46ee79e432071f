package import Backup
import ClusterAPI
package import ClusterModel

/// What a standby keeps between polls, as `restore/poll.json`, so that most of them cost one read
/// of the next heartbeat. Times are `StandbyFetchRequest.uptime`.
package struct StandbyPoll: Codable {
    private struct Store: Codable {
        var heartbeats = HeartbeatReader()
        /// The last revision that this store's log is known to have. The segment that follows a
        /// full backup may begin before that backup's revision.
        var logEnd: Int64 = 0
        /// The numbers of the other clusters' last heartbeats, by UID.
        var others: [String: Int] = [:]
        var isReadable = true
    }

    /// The result of the last full listing, which is valid only for the standby data that it was
    /// made for.
    private struct Listing: Codable {
        var time: Int64
        var backup: String
        var timeline: TimelineID
        /// The auth revision of the users that the data had yet to get.
        var users: UInt64?
        /// The result of `index`, and when it was last compared.
        var index: [String]
        var compared: Int64
        /// Whether unencrypted segments are distrusted.
        var requiresEncryption: Bool
        var warning: String?
        var caveats: [Caveat]
    }

    /// The newest backup of the standby's timeline at the last listing.
    private struct LastBackup: Codable {
        /// Nil if the timeline has none.
        var word: SourceWord?
        /// The time until the next is overdue; nil without a schedule.
        var seconds: Int64?
    }

    private static let minute: Int64 = 60_000
    /// How long a new timeline is waited for: see `StandbySyncPlan.Patience`.
    private static let firstBackupDelay = 2 * minute

    /// The generation of the spec, which names the stores, the keys and perhaps the timeline.
    private var generation: Int64
    private let places: [String]
    private let operatorSince: Timestamp?
    private let uid: String?
    private var stores: [Store]
    private var listing: Listing?
    private var backup: LastBackup?
    /// The word of the standby's own data, for a source without heartbeats.
    private var data: SourceWord?
    /// The number of the source's ledger of users at the last listing, if it could be read.
    private var ledger: Int?
    /// Since when the standby has been unable to apply everything in the store.
    private var unsettledSince: Int64?

    /// - Parameter last: The previous poll's state, which is kept as far as it is still valid.
    package init(
        after last: StandbyPoll?,
        for order: StandbyFetchRequest,
        in series: BackupSeries,
        generation: Int64
    ) {
        places = series.copies.map(\.store.place)
        (self.generation, operatorSince, uid) = (generation, order.operatorSince, order.staged?.uid)
        stores = places.map { _ in Store() }
        guard let last, last.places == places, last.operatorSince == operatorSince, last.uid == uid
        else { return }
        (stores, unsettledSince) = (last.stores, last.unsettledSince)
        (backup, data, ledger) = (last.backup, last.data, last.ledger)
        if last.generation == generation { listing = last.listing }
    }

    /// Call this before any listing, so that the listing has everything that the heartbeats name.
    package mutating func readHeartbeats(
        for order: StandbyFetchRequest,
        in series: BackupSeries
    ) throws(StoreError) {
        guard let uid else { return }
        var readable = WriteSet(series)
        try readable.write { copy, index throws(StoreError) in
            try stores[index].heartbeats.poll(copy, for: order, of: uid)
        }
        for index in stores.indices
        where stores[index].isReadable != readable.indices.contains(index) {
            stores[index].isReadable.toggle()
            listing = nil
        }
    }

    /// Plans the catch-up without a full listing; nil if one is needed, as it always is for a
    /// promotion.
    package mutating func course(
        for order: StandbyFetchRequest,
        in series: BackupSeries
    ) throws(StoreError) -> StandbySyncPlan? {
        let now = order.now
        let pause = unsettledSince.map { min((now - $0) / 4, 10 * Self.minute) }
        let maxAge = pause ?? (hasHeartbeats ? 60 : 10) * Self.minute
        guard let point = order.staged, let known = listing, point.backup == known.backup,
            point.timeline == known.timeline, (0..<max(0, maxAge)).contains(now - known.time),
            point.authRevision ?? 0 >= known.users ?? 0,
            !order.isFinal, !stores.contains(where: \.heartbeats.hasNews)
        else { return nil }
        let isCheckDue = !hasHeartbeats || now - known.compared >= Self.minute
        if isCheckDue {
            guard try index(after: point, in: series) == known.index,
                try !hasOtherWriter(in: series)
            else { return nil }
            listing?.compared = now
        }
        var found = BackupSeries.Contents()
        func continuation() -> [DeltaObject] {
            found.deltas.removeAll { known.requiresEncryption && !$0.isSealed }
            return found.deltas(of: "\(point.timeline)", after: point.revision)
        }
        if !point.isDetached {
            found.deltas = namedSegments(after: point, in: series)
            let reached = continuation().last?.last ?? point.revision
            let isMissing = reached < end(of: point.timeline) && known.warning == nil
            if isMissing || !reliesOnHeartbeats(at: now, isCheckDue: isCheckDue) {
                found.deltas += try listedSegments(after: point, in: series)
            }
        }
        let segments = continuation()
        let hasAll = segments.last?.last ?? point.revision >= end(of: point.timeline)
        // A full listing will show why the rest cannot be used.
        guard hasAll || point.isDetached || known.warning != nil else { return nil }
        return StandbySyncPlan(
            segments: segments,
            warning: known.warning,
            caveats: known.caveats
        )
    }

    /// Lists the stores. The plan is nil if they have nothing to follow.
    ///
    /// - Parameters:
    ///   - named: `spec.standby.timeline`.
    ///   - reader: The standby's own UID.
    ///   - damaged: A segment that cannot be read.
    package mutating func list(
        for order: StandbyFetchRequest,
        in series: BackupSeries,
        named: String?,
        ring: KeyRing = .none,
        reader: String? = nil,
        without damaged: DeltaObject? = nil
    ) throws(StoreError) -> (course: StandbySyncPlan?, contents: BackupSeries.Contents) {
        listing = nil
        let now = order.now
        // Read the index before the listing, so that a change in between causes another listing.
        let names =
            if let point = order.staged { try index(after: point, in: series) } else { [String]() }
        var contents = try series.recentContents(known: [])
        if let point = order.staged, let end = contents.omitted["\(point.timeline)"]?.before,
            end > point.revision + 1
        {
            // These earlier segments save loading the backup that follows them.
            let needsSeal = series.hasKey && contents.hasEncryptedBackup(of: point.uid)
            let earlier = try listedSegments(after: point, in: series)
            contents.deltas += earlier.filter { $0.first < end && ($0.isSealed || !needsSeal) }
        }
        if let path = damaged?.path { contents.deltas.removeAll { $0.path == path } }
        contents.notes.promotions = contents.notes.promotions.filter { $0.timeline.uid != reader }
        var waits = StandbySyncPlan.Patience.none
        if now - (unsettledSince ?? now) < Self.firstBackupDelay, !order.isFinal {
            let isAlive = stores.map(\.heartbeats).contains { reader in
                reader.promise?.nextSeconds != nil && !reader.isOverdue(at: now)
            }
            waits = isAlive ? .untilSourceIsSilent : .untilFirstBackup
        }
        let said = order.staged.map { saved(in: $0.timeline) } ?? 0
        var course = StandbySyncPlan(order, named: named, in: contents, saved: said, waits: waits)
        do throws(StoreError) {
            if let users = course?.users { _ = try series.read(users, ring) }
        } catch {
            if error.kind == .unavailable { throw error }
            contents.users = []
            course = StandbySyncPlan(order, named: named, in: contents, saved: said, waits: waits)
            course?.note(unreadableUsers: error)
        }
        try course?.readLedger(in: series, contents, ring)
        let isUsable = course?.caveats.contains { $0.kind == .oldUsers } != true
        ledger = isUsable ? uid.flatMap { contents.notes.ledgers[$0]?.number } : nil
        if let outage = contents.outage { course?.note(.unreadStore, outage.caveat) }
        // A replica may get a stop before the users that it names.
        let isSettled = course?.isComplete == true && !awaitsUsersOfStop(order.staged, course)
        unsettledSince = isSettled ? nil : unsettledSince ?? now
        for index in stores.indices {
            (stores[index].heartbeats.hasNews, stores[index].heartbeats.segments) = (false, [])
        }
        // A listing that omits a segment is not kept: the next poll would find nothing missing.
        guard let point = order.staged, let found = course, damaged == nil, found.base == nil,
            found.origin == nil
        else { return (course, contents) }
        remember(contents, for: order, at: point)
        listing = Listing(
            time: now,
            backup: point.backup,
            timeline: point.timeline,
            users: found.users?.authRevision,
            index: names,
            compared: now,
            requiresEncryption: series.hasKey && contents.hasEncryptedBackup(of: point.uid),
            warning: found.warning,
            caveats: found.caveats
        )
        return (course, contents)
    }

    /// What is known of the source, for a standby with this data; nil if that is another cluster's.
    package mutating func sourceState(
        for order: StandbyFetchRequest,
        at point: StandbyPoint
    ) -> SourceState? {
        guard point.uid == uid, let backup else { return nil }
        // A segment's time may be later than its changes, so it counts only as the last resort.
        let time = hasHeartbeats || point.hasOldUsers ? point.backupTime : point.time
        let own = Heartbeat.Check(time: time, revision: 0, authRevision: 0)
        data = SourceWord(point.timeline, own, order, known: data)
        let words = stores.flatMap(\.heartbeats.words) + [backup.word, data].compactMap(\.self)
        let held = words.filter { $0.isHeld(by: point) }.max { $0.uptime < $1.uptime }
        var state = SourceState()
        state.behindSince = held.map { order.time(at: $0.uptime) }
        state.lastWord = held.map { Timestamp(seconds: $0.check.time.seconds) }

        let all = stores.map(\.heartbeats).filter { $0.promise != nil }
        let used = all.filter { $0.promise?.state != .moved }
        let promise = (used.isEmpty ? all : used).max { $0.heard < $1.heard }?.promise
        state.intervalSeconds = promise?.wordInterval?.components.seconds ?? backup.seconds
        // One store may have missed that the source was started again.
        let stops = used.compactMap(\.promise).filter(\.isFinal)
        if stops.count == used.count,
            let stop = stops.max(by: { ($0.saved, $0.time) < ($1.saved, $1.time) }),
            let word = stop.word, SourceWord(stop.timeline, word, order).isHeld(by: point),
            stop.saved >= end(of: point.timeline), ledger ?? 0 >= stop.ledgerNumber ?? 0
        {
            state.finalRevision = stop.saved
        }
        let newest = words.max { $0.uptime < $1.uptime }
        let isSilent = newest.map { state.isOverdue(after: .milliseconds(order.now - $0.uptime)) }
        state.problem = Self.problem(
            promise,
            of: point.timeline,
            silentSince: isSilent == true ? newest?.check.time : nil
        )
        return state
    }

    private static func problem(
        _ promise: Heartbeat?,
        of timeline: TimelineID,
        silentSince: Timestamp?
    ) -> String? {
        if let promise, promise.state == .moved || promise.state == .deleted {
            let time = Timestamp(seconds: promise.time.seconds)
            guard promise.state == .moved else { return "the source was deleted at \(time)" }
            return "the source has moved its backups out of this store at \(time); put its new "
                + "store in spec.standby.store"
        }
        let hasLog = promise?.wordInterval != nil
        guard let silentSince else {
            guard hasLog, promise?.timeline != timeline else { return nil }
            return "the source has written no heartbeat for timeline \(timeline) lately"
        }
        let since = "\(Timestamp(seconds: silentSince.seconds)) by its clock"
        if promise?.state == .stopped {
            return "the source has written no heartbeat since it stopped at \(since), and may "
                + "have run again"
        }
        let what =
            hasLog ? "the source has written no heartbeat" : "the source's backups are overdue"
        return "\(what) since \(since): it is down, its writes reach this store late or not at "
            + "all, or the clocks differ"
    }

    private mutating func remember(
        _ contents: BackupSeries.Contents,
        for order: StandbyFetchRequest,
        at point: StandbyPoint
    ) {
        let timelineName = "\(point.timeline)"
        for index in stores.indices {
            let own = contents.listings.isEmpty ? contents : try? contents.listings[index].get()
            let log = (own?.deltas ?? []).lazy.filter { $0.timelineName == timelineName }
            stores[index].logEnd = log.map(\.last).max() ?? 0
            stores[index].others = own?.notes.heartbeats.filter { $0.key != point.uid } ?? [:]
        }
        guard let own = contents.timelines.first(where: { $0.id == point.timeline }) else { return }
        let newest = own.backups.last
        // A timeline's first backup is due at once.
        let due: Duration? = if let newest { newest.twoPeriods } else { .zero }
        backup = LastBackup(
            word: newest.map { SourceWord(own.id, $0.word, order, known: backup?.word) },
            seconds: due?.components.seconds
        )
    }

    private func awaitsUsersOfStop(_ point: StandbyPoint?, _ course: StandbySyncPlan?) -> Bool {
        guard let point, course?.base == nil else { return false }
        let users = course?.users?.authRevision ?? point.authRevision ?? 1
        return stores.compactMap(\.heartbeats.promise).contains { stop in
            stop.isFinal && stop.timeline == point.timeline
                && (ledger ?? 0 < stop.ledgerNumber ?? 0 || users < stop.word?.authRevision ?? 0)
        }
    }

    private var hasHeartbeats: Bool { stores.contains { $0.heartbeats.promise != nil } }

    /// A heartbeat that was already in the store does not show that the source still writes them.
    private func reliesOnHeartbeats(at now: Int64, isCheckDue: Bool) -> Bool {
        stores.map(\.heartbeats).contains { reader in
            guard let promise = reader.promise else { return false }
            if reader.isOverdue(at: now) { return !isCheckDue }
            return reader.hasHeardLive || promise.nextSeconds == nil
        }
    }

    /// The last revision that the source says it has uploaded.
    private func saved(in timeline: TimelineID) -> Int64 {
        let all = stores.flatMap { [$0.heartbeats.last, $0.heartbeats.promise] }.compactMap(\.self)
        return all.filter { $0.timeline == timeline }.map(\.saved).max() ?? 0
    }

    private func end(of timeline: TimelineID) -> Int64 {
        max(saved(in: timeline), stores.map(\.logEnd).max() ?? 0)
    }

    private mutating func namedSegments(after point: StandbyPoint, in series: BackupSeries)
        -> [DeltaObject]
    {
        var found: [DeltaObject] = []
        for index in stores.indices where stores[index].heartbeats.last?.timeline == point.timeline
        {
            let named = stores[index].heartbeats.segments.compactMap {
                DeltaObject(name: "\(series.folder)/\(point.timeline)/\($0)", size: 0)
            }
            let later = named.filter { $0.last > point.revision }
            stores[index].logEnd = max(stores[index].logEnd, named.map(\.last).max() ?? 0)
            stores[index].heartbeats.segments = later.map(\.fileName)
            found += later
        }
        return found
    }

    private mutating func listedSegments(
        after point: StandbyPoint,
        in series: BackupSeries
    ) throws(StoreError) -> [DeltaObject] {
        var found: [DeltaObject] = []
        var readable = WriteSet(series)
        try readable.write { copy, index throws(StoreError) in
            guard stores[index].isReadable else { return }
            let known = stores[index].logEnd
            let start = known > 0 || listing != nil ? min(known, point.revision) : point.revision
            let objects = try copy.store.list(
                "\(series.folder)/\(point.timeline)",
                startingWith: "delta-",
                after: DeltaObject.prefix(startingAt: start + 1)
            )
            let segments = objects.compactMap { DeltaObject(name: $0.name, size: $0.size) }
            stores[index].logEnd = max(known, segments.map(\.last).max() ?? 0)
            found += segments
        }
        return found
    }

    /// The object names whose change calls for a full listing. A source of an earlier release
    /// announces no backup, and perhaps no timeline.
    private func index(after point: StandbyPoint, in series: BackupSeries) throws(StoreError)
        -> [String]
    {
        let next = TimelineID(uid: point.uid, incarnation: point.incarnation + 1)
        var names: [String] = []
        var readable = WriteSet(series)
        try readable.write { copy, index throws(StoreError) in
            guard stores[index].isReadable else { return }
            names += try copy.store.list(series.originsFolder).map(\.name)
            for timeline in hasHeartbeats ? [] : [point.timeline, next] {
                names += try copy.store.list("\(series.folder)/\(timeline)", startingWith: "full-")
                    .map(\.name).filter { $0.hasSuffix(".json") || $0.hasSuffix(".damaged") }
            }
        }
        return names
    }

    /// Whether another cluster with the name has written a heartbeat since the listing.
    private func hasOtherWriter(in series: BackupSeries) throws(StoreError) -> Bool {
        for (store, copy) in zip(stores, series.copies) where store.isReadable {
            for (uid, number) in store.others.sorted(by: { $0.key < $1.key }) {
                do throws(StoreError) {
                    if try copy.heartbeat(number + 1, of: uid) != nil { return true }
                } catch {
                    guard error.kind == .damaged else { throw error }
                    return true
                }
            }
        }
        return false
    }
}

extension BackupSeries.Contents {
    fileprivate func hasEncryptedBackup(of uid: String) -> Bool {
        backups.contains { $0.uid == uid && $0.keyID != nil }
    }
}
