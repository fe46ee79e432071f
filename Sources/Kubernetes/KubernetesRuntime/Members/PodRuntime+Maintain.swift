import AgentProtocol
import ClusterAPI
import Controller
import KubernetesAPI
package import Planning
import Synchronization

/// Keeps the Kubernetes objects in line with the record.
extension PodRuntime {
    /// How soon a deleted or edited Secret, Service or PDB is repaired.
    private static let repairInterval = Duration.seconds(60)

    package func maintain(_ record: ClusterRecord) async {
        guard await isCurrent(record) else { return }
        let names = record.podNames
        memory.withLock { state in
            state.record = record
            state.members = state.members.filter { names.contains($0.key) }
        }
        let sharedError = await ensureSharedObjects(record)
        await maintainPasswords(record)
        if record.accepted.spec.paused { return }
        // A running cluster heals without its Services or PDB, but a new one does not start.
        let hasSecret = memory.withLock { $0.secret != nil }
        let mayCreate = hasSecret && record.phase != .planned
        let blocker: OperatorError? = mayCreate ? nil : sharedError
        for member in record.members {
            let isNew = !member.launched && !member.hasLog
            await ensure(member, in: record, isNew: isNew, blocker: blocker)
        }
        if let next = record.clusterBeingBuilt {
            await ensure(next.members[0], in: next, isNew: true, blocker: blocker)
        }
        await maintainWork(record, blocker: blocker)
        for pod in context.pods() where pod.labels[MetadataKey.uid] == record.uid {
            guard pod.labels[MetadataKey.member] == pod.name, !names.contains(pod.name) else {
                continue
            }
            do throws(OperatorError) {
                try await delete(.pods, pod, why: "it is not a member")
            } catch {
                warn("cannot delete a leftover Pod", error)
            }
        }
        await growClaims(record)
        // An agent that was unreachable has missed the changes since.
        for error in await updateCopies(of: record) {
            warn("cannot update a member's copy of the cluster record", error)
        }
    }

    // MARK: - Secret, Services and PDB

    /// Returns the first failure.
    private func ensureSharedObjects(_ record: ClusterRecord) async -> OperatorError? {
        let objects = self.objects(record)
        var wanted: [(APIResource, Object)] = [(.secrets, objects.secret(data: [:]))]
        if !record.accepted.spec.paused {
            wanted.append((.services, objects.peerService))
            wanted.append((.services, objects.clientService))
        }
        if let budget = await budgetToEnsure(record) { wanted.append((.disruptionBudgets, budget)) }
        let now = context.clocks.monotonicNow()
        var failure: OperatorError?
        for (resource, object) in wanted {
            let key = "\(resource.kind)/\(object.name)"
            let last = memory.withLock { $0.ensured[key] }
            if let last, last.object == object, now - last.at < Self.repairInterval { continue }
            do throws(OperatorError) {
                if resource == .secrets {
                    try await ensureSecret(record)
                } else {
                    try await apply(resource, object, record)
                }
                memory.withLock { $0.ensured[key] = (object: object, at: now) }
            } catch {
                failure = failure ?? error
            }
        }
        let current = failure
        if let current, current != memory.withLock({ $0.sharedError }) {
            warn("cannot maintain the cluster's Secret, Services or PodDisruptionBudget", current)
        }
        memory.withLock { $0.sharedError = current }
        return current
    }

    private func apply(
        _ resource: APIResource,
        _ object: Object,
        _ record: ClusterRecord
    ) async throws(OperatorError) {
        // A forced apply would take over any object with this name.
        let existing = try await find(resource, object.name, record)
        if existing?.isTerminating == true {
            throw OperatorError(.state, "\(resource.kind) \(object.name) is terminating")
        }
        do throws(APIError) {
            try await context.api.apply(resource, object)
        } catch {
            throw OperatorError(.state, error.description)
        }
    }

    func ensureSecret(_ record: ClusterRecord) async throws(OperatorError) {
        let objects = self.objects(record)
        let known = memory.withLock { $0.secret }
        var stored = try await find(.secrets, objects.secretName, record)
        if stored == nil, !record.accepted.spec.paused {
            // Running agents trust only the CA that they started with.
            let data: Object
            if let known {
                data = known.data
            } else {
                data = try AgentSecret.generate(for: context.name)
            }
            try await create(.secrets, objects.secret(data: data))
            stored = try await find(.secrets, objects.secretName, record)
        }
        guard let stored else {
            throw OperatorError(.notFound, "Secret \(objects.secretName) does not exist")
        }
        let secret = try AgentSecret(stored["data"], of: context.name)
        memory.withLock { $0.secret = secret }
    }

    // MARK: - Pods and PVCs

    /// A failure becomes the reason why the member is unreachable.
    ///
    /// - Parameters:
    ///   - isNew: It has no data, so its PVC may be created or replaced.
    ///   - blocker: Why nothing may be created.
    private func ensure(
        _ member: ClusterRecord.Member,
        in record: ClusterRecord,
        isNew: Bool,
        blocker: OperatorError?
    ) async {
        var failure = blocker
        do throws(OperatorError) {
            if let pod = try await findPod(of: member.name, record) {
                try await maintainPod(pod, of: member, in: record, isNew: isNew)
            } else if blocker == nil, !record.wantsNoPods {
                try await createPod(of: member, in: record, isNew: isNew)
            }
        } catch {
            failure = error
            if error.description != entry(of: member.name).createError {
                warn("cannot maintain a member's Pod or PVC", error)
            }
        }
        let message = failure?.description
        memory.withLock { $0.members[member.name, default: Entry()].createError = message }
    }

    private func createPod(
        of member: ClusterRecord.Member,
        in record: ClusterRecord,
        isNew: Bool
    ) async throws(OperatorError) {
        if let claim = try await findClaim(of: member.name, record) {
            if isNew, claim.isClaimLost || isMisconfigured(claim, of: member.name, record) {
                return try await delete(.claims, claim, why: "it is unusable and holds no data")
            }
            let isTrashed = claim.labels[MetadataKey.trash] != nil
            if claim.isTerminating || claim.isClaimLost || isTrashed { return }
        } else {
            // An empty volume must never take the place of a launched member's.
            guard isNew else { return }
            let storage = record.accepted.spec.storage
            var created = objects(record).claim(of: member.name, storage: storage)
            if let revision = records.revisions?.latest {
                created["metadata", "annotations", MetadataKey.revision] = .string(String(revision))
            }
            try await create(.claims, created)
        }
        let pod = objects(record).pod(
            of: member.name,
            template: template(of: member, in: record),
            pullPolicy: context.pullPolicy
        )
        try await create(.pods, pod)
    }

    private func maintainPod(
        _ pod: Object,
        of member: ClusterRecord.Member,
        in record: ClusterRecord,
        isNew: Bool
    ) async throws(OperatorError) {
        if pod.isTerminating { return }
        let claim = try await findClaim(of: member.name, record)
        if let why = reasonToDelete(pod, claim, of: member, in: record, isNew: isNew) {
            return try await delete(.pods, pod, why: why)
        }
        var metadata: Object = [:]
        let voter = String(objects(record).isVoter(member.name))
        if pod.labels[MetadataKey.voter] != voter {
            metadata["labels", MetadataKey.voter] = .string(voter)
        }
        // The EtcdCluster may have been deleted with `--cascade=orphan` and applied again.
        if pod["metadata", "ownerReferences"].items.isEmpty {
            metadata["ownerReferences"] = [context.owner]
        }
        if !metadata.fields.isEmpty { try await patch(.pods, pod, metadata: metadata) }
    }

    private func reasonToDelete(
        _ pod: Object,
        _ claim: Object?,
        of member: ClusterRecord.Member,
        in record: ClusterRecord,
        isNew: Bool
    ) -> String? {
        if isDueForRecreation(pod) { return "it has ended" }
        guard let claim, !claim.isTerminating, !claim.isClaimLost else {
            // Otherwise the Pod is all that keeps the data.
            let keepsNothing = isNew || !pod.hasContainerStarted || pod.hasPodEnded
            return keepsNothing ? "its PVC is deleted or lost" : nil
        }
        if record.wantsNoPods {
            let report = entry(of: member.name).evidence.report
            let isIdle = report != nil && report?.processID == nil
            return isIdle || !pod.isContainerRunning ? "the cluster is stopped" : nil
        }
        // An idle Pod is replaced too: its anti-affinity may keep the others from being scheduled.
        if pod.isContainerRunning, member.launched || !isNew { return nil }
        if isNew, isMisconfigured(claim, of: member.name, record) {
            return "spec.storage has changed before its PVC was bound"
        }
        // `provide` replaces an outdated Pod, but only one whose agent responds.
        return isOutdated(pod, of: member, in: record) ? "its template has changed" : nil
    }

    func isOutdated(_ pod: Object, of member: ClusterRecord.Member, in record: ClusterRecord)
        -> Bool
    {
        pod.annotations[MetadataKey.template] != template(of: member, in: record).fingerprint
    }

    /// The PVC was never bound, and the spec now asks for another size or class.
    private func isMisconfigured(_ claim: Object, of member: String, _ record: ClusterRecord)
        -> Bool
    {
        guard claim.isClaimUnbound else { return false }
        let wanted = objects(record).claim(of: member, storage: record.accepted.spec.storage)
        return claim.annotations[MetadataKey.request] != wanted.annotations[MetadataKey.request]
    }
}
