package import ClusterAPI

/// Measures how long each wait has lasted, on the monotonic clock. An edit restarts all timers.
package struct WaitClock: Sendable {
    /// The observed values that change while the operator makes progress.
    private struct Progress: Equatable {
        let record: RecordState
        let texts: [String?]
        let moments: [Duration?]
        let staged: StandbyPoint?

        init(_ seen: Observation) {
            record = seen.record
            texts = [seen.fetching, seen.backups?.underWay]
            // A learner reports no status while it receives its data.
            let joining = seen.members.filter { $0.probe.isLearner || $0.received != nil }
            let loading: [Duration?] = seen.members.flatMap { [$0.loadingAt, $0.receivingAt] }
            moments = loading + joining.map(\.stalledSince)
            staged = seen.staged?.point
        }
    }

    private var since: [Wait.Cause: Duration] = [:]
    private var generation: Int64?
    private var progress: Progress?

    package init() {}

    /// Returns the age of each of the plan's waits.
    ///
    /// - Parameters:
    ///   - isQueued: The plan's step waits its turn among the operator's clusters.
    ///   - previous: The last status. A stall that it reports survives an operator restart.
    package mutating func ages(
        of plan: Plan,
        _ seen: Observation,
        failure: String?,
        isQueued: Bool = false,
        previous: ClusterStatus?
    ) -> [Wait.Cause: Duration] {
        let now = seen.now.monotonic
        let current = Progress(seen)
        let isBusy = isQueued || seen.runningStep != nil || progress.map { $0 != current } == true
        // Time in which the cluster was ready or at rest does not count.
        let wasFine = previous?.condition(.reconciling)?.status != .true && previous?.stall == nil
        let carried: String? =
            generation == nil && previous?.observedGeneration == seen.generation
            ? previous?.stall : nil
        let known = generation == seen.generation && !wasFine ? since : [:]
        (generation, progress, since) = (seen.generation, current, [:])
        for wait in plan.waits(seen, failure: failure) {
            let start = carried == wait.cause.reason.rawValue ? now - wait.deadline : now
            since[wait.cause] = wait.isUnderway && isBusy ? now : known[wait.cause] ?? start
        }
        return since.mapValues { now - $0 }
    }
}

extension ClusterStatus {
    /// The reason why it is stalled; nil if it is not.
    fileprivate var stall: String? {
        condition(.stalled).flatMap { $0.status == .true ? $0.reason : nil }
    }
}
