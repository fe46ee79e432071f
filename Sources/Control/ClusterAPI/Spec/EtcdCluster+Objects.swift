/// The spec fields that apply to all of a cluster's Kubernetes objects, and to its volumes.
extension EtcdCluster {
    /// Where a member's Pod and the work Pod mount their volume.
    package static let podVolumePath = "/var/lib/etcd"
    /// While it is set, the cluster has a work Pod even without a backup store.
    package static let workPodAnnotation = "\(group)/work-pod"

    static let volumeSizes = Quantity(bytes: 64 << 20)...Quantity(bytes: 64 << 40)

    static let volumeFields: [SchemaField<EtcdCluster>] = [
        .quantity(
            "spec.storage.size",
            optional: \.spec.storage.size,
            in: volumeSizes,
            "Size of each member's PersistentVolumeClaim. Raising it expands existing volumes, or "
                + "replaces the members one at a time if their StorageClass cannot expand. Volumes "
                + "never shrink. If unset, they start at 4Gi, or at maxSize if that is less, and "
                + "grow. Kubernetes only."
        ).only(on: .kubernetes),
        .quantity(
            "spec.storage.maxSize",
            optional: \.spec.storage.maxSize,
            in: volumeSizes,
            "Size up to which the operator doubles a volume that is half full, or smaller than "
                + "four times the database. Defaults to size if that is set, and otherwise to four "
                + "times the quota and at least 1Gi. Kubernetes only."
        ).only(on: .kubernetes),
        .text(
            "spec.storage.storageClassName",
            optional: \.spec.storage.storageClassName,
            .className,
            "StorageClass of each member's PersistentVolumeClaim. If unset, the default class is "
                + "used. Naming another class replaces the members, one at a time. Kubernetes only."
        ).only(on: .kubernetes, otherwise: "use spec.storage.paths"),
        SchemaField.boolean(
            "spec.storage.ephemeral",
            \.spec.storage.isEphemeral,
            "If true, data is kept in an emptyDir, for tests. A member loses its data with its "
                + "Pod, and the cluster loses all of it with all Pods or with the EtcdCluster. An "
                + "edit that needs new Pods replaces the members. Kubernetes only."
        ).absentByDefault.only(on: .kubernetes),
    ]

    static let objectFields: [SchemaField<EtcdCluster>] = [
        .text(
            "spec.image",
            optional: \.spec.image,
            .any,
            "Pins the members to this image of etcd-operator, which must not be newer than the "
                + "operator. If unset, they get the operator's image when the cluster is created "
                + "or restarted. Kubernetes only."
        ).only(on: .kubernetes),
        .text(
            "spec.clusterDomain",
            optional: \.spec.clusterDomain,
            .objectName,
            "DNS domain of the Kubernetes cluster, for the names in issued certificates. Defaults "
                + "to cluster.local. Kubernetes only."
        ).only(on: .kubernetes),
        .dictionary(
            "spec.commonLabels",
            \.spec.commonLabels,
            values: .labelValue,
            "Labels of every object that the operator creates for the cluster. Kubernetes only."
        ).only(on: .kubernetes),
        .dictionary(
            "spec.commonAnnotations",
            \.spec.commonAnnotations,
            values: .any,
            "Annotations of the same objects as commonLabels. Kubernetes only."
        ).only(on: .kubernetes),
        SchemaField.choice(
            "spec.zoneSpread",
            \.spec.zoneSpread,
            "Required puts each new member in a zone with the fewest members, and lets it wait if "
                + "that zone has no room. Existing volumes stay where they are. Defaults to "
                + "Preferred. Kubernetes only."
        ).absentByDefault.only(on: .kubernetes),
        SchemaField.boolean(
            "spec.disruptionBudget.enabled",
            \.spec.hasDisruptionBudget,
            "If false, there is no PodDisruptionBudget. A cluster of one or two members then "
                + "blocks no drain, but drains can cost any cluster its quorum. Defaults to true."
        ).absentByDefault,
    ]

    static let objectRules: [SpecRule<EtcdCluster>] = [
        .error(
            "spec.storage.ephemeral",
            and: "spec.replicas",
            cel: CELRule(
                at: "spec",
                "self.replicas != 0 || !has(self.storage) || !has(self.storage.ephemeral) "
                    + "|| !self.storage.ephemeral",
                says: "replicas must not be 0 with ephemeral storage, which would lose all data"
            )
        ) { subject in
            let spec = subject.cluster.spec
            guard spec.storage.isEphemeral, spec.replicas == 0 else { return nil }
            return "would lose all data with spec.replicas 0; delete the cluster instead"
        },
        ignored("spec.storage.maxSize", dependingOn: ["spec.storage.size"]) { subject in
            let storage = subject.cluster.spec.storage
            guard let size = storage.size, let limit = storage.maxSize, limit < size else {
                return nil
            }
            return "has no effect below spec.storage.size (\(size)); raise it, or remove it"
        },
        needsVolumes("spec.storage.size"),
        needsVolumes("spec.storage.maxSize"),
        needsVolumes("spec.storage.storageClassName"),
        needsVolumes("spec.workPod.volumeSize"),
        ignored("spec.pod.antiAffinity", dependingOn: ["spec.pod.affinity"]) { subject in
            guard subject.cluster.spec.pod.affinity?["podAntiAffinity"] != nil else { return nil }
            return "has no effect with spec.pod.affinity.podAntiAffinity; remove one of them"
        },
        .warning("spec.pod.securityContext") { subject in
            let spec = subject.cluster.spec
            let contexts = [spec.pod.securityContext, spec.pod.containerSecurityContext]
            guard case .etcd(_, _, _?) = spec.engine, let own = spec.pod.securityContext,
                !own.fields.isEmpty, contexts.allSatisfy({ $0?["runAsUser"] == nil })
            else { return nil }
            return "etcd's official image runs as root, which the Pods refuse; add runAsUser, "
                + "unless the platform assigns user IDs"
        },
        .warning("spec.image") { subject in
            // REGISTRY:PORT/PATH/NAME:TAG@DIGEST
            let last = subject.cluster.spec.image?.split(separator: "/").last ?? ""
            guard last.prefix(while: { $0 != ":" && $0 != "@" }) == "etcd" else { return nil }
            return "looks like an image of etcd, but must be one of etcd-operator; to run etcd's, "
                + "set spec.engine.type to etcd and use spec.engine.etcd.image"
        },
    ]

    private static func needsVolumes(_ path: String) -> SpecRule<EtcdCluster> {
        ignored(path, dependingOn: ["spec.storage.ephemeral"]) { subject in
            guard subject.cluster.spec.storage.isEphemeral else { return nil }
            return "has no effect with spec.storage.ephemeral; remove one of them"
        }
    }
}
