extension ClusterSpec {
    /// Settings of the member Pods on Kubernetes.
    ///
    /// The trees are Kubernetes' own objects, which the API server validates when a Pod is created.
    /// Decoding sorts their keys, so two spellings of the same settings are equal.
    package struct Pod: Hashable, Sendable {
        package enum AntiAffinity: String, CaseIterable, Hashable, Sendable {
            case required = "Required"
            case preferred = "Preferred"
        }

        package var labels: [String: String] = [:]
        package var annotations: [String: String] = [:]
        /// The member container's resources.
        package var resources: FieldTree?
        package var nodeSelector: [String: String] = [:]
        package var tolerations: [FieldTree] = []
        package var affinity: FieldTree?
        package var topologySpreadConstraints: [FieldTree] = []
        package var priorityClassName: String?
        /// Each is `{name: SECRET}`, as in a Pod.
        package var imagePullSecrets: [FieldTree] = []
        package var securityContext: FieldTree?
        package var containerSecurityContext: FieldTree?
        /// Nil defaults to Required, or to Preferred with ephemeral storage.
        package var antiAffinity: AntiAffinity?
        package var env: [FieldTree] = []
        package var envFrom: [FieldTree] = []
        package var volumes: [FieldTree] = []
        package var volumeMounts: [FieldTree] = []
        package var sidecars: [FieldTree] = []
        package var serviceAccountName: String?
        package var schedulerName: String?
        package var runtimeClassName: String?

        package init() {}

        package var isDefault: Bool { self == Pod() }

        /// The fields that are set, in a fixed order, so that equal settings give equal bytes.
        package var tree: FieldTree {
            var cluster = EtcdCluster(metadata: Metadata(name: ""))
            cluster.spec.pod = self
            let fields = EtcdCluster.podFields.compactMap { field in
                field.read(cluster).map { FieldTree.Field(field.name, FieldTree($0)) }
            }
            return FieldTree(.map(fields))
        }
    }
}

/// Encoded in the format of `spec.pod`, so that an absent field decodes to its default.
extension ClusterSpec.Pod: Codable {
    package init(from decoder: any Decoder) throws {
        let tree = try FieldTree(from: decoder)
        var cluster = EtcdCluster(metadata: Metadata(name: ""))
        for field in EtcdCluster.podFields {
            guard let value = tree[field.name], let fault = field.write(&cluster, value).first
            else { continue }
            let message = "\(field.path): \(fault.message)"
            throw DecodingError.dataCorrupted(
                DecodingError.Context(codingPath: decoder.codingPath, debugDescription: message)
            )
        }
        self = cluster.spec.pod
    }

    package func encode(to encoder: any Encoder) throws {
        try tree.encode(to: encoder)
    }
}

extension EtcdCluster {
    static let podFields: [SchemaField<EtcdCluster>] = [
        .dictionary(
            "spec.pod.labels",
            \.spec.pod.labels,
            values: .labelValue,
            "Additional labels of the Pods. Labels that the operator sets are rejected."
        ),
        .dictionary(
            "spec.pod.annotations",
            \.spec.pod.annotations,
            values: .any,
            "Additional annotations of the Pods."
        ),
        .object(
            "spec.pod.resources",
            \.spec.pod.resources,
            "CPU and memory requests and limits of the member container. By default it requests "
                + "100m and 128Mi, without limits."
        ),
        .dictionary(
            "spec.pod.nodeSelector",
            \.spec.pod.nodeSelector,
            values: .labelValue,
            "Labels that a node must have to run a member."
        ),
        .objects("spec.pod.tolerations", \.spec.pod.tolerations, "Tolerations of the Pods."),
        .object(
            "spec.pod.affinity",
            \.spec.pod.affinity,
            "Affinity rules of the Pods. A podAntiAffinity replaces the rules of antiAffinity."
        ),
        .objects(
            "spec.pod.topologySpreadConstraints",
            \.spec.pod.topologySpreadConstraints,
            "Topology spread constraints of the Pods."
        ),
        .text(
            "spec.pod.priorityClassName",
            optional: \.spec.pod.priorityClassName,
            .className,
            "PriorityClass of the Pods."
        ),
        .objects(
            "spec.pod.imagePullSecrets",
            \.spec.pod.imagePullSecrets,
            "Secrets for pulling the member image, such as [{name: registry}]."
        ),
        .object(
            "spec.pod.securityContext",
            \.spec.pod.securityContext,
            keepsEmpty: true,
            "Pod-level security context. The default meets the restricted Pod Security Standard, "
                + "with 65532 as user, group and fsGroup. Any value drops those IDs, so {} leaves "
                + "them to the platform."
        ),
        .object(
            "spec.pod.containerSecurityContext",
            \.spec.pod.containerSecurityContext,
            keepsEmpty: true,
            "Security context of the member container. Its fields override the default, which has "
                + "a read-only root, no privilege escalation and no capabilities. {} sets none."
        ),
        .choice(
            "spec.pod.antiAffinity",
            optional: \.spec.pod.antiAffinity,
            "Required puts each member on a different node. Preferred lets members share a node, "
                + "whose failure can then cost the quorum. Both prefer different zones. Defaults "
                + "to Required, or to Preferred with ephemeral storage."
        ),
        .objects(
            "spec.pod.env",
            \.spec.pod.env,
            "Environment variables of the member container. etcd gets all but proxy settings and "
                + "those that start with ETCD_."
        ),
        .objects(
            "spec.pod.envFrom",
            \.spec.pod.envFrom,
            "ConfigMaps and Secrets to take environment variables from."
        ),
        .objects(
            "spec.pod.volumes",
            \.spec.pod.volumes,
            "Additional volumes of the Pods. The names data, agent and store are reserved."
        ),
        .objects(
            "spec.pod.volumeMounts",
            \.spec.pod.volumeMounts,
            "Additional volume mounts of the member container."
        ),
        .objects(
            "spec.pod.sidecars",
            \.spec.pod.sidecars,
            "Additional containers of the member Pods. A member gets no clients from the Service "
                + "while one of them is not ready."
        ),
        .text(
            "spec.pod.serviceAccountName",
            optional: \.spec.pod.serviceAccountName,
            .objectName,
            "Service account of the Pods. Its token is not mounted; a sidecar that needs it can "
                + "use a projected volume."
        ),
        .text(
            "spec.pod.schedulerName",
            optional: \.spec.pod.schedulerName,
            .objectName,
            "Scheduler of the Pods."
        ),
        .text(
            "spec.pod.runtimeClassName",
            optional: \.spec.pod.runtimeClassName,
            .objectName,
            "RuntimeClass of the Pods."
        ),
    ]
}
