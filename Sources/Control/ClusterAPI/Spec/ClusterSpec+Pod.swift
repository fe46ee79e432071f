extension ClusterSpec {
    /// Settings of the member Pods on Kubernetes.
    ///
    /// The trees are Kubernetes' own objects, which the API server validates when a Pod is created.
    /// Decoding sorts their keys, so two spellings of the same settings are equal.
    package struct Pod: Hashable, Sendable {
        package var labels: [String: String] = [:]
        package var annotations: [String: String] = [:]
        /// Of the member container.
        package var resources: FieldTree?
        package var nodeSelector: [String: String] = [:]
        package var tolerations: [FieldTree] = []
        package var affinity: FieldTree?
        package var topologySpreadConstraints: [FieldTree] = []
        package var priorityClassName: String?
        /// Each is `{name: SECRET}`, as in a Pod.
        package var imagePullSecrets: [FieldTree] = []
        /// Of the Pod, not of its container.
        package var securityContext: FieldTree?

        package init() {}

        package var isDefault: Bool { self == Pod() }

        /// The fields that are set, in a fixed order, so that equal settings give equal bytes.
        package var tree: FieldTree {
            var cluster = EtcdCluster(metadata: Metadata(name: ""))
            cluster.spec.pod = self
            var fields: [FieldTree.Field] = []
            for field in EtcdCluster.podFields {
                guard let value = field.read(cluster) else { continue }
                fields.append(FieldTree.Field(field.name, FieldTree(value)))
            }
            return FieldTree(.map(fields))
        }
    }
}

/// Stored as `spec.pod` is written, so that an absent field decodes to its default.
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
            "CPU and memory requests and limits of the member container."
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
            "Affinity rules of the Pods. By default, members require distinct nodes and prefer "
                + "distinct zones."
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
            "Pod-level security context. The default meets the restricted Pod Security Standard."
        ),
    ]
}
