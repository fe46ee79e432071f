import AgentProtocol
import ClusterAPI
package import Controller
import KubernetesAPI
import Planning

/// Rebuilds a lost record from the copies on the members' PVCs.
extension PodRuntime {
    /// Only an agent can read a PVC, so this creates missing Pods. They start no member.
    package func leftovers() async -> Leftovers {
        var leftovers = Leftovers()
        let claims: [Object]
        do throws(APIError) {
            let selector = "\(MetadataKey.cluster)=\(context.name.name)"
            let api = context.api
            claims = try await api.list(.claims, namespace: namespace, labelSelector: selector)
        } catch {
            leftovers.descriptions = ["PVCs of the cluster may exist (\(error))"]
            return leftovers
        }
        leftovers.descriptions = claims.map { "PVC \($0.name) exists" }
        // An empty cluster would look healthy (safety rule 11).
        if claims.isEmpty, let clusterID = records.publisher.latest?.clusterID {
            let remedy = "to start over, delete the EtcdCluster and apply it again"
            leftovers.descriptions = ["the status shows that cluster \(clusterID) ran (\(remedy))"]
        }
        do throws(OperatorError) {
            leftovers.rebuilt = try await rebuildRecord(from: claims)
        } catch {
            leftovers.descriptions.append("the record cannot be rebuilt yet (\(error))")
        }
        return leftovers
    }

    private func rebuildRecord(from all: [Object]) async throws(OperatorError) -> ClusterRecord? {
        let claims = all.filter { $0.claimMember != nil && !$0.isTrashed && !$0.isClaimUnbound }
        guard let uid = claims.first?.labels[MetadataKey.uid] else { return nil }
        guard claims.allSatisfy({ $0.labels[MetadataKey.uid] == uid }) else {
            throw obstacle("the PVCs differ in the label \(MetadataKey.uid)")
        }
        guard let draft = try await draftRecord(uid: uid) else { return nil }
        try await ensureSecret(draft)
        let pods = try await ensurePods(on: claims, draft)
        let responses = await readTraces(from: pods)

        var traces: [RecordTrace] = []
        var nodes: [String: String] = [:]
        // Agents that were not asked, such as those on trashed PVCs, may have seen a later epoch.
        // Epochs count operator starts, and so stay behind the clock.
        var epoch = UInt64(clamping: context.clocks.wallNow().seconds)
        var revision: UInt64 = all.compactMap { $0.recordRevision }.max() ?? 0
        for pod in pods {
            switch responses[pod.name] {
            case .success(let report)?:
                traces.append(report.trace)
                epoch = max(epoch, report.epoch)
                revision = max(revision, report.revision ?? 0)
                if report.isRunning { nodes[pod.name] = pod.podNodeName }
            case .failure(let error)?: throw obstacle(error.description)
            case nil: throw obstacle("Pod \(pod.name) is not running")
            }
        }
        let trash = all.filter { $0.isTrashed && $0.labels[MetadataKey.uid] == uid }
        let rebuilt = try ClusterRecord.rebuild(
            context.name,
            from: traces,
            trashed: trash.compactMap { $0.claimMember },
            loggedOwner: { _, _ in nil }
        )
        guard var record = rebuilt, record.uid == uid, epoch < UInt64.max else {
            throw obstacle("the PVCs have no copy of it that accounts for all of them")
        }
        // A member that an operator started overrides an old copy.
        if !nodes.isEmpty { record.want(.up) }
        records.prepareRebuild(epoch: epoch + 1, revision: revision, nodes: nodes)
        return record
    }

    private func obstacle(_ what: String) -> OperatorError {
        let remedy = "to leave a PVC out, label it \(MetadataKey.trash)=true"
        return OperatorError(.state, what, remedy: remedy)
    }

    /// Stands in for the record where Pods and the Secret are built. Nil if the cluster is paused.
    private func draftRecord(uid: String) async throws(OperatorError) -> ClusterRecord? {
        let name = context.name
        guard let object = try await read(.etcdClusters, name.name, namespace: namespace),
            let cluster = EtcdCluster.decode(served: object.tree).resource
        else { throw OperatorError(.state, "the EtcdCluster is deleted or invalid") }
        if cluster.spec.paused { return nil }
        let slot = ClusterRecord.Slot(member: "\(name.name)-0", domain: name.peerDomain)
        return ClusterRecord(cluster: cluster, uid: uid, token: uid, slots: [slot], source: "")
    }

    /// Returns the Pods whose agents must respond. If one differs from the rebuilt record's
    /// template, `provide` replaces it before its member starts.
    private func ensurePods(
        on claims: [Object],
        _ draft: ClusterRecord
    ) async throws(OperatorError) -> [Object] {
        let member = draft.members[0]
        let idle = template(of: member, in: draft)
        var pods: [Object] = []
        for claim in claims {
            guard let name = claim.claimMember else { continue }
            let existing = try await findPod(of: name, draft)
            if claim.isTerminating || claim.isClaimLost {
                if let existing, existing.isContainerRunning { pods.append(existing) }
            } else if let existing {
                let isStale = isOutdated(existing, of: member, in: draft)
                if isDueForRecreation(existing) || (isStale && !existing.hasContainerStarted) {
                    try await delete(.pods, existing, why: "its agent does not run")
                }
                pods.append(existing)
            } else {
                let policy = context.pullPolicy
                let pod = objects(draft).pod(of: name, template: idle, pullPolicy: policy)
                try await create(.pods, pod)
                pods.append(pod)
            }
        }
        return pods
    }

    typealias TraceResponse = Result<TraceReport, OperatorError>

    /// By member. Pods without an agent are left out.
    func readTraces(from pods: [Object]) async -> [String: TraceResponse] {
        await withTaskGroup(of: (String, TraceResponse?).self) { group -> [String: TraceResponse] in
            for pod in pods {
                group.addTask { (pod.name, await self.readTrace(from: pod)) }
            }
            var responses: [String: TraceResponse] = [:]
            for await (name, response) in group { responses[name] = response }
            return responses
        }
    }

    private func readTrace(from pod: Object) async -> TraceResponse? {
        do throws(OperatorError) {
            guard let agent = try connect(to: pod, of: pod.name) else { return nil }
            let report = try await agent.trace()
            return TraceResponse.success(report)
        } catch {
            return TraceResponse.failure(error)
        }
    }
}

extension Object {
    /// The member whose PVC this is; nil for any other PVC.
    var claimMember: String? {
        guard let member = labels[MetadataKey.member], let uid = labels[MetadataKey.uid],
            name == "\(member)-\(uid)"
        else { return nil }
        return member
    }

    /// The record's revision when this PVC was created. A value that cannot be one is ignored.
    var recordRevision: UInt64? {
        guard let revision = UInt64(annotations[MetadataKey.revision] ?? "") else { return nil }
        return revision < 1 << 62 ? revision : nil
    }

    var isTrashed: Bool { labels[MetadataKey.trash] != nil }
}
