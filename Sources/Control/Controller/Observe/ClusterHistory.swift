import ClusterAPI
package import ClusterModel

/// What this operator has observed of a whole cluster over time. Losing it only delays decisions.
package struct ClusterHistory {
    var leaders = LeaderHistory()
    /// See `Observation.historyCompactedAt`.
    var compactedAt: Duration?
    /// The last `Observation.oldestRevision`, where the next search begins.
    var oldestRevision: Int64 = 1
    private var comparisons: [HashComparison] = []
    private var comparedAt: Duration?
    /// The newest compact revision, and the first and last hash comparison that showed it.
    private var compacted: (revision: Int64, first: Duration, last: Duration)?
    private var quotaRemediation = QuotaRemediation()
    /// The highest revision that any member reported.
    private var revision: Int64 = 0
    /// When each unmanaged member was first listed, by ID.
    private var unmanagedSince: [EtcdMemberID: Duration] = [:]
    private var quorumLostSince: Duration?
    private var lostVoters: Set<String> = []
    private var quorumSince: Duration?
    private var probedAt: Duration?
    private var lastInstant: Instant?
    /// The members were meant to run at the last probe.
    private var wasUp = true
    /// No step has changed the cluster since the last probe.
    private var areProbesValid = false
    private(set) var memberList: MemberList?
    private var leaderlessList: MemberList?
    private var unmanagedProbes: [EtcdMemberID: Probe] = [:]
    private var alarms: [Alarm] = []
    private var alarmedAt = Duration.zero
    private var defragmentDue: Set<String> = []
    var external = ExternalMaintenance()
    /// The time up to which the defragmentation schedule has been evaluated.
    private var scheduledUntil: Timestamp?

    /// Reconciles are at most ten seconds apart, except during the steps of a recovery.
    private static let longestGap = Duration.seconds(120)
    private static let smallestClockJumpSeconds: Int64 = 30

    private let clocks: Clocks

    package init(clocks: Clocks) {
        self.clocks = clocks
    }

    /// Resets the timers and returns true if the operator was suspended, or if a stopped cluster is
    /// meant to run again.
    package mutating func detectGap(until now: Duration, isUp: Bool = true) -> Bool {
        defer { (probedAt, wasUp) = (now, isUp) }
        let isResumed = isUp && !wasUp
        guard let probedAt, isResumed || now - probedAt > Self.longestGap else { return false }
        if quorumLostSince != nil { quorumLostSince = now }
        unmanagedSince = unmanagedSince.mapValues { _ in now }
        leaders.reset()
        return true
    }

    /// How far the wall clock was set since the last call, negative if back; nil for normal drift.
    package mutating func clockJump(at now: Instant) -> Duration? {
        defer { lastInstant = now }
        guard let lastInstant else { return nil }
        let elapsed = Duration.seconds(now.wall.seconds - lastInstant.wall.seconds)
        let jump = elapsed - (now.monotonic - lastInstant.monotonic)
        return abs(jump.components.seconds) >= Self.smallestClockJumpSeconds ? jump : nil
    }

    /// Whether the last responses may stand in for a new probe.
    func hasFreshProbes(at now: Instant) -> Bool {
        guard areProbesValid, let probedAt else { return false }
        return now.monotonic - probedAt < .seconds(15)
    }

    mutating func invalidateProbes() {
        areProbesValid = false
    }

    /// Called before alarms are disarmed. Any alarm at the next probe then counts as new, even if
    /// the response is lost: it may have been raised again in between.
    package mutating func forgetAlarms() {
        alarms = []
    }

    func fillLastResponses(_ seen: inout Observation) {
        seen.memberList = memberList
        seen.leaderlessList = leaderlessList
        seen.unmanagedProbes = unmanagedProbes
        seen.alarms = alarms
    }

    /// - Parameter began: When the volumes were read; nil means `seen.now`.
    package mutating func update(
        _ seen: Observation,
        _ record: ClusterRecord,
        began: Duration? = nil
    ) {
        let now = seen.now.monotonic
        areProbesValid = true
        memberList = seen.memberList
        leaderlessList = seen.leaderlessList
        unmanagedProbes = seen.unmanagedProbes
        let hasNewAlarm = seen.alarms.contains { $0.kind == .corrupt && !alarms.contains($0) }
        if hasNewAlarm { alarmedAt = now }
        alarms = seen.alarms
        revision = max(revision, seen.serving.compactMap(\.probe.revision).max() ?? 0)
        comparedAt = comparedAt ?? now
        // Only a serving member's response proves that an alarm is gone.
        let isServing = seen.members.contains { $0.probe.verdict == .serving }
        if isServing, !seen.alarms.contains(where: { $0.kind == .noSpace }) {
            quotaRemediation = QuotaRemediation()
        }
        if let list = seen.memberList ?? seen.leaderlessList {
            let ids = list.entries.map(\.id).filter { id in
                !record.members.contains { $0.id == id }
            }
            let times = ids.map { ($0, unmanagedSince[$0] ?? now) }
            unmanagedSince = Dictionary(uniqueKeysWithValues: times)
        }
        if seen.isExternalFull {
            let sizes = seen.serving.compactMap(\.probe.dbSize)
            external.sizeAtAlarm = max(external.sizeAtAlarm, sizes.max() ?? 0)
        } else if isServing {
            (external.sizeAtAlarm, external.defragmentedAt) = (0, [:])
        }
        updateDefragmentDue(seen, ScheduleSpread(offset: record.scheduleOffset))
        leaders.update(seen, record)

        let view = ClusterView(record, seen)
        quorumSince = view.voters.hasQuorum ? quorumSince ?? now : nil
        let lost = Set(view.presumedVoters.filter(\.hasLostData).map(\.name))
        // If one voter's data has come back, others may follow, so the wait starts again.
        let needsRecovery = view.hasLostQuorum || view.seedDestination != nil
        if !needsRecovery || !lostVoters.isSubset(of: lost) { quorumLostSince = nil }
        if needsRecovery { quorumLostSince = quorumLostSince ?? began ?? now }
        lostVoters = lost
    }

    /// Members are selected at the scheduled time; one that grows later waits for the next.
    private mutating func updateDefragmentDue(_ seen: Observation, _ spread: ScheduleSpread) {
        let defragment = seen.spec.maintenance.defragment
        let fragmented = seen.members.filter { defragment.isWorthwhile(for: $0.probe) }.map(\.name)
        var since = scheduledUntil ?? seen.now.wall
        // A clock that is set back a little must not repeat a run. One that was far ahead must not
        // suspend the schedule until that time.
        if since.seconds - seen.now.wall.seconds > 86_400 { since = seen.now.wall }
        scheduledUntil = max(since, seen.now.wall)
        if let schedule = defragment.schedule,
            spread.isDue(
                schedule,
                after: since,
                until: seen.now.wall,
                zone: clocks.utcOffsets(schedule)
            )
        {
            defragmentDue = Set(fragmented)
            external.failure = nil
        } else if seen.spec.isExternal {
            // A member is silent while another operator defragments it, or tries to.
            let silent = seen.members.filter { $0.probe.dbSize == nil }.map(\.name)
            defragmentDue.formIntersection(defragment.schedule == nil ? [] : fragmented + silent)
        } else {
            defragmentDue.formIntersection(fragmented)
        }
    }

    package func fill(_ seen: inout Observation) {
        seen.defragmentDue = defragmentDue
        seen.externalMaintenance = external
        seen.alarmedAt = alarmedAt
        seen.historyCompactedAt = compactedAt
        seen.comparisons = comparisons
        seen.uncompactedFor = compacted.map { $0.last - $0.first } ?? .zero
        seen.comparedAt = comparedAt ?? seen.now.monotonic
        seen.quotaRemediation = quotaRemediation
        seen.unmanagedSince = unmanagedSince
        seen.quorumLostSince = quorumLostSince
        seen.quorumSince = quorumSince
        leaders.fill(&seen)
    }

    mutating func recordExternalStep(_ result: Result<Executor.Outcome, OperatorError>) {
        external.stepEndedAt = clocks.monotonicNow()
        external.postponement = nil
        switch result {
        case .success(.notYet(let why)): external.postponement = why
        case .success(.found(.defragmented(let member))):
            external.defragmentedAt[member] = oldestRevision
        case .success: break
        case .failure(let error): external.failure = error.what
        }
    }

    package mutating func record(_ finding: Executor.Finding, at now: Duration) {
        switch finding {
        case .compared(let comparison):
            comparisons = (comparisons + [comparison]).suffix(2)
            comparedAt = now
            if let revision = comparisons.last?.answers.values.map(\.compactRevision).max() {
                if compacted?.revision != revision { compacted = (revision, now, now) }
                compacted?.last = now
            }
        case .compacted:
            quotaRemediation.compaction = .init(revision: revision, at: now)
            quotaRemediation.defragmented = []
        case .defragmented(let member):
            quotaRemediation.defragmented.insert(member)
            defragmentDue.remove(member)
        case .disarmed:
            quotaRemediation = QuotaRemediation()
        case .admitted:
            // Makes a hash comparison with the new voter due at once.
            comparedAt = .zero - .seconds(86_400)
            comparisons = []
        }
    }
}
