import KubernetesAPI
import Planning
import Synchronization

/// A rollout deletes no Pod before the API server has accepted its successor in a dry run.
extension PodRuntime {
    func checkSuccessor(in record: ClusterRecord) async {
        var refusal: UnavailableReason?
        if let pod = nextPod(in: record) { refusal = await self.refusal(of: pod) }
        refusedSuccessor.withLock { [refusal] in $0 = refusal }
    }

    /// Nil unless the rollout is about to give a member another Pod. All get the same template.
    private func nextPod(in record: ClusterRecord) -> Object? {
        let isBetweenMembers = record.members.allSatisfy { member in
            member.next == nil && (member.lastGood == nil || record.hasOutdatedConfig(member))
        }
        guard let rollout = record.rollout, rollout.halted == nil, isBetweenMembers else {
            return nil
        }
        for var member in record.managedMembers where record.hasOutdatedConfig(member) {
            member.next = record.wantedLaunch(of: member)
            let template = PodTemplate(of: member, in: record, defaultImage: context.memberImage)
            guard let pod = agents[member.name].evidence.pod, !pod.isTerminating,
                pod.fingerprint != template.fingerprint
            else { continue }
            return ClusterObjects(record, owner: context.owner)
                .pod(of: member.name, template: template, pullPolicy: context.pullPolicy)
        }
        return nil
    }

    private func refusal(of pod: Object) async -> UnavailableReason? {
        var request = APIRequest(.create, .pods, namespace: namespace, name: pod.name)
        (request.body, request.query) = (pod, ["dryRun": "All"])
        do throws(APIError) {
            _ = try await context.api.send(request)
            return nil
        } catch {
            // Both errors are due to the old Pod, and come only after all other checks have passed.
            if error.isConflict || error.message.contains("exceeded quota") { return nil }
            if let amended = ClusterObjects.amend(pod, after: error) {
                return await refusal(of: amended)
            }
            return UnavailableReason(
                error.message,
                isTransient: ![400, 403, 422].contains(error.status)
            )
        }
    }
}
