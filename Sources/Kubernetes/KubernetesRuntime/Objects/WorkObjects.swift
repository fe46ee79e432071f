import AgentProtocol
import ClusterAPI
import ClusterModel
import KubernetesAPI
import KubernetesModel

/// Builds the Pod that runs a cluster's backup jobs, and its PVC.
struct WorkObjects: Sendable {
    private let record: ClusterRecord
    private let objects: ClusterObjects
    private let template: PodTemplate
    private let defaults: PodDefaults
    let mounts: WorkMounts
    private let storeClaims: [WorkMounts.Claim]

    private static let azureIdentityLabel = "azure.workload.identity/use"

    /// - Parameters:
    ///   - missingClaims: Optional claims to leave out, since a Pod would wait for them.
    ///   - hasLatestSettings: Use the accepted `spec.pod`, even before it is rolled out.
    init(
        _ record: ClusterRecord,
        defaults: PodDefaults,
        without missingClaims: Set<String> = [],
        hasLatestSettings: Bool = false
    ) {
        self.record = record
        objects = ClusterObjects(record, owner: defaults.owner)
        self.defaults = defaults
        mounts = WorkMounts(record.accepted.spec)
        storeClaims = mounts.claims.filter { !$0.isOptional || !missingClaims.contains($0.name) }
        // No rollout applies: the Pod has the operator's image.
        var current = record
        current.members = []
        current.incarnation = 1
        current.applied = record.accepted
        // Use the members' etcd, so that a wrong image in the spec does not stop backups.
        current.applied.spec.engine = record.applied.spec.engine
        // Use the members' `spec.pod` too, once they have shown that it can be scheduled.
        if record.activity.hasBootstrapped, !record.isExternal, !hasLatestSettings {
            current.applied.spec.pod = record.applied.spec.pod
        }
        current.applied.spec.image = nil
        current.applied.spec.pod = Self.settings(of: record, members: current.applied.spec.pod)
        if record.isExternal {
            template = PodTemplate(current.applied.spec, image: defaults.memberImage)
            return
        }
        var unlaunched = record.members[0]
        unlaunched.launch = nil
        unlaunched.next = nil
        template = PodTemplate(of: unlaunched, in: current, defaultImage: defaults.memberImage)
    }

    /// The work Pod's objects while an edit of `spec.pod` has not been rolled out to the members.
    ///
    /// The Pod keeps the members' settings, so that a bad edit stops no backup. But the edit may be
    /// the fix for a Pod that cannot start, and a restore or rollout may be waiting for that Pod.
    /// So a Pod that does not start alternates between the old and the new settings.
    init(
        _ record: ClusterRecord,
        defaults: PodDefaults,
        without missingClaims: Set<String>,
        for pod: PodView,
        at now: Timestamp
    ) {
        let proven = WorkObjects(record, defaults: defaults, without: missingClaims)
        let latest = WorkObjects(
            record,
            defaults: defaults,
            without: missingClaims,
            hasLatestSettings: true
        )
        let isLatest = pod.fingerprint == latest.fingerprint
        let age = now.since(pod.creationTime ?? now)
        let isStuck = !pod.container.hasStarted && age >= .seconds(120)
        self = isLatest == isStuck ? proven : latest
    }

    private static func settings(of record: ClusterRecord, members: ClusterSpec.Pod)
        -> ClusterSpec.Pod
    {
        var inherited = members
        // A quota on limits refuses a Pod without them.
        var resources: Object = ["requests": ["cpu": "50m", "memory": "64Mi"]]
        resources["limits"] = members.resources.map { Object($0)["limits"] } ?? .null
        for name in ["cpu", "memory"] {
            // Kubernetes refuses a request above its limit.
            guard let limit = resources["limits", name].amount,
                resources["requests", name].amount ?? 0 > limit
            else { continue }
            resources["requests", name] = resources["limits", name]
        }
        inherited.resources = resources.tree
        return record.accepted.spec.workPod.applied(to: inherited)
    }

    var name: String { record.workPodName }
    var settings: ClusterSpec.Pod { template.settings }

    // MARK: - PVC

    func claim(number: Int, need: Int64 = 0) -> Object {
        var claim = objects.claim(of: name, .work(of: record), need: need)
        claim["metadata", "name"] = .string("\(objects.claimName(of: name))-\(number)")
        claim["metadata", "labels", MetadataKey.member] = .null
        claim["metadata", "labels", MetadataKey.role] = "work"
        return claim
    }

    /// Nil unless the PVC is a work PVC of this cluster.
    func number(of claim: ClaimView) -> Int? {
        let prefix = "\(objects.claimName(of: name))-"
        guard claim.clusterUID == record.uid, claim.name.hasPrefix(prefix) else {
            return nil
        }
        return Int(claim.name.dropFirst(prefix.count))
    }

    /// The PVC that the Pod should have; nil if it needs a new one.
    func currentClaim(in claims: [ClaimView]) -> ClaimView? {
        if record.isEphemeral { return ClaimView(emptyDirOf: name) }
        let own: [ClaimView] = claims.filter { number(of: $0) != nil }
        let newest = own.max { (number(of: $0) ?? 0) < (number(of: $1) ?? 0) }
        guard let newest, !newest.isTrashed, !newest.isGoing else { return nil }
        return newest
    }

    // MARK: - Pod

    /// Covers the inputs rather than the rendered Pod. Whether a Secret is optional matters only
    /// when the Pod starts, and is left out so that a promotion does not replace the Pod.
    var fingerprint: String {
        let claims: [String] = storeClaims.map { $0.isReadOnly ? "\($0.name):ro" : $0.name }
        var parts: [String] = [template.fingerprint, claims.joined(separator: ",")]
        parts.append(record.accepted.spec.backup.serviceAccountName ?? "")
        parts += mounts.secrets.map(\.name)
        if mounts.needsAzureIdentity { parts.append(Self.azureIdentityLabel) }
        return String(sha256(of: parts.joined(separator: "\n")).prefix(16))
    }

    /// The work Pod: a member's Pod without the member labels and the rules that keep members
    /// apart.
    func pod(on claim: ClaimView) -> Object {
        var pod = objects.pod(of: name, template: template, pullPolicy: defaults.pullPolicy)
        pod = defaults.addingPullSecrets(to: pod)
        for key in [MetadataKey.member, MetadataKey.incarnation, MetadataKey.voter] {
            pod["metadata", "labels", key] = .null
        }
        pod["metadata", "labels", MetadataKey.role] = "work"
        if mounts.needsAzureIdentity, pod["metadata", "labels", Self.azureIdentityLabel].isNull {
            pod["metadata", "labels", Self.azureIdentityLabel] = "true"
        }
        pod["metadata", "annotations", MetadataKey.template] = .string(fingerprint)
        let affinity = record.accepted.spec.workPod.affinity.map { Object($0) } ?? .null
        pod["spec", "affinity", "podAntiAffinity"] = affinity["podAntiAffinity"]
        pod["spec", "topologySpreadConstraints"] = .null
        if let account = record.accepted.spec.backup.serviceAccountName {
            pod["spec", "serviceAccountName"] = .string(account)
        }

        var container = pod["spec", "containers"].items[0]
        var volumes = pod["spec", "volumes"].items
        var volumeMounts = container["volumeMounts"].items
        let statePath = volumeMounts[0]["mountPath"].stringValue ?? ""
        if !claim.isEphemeral {
            volumes[0]["persistentVolumeClaim", "claimName"] = .string(claim.name)
        }
        for (index, secret) in mounts.secrets.enumerated() {
            let volume = Object.string("store-secret-\(index)")
            var source: Object = ["secretName": .string(secret.name)]
            if secret.isOptional { source["optional"] = true }
            volumes.append(["name": volume, "secret": source])
            volumeMounts.append(["name": volume, "mountPath": .string(secret.mountPath)])
        }
        for (index, store) in storeClaims.enumerated() {
            let volume = Object.string(index == 0 ? "store" : "store-\(index)")
            var source: Object = ["claimName": .string(store.name)]
            var mount: Object = ["name": volume, "mountPath": .string(store.mountPath)]
            if store.isReadOnly {
                // Without `readOnly` on the volume, the kubelet would change the group of the
                // source's files.
                source["readOnly"] = true
                mount["readOnly"] = true
            }
            volumes.append(["name": volume, "persistentVolumeClaim": source])
            volumeMounts.append(mount)
        }
        var variables = container["env"].items
        var environment = WorkMounts.environment(volume: statePath, namespace: record.namespace)
        environment["WRITER_PLACE"] =
            "\(claim.name)/\(claim.isEphemeral ? "$(POD_UID)" : claim.uid)"
        for (key, value) in environment.sorted(by: { $0.key < $1.key }) {
            variables.append(["name": .string(key), "value": .string(value)])
        }
        container["args"] = .list(container["args"].items + ["--work"])
        container["env"] = .list(variables)
        container["volumeMounts"] = .list(volumeMounts)
        container["ports"] = .null
        pod["spec", "containers"] = [container]
        pod["spec", "volumes"] = .list(volumes)
        return pod
    }
}

extension ClusterRecord {
    var workPodName: String { "\(name)-work" }

    var wantsWorkPod: Bool {
        if accepted.spec.backup.store.isThere || activity.recovery?.restore != nil { return true }
        if replaced != nil || activity.isStandby { return true }
        // The restore is repeated if its first member is lost.
        if restores?.last?.awaitsService == true { return true }
        if accepted.metadata.annotations[EtcdCluster.workPodAnnotation] != nil { return true }
        guard let restore = accepted.spec.restore else { return false }
        return !hasRestored(restore.id)
    }
}
