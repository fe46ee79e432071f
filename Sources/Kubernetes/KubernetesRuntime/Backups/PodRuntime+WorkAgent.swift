import AgentProtocol
import ClusterAPI
import Controller
import KubernetesAPI
import Planning
import Synchronization

/// What is known about the work Pod.
struct WorkState: Sendable {
    var createError: String?
    /// The connection to the agent, and the Pod's UID and address that it was made for.
    var agent: (any WorkConnection)?
    var agentKey = ""
    /// The agent's last response, however old.
    var report: WorkReport?
    var reportedAt = Duration.zero
    /// The store that `report` describes.
    var store = ClusterSpec.Backup.Store()
    /// The agent responded when it was last observed.
    var isReachable = false
    /// Why no job can run; nil if one can, or none is needed.
    var absence: Absence?
    /// Since when the agent is unreachable for a reason other than `createError`.
    var awaySince: Duration?
    var silentSince: Duration?
    /// An Event has reported the current absence.
    var isAbsenceReported = false
    /// False only if the last report listed none, and no restore could add one after it.
    var mayHoldSafetyBackup = true
    /// The next Pod gets a `spec.pod` that the members have not proven.
    var triesLatestSettings = false
}

/// Observes the work Pod's agent, and sends it orders.
extension PodRuntime {
    func inspectWork(_ record: ClusterRecord) async {
        guard record.wantsWorkPod else { return work.withLock { $0 = WorkState() } }
        let objects = WorkObjects(record, context: context)
        var evidence = MemberEvidence()
        evidence.isPaused = record.accepted.spec.paused
        evidence.claim = objects.currentClaim(in: context.claims())
        evidence.createError = work.withLock { $0.createError }
        var report: WorkReport?
        var isOutdated = false
        do throws(OperatorError) {
            evidence.pod = try await find(.pods, objects.name, in: context.pods(), record)
            if let node = evidence.pod?.podNodeName { evidence.node = context.node(node) }
            // An outdated Pod lacks the mounts that the record's spec needs.
            if let pod = evidence.pod {
                let wanted = workObjects(record, for: pod).fingerprint
                isOutdated = pod.annotations[MetadataKey.template] != wanted
                if !isOutdated { report = try await observeWork(in: pod, record) }
            }
        } catch {
            evidence.agentError = error.description
        }
        evidence.isBackingOff = isBackingOff(evidence.pod)
        if isOutdated { evidence.agentError = "its Pod is outdated" }
        let (now, wall) = (context.clocks.monotonicNow(), context.clocks.wallNow())
        var state = work.withLock { $0 }
        state.update(report, evidence, of: record, at: now, wall: wall)
        var blocker: String?
        if let absence = state.absence, !absence.isTransient { blocker = absence.message }
        let wasReported = state.isAbsenceReported
        state.isAbsenceReported = blocker != nil
        let updated = state
        work.withLock { $0 = updated }
        if let blocker, !wasReported { await records.publisher.warn(.backupUnavailable, blocker) }
    }

    /// Nil if the Pod has no agent that could take orders.
    private func observeWork(
        in pod: Object,
        _ record: ClusterRecord
    ) async throws(OperatorError) -> WorkReport? {
        guard !pod.isTerminating, pod.isContainerRunning,
            let address = pod["status", "podIP"].stringValue,
            let credentials = memory.withLock({ $0.secret?.credentials })
        else { return nil }
        // Waiting for the timeout in every reconcile would slow the healing of that node's member.
        if let name = pod.podNodeName, context.node(name)?.isNodeReady == false { return nil }
        let key = "\(pod.uid) \(address) \(credentials.hashValue)"
        if work.withLock({ $0.agentKey }) != key {
            let client = AgentClient(
                podIP: address,
                hostName: "\(pod.name).\(context.name.peerDomain)",
                podUID: pod.uid,
                member: pod.name,
                credentials: credentials
            )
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
            credentials: identity.withLock { $0.forJobs },
            epoch: records.epoch
        )
    }

    /// Sends an order to an agent that responded when it was last observed.
    @discardableResult
    func sendWork(_ order: WorkOrder) async throws(OperatorError) -> OrderResult {
        let uid = try currentRecord().uid
        let known = work.withLock { $0 }
        guard known.isReachable, let agent = known.agent else {
            throw OperatorError(.control, known.absence?.message ?? "the cluster has no work Pod")
        }
        let sequence = memory.withLock { state -> UInt64 in
            state.sequence += 1
            return state.sequence
        }
        let serial = Order.Serial(epoch: records.epoch, sequence: sequence)
        return try await agent.sendWork(order, uid: uid, serial: serial)
    }

    /// Runs a job until it exits.
    ///
    /// - Parameter record: Set to observe the agent from within a reconcile. Otherwise the result
    ///   comes from later reconciles, so that the wait ends soon after the worker does.
    func runJob(
        _ job: BackgroundJob,
        observing record: ClusterRecord? = nil
    ) async throws(OperatorError) {
        let started = try await sendWork(.startJob(job: job)).required(\.job)
        let startedAt = context.clocks.monotonicNow()
        while !Task.isCancelled {
            try? await Task.sleep(for: .milliseconds(250))
            if let record { await inspectWork(record) }
            let known = work.withLock { $0 }
            // The cluster needs no work Pod any more.
            guard let report = known.report else { return }
            if let result = report.results.first(where: { $0.job == started }) {
                if let failure = result.failure { throw failure }
                return
            }
            if known.reportedAt > startedAt, report.agent != started.agent {
                throw OperatorError(.control, "cannot \(job): the work Pod was restarted")
            }
            let silence = context.clocks.monotonicNow() - max(known.reportedAt, startedAt)
            if silence > .seconds(120) { break }
        }
        throw OperatorError(.control, "the work Pod has not reported on the job to \(job)")
    }
}

extension WorkState {
    fileprivate mutating func update(
        _ new: WorkReport?,
        _ found: MemberEvidence,
        of record: ClusterRecord,
        at now: Duration,
        wall: Timestamp
    ) {
        let prefix = "work Pod \(record.workPodName): "
        isReachable = new != nil
        if let new {
            report = new
            reportedAt = now
            mayHoldSafetyBackup = !new.unstoredSafetyBackups.isEmpty || record.recovery != nil
            store = record.accepted.spec.backup.store
            awaySince = nil
            silentSince = nil
            absence = new.problem.map { Absence(prefix + $0, isTransient: false) }
            return
        }
        // Neither says anything about the PVC.
        let isExcused = found.createError != nil || found.isPaused
        awaySince = isExcused ? nil : (awaySince ?? now)
        silentSince = found.pod?.isContainerRunning == true ? (silentSince ?? now) : nil
        var evidence = found
        evidence.silentFor = now - (silentSince ?? now)
        var cause = Absence("its agent is not responding", isTransient: false)
        if case .unreachable(let known) = evidence.volume(at: wall).state { cause = known }
        absence = Absence(prefix + cause.message, isTransient: cause.isTransient)
    }
}
