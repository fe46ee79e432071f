import AgentProtocol
import ClusterAPI
import ClusterModel
import Controller
import KubernetesAPI
import KubernetesModel

/// Rebuilds a lost record from the copies on the members' PVCs.
extension PodReader {
    /// Only an agent can read a PVC, so this creates missing Pods. They start no member.
    func leftovers() async -> Leftovers {
        var leftovers = Leftovers()
        let claims: [ClaimView]
        do throws(OperatorError) {
            claims = try await runtime.reader.claims(
                matching: "\(MetadataKey.cluster)=\(context.name.name)"
            )
        } catch {
            leftovers.descriptions = ["PVCs of the cluster may exist (\(error))"]
            return leftovers
        }
        leftovers.descriptions = claims.map {
            "PVC \($0.name) exists\($0.isUnbound ? " without a volume" : "")"
        }
        if !claims.isEmpty, claims.allSatisfy(\.isUnbound) {
            leftovers.remedy = .deleteUnboundClaims(claims.map(\.name))
        }
        // An empty cluster would look healthy (safety rule 11).
        if claims.isEmpty, let clusterID = runtime.records.publisher.latest?.clusterID {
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

    private func rebuildRecord(from all: [ClaimView]) async throws(OperatorError) -> ClusterRecord?
    {
        let claims = all.filter { $0.member != nil && !$0.isTrashed && !$0.isUnbound }
        guard let uid = claims.first?.clusterUID else { return nil }
        guard claims.allSatisfy({ $0.clusterUID == uid }) else {
            throw obstacle("the PVCs differ in the label \(MetadataKey.uid)")
        }
        guard let draft = try await draftRecord(uid: uid) else { return nil }
        try await runtime.shared.ensureSecret(draft)
        let pods = try await startAgents(on: claims, draft)
        let responses = await agents.readTraces(from: pods)

        var traces: [VolumeIdentity] = []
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
                if report.isRunning { nodes[pod.name] = pod.nodeName }
            case .failure(let error)?: throw obstacle(error.description)
            case nil: throw obstacle("Pod \(pod.name) is not running")
            }
        }
        let trash = all.filter { $0.isTrashed && $0.clusterUID == uid }
        let rebuilt = try ClusterRecord.rebuild(
            context.name,
            from: traces,
            trashed: trash.compactMap { $0.member },
            loggedOwner: { _, _ in nil }
        )
        guard var record = rebuilt, record.uid == uid, epoch < UInt64.max else {
            throw obstacle("the PVCs have no copy of it that accounts for all of them")
        }
        // A running member overrides an old copy that says the cluster is stopped.
        if !nodes.isEmpty { record.want(.up) }
        runtime.records.prepareRebuild(epoch: epoch + 1, revision: revision, nodes: nodes)
        return record
    }

    private func obstacle(_ what: String) -> OperatorError {
        let remedy = "to leave a PVC out, label it \(MetadataKey.trash)=true"
        return OperatorError(.state, what, remedy: remedy)
    }

    /// A placeholder record for building the Pods and the Secret. Nil if the cluster is paused.
    private func draftRecord(uid: String) async throws(OperatorError) -> ClusterRecord? {
        let name = context.name
        guard let object = try await runtime.reader.read(.etcdClusters, name.name),
            let cluster = EtcdCluster.decode(served: object.tree).resource
        else { throw OperatorError(.state, "the EtcdCluster is deleted or invalid") }
        if cluster.spec.paused { return nil }
        let slot = ClusterRecord.Slot(member: "\(name.name)-0", domain: name.peerDomain)
        return ClusterRecord(cluster: cluster, uid: uid, token: uid, slots: [slot], source: "")
    }

    /// Returns the Pods whose agents must respond.
    private func startAgents(
        on claims: [ClaimView],
        _ draft: ClusterRecord
    ) async throws(OperatorError) -> [PodView] {
        var state = runtime.objectState(of: draft)
        for claim in claims {
            guard let name = claim.member else { continue }
            let pod = try await runtime.reader.pod(name, of: draft)
            state.members[name] = ObjectState.Member(pod: pod, claim: claim)
        }
        try await runtime.applier.pursue(.rebuild, in: state).check()
        var pods: [PodView] = []
        for (name, found) in state.members.sorted(by: { $0.key < $1.key }) {
            if found.claim?.isGoing == true, found.pod?.container.isRunning != true { continue }
            guard let pod = found.pod else { throw obstacle("Pod \(name) is not running") }
            pods.append(pod)
        }
        return pods
    }
}
