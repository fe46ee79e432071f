import KubernetesAPI
import KubernetesModel
import Planning

/// The objects that were installed with an adopted StatefulSet.
struct OriginalRelease {
    static let jobs = APIResource(group: "batch", plural: "jobs", kind: "Job")
    static let cronJobs = APIResource(group: "batch", plural: "cronjobs", kind: "CronJob")
    static let monitors = ["PodMonitor", "ServiceMonitor", "PrometheusRule"].map {
        APIResource(group: "monitoring.coreos.com", plural: $0.lowercased() + "s", kind: $0)
    }

    let adoption: Adoption
    let namespace: Namespace
    /// Nil once it is deleted.
    let statefulSet: Object?
    /// The name of the Helm release.
    let name: String?
    let helm: HelmRelease?

    /// - Parameter services: Those that led to the StatefulSet's Pods.
    init(of adoption: Adoption, services: [Object], in namespace: Namespace) async throws {
        self.adoption = adoption
        self.namespace = namespace
        statefulSet = try await namespace.get(.statefulSets, adoption.statefulSet)
        name = statefulSet?.helmRelease ?? services.lazy.compactMap(\.helmRelease).first
        helm = if let name { try await HelmRelease(name, in: namespace) } else { nil }
    }

    /// Helm must go on managing the rest of it.
    var isShared: Bool { helm?.hasWorkloads(besides: adoption.statefulSet) == true }

    var isUnderGitOps: Bool {
        guard let statefulSet else { return false }
        let keys = Array(statefulSet.labels.keys) + statefulSet.annotations.keys
        return keys.contains { $0.contains("argocd.argoproj.io/") || $0.contains("fluxcd.io/") }
            || !statefulSet["metadata", "ownerReferences"].items.isEmpty
    }

    /// Those of one kind that came with the StatefulSet.
    func objects(_ resource: APIResource) async throws -> [Object] {
        do throws(APIError) {
            return try await namespace.api.list(resource, namespace: namespace.name).filter(owns)
        } catch {
            // The Prometheus Operator is not installed.
            guard error.isNotFound else { throw error }
            return []
        }
    }

    /// False unless its labels or Helm's annotation tie the object to the release.
    private func owns(_ object: Object) -> Bool {
        guard object.label("etcd-operator.dev/uid") == nil else { return false }
        let keys = ["app.kubernetes.io/name", "app.kubernetes.io/instance"]
        let isAlike = keys.allSatisfy { key in
            adoption.podLabels[key].map { object.label(key) == $0 } ?? false
        }
        guard let name, object.helmRelease == name else { return isAlike }
        return isAlike || helm != nil && !isShared
    }

    func selectsPods(_ selector: Object) -> Bool {
        selector["matchLabels"].stringFields.allSatisfy { adoption.podLabels[$0.key] == $0.value }
    }

    // MARK: - For the plan

    var warning: String? {
        if isUnderGitOps { return "suspend the controller that manages the StatefulSet" }
        guard name != nil || statefulSet?.label("app.kubernetes.io/managed-by") == "Helm" else {
            return nil
        }
        return "run neither `helm upgrade` nor `helm uninstall` from now until `adopt --clean-up` "
            + "has succeeded: both stay unsafe after the adoption"
    }

    /// What each object will do once the members have moved.
    func forecast() async throws -> [String] {
        var lines = (helm?.hooks ?? []).filter { !isShared || $0.name.contains("etcd") }.map {
            "Helm runs hook \($0.name) at \($0.events.joined(separator: ", ")); it reaches the new "
                + "members under the old names, and Bitnami's removes every one of them (its value "
                + "preUpgradeJob.enabled=false turns it off)"
        }
        if let name, isShared {
            lines.append(
                "release \(name) also runs an application; afterwards, turn its etcd off and give "
                    + "it the old Service as an external etcd, in one upgrade"
            )
        }
        for job in try await objects(Self.cronJobs) {
            let advice = job.mountsClaim ? "; replace it with spec.backup" : ""
            lines.append("CronJob \(job.name) goes on running, against the new members\(advice)")
        }
        for resource in Self.monitors {
            lines += try await objects(resource).map {
                "\(resource.kind) \($0.name) is for the old Pods, and will miss the new members"
            }
        }
        return try await lines + namespace.list(.networkPolicies).flatMap(forecast)
    }

    private func forecast(of policy: Object) -> [String] {
        let subject = "NetworkPolicy \(policy.name)"
        if selectsPods(policy["spec", "podSelector"]) {
            return [
                "\(subject) is not carried over; it must let the operator reach the original "
                    + "members, and those and the new ones reach each other. Afterwards, set "
                    + "spec.networkPolicy"
            ]
        }
        let peers = policy["spec", "egress"].items.flatMap { $0["to"].items }
        let namesOldPods = peers.contains {
            !$0["podSelector", "matchLabels"].fields.isEmpty && selectsPods($0["podSelector"])
        }
        guard namesOldPods else { return [] }
        return [
            "\(subject) lets clients reach the old Pods by their labels; first allow the Pods with "
                + "the label etcd-operator.dev/cluster too, or those clients will be cut off"
        ]
    }
}

extension Object {
    /// Of a CronJob, which then probably takes snapshots.
    var mountsClaim: Bool {
        self["spec", "jobTemplate", "spec", "template", "spec", "volumes"].items
            .contains { !$0["persistentVolumeClaim"].isNull }
    }
}
