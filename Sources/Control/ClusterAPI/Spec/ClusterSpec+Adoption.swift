extension ClusterSpec {
    /// The adoption of a StatefulSet on Kubernetes.
    package struct Adoption: Hashable, Sendable {
        package enum Action: String, CaseIterable, Hashable, Sendable {
            case proceed = "Proceed"
            case hold = "Hold"
            case cancel = "Cancel"
        }

        package var statefulSet: String?
        package var action = Action.proceed

        package init() {}
    }
}

extension EtcdCluster {
    static let adoptionGroup = FieldGroup(
        "spec.adopt",
        isAlternative: true,
        isAtomic: true,
        "Adopts a running etcd cluster: managed members join it, and its original members are "
            + "removed. On Kubernetes, `kubectl etcd-operator adopt` writes these fields."
    )

    static let adoptionFields: [SchemaField<EtcdCluster>] = [
        .text(
            "spec.adopt.statefulSet",
            optional: \.spec.adoption.statefulSet,
            .objectName,
            "StatefulSet that runs the cluster, in the same namespace. It is scaled to zero, and "
                + "its Services lead to the new members. Kubernetes only, and required there."
        ),
        .choice(
            "spec.adopt.action",
            \.spec.adoption.action,
            "Proceed completes the adoption. Hold adds the new members and then waits. Cancel "
                + "removes them again, unless an original member has left. Defaults to Proceed. "
                + "Kubernetes only."
        ).absentByDefault.only(on: .kubernetes),
    ]

    static let adoptionRules: [SpecRule<EtcdCluster>] = [
        .error(
            "spec.adopt.statefulSet",
            and: "spec.adopt.endpoint",
            cel: CELRule(
                at: "spec.adopt",
                "!has(self.statefulSet) || has(self.endpoint)",
                says: "statefulSet requires endpoint"
            )
        ) { subject in
            let spec = subject.cluster.spec
            guard spec.adoption.statefulSet != nil, spec.adopt == nil else { return nil }
            return "requires spec.adopt.endpoint; set it to the client URL of one of the members"
        }
    ]

    var adoptionRefusals: [FieldRefusal] {
        guard spec.adopt != nil || spec.adoption != ClusterSpec.Adoption() else { return [] }
        guard spec.adoption.statefulSet != nil else {
            let message =
                "requires spec.adopt.statefulSet on Kubernetes; `kubectl etcd-operator adopt` "
                + "writes it"
            return [FieldRefusal("spec.adopt", message)]
        }
        guard spec.storage.isEphemeral else { return [] }
        let message = "cannot be combined with spec.adopt; remove it"
        return [FieldRefusal("spec.storage.ephemeral", message)]
    }
}
