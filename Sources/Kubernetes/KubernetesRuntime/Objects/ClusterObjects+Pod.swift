import AgentProtocol
import ClusterAPI
import ClusterModel
package import KubernetesAPI
import KubernetesModel

extension ClusterObjects {
    static let required = "requiredDuringSchedulingIgnoredDuringExecution"

    private static let volumePath = EtcdCluster.podVolumePath
    private static let certificatesPath = "/etc/etcd-operator/agent"
    private static let defaultIDs: [String: Object] = [
        "runAsUser": 65532, "runAsGroup": 65532, "fsGroup": 65532,
    ]
    private static let defaultResources: Object = ["requests": ["cpu": "100m", "memory": "128Mi"]]

    /// - Parameters:
    ///   - isPlaced: The member's volume is bound, which determines its zone.
    ///   - hasBarredZone: See `Zones.hasBarred`.
    package func pod(
        of member: String,
        template: PodTemplate,
        pullPolicy: String?,
        isPlaced: Bool = true,
        hasBarredZone: Bool = false
    ) -> Object {
        let settings = template.settings
        var pod = ownedObject(member, under: settings)
        // A service mesh's sidecar would delay networking and intercept the agent's TLS.
        var labels = ["sidecar.istio.io/inject": "false"]
        if record.defaults.leavesAmbientMesh { labels["istio.io/dataplane-mode"] = "none" }
        labels.merge(settings.labels) { $1 }
        labels.merge(pod.labels) { $1 }
        labels[MetadataKey.role] = "member"
        labels[MetadataKey.member] = member
        // The other Pods' anti-affinity selects this label, and cannot be changed. Upkeep adds it
        // once the Pod has a node, so that only the Pod's own rules decide where it goes.
        if !isNewcomer(member) { labels[MetadataKey.incarnation] = String(record.incarnation) }
        labels[MetadataKey.voter] = String(isVoter(member))
        let metrics = metricsPort(of: member)
        labels[MetadataKey.metricsPort] = metrics.map { String($0) }
        var annotations = ["linkerd.io/inject": "disabled"]
        // Admission may put a sidecar first.
        annotations["kubectl.kubernetes.io/default-container"] = PodView.containerName
        // Cluster Autoscaler does not know our kind of controller. Its evictions respect the PDB.
        if !record.isEphemeral {
            annotations["cluster-autoscaler.kubernetes.io/safe-to-evict"] = "true"
        }
        annotations.merge(pod.annotations) { $1 }
        annotations.merge(settings.annotations) { $1 }
        annotations[MetadataKey.template] = template.fingerprint
        pod["metadata", "labels"] = .strings(labels)
        pod["metadata", "annotations"] = .strings(annotations)

        var container = self.container(of: member, image: template.image)
        if let metrics {
            // A sidecar may have a port named `metrics`.
            let own = port("etcd-metrics", Int64(metrics))
            container["ports"] = .list(container["ports"].items + [own])
        }
        if let pullPolicy { container["imagePullPolicy"] = .string(pullPolicy) }
        customize(&container, with: settings)
        var spec = placement(settings, of: member)
        if record.accepted.spec.zoneSpread == .required, !isPlaced {
            spreadOverZones(&spec, of: member, honoringTaints: hasBarredZone)
            pod["metadata", "annotations", MetadataKey.zoneSpread] = "Required"
        }
        spec["containers"] = .list([container] + settings.sidecars.map { Object($0) })
        spec["volumes"] = .list(volumes(of: member) + settings.volumes.map { Object($0) })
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

    /// Nil if the member has no separate metrics port.
    ///
    /// The port is no part of `PodTemplate`: a member opens it without a new Pod, which would cost
    /// an ephemeral member its data. So monitors go by the Pod's label, which upkeep maintains.
    func metricsPort(of name: String) -> Int? {
        guard let member = record.member(name), record.metricsURL(of: member) != nil else {
            return nil
        }
        return member.slot.metricsPort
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

    private func customize(_ container: inout Object, with settings: ClusterSpec.Pod) {
        container["resources"] = settings.resources.map { Object($0) } ?? Self.defaultResources
        let custom = Object(settings.tree)
        for key in ["env", "envFrom", "volumeMounts"] where !custom[key].isNull {
            container[key] = .list(container[key].items + custom[key].items)
        }
        guard let context = settings.containerSecurityContext.map({ Object($0) }) else { return }
        let merged = container["securityContext"].fields.merging(context.fields) { $1 }
        container["securityContext"] = context.fields.isEmpty ? .null : .map(merged)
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

    private func volumes(of member: String) -> [Object] {
        var data: Object = ["name": .string(PodView.volumeName)]
        if record.isEphemeral {
            data["emptyDir"] = [:]
        } else {
            data["persistentVolumeClaim", "claimName"] = .string(claimName(of: member))
        }
        // The CA's key and the operator's must stay out of the Pod.
        let keys: [Object] = ["ca.crt", "tls.crt", "tls.key"]
        var agent: Object = ["name": "agent"]
        agent["secret", "secretName"] = .string(secretName)
        agent["secret", "items"] = .list(keys.map { ["key": $0, "path": $0] })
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
        func contexts(_ pod: ClusterSpec.Pod?) -> [Object?] {
            [pod?.securityContext, pod?.containerSecurityContext].map { $0.map { Object($0) } }
        }
        // No record says which settings the previous work Pod had.
        if name == record.workPodName {
            let specs = [record.applied] + (record.isExternal ? [record.accepted] : [])
            return specs.contains { contexts($0.spec.pod) != [nil, nil] }
        }
        let member = record.member(name)
        let launches = [member?.launch, member?.next, member?.lastGood].compactMap(\.self)
        let specs: [EtcdCluster] = [record.applied, record.rollout?.target].compactMap { $0 }
        return Set(launches.map { contexts($0.pod) } + specs.map { contexts($0.spec.pod) }).count
            > 1
    }

    /// The Pod without a default that a platform's admission has refused; nil if the refusal is
    /// about something else, or about the user's own setting.
    static func amend(_ pod: Object, after refusal: APIError) -> Object? {
        var result = pod
        if refusal.status == 403, refusal.message.contains("security context constraint") {
            // OpenShift admits only user IDs from the namespace's range, and assigns missing ones.
            for (key, value) in defaultIDs {
                guard pod["spec", "securityContext", key] == value else { return nil }
                result["spec", "securityContext", key] = .null
            }
            return result
        }
        // GKE Autopilot admits anti-affinity only from a request of 500m.
        guard refusal.message.contains("Autopilot minimum") else { return nil }
        for key in ["containers", "initContainers"] where !pod["spec", key].isNull {
            let containers = pod["spec", key].items.map { container -> Object in
                guard container["resources"] == defaultResources else { return container }
                var raised = container
                raised["resources", "requests", "cpu"] = "500m"
                return raised
            }
            result["spec", key] = .list(containers)
        }
        return result == pod ? nil : result
    }

    /// The member is joining, or its predecessor has yet to leave.
    private func isNewcomer(_ name: String) -> Bool {
        guard let member = record.member(name) else { return false }
        return !member.isVoter || member.predecessor.flatMap(record.member) != nil
    }

    private func placement(_ settings: ClusterSpec.Pod, of member: String) -> Object {
        let custom = Object(settings.tree)
        var spec: Object = [:]
        let copied = [
            "nodeSelector", "tolerations", "affinity", "topologySpreadConstraints",
            "priorityClassName", "imagePullSecrets", "serviceAccountName", "schedulerName",
            "runtimeClassName",
        ]
        for key in copied { spec[key] = custom[key] }
        let spread = spec["topologySpreadConstraints"].items.map(ignoringWorkPods)
        if !spread.isEmpty { spec["topologySpreadConstraints"] = .list(spread) }
        let required = Self.required
        let apart = spec["affinity", "podAntiAffinity", required].items.map(ignoringWorkPods)
        if !apart.isEmpty { spec["affinity", "podAntiAffinity", required] = .list(apart) }
        // Node affinity alone must not let two members share a node.
        guard spec["affinity", "podAntiAffinity"].isNull else { return spec }
        let partners = record.partners(of: member)
        let byZone = term(NodeView.zoneLabel, except: partners)
        var rules: Object = [:]
        var preferred: [Object] = [["weight": 100, "podAffinityTerm": byZone]]
        let host = "kubernetes.io/hostname"
        let isRequired = settings.antiAffinity.map { $0 == .required } ?? !record.isEphemeral
        if isRequired { rules[required] = [term(host, except: partners)] }
        if !isRequired || !partners.isEmpty {
            preferred.append(["weight": 100, "podAffinityTerm": term(host)])
        }
        rules["preferredDuringSchedulingIgnoredDuringExecution"] = .list(preferred)
        spec["affinity", "podAntiAffinity"] = rules
        return spec
    }

    private func spreadOverZones(_ spec: inout Object, of member: String, honoringTaints: Bool) {
        let own = spec["topologySpreadConstraints"].items
        var rule = ignoringWorkPods(term(NodeView.zoneLabel, except: record.partners(of: member)))
        if isNewcomer(member) {
            // A Pod counts towards the skew only if it matches its own selector.
            rule["labelSelector", "matchLabels"] = .strings(clusterLabels)
            let current = expression(MetadataKey.member, "In", record.members.map(\.name))
            let others = rule["labelSelector", "matchExpressions"].items
            rule["labelSelector", "matchExpressions"] = .list(others + [current])
        }
        rule["maxSkew"] = 1
        rule["whenUnsatisfiable"] = "DoNotSchedule"
        // Not the default: a zone that is down has tainted nodes too, and the Pod should wait for
        // it.
        if honoringTaints { rule["nodeTaintsPolicy"] = "Honor" }
        // Kubernetes refuses a second such constraint, so the user's wins.
        let isTaken = own.contains {
            $0.keeping("topologyKey", "whenUnsatisfiable")
                == rule.keeping("topologyKey", "whenUnsatisfiable")
        }
        if !isTaken { spec["topologySpreadConstraints"] = .list(own + [rule]) }
    }

    /// A work Pod has the members' labels, so a rule that keeps members apart would also keep it
    /// off their nodes.
    private func ignoringWorkPods(_ rule: Object) -> Object {
        if rule["labelSelector"].isNull { return rule }
        let other = expression(MetadataKey.role, "NotIn", ["work"])
        var result = rule
        let expressions = rule["labelSelector", "matchExpressions"].items
        result["labelSelector", "matchExpressions"] = .list(expressions + [other])
        return result
    }

    /// Selects the Pods of one timeline, so that a recovery's seed can run beside the old Pods.
    private func term(_ topologyKey: String, except members: [String] = []) -> Object {
        var term: Object = ["topologyKey": .string(topologyKey)]
        term["labelSelector", "matchLabels"] = .strings(incarnationLabels)
        if members.isEmpty { return term }
        term["labelSelector", "matchExpressions"] = [
            expression(MetadataKey.member, "NotIn", members)
        ]
        return term
    }

    private func expression(_ key: String, _ relation: String, _ values: [String]) -> Object {
        ["key": .string(key), "operator": .string(relation), "values": .strings(values)]
    }
}
