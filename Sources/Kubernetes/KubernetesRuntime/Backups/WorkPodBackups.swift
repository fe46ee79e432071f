import AgentProtocol
package import ClusterAPI
package import ClusterModel
package import Controller

/// Runs backup jobs in the work Pod, and reads their results from its last report.
package struct WorkPodBackups: BackupWork, BackupReader {
    private let runtime: PodRuntime

    package init(_ runtime: PodRuntime) {
        self.runtime = runtime
    }

    private var state: WorkState { runtime.work.state }

    // MARK: - Jobs

    package func run(_ job: BackgroundJob) async throws(OperatorError) {
        let complete = await runtime.addingSecretURL(to: job)
        try await runtime.work.run(complete)
    }

    package func cancelFetch() async {
        await runtime.context.logger.warnOnFailure("cannot cancel the fetch of a snapshot") {
            try await runtime.work.send(.cancelFetch)
        }
    }

    package func dropFetchedSnapshot() async throws(OperatorError) {
        try await runtime.work.send(.dropFetchedSnapshot)
    }

    // MARK: - Results

    /// Never nil with a store: the planner would skip the backup that a rollout requires.
    package func observe(_ spec: ClusterSpec.Backup) async -> BackupObservation? {
        guard spec.store.isThere else { return nil }
        let known = state
        if known.stores == [spec.store, spec.secondary.store], var backups = known.report?.backups {
            if known.hasUncheckedStore(backups) {
                (backups.looked, backups.tried, backups.isUnchecked) = (nil, nil, true)
            }
            return backups
        }
        return BackupObservation(store: runtime.records.publisher.latest?.backup?.store ?? "")
    }

    package func absence() async -> UnavailableReason? { state.absence }

    package func lastBackup() async -> (summary: String, pruneWarning: String?)? {
        guard let report = state.report, let summary = report.lastBackup else { return nil }
        return (summary, report.pruneWarning)
    }

    package func lastDrill() async -> DrillObservation? { state.report?.lastDrill }

    /// Uses only a current report, so that no member is stopped for an unreachable snapshot.
    package func preparedRestore() async -> PreparedRestore? { currentReport?.prepared }

    package func fetchProgress() async -> String? { currentReport?.fetchProgress }

    private var currentReport: WorkReport? {
        let known = state
        return known.isReachable ? known.report : nil
    }
}
