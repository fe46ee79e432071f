import AgentProtocol
import ClusterAPI
import Controller
import KubernetesAPI
import Logging
import Planning
import Synchronization

/// Keeps the work Pod and its PVC in line with the record. A failure here affects no member.
extension PodRuntime {
    func maintainWork(_ record: ClusterRecord, blocker: OperatorError?) async {
        var failure: OperatorError?
        do throws(OperatorError) {
            if record.wantsWorkPod {
                if let blocker { throw blocker }
                try await ensureWorkPod(record)
            } else if let pod = cachedWorkPod(record) {
                // Its PVC stays, because it may hold a safety backup.
                try await delete(.pods, pod, why: "the spec has no backup store or restore")
            }
        } catch {
            failure = error
        }
        let message = failure?.description
        work.withLock { $0.createError = message }
    }

    private func cachedWorkPod(_ record: ClusterRecord) -> Object? {
        let pod = context.pods().first { $0.name == record.workPodName }
        return pod?.labels[MetadataKey.uid] == record.uid ? pod : nil
    }

    private func ensureWorkPod(_ record: ClusterRecord) async throws(OperatorError) {
        let existing = try await find(.pods, record.workPodName, in: context.pods(), record)
        let objects = workObjects(record, for: existing)
        guard let pod = existing else {
            try await checkMounts(objects.mounts)
            return try await createWorkPod(objects, record)
        }
        rememberWorkSettings(of: objects, record)
        var current = objects.currentClaim(in: context.claims())
        if current?.name != pod.workClaimName {
            // The cache may lag behind the Pod's.
            current = objects.currentClaim(in: try await listClaims(record))
        }
        guard let claim = current, claim.name == pod.workClaimName else {
            return try await removeWorkPod(pod)
        }
        let isOutdated = pod.annotations[MetadataKey.template] != objects.fingerprint
        // A Pod that works goes on writing the delta log until its successor can start.
        if isOutdated || !pod.hasContainerStarted { try await checkMounts(objects.mounts) }
        if let why = reasonToReplace(claim, of: pod, objects, record) {
            var metadata: Object = ["labels": .strings([MetadataKey.trash: "true"])]
            if claim.isClaimUnbound || !work.withLock({ $0.mayHoldSafetyBackup }) {
                let now = context.clocks.wallNow()
                metadata["annotations", MetadataKey.trashedAt] = .string(now.description)
            }
            try await patch(.claims, claim, metadata: metadata)
            return await reportReplacement(of: claim, why: why)
        }
        if isDueForRecreation(pod) { return try await delete(.pods, pod, why: "it has ended") }
        if isOutdated { return try await delete(.pods, pod, why: "its template has changed") }
        if work.withLock({ $0.isReachable }), claim.annotations[MetadataKey.used] == nil {
            let annotation: Object = ["annotations": .strings([MetadataKey.used: "true"])]
            try await patch(.claims, claim, metadata: annotation)
        }
        if pod["metadata", "ownerReferences"].items.isEmpty {
            try await patch(.pods, pod, metadata: ["ownerReferences": [context.owner]])
        }
    }

    private func createWorkPod(
        _ objects: WorkObjects,
        _ record: ClusterRecord
    ) async throws(OperatorError) {
        let claims = try await listClaims(record)
        var claim = objects.currentClaim(in: claims)
        if claim == nil {
            let numbers: [Int] = claims.compactMap { objects.number(of: $0) }
            let new = objects.claim(number: (numbers.max() ?? 0) + 1)
            try await create(.claims, new)
            claim = try await find(.claims, new.name, record)
            // The time that the previous PVC was away does not count against this one.
            work.withLock { $0.awaySince = nil }
        }
        if let claim { try await create(.pods, objects.pod(on: claim)) }
    }

    private func listClaims(_ record: ClusterRecord) async throws(OperatorError) -> [Object] {
        let selector = "\(MetadataKey.uid)=\(record.uid),\(MetadataKey.role)=work"
        do throws(APIError) {
            return try await context.api.list(
                .claims,
                namespace: namespace,
                labelSelector: selector
            )
        } catch {
            throw OperatorError(.state, error.description)
        }
    }

    /// The kubelet would only wait for these. The agent reports a missing key.
    private func checkMounts(_ mounts: WorkMounts) async throws(OperatorError) {
        var needed: [(APIResource, String)] = []
        for secret in mounts.secrets { needed.append((.secrets, secret.name)) }
        if let claim = mounts.claim { needed.append((.claims, claim.name)) }
        for (resource, name) in needed {
            if try await read(resource, name, namespace: namespace) != nil { continue }
            throw OperatorError(
                .notFound,
                "\(resource.kind) \(name) does not exist in namespace \(namespace)",
                remedy: "create it, or correct spec.backup"
            )
        }
    }

    // MARK: - Replacement

    private func reasonToReplace(
        _ claim: Object,
        of pod: Object,
        _ objects: WorkObjects,
        _ record: ClusterRecord
    ) -> String? {
        let request = objects.claim(number: 0).annotations[MetadataKey.request]
        if claim.isClaimUnbound, claim.annotations[MetadataKey.request] != request {
            return "spec.storage changed before the PVC was bound"
        }
        let known = work.withLock { $0 }
        guard let since = known.awaySince, let absence = known.absence,
            context.clocks.monotonicNow() - since >= record.accepted.spec.healing.replaceAfter
        else { return nil }
        if isNodeDown(of: pod) { return absence.message }
        // A new PVC does not help a Pod that never worked, or whose image cannot be pulled.
        let waiting = pod.memberContainer["state", "waiting", "reason"].stringValue ?? ""
        let isImageMissing = waiting.hasPrefix("Image") || waiting.hasPrefix("ErrImage")
        let hasWorked = claim.annotations[MetadataKey.used] != nil
        return hasWorked && !isImageMissing ? absence.message : nil
    }

    private func isNodeDown(of pod: Object) -> Bool {
        guard let name = pod.podNodeName else { return false }
        return context.node(name)?.isNodeReady != true
    }

    private func reportReplacement(of claim: Object, why: String) async {
        var message = "moved PVC \(claim.name) to the trash, to replace the work Pod: \(why)"
        let unstored: [String] = work.withLock { $0.report?.unstoredSafetyBackups ?? [] }
        if !unstored.isEmpty {
            let ids = unstored.joined(separator: ", ")
            message += "; keep the PVC, which holds the safety backup of restore \(ids)"
        }
        await records.publisher.warn(.backupUnavailable, message)
    }

    /// Deletes a Pod whose PVC is trashed, deleted or lost.
    ///
    /// A dead node never confirms a deletion, and the successor needs the name. Unlike a member,
    /// this Pod may then still run: its successor has another PVC, and takes the next store epoch.
    private func removeWorkPod(_ pod: Object) async throws(OperatorError) {
        guard isNodeDown(of: pod) else {
            return try await delete(.pods, pod, why: "its PVC is trashed, deleted or lost")
        }
        context.logger.info("force-deleting Pod \(pod.name): its node is not ready")
        do throws(APIError) {
            try await context.api.delete(
                .pods,
                namespace: namespace,
                name: pod.name,
                uid: pod.uid,
                isForced: true
            )
        } catch {
            guard error.isConflict else { throw OperatorError(.state, error.description) }
        }
    }
}
