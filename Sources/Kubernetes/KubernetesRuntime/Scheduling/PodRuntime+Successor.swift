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
    /// The Pod that the last dry run returned, and the generation of the rollout that it was for.
    var admitted: (pod: Object, generation: Int64)?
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
        let generation = record.rollout?.target.metadata.generation
        check.admitted = successors.withLock { $0.admitted }
        if check.admitted?.generation != generation { check.admitted = nil }
        do throws(OperatorError) {
            // All get the same template.
            if let first = pods.first, let generation, isBetweenMembers || check.admitted == nil {
                let (pod, refusal) = try await dryRun(first.new)
                if let pod { check.admitted = (pod, generation) }
                if isBetweenMembers { check.refusal = refusal }
            }
            let judged = pods.map { ($0.old, $0.new.placed(like: check.admitted?.pod)) }
            for (old, new) in judged where try await !canSchedule(new, insteadOf: old, in: record) {
                check.stranded.insert(new.name)
            }
            if let (old, new) = judged.first {
                check.suitsNoNode =
                    check.stranded.contains(new.name)
                    && !reader.fit(of: new, beside: []).suitsAnyNode
                    && reader.fit(of: old, beside: []).suitsAnyNode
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
            // A learner may have data, and even a vote, without the record knowing.
            guard member.isVoter || member.launched, record.hasOutdatedConfig(member),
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
        // Admission will add these again, although a full quota hides that from the dry run.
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

    /// Returns the Pod as admission leaves it, or why it is refused. There is neither if only
    /// the old Pod's share of a quota is in the way.
    private func dryRun(_ pod: Object) async throws(OperatorError) -> (Object?, UnavailableReason?)
    {
        // Under the old Pod's name, the response would be a conflict.
        var renamed = pod
        renamed["metadata", "name"] = .string("\(pod.name)-next")
        var request = APIRequest(.create, .pods, namespace: namespace, name: renamed.name)
        (request.body, request.query) = (renamed, ["dryRun": "All"])
        do throws(APIError) {
            return (try await context.api.send(request), nil)
        } catch {
            // Both errors come after all other checks have passed.
            if error.isConflict { return (nil, nil) }
            if let refusal = QuotaRefusal(error), try await fitsQuotas(pod, despite: refusal) {
                return (nil, nil)
            }
            if let amended = ClusterObjects.amend(pod, after: error) {
                return try await dryRun(amended)
            }
            let message = "\(error.message)".replacing(renamed.name, with: pod.name)
            let isTransient = ![400, 403, 422].contains(error.status)
            return (nil, UnavailableReason(message, isTransient: isTransient))
        }
    }

    private func fitsQuotas(_ pod: Object, despite refusal: QuotaRefusal)
        async throws(OperatorError)
        -> Bool
    {
        guard let old = try await reader.read(.pods, pod.name), refusal.isLifted(byDeleting: old)
        else { return false }
        let quotas = try await requesting {
            try await context.api.send(APIRequest(.list, .quotas, namespace: namespace))
        }
        return quotas["items"].items.allSatisfy { quota in
            if quota.name == refusal.quota { return quota.counts(old) }
            // Only the first refusal is stated, and a quota with scopes may be for other Pods.
            let isScoped = !quota["spec", "scopes"].isNull || !quota["spec", "scopeSelector"].isNull
            return isScoped || quota.admits(pod, insteadOf: old)
        }
    }
}

extension Object {
    /// This Pod with what admission has made of another's placement and requests. A RuntimeClass
    /// adds a node selector, for example.
    fileprivate func placed(like admitted: Object?) -> Object {
        guard let spec = admitted?["spec"] else { return self }
        var pod = self
        for key in ["nodeSelector", "tolerations", "containers"] { pod["spec", key] = spec[key] }
        pod["spec", "affinity", "nodeAffinity"] = spec["affinity", "nodeAffinity"]
        return pod
    }
}
