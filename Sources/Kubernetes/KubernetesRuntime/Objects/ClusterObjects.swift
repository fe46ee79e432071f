import AgentProtocol
package import ClusterAPI
package import KubernetesAPI
package import Planning

extension ClusterName {
    /// The DNS domain of the members' host names.
    var peerDomain: String { "\(name)-peers.\(namespace).svc" }
}

/// Builds the Kubernetes objects of one cluster.
///
/// PVCs and the Secret have no owner, so deleting the EtcdCluster loses nothing.
package struct ClusterObjects: Sendable {
    private static let volumePath = "/var/lib/etcd"
    private static let certificatesPath = "/etc/etcd-operator/agent"
    private static let defaultIDs: [String: Object] = [
        "runAsUser": 65532, "runAsGroup": 65532, "fsGroup": 65532,
    ]

    private let record: ClusterRecord
    private let owner: Object

    package init(_ record: ClusterRecord, owner: Object) {
        self.record = record
        self.owner = owner
    }

    var secretName: String { ClusterSecret.agent.name(in: record.cluster) }

    func claimName(of member: String) -> String { "\(member)-\(record.uid)" }

    /// Includes a learner that may be promoted, so that the PDB selects it before it votes.
    func isVoter(_ member: String) -> Bool {
        (record.voters + record.promotableLearners).contains { $0.name == member }
    }

    // MARK: - Shared objects

    /// Only voters are ever ready, so the selector does not depend on the voter label.
    package var clientService: Object {
        var service = ownedObject(record.name)
        service["spec", "selector"] = .strings(incarnationLabels)
        service["spec", "ports"] = [clientPort]
        return service
    }

    package var peerService: Object {
        var service = ownedObject("\(record.name)-peers")
        service["spec", "clusterIP"] = "None"
        // Members must find each other before any is ready.
        service["spec", "publishNotReadyAddresses"] = true
        service["spec", "selector"] = .strings(clusterLabels)
        service["spec", "selector", MetadataKey.role] = "member"
        service["spec", "ports"] = [clientPort, peerPort]
        return service
    }

    private var clientPort: Object {
        let isSecure = record.members.allSatisfy { member in
            member.launch.map { !$0.servesPlaintext } ?? !record.applied.spec.tls.servesPlaintext
        }
        return servicePort("client", 2379, isSecure: isSecure)
    }

    private var peerPort: Object {
        servicePort("peer", 2380, isSecure: record.members.allSatisfy { $0.hasPeerTLS })
    }

    /// The name stays the same with TLS, because ServiceMonitors and Ingresses refer to it.
    private func servicePort(_ name: String, _ number: Int64, isSecure: Bool) -> Object {
        var port: Object = ["name": .string(name), "port": .integer(number)]
        if isSecure { port["appProtocol"] = "https" }
        return port
    }

    package var disruptionBudget: Object {
        let voters = record.voters.count
        var selector = incarnationLabels
        selector[MetadataKey.voter] = "true"
        let minAvailable: Int = max(VoterSet.quorum(of: voters), voters - 1)
        var budget = ownedObject(record.name)
        budget["spec", "minAvailable"] = .integer(Int64(minAvailable))
        budget["spec", "selector", "matchLabels"] = .strings(selector)
        return budget
    }

    /// - Parameter data: Base64, by key.
    func secret(data: Object) -> Object {
        var secret = object(secretName)
        secret["data"] = data
        return secret
    }

    // MARK: - Members

    package func claim(of member: String, storage: ClusterSpec.Storage) -> Object {
        let quota = min(storage.quota.bytes, Int64.max / 4)
        let size: Int64 = storage.size?.bytes ?? max(1 << 30, 4 * quota)
        let request: String = "\(size) \(storage.storageClassName ?? "(default class)")"
        var claim = object(claimName(of: member))
        claim["metadata", "labels", MetadataKey.member] = .string(member)
        claim["metadata", "annotations", MetadataKey.request] = .string(request)
        claim["spec", "accessModes"] = ["ReadWriteOnce"]
        claim["spec", "resources", "requests", "storage"] = .string("\(Quantity(bytes: size))")
        if let name = storage.storageClassName { claim["spec", "storageClassName"] = .string(name) }
        return claim
    }

    package func pod(of member: String, template: PodTemplate, pullPolicy: String?) -> Object {
        let settings = template.settings
        var pod = ownedObject(member)
        // A service mesh's sidecar would delay networking and intercept the agent's TLS.
        var labels = ["sidecar.istio.io/inject": "false"]
        labels.merge(settings.labels) { $1 }
        labels.merge(pod.labels) { $1 }
        labels[MetadataKey.role] = "member"
        labels[MetadataKey.member] = member
        labels[MetadataKey.incarnation] = String(record.incarnation)
        labels[MetadataKey.voter] = String(isVoter(member))
        var annotations = ["linkerd.io/inject": "disabled"]
        // Admission may put a sidecar first.
        annotations["kubectl.kubernetes.io/default-container"] = PodView.containerName
        annotations.merge(settings.annotations) { $1 }
        annotations[MetadataKey.template] = template.fingerprint
        pod["metadata", "labels"] = .strings(labels)
        pod["metadata", "annotations"] = .strings(annotations)

        var container = self.container(of: member, image: template.image)
        if let pullPolicy { container["imagePullPolicy"] = .string(pullPolicy) }
        if let resources = settings.resources { container["resources"] = Object(resources) }
        var spec = placement(settings)
        spec["containers"] = [container]
        spec["volumes"] = volumes(of: member)
        spec["hostname"] = .string(member)
        spec["subdomain"] = .string("\(record.name)-peers")
        // A Service named etcd would set ETCD_* variables, which members read as flags.
        spec["enableServiceLinks"] = false
        spec["automountServiceAccountToken"] = false
        spec["securityContext"] = securityContext(settings)
        if mayChangeUser(of: member) {
            // The kubelet then opens the previous user's files to the group.
            spec["securityContext", "fsGroupChangePolicy"] = "Always"
        }
        if let etcd = template.images.etcd { etcd.install(in: &spec) }
        pod["spec"] = spec
        return pod
    }

    private func container(of member: String, image: String) -> Object {
        let arguments: [String] = [
            "agent", "--namespace", record.namespace, "--cluster", record.name, "--member", member,
            "--volume", Self.volumePath, "--certificates", Self.certificatesPath,
        ]
        var container: Object = ["name": .string(PodView.containerName)]
        container["command"] = ["/usr/local/bin/etcd-operator"]
        container["image"] = .string(image)
        container["args"] = .strings(arguments)
        container["env"] = [
            variable("POD_UID", "metadata.uid"), variable("POD_IP", "status.podIP"),
        ]
        container["ports"] = [port("client", 2379), port("peer", 2380)]
        container["livenessProbe"] = probe("/livez", period: 10, failures: 6)
        container["readinessProbe"] = probe("/readyz", period: 1, failures: 3)
        container["terminationMessagePolicy"] = "FallbackToLogsOnError"
        container["securityContext", "readOnlyRootFilesystem"] = true
        container["securityContext", "allowPrivilegeEscalation"] = false
        container["securityContext", "capabilities", "drop"] = ["ALL"]
        let data: Object = [
            "name": .string(PodView.volumeName), "mountPath": .string(Self.volumePath),
        ]
        let agent: Object = ["name": "agent", "mountPath": .string(Self.certificatesPath)]
        container["volumeMounts"] = [data, agent]
        return container
    }

    private func variable(_ name: String, _ fieldPath: String) -> Object {
        var variable: Object = ["name": .string(name)]
        variable["valueFrom", "fieldRef", "fieldPath"] = .string(fieldPath)
        return variable
    }

    private func port(_ name: String, _ number: Int64) -> Object {
        ["name": .string(name), "containerPort": .integer(number)]
    }

    private func probe(_ path: String, period: Int64, failures: Int64) -> Object {
        var probe: Object = ["timeoutSeconds": 2]
        probe["httpGet", "path"] = .string(path)
        probe["httpGet", "port"] = .integer(Int64(AgentClient.probePort))
        probe["periodSeconds"] = .integer(period)
        probe["failureThreshold"] = .integer(failures)
        return probe
    }

    private func volumes(of member: String) -> Object {
        var data: Object = ["name": .string(PodView.volumeName)]
        data["persistentVolumeClaim", "claimName"] = .string(claimName(of: member))
        // The CA's key and the operator's must stay out of the Pod.
        var items: [Object] = []
        for key in ["ca.crt", "tls.crt", "tls.key"] {
            items.append(["key": .string(key), "path": .string(key)])
        }
        var agent: Object = ["name": "agent"]
        agent["secret", "secretName"] = .string(secretName)
        agent["secret", "items"] = .list(items)
        return [data, agent]
    }

    /// A user's context replaces the IDs, so that OpenShift can assign its own.
    private func securityContext(_ settings: ClusterSpec.Pod) -> Object {
        var context = Object.map(Self.defaultIDs)
        if let custom = settings.securityContext { context = Object(custom) }
        let defaults: [String: Object] = [
            "runAsNonRoot": true,
            "fsGroupChangePolicy": "OnRootMismatch",
            "seccompProfile": ["type": "RuntimeDefault"],
        ]
        return .map(defaults.merging(context.fields) { $1 })
    }

    /// Whether the volume may have files of another user, from before an edit or a rollback.
    private func mayChangeUser(of name: String) -> Bool {
        // No record says which settings the previous work Pod had.
        if name == record.workPodName { return record.applied.spec.pod.securityContext != nil }
        let member = record.member(name)
        let launches: [LaunchRecord] = [member?.launch, member?.next, member?.lastGood].compactMap {
            $0
        }
        let specs: [EtcdCluster] = [record.applied, record.rollout?.target].compactMap { $0 }
        let contexts: [Object?] =
            launches.map { $0.pod?.securityContext.map { Object($0) } }
            + specs.map { $0.spec.pod.securityContext.map { Object($0) } }
        return Set(contexts).count > 1
    }

    /// The Pod for a platform that assigns user IDs itself; nil if the Pod's are not our default.
    static func withoutDefaultIDs(_ pod: Object) -> Object? {
        var result = pod
        for (key, value) in defaultIDs {
            guard pod["spec", "securityContext", key] == value else { return nil }
            result["spec", "securityContext", key] = .null
        }
        return result
    }

    private func placement(_ settings: ClusterSpec.Pod) -> Object {
        let custom = Object(settings.tree)
        var spec: Object = [:]
        let copied = [
            "nodeSelector", "tolerations", "affinity", "topologySpreadConstraints",
            "priorityClassName", "imagePullSecrets",
        ]
        for key in copied { spec[key] = custom[key] }
        let spread = spec["topologySpreadConstraints"].items.map(ignoringWorkPods)
        if !spread.isEmpty { spec["topologySpreadConstraints"] = .list(spread) }
        let required = "requiredDuringSchedulingIgnoredDuringExecution"
        let apart = spec["affinity", "podAntiAffinity", required].items.map(ignoringWorkPods)
        if !apart.isEmpty { spec["affinity", "podAntiAffinity", required] = .list(apart) }
        // Node affinity alone must not let two members share a node.
        guard spec["affinity", "podAntiAffinity"].isNull else { return spec }
        let byZone: Object = [
            "weight": 100, "podAffinityTerm": term("topology.kubernetes.io/zone"),
        ]
        var rules: Object = [:]
        rules[required] = [term("kubernetes.io/hostname")]
        rules["preferredDuringSchedulingIgnoredDuringExecution"] = [byZone]
        spec["affinity", "podAntiAffinity"] = rules
        return spec
    }

    /// A work Pod has the members' labels, so a rule that keeps members apart would also keep it
    /// off their nodes.
    private func ignoringWorkPods(_ rule: Object) -> Object {
        if rule["labelSelector"].isNull { return rule }
        let other: Object = [
            "key": .string(MetadataKey.role), "operator": "NotIn", "values": ["work"],
        ]
        var result = rule
        let expressions = rule["labelSelector", "matchExpressions"].items
        result["labelSelector", "matchExpressions"] = .list(expressions + [other])
        return result
    }

    /// Selects one incarnation, so that a recovery's seed can run beside the old Pods.
    private func term(_ topologyKey: String) -> Object {
        var term: Object = ["topologyKey": .string(topologyKey)]
        term["labelSelector", "matchLabels"] = .strings(incarnationLabels)
        return term
    }

    // MARK: - Metadata

    private var clusterLabels: [String: String] {
        [MetadataKey.cluster: record.name, MetadataKey.uid: record.uid]
    }

    private var incarnationLabels: [String: String] {
        var labels = clusterLabels
        labels[MetadataKey.incarnation] = String(record.incarnation)
        return labels
    }

    func object(_ name: String) -> Object {
        var labels = clusterLabels
        labels["app.kubernetes.io/name"] = "etcd"
        labels["app.kubernetes.io/managed-by"] = "etcd-operator"
        var result: Object = [:]
        result["metadata", "name"] = .string(name)
        result["metadata", "namespace"] = .string(record.namespace)
        result["metadata", "labels"] = .strings(labels)
        return result
    }

    private func ownedObject(_ name: String) -> Object {
        var result = object(name)
        result["metadata", "ownerReferences"] = [owner]
        return result
    }
}
