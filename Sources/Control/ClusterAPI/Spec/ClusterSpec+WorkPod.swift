extension ClusterSpec {
    /// Overrides of the member Pod settings for the Pod that runs backups and restores.
    package struct WorkPod: Hashable, Sendable {
        package var labels: [String: String] = [:]
        package var annotations: [String: String] = [:]
        package var resources: FieldTree?
        package var nodeSelector: [String: String] = [:]
        package var tolerations: [FieldTree] = []
        package var affinity: FieldTree?
        package var priorityClassName: String?
        package var env: [FieldTree] = []
        package var envFrom: [FieldTree] = []
        package var volumeSize: Quantity?

        /// The work Pod's settings, given the members'.
        package func applied(to members: Pod) -> Pod {
            var pod = members
            pod.sidecars = []
            pod.labels.merge(labels) { $1 }
            pod.annotations.merge(annotations) { $1 }
            pod.resources = resources ?? pod.resources
            pod.priorityClassName = priorityClassName ?? pod.priorityClassName
            let names = env.map { $0["name"]?.value }
            pod.env = pod.env.filter { !names.contains($0["name"]?.value) } + env
            pod.envFrom += envFrom
            // Override these as a set, because a node pool's label and taint belong together.
            if !nodeSelector.isEmpty || !tolerations.isEmpty || affinity != nil {
                pod.nodeSelector = nodeSelector
                pod.tolerations = tolerations
                pod.affinity = affinity
            }
            return pod
        }
    }
}

extension EtcdCluster {
    static let workPodGroup = FieldGroup(
        "spec.workPod",
        isAlternative: true,
        "Settings of the Pod that runs backups and restores. It otherwise has those of spec.pod, "
            + "without sidecars and anti-affinity. If it sets one of nodeSelector, tolerations and "
            + "affinity, it takes none of the three from there. Kubernetes only."
    ).only(on: .kubernetes)

    static let workPodFields: [SchemaField<EtcdCluster>] = [
        .dictionary(
            "spec.workPod.labels",
            \.spec.workPod.labels,
            values: .labelValue,
            "Additional labels of the work Pod."
        ),
        .dictionary(
            "spec.workPod.annotations",
            \.spec.workPod.annotations,
            values: .any,
            "Additional annotations of the work Pod."
        ),
        .object(
            "spec.workPod.resources",
            \.spec.workPod.resources,
            "CPU and memory requests and limits of the work Pod. By default it requests 50m and "
                + "64Mi, and has the members' limits."
        ),
        .dictionary(
            "spec.workPod.nodeSelector",
            \.spec.workPod.nodeSelector,
            values: .labelValue,
            "Labels that a node must have to run the work Pod."
        ),
        .objects(
            "spec.workPod.tolerations",
            \.spec.workPod.tolerations,
            "Tolerations of the work Pod."
        ),
        .object(
            "spec.workPod.affinity",
            \.spec.workPod.affinity,
            "Affinity rules of the work Pod."
        ),
        .text(
            "spec.workPod.priorityClassName",
            optional: \.spec.workPod.priorityClassName,
            .className,
            "PriorityClass of the work Pod."
        ),
        .objects(
            "spec.workPod.env",
            \.spec.workPod.env,
            "Additional environment variables, such as HTTPS_PROXY for the backup store."
        ),
        .objects(
            "spec.workPod.envFrom",
            \.spec.workPod.envFrom,
            "Additional ConfigMaps and Secrets to take environment variables from."
        ),
        .quantity(
            "spec.workPod.volumeSize",
            optional: \.spec.workPod.volumeSize,
            in: volumeSizes,
            "Fixed size of the work Pod's volume, which must hold the database twice for a "
                + "restore and three times for a drill. By default it is sized like a member's."
        ),
    ]
}
