import ClusterAPI
import ClusterModel
import Controller
import KubernetesAPI
import KubernetesModel
import Synchronization

/// What stands in the way of the Pods that a rollout is about to create.
struct SuccessorCheck: Sendable {
    var refusal: UnavailableReason?
    var suitsNoNode = false
    var stranded: Set<String> = []
}

/// A rollout deletes a Pod only if a node could take its successor, and the API server has accepted
/// that in a dry run.
extension PodRuntime {
    func checkSuccessors(in record: ClusterRecord) async {
        var check = SuccessorCheck()
        let pods = nextPods(in: record)
        let isBetweenMembers = record.members.allSatisfy { member in
            member.next == nil && (member.lastGood == nil || record.hasOutdatedConfig(member))
        }
        do throws(OperatorError) {
            for (old, new) in pods where try await !canSchedule(new, insteadOf: old, in: record) {
                check.stranded.insert(new.name)
            }
            // All get the same template.
            if let (old, new) = pods.first {
                check.suitsNoNode =
                    check.stranded.contains(new.name)
                    && !reader.fit(of: new, beside: []).suitsAnyNode
                    && reader.fit(of: old, beside: []).suitsAnyNode
                if isBetweenMembers { check.refusal = try await refusal(of: new) }
            }
        } catch {
            // A failed read must not end a move.
            check.stranded.formUnion(
                successors.withLock { $0.stranded }.intersection(pods.map(\.new.name))
            )
            check.refusal = UnavailableReason(error.description, isTransient: true)
        }
        successors.withLock { [check] in $0 = check }
    }

    /// The Pods that the rollout has yet to recreate, as the operator writes them.
    private func nextPods(in record: ClusterRecord) -> [(old: Object, new: Object)] {
        guard let rollout = record.rollout, rollout.halted == nil else { return [] }
        let objects = ClusterObjects(record, owner: context.owner)
        return record.managedMembers.compactMap { member in
            // A learner's data counts too: it may have been promoted without the record knowing.
            guard member.isVoter || member.hasLog, record.hasOutdatedConfig(member),
                !record.cannotUpdateInPlace(member)
            else { return nil }
            var updated = member
            updated.next = record.wantedLaunch(of: member)
            let old = PodTemplate(of: member, in: record, defaultImage: context.memberImage)
            let new = PodTemplate(of: updated, in: record, defaultImage: context.memberImage)
            let current = agents[member.name].evidence.pod?.fingerprint ?? old.fingerprint
            if current == new.fingerprint { return nil }
            return (
                objects.pod(of: member.name, template: old, pullPolicy: context.pullPolicy),
                objects.pod(of: member.name, template: new, pullPolicy: context.pullPolicy)
            )
        }
    }

    private func canSchedule(_ new: Object, insteadOf old: Object, in record: ClusterRecord)
        async throws(OperatorError) -> Bool
    {
        // Joining members do not count, or a successor could undo the reason for its own addition.
        let voters = reader.cachedPods(of: record).filter {
            record.member($0.name)?.isVoter == true
        }
        let current = voters.first { $0.name == new.name }
        var fit = reader.fit(of: new, beside: voters)
        // Admission will add these again.
        let added = (current?.tolerations ?? []).filter { toleration in
            !old["spec", "tolerations"].items.contains { $0["key"] == toleration["key"] }
        }
        fit.pod["spec", "tolerations"] = .list(new["spec", "tolerations"].items + added)
        // Only the scheduler can judge a new rule about other workloads, so a new member tries it.
        guard fit.foreignRules.isSubset(of: NodeFit(pod: old, nodes: []).foreignRules) else {
            return false
        }
        if fit.fittingNodes.contains(where: { $0.name == current?.nodeName }) { return true }
        fit.volumes = try await reader.affinities(ofClaims: new.claimNames)
        return !fit.fittingNodes.isEmpty
    }

    private func refusal(of pod: Object) async throws(OperatorError) -> UnavailableReason? {
        var request = APIRequest(.create, .pods, namespace: namespace, name: pod.name)
        (request.body, request.query) = (pod, ["dryRun": "All"])
        do throws(APIError) {
            _ = try await context.api.send(request)
            return nil
        } catch {
            // The old Pod can cause both errors, which come after all other checks have passed.
            if error.isConflict { return nil }
            if error.exceedsQuota, try await fitsQuotas(pod, despite: error) { return nil }
            if let amended = ClusterObjects.amend(pod, after: error) {
                return try await refusal(of: amended)
            }
            return UnavailableReason(
                error.message,
                isTransient: ![400, 403, 422].contains(error.status)
            )
        }
    }

    private func fitsQuotas(_ pod: Object, despite refusal: APIError) async throws(OperatorError)
        -> Bool
    {
        guard let old = try await reader.read(.pods, pod.name) else { return false }
        let quotas = try await requesting {
            try await context.api.send(APIRequest(.list, .quotas, namespace: namespace))
        }
        return quotas["items"].items.allSatisfy { quota in
            // A quota with scopes may be for other Pods.
            let isScoped = !quota["spec", "scopes"].isNull || !quota["spec", "scopeSelector"].isNull
            return isScoped && !refusal.message.contains(quota.name)
                || quota.counts(old) && quota.admits(pod, insteadOf: old)
        }
    }
}
