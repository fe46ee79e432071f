import AgentProtocol
import ClusterAPI
import ClusterModel
import Controller
import KubernetesAPI
import KubernetesModel
import Synchronization

/// Observes the work Pod and its agent, and sends commands to the agent.
final class WorkPod: Sendable {
    private let context: ClusterContext
    private let reader: ObjectReader
    private let records: ConfigMapRecords
    private let shared: SharedObjects
    private let work = Mutex(WorkState())
    let pause = PauseSampler()
    private let sequence = Atomic<UInt64>(0)

    init(_ context: ClusterContext, records: ConfigMapRecords, shared: SharedObjects) {
        self.context = context
        self.records = records
        self.shared = shared
        reader = ObjectReader(context: context)
    }

    var state: WorkState { work.withLock { $0 } }

    // MARK: - Upkeep

    /// Reads the input of `planObjects`. The error says why the Pod cannot be created.
    func readObjects(of record: ClusterRecord) async -> (ObjectState.Work?, OperatorError?) {
        var found = ObjectState.Work()
        guard record.wantsWorkPod else {
            found.pod = reader.cachedPods(of: record).first { $0.name == record.workPodName }
            return (found, nil)
        }
        var missing: OperatorError?
        do throws(OperatorError) {
            found.pod = try await reader.pod(record.workPodName, of: record)
            let absent = try await missingClaims(of: WorkMounts(record.accepted.spec))
            found.missingClaims = absent
            work.withLock { $0.missingClaims = absent }
            let proven = WorkObjects(record, defaults: context.podDefaults, without: absent)
            found.claims = reader.cachedClaims(of: record)
            if found.pod.flatMap({ proven.currentClaim(in: found.claims)?.isMounted(by: $0) })
                != true
            {
                // The cache of PVCs may lag behind that of Pods.
                let selector = "\(MetadataKey.uid)=\(record.uid),\(MetadataKey.role)=work"
                found.claims = try await reader.claims(matching: selector)
            }
            var isSettled = false
            if let pod = found.pod {
                let wanted = wantedFingerprint(of: pod, record)
                // The replacement Pod keeps these settings.
                work.withLock { $0.triesLatestSettings = wanted != proven.fingerprint }
                isSettled = pod.fingerprint == wanted && pod.container.hasStarted
                found.isNodeDown =
                    pod.nodeName != nil && reader.cachedNode(of: pod)?.isReady != true
            }
            if found.pod?.nodeName == nil {
                found.followsStore = await isStoreElsewhere(proven, in: record)
            }
            try await readStoreClaims(of: proven.mounts, isUrgent: !isSettled)
            if !isSettled { missing = try await missingMount(of: proven.mounts) }
        } catch {
            return (nil, error)
        }
        let known = state
        let away = context.clocks.monotonicNow() - (known.awaySince ?? .zero)
        if known.awaySince != nil, away >= known.patience(with: found.pod, of: record) {
            found.longAbsence = known.absence
        }
        found.renewalAge = known.renewalAge(of: record, at: context.clocks.monotonicNow())
        found.lacksMount = missing != nil
        found.holdsDeletedStore = known.deletedStoreWarning(of: record) != nil
        found.isVolumeSpare = known.isVolumeSpare(in: record)
        found.isReachable = known.isReachable
        found.mayHoldSafetyBackup = known.mayHoldSafetyBackup
        found.triesLatestSettings = known.triesLatestSettings
        return (found, missing)
    }

    /// The stores' PVCs have no labels of ours, so no informer has them.
    ///
    /// - Parameter isUrgent: The Pod may be replaced next.
    private func readStoreClaims(of mounts: WorkMounts, isUrgent: Bool) async throws(OperatorError)
    {
        let (now, known) = (context.clocks.monotonicNow(), state)
        if !isUrgent, let last = known.storeClaimsReadAt, now - last < .seconds(5) { return }
        var claims: [Object] = []
        for claim in mounts.claims where !claim.isReadOnly {
            if let found = try await reader.read(.claims, claim.name) { claims.append(found) }
        }
        work.withLock { [claims] in ($0.storeClaims, $0.storeClaimsReadAt) = (claims, now) }
    }

    /// Whether a store's PVC rules out every node that the Pod inherits from the members.
    private func isStoreElsewhere(_ objects: WorkObjects, in record: ClusterRecord) async -> Bool {
        let (own, settings) = (record.accepted.spec.workPod, objects.settings)
        guard own.nodeSelector.isEmpty, own.affinity == nil,
            !settings.nodeSelector.isEmpty || settings.affinity != nil
        else { return false }
        var fit = reader.fit(of: ["spec": Object(settings.tree)], beside: [])
        await context.logger.warnOnFailure("cannot tell which nodes have the backup store") {
            fit.volumes = try await reader.affinities(ofClaims: objects.mounts.claims.map(\.name))
        }
        return fit.volumes.contains { !$0.isNull } && !fit.selectsNodeWithVolumes
    }

    private func wantedFingerprint(of pod: PodView, _ record: ClusterRecord) -> String {
        let now = context.clocks.wallNow()
        let wanted = WorkObjects(
            record,
            defaults: context.podDefaults,
            without: state.missingClaims,
            for: pod,
            at: now
        )
        return wanted.fingerprint
    }

    /// The optional PVCs that do not exist. Kubernetes has no optional claims, so the Pod omits
    /// these until they exist.
    private func missingClaims(of mounts: WorkMounts) async throws(OperatorError) -> Set<String> {
        var missing: Set<String> = []
        for claim in mounts.claims where claim.isOptional {
            if try await reader.read(.claims, claim.name) == nil { missing.insert(claim.name) }
        }
        return missing
    }

    /// An error for the first required Secret or PVC that is missing, for which the kubelet would
    /// just wait. The agent reports a missing key.
    private func missingMount(of mounts: WorkMounts) async throws(OperatorError) -> OperatorError? {
        let namespace = context.name.namespace
        var needed = mounts.secrets.filter { !$0.isOptional }.map { (APIResource.secrets, $0.name) }
        needed += mounts.claims.filter { !$0.isOptional }.map { (.claims, $0.name) }
        let fields = mounts.localSpec.standby == nil ? "spec.backup" : "spec.backup or spec.standby"
        for (resource, name) in needed {
            if try await reader.read(resource, name) != nil { continue }
            return OperatorError(
                .notFound,
                "\(resource.kind) \(name) does not exist in namespace \(namespace)",
                remedy: "create it, or correct \(fields)"
            )
        }
        return nil
    }

    func noteUpkeep(
        _ outcome: ObjectApplier.Outcome,
        failure: OperatorError?,
        of record: ClusterRecord
    )
        async
    {
        let rejection = outcome.rejections[record.workPodName]
        work.withLock { $0.noteUpkeep(failure: failure?.description, rejection) }
        let warning = state.deletedStoreWarning(of: record)
        let reported = work.withLock { exchange(&$0.reportedStoreWarning, with: warning) }
        if let warning, warning != reported {
            await records.publisher.warn(.storeFailing, warning)
        }
        for action in outcome.applied where action.owner == record.workPodName {
            switch action.change {
            // The time for which the previous PVC was unreachable does not count against this one.
            case .createClaim: work.withLock { $0.awaySince = nil }
            case .trashClaim(let claim, _): await reportReplacement(of: claim, why: action.reason)
            default: break
            }
        }
    }

    private func reportReplacement(of claim: ClaimView, why: String) async {
        var message = "moved PVC \(claim.name) to the trash, to replace the work Pod: \(why)"
        let unstored: [String] = state.report?.unstoredSafetyBackups ?? []
        if !unstored.isEmpty {
            let ids = unstored.joined(separator: ", ")
            message += "; keep the PVC, which holds the safety backup of restore \(ids)"
        }
        await records.publisher.warn(.backupUnavailable, message)
    }

    // MARK: - Observing

    func inspect(_ record: ClusterRecord, credentials: JobCredentials) async {
        guard record.wantsWorkPod else { return work.withLock { $0 = WorkState() } }
        if let (status, time) = records.publisher.latestWithTime {
            pause.add(status, since: time, of: record, at: context.clocks.wallNow())
        }
        let objects = WorkObjects(record, defaults: context.podDefaults)
        var evidence = MemberEvidence()
        evidence.isPaused = record.accepted.spec.paused
        evidence.claim = objects.currentClaim(in: reader.cachedClaims(of: record))
        evidence.upkeepFailure = self.state.upkeepFailure
        evidence.rejection = self.state.rejection
        var report: WorkReport?
        var isOutdated = false
        do throws(OperatorError) {
            evidence.pod = try await reader.pod(objects.name, of: record)
            evidence.node = reader.cachedNode(of: evidence.pod)
            evidence.obstacle = await reader.obstacle(
                of: evidence.pod,
                on: evidence.claim,
                in: record
            )
            // An outdated Pod lacks the mounts that the record's spec needs.
            if let pod = evidence.pod {
                isOutdated = pod.fingerprint != wantedFingerprint(of: pod, record)
                if !isOutdated { report = try await observe(pod, record, forJobs: credentials) }
            }
        } catch {
            evidence.agentError = error.description
        }
        if isOutdated {
            let hold = self.state.deletedStoreWarning(of: record).map { ", but is kept: \($0)" }
            evidence.agentError = "its Pod is outdated\(hold ?? "")"
        }
        let (now, wall) = (context.clocks.monotonicNow(), context.clocks.wallNow())
        pause.observe(report?.backups, of: record, at: now)
        var state = work.withLock { $0 }
        state.update(report, evidence, of: record, at: now, wall: wall)
        let blocker = state.absence.flatMap { $0.isTransient ? nil : $0.message }
        let wasReported = state.isAbsenceReported
        state.isAbsenceReported = blocker != nil
        let updated = state
        work.withLock { $0 = updated }
        if let blocker, !wasReported { await records.publisher.warn(.backupUnavailable, blocker) }
    }

    /// Nil if the Pod has no agent that could take commands.
    private func observe(
        _ pod: PodView,
        _ record: ClusterRecord,
        forJobs: JobCredentials
    ) async throws(OperatorError) -> WorkReport? {
        guard !pod.isTerminating, pod.container.isRunning,
            let address = pod.address,
            let credentials = shared.secret?.credentials
        else { return nil }
        // Waiting for the timeout in every reconcile would slow the healing of that node's member.
        if reader.cachedNode(of: pod)?.isReady == false { return nil }
        let key = "\(pod.uid) \(address) \(credentials.hashValue)"
        if work.withLock({ $0.agentKey }) != key {
            let recipient = AgentRequest.Recipient(member: pod.name, podUID: pod.uid)
            let hostName = "\(pod.name).\(context.name.peerDomain)"
            let client = context.connectWork(recipient, address, hostName, credentials)
            work.withLock { state in
                state.agent = client
                state.agentKey = key
            }
        }
        let agent: (any WorkConnection)? = work.withLock { $0.agent }
        return try await agent?.observeWork(
            record,
            status: records.publisher.latest,
            requests: context.backupRequests(),
            keeping: context.keptRequests(),
            pause: pause.unsaved,
            credentials: forJobs,
            epoch: records.epoch
        )
    }

    // MARK: - Commands

    /// Sends a command to an agent that responded when it was last observed.
    @discardableResult
    func send(_ order: WorkCommand) async throws(OperatorError) -> AgentCommandResult {
        let known = work.withLock { $0 }
        guard known.isReachable, let agent = known.agent else {
            throw OperatorError(.control, known.absence?.message ?? "the cluster has no work Pod")
        }
        let number = sequence.add(1, ordering: .sequentiallyConsistent).newValue
        let serial = MemberCommand.Serial(epoch: records.epoch, sequence: number)
        return try await agent.sendWork(order, uid: known.clusterUID, serial: serial)
    }

    /// Runs a job until it exits.
    ///
    /// - Parameter inspect: Observes the agent from within a reconcile. Without it the result comes
    ///   from later reconciles, so that the wait ends soon after the worker does.
    func run(
        _ job: BackgroundJob,
        inspect: () async -> Void = {}
    ) async throws(OperatorError) {
        let started = try await send(.startJob(job: job)).required(\.job)
        let startedAt = context.clocks.monotonicNow()
        while !Task.isCancelled {
            await context.sleep(.milliseconds(250))
            await inspect()
            let known = work.withLock { $0 }
            // The cluster needs no work Pod any more.
            guard let report = known.report else { return }
            if let result = report.results.first(where: { $0.job == started }) {
                if let failure = result.failure { throw failure }
                return
            }
            if known.reportedAt > startedAt, report.agent != started.agent {
                throw OperatorError(.control, "the work Pod was restarted during its job: \(job)")
            }
            let silence = context.clocks.monotonicNow() - max(known.reportedAt, startedAt)
            if silence > .seconds(120) { break }
        }
        throw OperatorError(.control, "the work Pod has not reported on the job to \(job)")
    }
}
