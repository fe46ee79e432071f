import ClusterAPI
import Planning

/// What is done about one cluster's backups beside its passes: when each kind of it is begun again,
/// and what is told of its ends.
struct Errands {
    /// What came of an errand.
    struct End {
        var event: (kind: Event.Kind, reason: String, message: String)?
        /// Reported as a Warning event after `event`.
        var warning: (reason: String, message: String)?
        /// Something may follow from it now.
        var isNews = true
    }

    private let directory: ClusterDirectory
    private let fleet: Fleet
    /// When each kind is begun again at the earliest. Its program remembers that it has failed,
    /// unless it died.
    private var notBefore: [BackupErrand.Kind: Duration] = [:]
    /// When the last fetch was begun that had written down what came of it, and how many have ended
    /// without a word since.
    private var lastFetch: Timestamp?
    private var silentFetches = 0
    /// When saving changes was last begun, and how long after its end it begins again.
    private var logBegun = Duration.zero
    private var logPause = Duration.seconds(1)
    /// What is being fetched for a restore, and whether somebody has ended that.
    private var fetch:
        (wanted: ClusterSpec.Restore, store: ClusterSpec.Backup.Store, isEnded: Bool)?
    /// The generation of the spec at the last reconcile.
    private var generation: Int64?

    /// The value of `notBefore` while a job of that kind is running.
    private static let running = Duration.seconds(Int64.max)

    init(directory: ClusterDirectory, fleet: Fleet) {
        self.directory = directory
        self.fleet = fleet
    }

    /// What is to be begun now. Until its end nothing else of its kind is.
    mutating func begin(_ seen: Observation, at now: Duration) -> [BackupErrand] {
        if generation != seen.generation {
            // The edit may have corrected the cause of a failure, so no backoff outlasts it.
            generation = seen.generation
            notBefore = notBefore.filter { $0.value == Errands.running }
            silentFetches = 0
        }
        var begun: [BackupErrand] = []
        for errand in backupErrands(seen) where notBefore[errand.kind] ?? now <= now {
            guard fleet.begin(errand.kind, of: directory.name, at: now) else { continue }
            notBefore[errand.kind] = Errands.running
            if case .follow = errand { logBegun = now }
            if case .fetch(let wanted) = errand { fetch = (wanted, seen.spec.backup.store, false) }
            begun.append(errand)
        }
        return begun
    }

    /// Whether to cancel the fetch because the spec now names another restore or another store: it
    /// may be large, or never finish. True once.
    mutating func endsFetching(_ seen: Observation) -> Bool {
        guard let fetch, !fetch.isEnded, let wanted = restoreWithSnapshot(seen),
            wanted != fetch.wanted || seen.spec.backup.store != fetch.store
        else { return false }
        self.fetch?.isEnded = true
        return true
    }

    mutating func end(
        _ errand: BackupErrand,
        _ error: OperatorError?,
        at now: Duration
    ) -> End {
        fleet.end(errand.kind, of: directory.name)
        let (end, pause) = result(of: errand, error, at: now)
        notBefore[errand.kind] = now + pause
        return end
    }

    private mutating func result(
        of errand: BackupErrand,
        _ error: OperatorError?,
        at now: Duration
    ) -> (End, pause: Duration) {
        switch errand {
        case .take, .look:
            if let error {
                return (End(event: (.warning, "BackupFailed", "\(error)")), .seconds(60))
            }
            guard errand != .look, let last = directory.backups.last else { return (End(), .zero) }
            var end = End(event: (.normal, "BackupTaken", last))
            if let message = directory.backups.pruneWarning {
                end.warning = ("PruneFailed", message)
            }
            return (end, .zero)
        case .follow:
            guard let error else { return (End(), .zero) }
            // Each beginning looks at all of the store: who ends soon again waits for longer.
            let hasLasted = now - logBegun >= .seconds(60)
            logPause = hasLasted ? .seconds(1) : min(logPause * 2, .seconds(60))
            return (End(event: (.warning, "LogEnded", "\(error)")), logPause)
        case .fetch(let wanted): return result(ofFetching: wanted, error)
        case .drill:
            if let error {
                return (End(event: (.warning, "DrillFailed", "\(error)")), .seconds(600))
            }
            guard let drill = directory.backups.drill else { return (End(), .zero) }
            return (End(event: (.normal, "DrillPassed", drill.summary)), .zero)
        }
    }

    /// What the program has written down the planner tells. If it has not, it was killed, or
    /// another is at work, which an operator before this one has begun.
    private mutating func result(
        ofFetching wanted: ClusterSpec.Restore,
        _ error: OperatorError?
    ) -> (End, pause: Duration) {
        defer { fetch = nil }
        if fetch?.isEnded == true { return (End(), .zero) }
        let told = directory.preparedRestore().flatMap { $0.answers(wanted) ? $0.tried : nil }
        guard let error, told == nil || told == lastFetch else {
            (lastFetch, silentFetches) = (told, 0)
            return (End(), .zero)
        }
        // Each may have fetched nearly all.
        let pause = Duration.seconds(min(300, 10 << min(silentFetches, 5)))
        silentFetches += 1
        // A fetch that has left nothing behind changes nothing.
        let event = (Event.Kind.warning, "RestoreNotPrepared", "\(error)")
        return (End(event: event, isNews: false), pause)
    }
}
