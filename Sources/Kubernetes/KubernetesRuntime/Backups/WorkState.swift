import AgentProtocol
import ClusterAPI
import Controller
import Planning

/// What is known about the work Pod.
struct WorkState: Sendable {
    /// The UID of the cluster that it was last observed for.
    var clusterUID = ""
    /// Why its Pod or PVC could not be created or deleted.
    var upkeepFailure: String?
    /// The connection to the agent, and the Pod's UID and address that it was made for.
    var agent: (any WorkConnection)?
    var agentKey = ""
    /// The agent's last response, however old.
    var report: WorkReport?
    var reportedAt = Duration.zero
    /// The first and second store that `report` describes.
    var stores: [ClusterSpec.Backup.Store] = []
    /// The agent responded when it was last observed.
    var isReachable = false
    /// Why no job can run; nil if one can, or none is needed.
    var absence: Absence?
    /// Since when the agent is unreachable for a reason other than `upkeepFailure`.
    var awaySince: Duration?
    var silentSince: Duration?
    /// An Event has reported the current absence.
    var isAbsenceReported = false
    /// False only if the last report listed none, and no restore could add one after it.
    var mayHoldSafetyBackup = true
    /// The next Pod gets a `spec.pod` that the members have not proven.
    var triesLatestSettings = false
    /// The optional PVCs that did not exist when they were last read.
    var missingClaims: Set<String> = []

    mutating func update(
        _ new: WorkReport?,
        _ found: MemberEvidence,
        of record: ClusterRecord,
        at now: Duration,
        wall: Timestamp
    ) {
        let prefix = "work Pod \(record.workPodName): "
        clusterUID = record.uid
        isReachable = new != nil
        if let new {
            report = new
            reportedAt = now
            mayHoldSafetyBackup =
                !new.unstoredSafetyBackups.isEmpty || record.recovery != nil
                || record.replaced != nil
            let backup = record.accepted.spec.backup
            stores = [backup.store, backup.secondary.store]
            awaySince = nil
            silentSince = nil
            absence = new.problem.map { Absence(prefix + $0, isTransient: false) }
            return
        }
        // Neither says anything about the PVC.
        let isExcused = found.upkeepFailure != nil || found.isPaused
        awaySince = isExcused ? nil : (awaySince ?? now)
        silentSince = found.pod?.container.isRunning == true ? (silentSince ?? now) : nil
        var evidence = found
        evidence.silentFor = now - (silentSince ?? now)
        var cause = Absence("its agent is not responding", isTransient: false)
        if case .unreachable(let known) = evidence.volume(at: wall).state { cause = known }
        absence = Absence(prefix + cause.message, isTransient: cause.isTransient)
    }
}
