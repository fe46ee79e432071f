import AgentProtocol
import ClusterAPI
import ClusterModel
import Controller
import KubernetesAPI

struct WorkState: Sendable {
    /// The UID of the cluster for which the Pod was last observed.
    var clusterUID = ""
    /// Why the Pod or its PVC could not be created or deleted.
    var upkeepFailure: String?
    var rejection: Rejection?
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
    var absence: UnavailableReason?
    /// When the agent became unreachable for a reason other than `upkeepFailure`.
    var awaySince: Duration?
    var silentSince: Duration?
    /// An Event has reported the current `absence`.
    var isAbsenceReported = false
    /// False only if the last report listed no safety backup, and no restore could have added one
    /// since.
    var mayHoldSafetyBackup = true
    /// The next Pod gets a `spec.pod` that the members have not run with yet.
    var triesLatestSettings = false
    /// The optional PVCs that did not exist when they were last read.
    var missingClaims: Set<String> = []

    /// The PVCs of the stores that the cluster writes, and when they were read.
    var storeClaims: [Object] = []
    var storeClaimsReadAt: Duration?
    /// The last `deletedStoreWarning` that an Event has reported.
    var reportedStoreWarning: String?

    /// Since when the store has refused the Pod's cloud identity, on the monotonic clock.
    var deniedSince: Duration?

    /// The age at which the Pod is recreated, because a cloud identity is injected only into a new
    /// Pod. It doubles from one Pod to the next. Nil while the identity works, or a job runs.
    func renewalAge(of record: ClusterRecord, at now: Duration) -> Duration? {
        guard let deniedSince, isIdle(in: record) else { return nil }
        return min(max((now - deniedSince) / 2, .seconds(60)), .seconds(900))
    }

    /// How long the Pod may be away before it gets a new volume. If only its volume keeps it from a
    /// node, as in a drain, a new one can go on from the buckets at once. Changes that were not
    /// sent are still in the cluster.
    func patience(with pod: PodView?, of record: ClusterRecord) -> Duration {
        let spec = record.accepted.spec
        let isNeeded = report.map { mayHoldSafetyBackup || $0.backups?.log?.failure != nil } == true
        guard let pod, pod.nodeName == nil, absence?.isTiedToVolume == true, !isNeeded,
            spec.backup.store.isThere, WorkMounts(spec).claims.isEmpty,
            record.activity.reservedSeed == nil, record.activity.recovery == nil
        else { return spec.healing.replaceAfter }
        return min(.seconds(10), spec.healing.replaceAfter)
    }

    /// The stores have all that the volume holds, and no job needs it.
    func isVolumeSpare(in record: ClusterRecord) -> Bool {
        guard isIdle(in: record), let backups = report?.backups, backups.last != nil else {
            return false
        }
        let failures = [backups.failure, backups.unusable, backups.log?.failure]
        return failures.allSatisfy { $0 == nil } && report?.prepared?.snapshot.isEmpty != false
    }

    private func isIdle(in record: ClusterRecord) -> Bool {
        let writers = record.accepted.spec.backup.continuous.isEnabled ? 1 : 0
        guard isReachable, let report else { return false }
        return report.running.count <= writers && report.fetchProgress == nil
            && (record.activity.reservedSeed == nil || record.activity.isStandby)
            && !mayHoldSafetyBackup
    }

    /// Nil unless a store's PVC is being deleted. Only the work Pod keeps it until then.
    func deletedStoreWarning(of record: ClusterRecord) -> String? {
        guard let claim = storeClaims.first(where: \.isTerminating),
            let volume = claim["spec", "volumeName"].stringValue
        else { return nil }
        let patch = #"{"spec":{"persistentVolumeReclaimPolicy":"Retain"}}"#
        return "PVC \(claim.name) is being deleted, and its backups will be erased when Pod "
            + "\(record.workPodName) ends; to keep them, run `kubectl patch pv \(volume) -p "
            + "'\(patch)'` now, and then bind a new PVC to that volume"
    }

    /// Whether a store's PVC was created after the last check, which then says nothing about it.
    func hasUncheckedStore(_ backups: BackupObservation) -> Bool {
        guard let checked = [backups.looked, backups.tried].compactMap(\.self).max() else {
            return false
        }
        return storeClaims.contains { $0.creationTime.map { $0 > checked } == true }
    }

    func identityWarning(of record: ClusterRecord) -> String? {
        guard deniedSince != nil else { return nil }
        return "a corrected cloud identity reaches only a new Pod; the operator recreates Pod "
            + "\(record.workPodName) within 15 minutes, or delete it yourself"
    }

    /// A refused Pod gets the other settings next: either may be the one that admission accepts.
    mutating func noteUpkeep(failure: String?, _ new: Rejection?) {
        let isRefused = new == .refusedPod || new == .podQuota
        // If both are refused, the status keeps to the settings that the user can correct.
        if !isRefused || triesLatestSettings || rejection == nil {
            (upkeepFailure, rejection) = (failure, new)
        }
        if isRefused { triesLatestSettings.toggle() }
    }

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
                !new.unstoredSafetyBackups.isEmpty || record.activity.recovery != nil
                || record.replaced != nil
            let backup = record.accepted.spec.backup
            stores = [backup.store, backup.secondary.store]
            awaySince = nil
            silentSince = nil
            absence = new.problem.map { UnavailableReason(prefix + $0, isTransient: false) }
            let isDenied = record.accepted.spec.usesCloudIdentity && new.blamesCredentials
            deniedSince = isDenied ? (deniedSince ?? now) : nil
            return
        }
        // Neither an upkeep failure nor a pause says anything about the PVC.
        let isExcused = found.upkeepFailure != nil || found.isPaused
        awaySince = isExcused ? nil : (awaySince ?? now)
        silentSince = found.pod?.container.isRunning == true ? (silentSince ?? now) : nil
        var evidence = found
        evidence.silentFor = now - (silentSince ?? now)
        var cause = UnavailableReason("its agent is not responding", isTransient: false)
        if case .unreachable(let known) = evidence.volume(at: wall).state { cause = known }
        if cause.cause == .outOfMemory { cause.message += "; raise spec.workPod.resources" }
        absence = UnavailableReason(prefix + cause.message, isTransient: cause.isTransient)
        if !cause.isTransient, let known = cause.remedy {
            let remedy: Remedy = known == .addCapacity ? .placeWorkPod : known
            absence?.remedy = remedy
            // BackupHealthy has no wait that would add the advice.
            absence?.message = remedy.appended(
                to: prefix + cause.message,
                for: record.cluster,
                onKubernetes: true
            )
        }
        absence?.isTiedToVolume = cause.isTiedToVolume
    }
}

extension ClusterSpec {
    /// Some object store has no Secret, and the work Pod has a ServiceAccount to use instead.
    fileprivate var usesCloudIdentity: Bool {
        let stores = StoreSlot.allCases.flatMap { slot in
            Backup.Service.allCases.compactMap { self[store: slot][service: $0] }
        }
        return (backup.serviceAccountName ?? pod.serviceAccountName) != nil
            && stores.contains { $0.credentialsSecretRef == nil }
    }
}

extension WorkReport {
    fileprivate var blamesCredentials: Bool {
        backups?.problem?.kind == .credentials || prepared?.problem?.kind == .credentials
    }
}
