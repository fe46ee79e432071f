import Backup
import ClusterAPI
import ClusterModel
import Controller

/// The local cache of the last listing of the store, and the result of the last backup attempt.
struct CachedBackupState: Hashable, Codable, JobOutcome {
    var store = ""
    var fence: Fence?
    var succession: SuccessionObservation?
    /// See `BackupObservation.isReadOnly`.
    var isReadOnly: Bool?
    /// See `BackupObservation.ledgerVersion`.
    var ledgerVersion: Int?
    /// The newest brief manifests, oldest first.
    var backups: [Backup] = []
    /// The number of backups before those; nil if there are none.
    var olderBackups: Int?
    /// True if the last listing found nothing of what this operator had written.
    var isEmptied: Bool?
    /// `LogObservation.bytes` when the last backup started.
    var loggedBytes: Int64?
    /// The highest `Backup.counter` of each timeline, in any store so far.
    var counters: [String: Int]?
    /// The backups that an `EtcdBackup` requested, by its name. Entries outlive deleted backups, so
    /// that a request is not repeated.
    var requested: [String: BackupObservation.Summary]?
    /// The backups that the store has lost, until a user deletes them by name.
    var lost: [Backup]?
    /// What is wrong with each object, by its name.
    var problems: [String: String] = [:]
    /// The kinds of `problems`; nil if there are none, or 0.5.0 has found them.
    var problemKinds: [String: ProblemKind]?
    var tried: Timestamp?
    var looked: Timestamp?
    /// When the delta logs were last listed from their start.
    var listedAll: Timestamp?
    var failures = 0
    var failure: String? { didSet { failureKind = nil } }
    var failureKind: ProblemKind?
    /// Why the last listing failed; nil if it succeeded.
    var listingFailure: String?
    /// See `BackupObservation.lacksSpace`.
    var lacksSpace: Bool?
    /// Set if the disk of a directory store was nearly full at the last listing.
    var roomWarning: String?
    /// The index of that store.
    var tightStore: Int?
    /// The stores that had no room for the last backup, by index.
    var fullStores: [Int]?
    /// Says what a store that lacks room holds, and when room returns.
    var storeUsage: String?
    /// See `BackupObservation.room`.
    var room: BackupObservation.Room?
    /// See `BackupObservation.savedMembers`.
    var savedMembers: [String: String]?
    /// The delta log's pending request for a full backup (`LogObservation.need`) when the last
    /// backup started.
    var answered: UInt32?
    /// The delta log has a gap, so it cannot be replayed to the present from before this revision.
    var firstLost: Int64?
    var pruneFailure: String?
    /// Describes the archived backups. Archiving is deliberate, so they are not `problems`.
    var archiveWarning: String?
    /// A gap in the delta log that a full backup closed within a day before the last check.
    var closedGap: String?
    /// `Contents.unreadableDeltas`; nil if there are none.
    var unreadableSegments: [String: String]?
    /// See `BackupObservation.unusable`.
    var unusable: String?
    /// The IDs of the keys that backups or the delta log need, and the key file lacks.
    var missingKeys: [String]?
    /// Whether the two stores have been proven to be different ones.
    var areStoresDistinct: Bool?
    /// With a secondary store, both stores, the primary first. The other fields then describe the
    /// two together.
    var stores: [CachedStoreState]?

    private static let maxBackups = 4000
    /// The key in `problems` for a problem of the delta log.
    private static let log = "log"

    /// Updates the cache from a listing.
    ///
    /// - Parameter last: The last change that the store should have; nil if unknown.
    mutating func take(
        _ all: BackupSeries.Contents,
        _ last: StoredChange?,
        of record: ClusterRecord
    ) {
        let contents = all.upTo(record.timeline)
        for backup in contents.backups + contents.damaged { count(backup) }
        looked = host.clocks.wallNow()
        if all.omitted.isEmpty { listedAll = looked }
        // Limit the number of entries, so that the state file stays within its maximum size.
        let (kept, room) = (contents.kept, CachedBackupState.maxBackups)
        backups = kept.suffix(room).map(\.brief)
        olderBackups = kept.count > room ? kept.count - room : nil
        if contents.outage == nil {
            lost = contents.lost.suffix(room).map(\.brief)
            problems = contents.problems
        } else {
            // One store alone can neither prove nor clear the loss of a backup.
            let names = Set(backups.map(\.name))
            lost = lost?.filter { !names.contains($0.name) }.suffix(room)
            let missing = Set((lost ?? []).map(\.name))
            problems = problems.filter { missing.contains($0.key) }
            problems.merge(contents.problems) { $1 }
        }
        for backup in contents.unreadable where contents.deleted[backup.name] != nil {
            problems[backup.name] = nil
        }
        problems.merge(contents.notes.unreadable) { $1 }
        // A segment that can be read again closes its gap.
        if unreadableSegments != nil, all.omitted.isEmpty { firstLost = nil }
        unreadableSegments = contents.unreadableDeltas.isEmpty ? nil : contents.unreadableDeltas
        let archived = contents.unreadable.filter(\.isArchived).map(\.name)
        for name in archived { problems[name] = nil }
        archiveWarning = archived.max().map { newest in
            let others = archived.count > 1 ? " and \(archived.count - 1) older" : ""
            return "archived backups cannot be restored or pruned: \(newest)\(others)"
        }
        findGaps(in: contents, uploaded: last)
        var kinds: [String: ProblemKind] = [:]
        for name in problems.keys { kinds[name] = contents.kind(ofProblemWith: name) }
        if loss != nil, unreadableSegments != nil { kinds[CachedBackupState.log] = .unreadable }
        problemKinds = kinds.isEmpty ? nil : kinds
        noteRequests(in: contents, of: record, isOwn: true)
        // The trash may be the only intact copy now, even after a user accepts the loss.
        savedMembers = savedMembers?.filter { kinds[$0.value] != .damaged }
    }

    /// `problems` with their kinds, by name. Only proven damage gets the advice to delete.
    var storeProblems: [Problem] {
        var all: [Problem] = []
        for (name, what) in problems.sorted(by: { $0.key < $1.key }) {
            let kind: ProblemKind = problemKinds?[name] ?? .unknown
            let isBackup: Bool = name.hasPrefix("full-")
            let remedy: Remedy =
                kind == .damaged && isBackup ? .deleteDamagedBackup(name) : .asStated
            all.append(Problem(kind, what, of: name, remedy: remedy))
        }
        return all
    }

    /// Adds to `problems`, until the next listing.
    mutating func note(_ problem: Problem) {
        problems[problem.subject] = problem.what
        problemKinds = (problemKinds ?? [:]).merging([problem.subject: problem.kind]) { $1 }
    }

    /// The part of `savedMembers` that nothing speaks against.
    var restorableMembers: [String: String]? {
        guard unusable == nil else { return nil }
        let locked = backups.filter { $0.keyID.map((missingKeys ?? []).contains) == true }
        let doubtful = Set(locked.map(\.name)).union(problems.keys)
        return savedMembers?.filter { !doubtful.contains($0.value) }
    }

    /// Lists the cluster's backups and the log after the newest. The older segments are listed
    /// once a day, and while something may be wrong with them.
    func list(_ series: BackupSeries, of record: ClusterRecord, checking check: SegmentCheck)
        throws(StoreError) -> BackupSeries.Contents
    {
        let age = listedAll.map { host.clocks.wallNow().since($0) }
        if let age, age >= .zero, age < .seconds(86_400), loss == nil, unreadableSegments == nil {
            let recent = try series.recentContents(known: known, of: record.uid, checking: check)
            if recent.omitted.isEmpty || !mayHaveOldBacklog(recent, record) { return recent }
        }
        return try series.contents(known: known, of: record.uid, checking: check)
    }

    /// Whether one of two stores may lack segments that `recent` omits.
    private func mayHaveOldBacklog(_ recent: BackupSeries.Contents, _ record: ClusterRecord) -> Bool
    {
        guard let stores, let looked, areStoresDistinct != false else { return false }
        return stores.indices.contains { index in
            guard let backlog = recent.backlog(of: index, record) else { return false }
            let seen = stores[index].seen
            // A younger backlog was a segment that arrived between the two listings.
            let wasBehind = looked.since(seen.behindSince ?? looked) > .seconds(30)
            return backlog.hasBackups || wasBehind || seen.isFilling == true || seen.failure != nil
        }
    }

    /// Records gaps in the stored delta log.
    private mutating func findGaps(in contents: BackupSeries.Contents, uploaded: StoredChange?) {
        let timelineName = contents.kept.max { $0.incarnation < $1.incarnation }?.timelineName
        // If the listing omits the start of the log, keep the earlier findings about it.
        let isWhole = timelineName.flatMap { contents.omitted[$0] } == nil
        if isWhole { closedGap = nil }
        // A store that is reachable again may fill a gap in the other.
        if isWhole, stores != nil { firstLost = nil }
        guard let timelineName else { return }
        let gaps = contents.gaps(
            in: timelineName,
            uploaded: uploaded?.lastRevision(in: timelineName)
        )
        if let gap = gaps.last {
            firstLost = max(firstLost ?? 0, gap.revisions.lowerBound)
            guard let backup = gap.closedBy else {
                let cause = contents.unreadableDeltas.min { $0.key < $1.key }.map {
                    "; \($0.value)"
                }
                problems[CachedBackupState.log] = gap.description + (cause ?? "")
                return
            }
            if host.clocks.wallNow().since(backup.time) < .seconds(86_400) {
                closedGap = gap.description
            }
        }
        let parts = contents.segments(of: timelineName)
        if let first = parts.firstAfterHole, isWhole || first != parts.first?.first {
            firstLost = max(firstLost ?? 0, first - 1)
        }
    }

    /// Describes a gap in the stored delta log, until a later backup closes it.
    var loss: String? { problems[CachedBackupState.log] }

    /// Records a backup that was just stored, in case the store cannot be listed afterwards.
    mutating func add(_ backup: Backup) {
        backups.removeAll { $0.name == backup.name }
        backups.append(backup.brief)
        count(backup)
        guard let request = backup.request else { return }
        var all = requested ?? [:]
        all[request] = all[request] ?? BackupObservation.Summary(backup)
        requested = all
    }

    /// Keeps a stored backup's counter from being used again.
    mutating func count(_ backup: Backup) {
        guard let counter = backup.counter else { return }
        counters = (counters ?? [:]).merging([backup.timelineName: counter]) { max($0, $1) }
    }

    /// Gives a new backup a counter above all known backups of its timeline.
    func number(_ backup: inout Backup, after contents: BackupSeries.Contents) {
        let timelineName = backup.timelineName
        backup.counter = min((counters?[timelineName] ?? 0) + 1, Backup.maxCounter)
        let own = (known + contents.backups + contents.damaged).filter {
            $0.timelineName == timelineName
        }
        backup.follows = own.compactMap { $0.counter == nil ? $0.name : $0.follows }.max()
    }

    var pruneWarning: String? {
        pruneFailure.map { "cannot prune old backups, so the backup store keeps growing: \($0)" }
    }

    var warnings: [String] { [pruneWarning, archiveWarning].compactMap(\.self) }

    /// Records which of the keys in use the spec lacks.
    mutating func checkKeys(of spec: ClusterSpec.Backup, _ log: LogObservation?) {
        (unusable, missingKeys) = (nil, nil)
        let used = Set(backups.compactMap(\.keyID)).union((log?.keys ?? [:]).keys)
        guard !used.isEmpty else { return }
        do throws(OperatorError) {
            let ring = try spec.keyRing()
            missingKeys = used.filter { !ring.has($0) }.sorted()
        } catch {
            unusable = error.description
        }
    }

    func hasBackedUp(_ timelineName: String) -> Bool {
        known.contains { $0.timelineName == timelineName && $0.cause != .safety }
    }

    /// The backups that the store should have.
    var known: [Backup] { backups + (lost ?? []) }

    /// Starts over from the store's contents.
    mutating func forgetLost() {
        for backup in lost ?? [] { problems[backup.name] = nil }
        lost = nil
    }
}
