extension ClusterSpec {
    /// The client Service. The operator does not manage fields that are unset here.
    package struct Service: Hashable, Sendable {
        package var type: String?
        package var port: Int64?
        package var nodePort: Int64?
        package var labels: [String: String] = [:]
        package var annotations: [String: String] = [:]
        package var trafficDistribution: String?
        package var externalTrafficPolicy: String?
        package var loadBalancerClass: String?
        package var loadBalancerSourceRanges: [String] = []

        package var isLoadBalancer: Bool { type == "LoadBalancer" }
    }

    package struct NetworkPolicy: Hashable, Sendable {
        package var isEnabled = false
        /// NetworkPolicyPeers that may connect as clients; empty for the namespace's Pods.
        package var from: [FieldTree] = []
    }
}

/// How clients reach a cluster on Kubernetes.
extension EtcdCluster {
    static let serviceGroups: [FieldGroup] = [
        FieldGroup(
            "spec.service",
            isAlternative: true,
            "Settings of the Service for clients. With spec.tls.mode Auto, the members' "
                + "certificates include a load balancer's addresses and the names in ExternalDNS's "
                + "hostname annotation; add others to spec.tls.extraNames. Kubernetes only."
        ).only(on: .kubernetes, otherwise: "use spec.network"),
        FieldGroup(
            "spec.networkPolicy",
            isAlternative: true,
            "A NetworkPolicy that admits only the cluster's own Pods, the operator and the listed "
                + "clients. Kubernetes only."
        ).only(on: .kubernetes),
        FieldGroup(
            "spec.disruptionBudget",
            isAlternative: true,
            "The PodDisruptionBudget that keeps evictions from costing the quorum. Kubernetes only."
        ).only(on: .kubernetes),
    ]

    static let serviceFields: [SchemaField<EtcdCluster>] = [
        .choice(
            "spec.service.type",
            optional: \.spec.service.type,
            ["ClusterIP", "NodePort", "LoadBalancer"],
            "Type of the Service. Defaults to ClusterIP."
        ),
        .integer(
            "spec.service.port",
            optional: \.spec.service.port,
            in: 1...65_535,
            "Port of the Service. Defaults to 2379, which the Pods use in any case."
        ),
        .integer(
            "spec.service.nodePort",
            optional: \.spec.service.nodePort,
            in: 1...65_535,
            "Port on each node. If unset, Kubernetes picks one."
        ),
        .dictionary(
            "spec.service.labels",
            \.spec.service.labels,
            values: .labelValue,
            "Additional labels of the Service."
        ),
        .dictionary(
            "spec.service.annotations",
            \.spec.service.annotations,
            values: .any,
            "Additional annotations of the Service."
        ),
        .choice(
            "spec.service.trafficDistribution",
            optional: \.spec.service.trafficDistribution,
            ["PreferClose", "PreferSameZone", "PreferSameNode"],
            "Sends clients to a nearby member. PreferClose requires Kubernetes 1.31, and the "
                + "others 1.34."
        ),
        .choice(
            "spec.service.externalTrafficPolicy",
            optional: \.spec.service.externalTrafficPolicy,
            ["Cluster", "Local"],
            "Local keeps the addresses of external clients, and serves them only on nodes that "
                + "have a member."
        ),
        .text(
            "spec.service.loadBalancerClass",
            optional: \.spec.service.loadBalancerClass,
            .qualifiedName,
            "The load balancer implementation. Kubernetes allows no change while the type is "
                + "LoadBalancer."
        ),
        // The API server validates the ranges, in the Service that they are copied to.
        .list(
            "spec.service.loadBalancerSourceRanges",
            \.spec.service.loadBalancerSourceRanges,
            of: FieldType.networks,
            atMost: 64,
            .any,
            "Address ranges from which the load balancer accepts clients, such as 10.0.0.0/8."
        ),
        SchemaField.boolean(
            "spec.networkPolicy.enabled",
            \.spec.networkPolicy.isEnabled,
            "If true, the operator creates the NetworkPolicy."
        ).absentByDefault,
        .objects(
            "spec.networkPolicy.from",
            \.spec.networkPolicy.from,
            "Who may connect to the client and metrics ports, as in a NetworkPolicy. Include "
                + "Prometheus. Defaults to all Pods in the cluster's namespace."
        ),
    ]

    static let serviceRules: [SpecRule<EtcdCluster>] = [
        needsType(["NodePort", "LoadBalancer"], "nodePort"),
        needsType(["NodePort", "LoadBalancer"], "externalTrafficPolicy"),
        needsType(["LoadBalancer"], "loadBalancerClass"),
        needsType(["LoadBalancer"], "loadBalancerSourceRanges"),
        ignored("spec.networkPolicy.from", dependingOn: ["spec.networkPolicy.enabled"]) {
            let policy = $0.cluster.spec.networkPolicy
            if policy.isEnabled || policy.from.isEmpty { return nil }
            return unless("spec.networkPolicy.enabled", is: "true")
        },
    ]

    private static func needsType(_ types: [String], _ name: String) -> SpecRule<EtcdCluster> {
        let wanted = types.joined(separator: " or ")
        return .error(
            "spec.service.\(name)",
            and: "spec.service.type",
            cel: CELRule(
                at: "spec.service",
                "!has(self.\(name)) || (has(self.type) && self.type in \(CELRule.list(types)))",
                says: "\(name) requires type \(wanted)"
            )
        ) { subject in
            let type = subject.cluster.spec.service.type ?? ""
            guard subject.has("spec.service.\(name)"), !types.contains(type) else { return nil }
            return "requires spec.service.type \(wanted); set that, or remove this field"
        }
    }
}
