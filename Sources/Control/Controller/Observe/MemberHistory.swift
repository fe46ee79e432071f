import ClusterAPI
package import ClusterModel

/// What this operator has observed of one member over time. All times are monotonic.
package struct MemberHistory {
    package var exits = ExitHistory()
    var restarts = 0
    /// Kept for the time in which the member has no Pod.
    var release: MemberRelease?
    /// Why the member's data is corrupt, until its volume is marked.
    var unmarkedDamage: String?
    private(set) var lastProbe = Probe(.unknown)

    private var hasServed = false
    private var slowSyncs: [Duration] = []
    private var failingSince: Duration?
    private var failures = 0
    private var silentSince: Duration?
    private var unservedSince: Duration?
    private var isExcused = false
    private var excusedUntil: Duration?
    private var rolledBackAt: Duration?
    private var servingSince: Duration?
    private var firstServingAt: Duration?
    private var withoutFilesSince: Duration?
    private var withoutClientsAt: Duration?
    /// The applied index, and the bytes received before anything is applied.
    private var progress: (index: UInt64, bytes: Int64, since: Duration)?
    /// The process's count of bytes at `loadingAt`, or when it was first observed.
    private var processedBytes: Int64?
    private var loadingAt: Duration?
    private var snapshots = SnapshotHistory()
    /// The member was asked to exit because it is unresponsive.
    private var isRestarting = false
    /// The number of such restarts since it last served.
    private var failedRestarts = 0
    private var stoppedAt: Duration?
    private var launch: MemberLaunchConfig?
    /// The configurations that have failed since it last served.
    private var failedLaunches: [MemberLaunchConfig] = []

    /// Far more than the logs and heartbeats of a member that only waits.
    private static let loadingStep: Int64 = 16 << 20

    package init() {}

    /// Records the member's configuration. A new one clears the backoff, unless it failed before.
    package mutating func recordLaunch(_ launch: MemberLaunchConfig?) {
        if let launch, let known = self.launch, !launch.isLike(known),
            !failedLaunches.contains(where: launch.isLike)
        {
            exits.resetBackoff()
        }
        self.launch = launch ?? self.launch
    }

    package mutating func recordExit(_ exit: MemberExit) {
        let entry = ExitHistory.Exit(cause: exit.cause, at: exit.at, witnessed: exit.witnessed)
        exits.record(entry, served: hasServed, ranFor: exit.ranFor)
        if !hasServed, let launch, !failedLaunches.contains(where: launch.isLike) {
            failedLaunches.append(launch)
        }
        hasServed = false
        failingSince = nil
        failures = 0
        silentSince = nil
        (processedBytes, loadingAt) = (nil, nil)
        if isRestarting { failedRestarts += 1 }
        isRestarting = false
        if exit.cause == .stopped { stoppedAt = exit.at }
        if exit.cause.saysDataIsLost { unmarkedDamage = "\(exit.cause)" }
    }

    package mutating func update(_ member: MemberObservation, at now: Duration) {
        lastProbe = member.probe
        silentSince = member.probe.isWithinReach ? silentSince ?? now : nil
        if member.probe.isServing {
            hasServed = true
            failedLaunches = []
            failingSince = nil
            failures = 0
            (unservedSince, excusedUntil, rolledBackAt) = (nil, nil, nil)
            isRestarting = false
            failedRestarts = 0
            stoppedAt = nil
            servingSince = servingSince ?? now
            firstServingAt = firstServingAt ?? now
        } else {
            servingSince = nil
            firstServingAt = nil
            unservedSince = unservedSince ?? now
            if member.isRunning {
                failingSince = failingSince ?? now
                failures += 1
            }
        }
        updateExcuse(member, at: now)
        if snapshots.update(member, at: now) { progress?.since = now }
        updateLoading(member, at: now)
        if !member.receivesClients { withoutClientsAt = now }
        withoutFilesSince = member.runsWithoutFiles ? withoutFilesSince ?? now : nil
        let reached = (member.probe.appliedIndex ?? 0, member.received ?? 0)
        // A member cannot stall before its first start.
        let hasStarted = member.isRunning || exits.last != nil
        if progress.map({ ($0.index, $0.bytes) < reached || !hasStarted }) ?? true {
            progress = (reached.0, reached.1, now)
        }
    }

    private mutating func updateExcuse(_ member: MemberObservation, at now: Duration) {
        let wasExcused = isExcused
        isExcused =
            if case .unreachable(let why) = member.directory { why.isExcused } else { false }
        if wasExcused, !isExcused, unservedSince != nil { excusedUntil = now }
    }

    /// Later steps of the same rollback change nothing.
    package mutating func recordRollback(at now: Duration) { rolledBackAt = rolledBackAt ?? now }

    /// Only a start or a snapshot counts: a member that hangs later may still append to its WAL.
    private mutating func updateLoading(_ member: MemberObservation, at now: Duration) {
        if hasServed, snapshots.count == 0 {
            (processedBytes, loadingAt) = (nil, nil)
        } else if let bytes = member.processedBytes {
            let before = min(processedBytes ?? bytes, bytes)
            let hasAdvanced = bytes - before >= Self.loadingStep
            processedBytes = hasAdvanced ? bytes : before
            if hasAdvanced { loadingAt = now }
        }
    }

    package mutating func recordSlowSyncs(_ count: Int, at now: Duration) {
        slowSyncs.removeAll { now - $0 > .seconds(300) }
        slowSyncs += Array(repeating: now, count: min(count, 100))
        slowSyncs.removeFirst(max(0, slowSyncs.count - 1000))
    }

    package mutating func recordRestart() {
        isRestarting = true
    }

    /// Discounts a period in which the member was not observed, or not expected to serve (safety
    /// rule 16).
    package mutating func resetTimers(at now: Duration) {
        isRestarting = false
        failedRestarts = 0
        stoppedAt = nil
        if failingSince != nil { failingSince = now }
        if silentSince != nil { silentSince = now }
        if unservedSince != nil { unservedSince = now }
        if servingSince != nil { servingSince = now }
        if withoutFilesSince != nil { withoutFilesSince = now }
        progress?.since = now
        failures = 0
    }

    package func fill(_ member: inout MemberObservation) {
        member.exits = exits
        member.restarts = restarts
        member.failingSince = failingSince
        member.failures = failures
        member.silentSince = silentSince
        member.unservedSince = unservedSince
        (member.excusedUntil, member.rolledBackAt) = (excusedUntil, rolledBackAt)
        member.servingSince = servingSince
        member.firstServingAt = firstServingAt
        member.loadingAt = loadingAt
        (member.snapshots, member.receivingAt) = (snapshots.count, snapshots.advancedAt)
        member.hasServed = hasServed
        member.withoutFilesSince = withoutFilesSince
        member.withoutClientsAt = withoutClientsAt
        member.stalledSince = progress?.since
        member.slowSyncs = slowSyncs.count
        member.stoppedAt = stoppedAt
        member.failedRestarts = exits.last?.cause == .stopped ? failedRestarts : 0
    }
}
