import ClusterAPI

extension ClusterView {
    private static let saveRetryDelay = Duration.seconds(60)

    /// Makes a restore's safety backup from the trash, once the new cluster serves. Until then the
    /// trash has the data, and is not purged after a restore (safety rule 8, undoable restore).
    func saveReplacedData() -> [Proposal] {
        // A fetch may be undoing the restore from the same directory.
        guard let unsaved = seen.unsavedData, voters.hasQuorum, seen.fetching == nil else {
            return []
        }
        // The pause lets the rules below run, however often these steps fail.
        if let failedAt = unsaved.failedAt, elapsed(since: failedAt) < Self.saveRetryDelay {
            return []
        }
        if let failure = unsaved.lastFailure,
            failure.isDamage || unsaved.failures >= Self.maxAttempts
        {
            let why = "\(failure.message); the old directories stay in the trash"
            return [.act(.skipReplacedData(restore: unsaved.restore), because: why, savePhase)]
        }
        let why = "restore \(unsaved.restore) has no safety backup yet"
        return [.act(.saveReplacedData(restore: unsaved.restore), because: why, savePhase)]
    }

    /// The other members are added after the save, so the cluster is not `Running` yet.
    var savePhase: Plan.Phase { members.count < spec.replicas ? .recovering : .running }
}

extension Step {
    var savesReplacedData: Bool {
        if case .saveReplacedData = self { true } else { false }
    }
}
