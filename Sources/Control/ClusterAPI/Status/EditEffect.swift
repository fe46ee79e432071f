/// How an edit of a field is applied to a running cluster.
package enum EditEffect: String, CaseIterable, Hashable, Sendable, Codable {
    /// Takes effect at the next reconcile, without restarting any member.
    case live
    /// Members join or leave, one at a time.
    case scaling
    /// Members are restarted one at a time, the leader last. A member that fails to start is rolled
    /// back, and the rollout halts.
    case rolling
    /// Members are replaced one at a time: a new member joins, then an old one leaves.
    case surge
    /// Turning it on or off takes a rolling restart, a surge and another rolling restart.
    case staged
    /// Applies only to volumes created afterwards.
    case newVolumes
    /// Applies only when the cluster is created.
    case creation
    /// All members are stopped and the cluster is restored.
    case restore
    /// The field identifies the cluster, so an edit declares a different one.
    case identity

    /// The effect of an edit, as the end of a sentence.
    package var summary: String {
        switch self {
        case .live: "takes effect immediately, without restarting any member"
        case .scaling: "adds or removes members, one at a time"
        case .rolling:
            "restarts the members one at a time, the leader last. If a member fails to start, it "
                + "is rolled back and the rollout halts. A cluster of one or two members is "
                + "unavailable during each restart"
        case .surge:
            "replaces the members one at a time: a new member joins, then an old one is removed"
        case .staged:
            "restarts the members one at a time. Turning TLS on or off also replaces them, and "
                + "restarts them again"
        case .newVolumes:
            "applies to the volumes of new members, which replace those of another storage class"
        case .creation: "has no effect once the cluster exists"
        case .restore:
            "stops all members and restores the cluster, once per id; the previous data is kept"
        case .identity: "declares a different cluster and leaves the existing one without a spec"
        }
    }

    /// Whether the field is part of the member configuration.
    package var affectsMemberConfiguration: Bool {
        switch self {
        case .rolling, .surge, .staged: true
        case .live, .scaling, .newVolumes, .creation, .restore, .identity: false
        }
    }
}

extension Schema {
    /// How an edit of this field is applied; nil for an unknown field.
    package func convergence(of path: FieldPath) -> EditEffect? {
        convergences[path.description]
    }
}

extension EtcdCluster {
    /// The convergence of each field, by its path. A test checks that no field lacks one.
    static let convergences: [String: EditEffect] = {
        var table: [String: EditEffect] = [:]
        for field in allFields {
            var path = field.path
            while !path.names.isEmpty, listedConvergences[path.description] == nil {
                path = path.parent
            }
            table[field.path.description] = listedConvergences[path.description]
        }
        return table
    }()

    /// A group's row applies to every field in it that has no row of its own.
    private static let listedConvergences: [String: EditEffect] = [
        "metadata.name": .identity,
        "metadata.namespace": .identity,
        "metadata.labels": .live,
        "metadata.annotations": .live,
        "spec.replicas": .scaling,
        "spec.engine.type": .surge,
        "spec.engine.embedded": .rolling,
        "spec.engine.etcd": .rolling,
        "spec.adopt.endpoint": .creation,
        "spec.adopt.statefulSet": .creation,
        "spec.adopt.action": .live,
        "spec.storage.quota": .rolling,
        "spec.storage.paths": .surge,
        "spec.storage.size": .live,
        "spec.storage.maxSize": .live,
        "spec.storage.ephemeral": .creation,
        "spec.storage.storageClassName": .newVolumes,
        "spec.settings": .rolling,
        "spec.network": .surge,
        "spec.tls.mode": .staged,
        "spec.tls.rotateBefore": .live,
        "spec.tls.extraNames": .live,
        "spec.tls.rotateCA": .live,
        "spec.tls.caGracePeriod": .live,
        "spec.tls.waitForClients": .live,
        "spec.tls.secretKeyAliases": .live,
        "spec.tls.adminSecret": .live,
        "spec.tls.client": .rolling,
        "spec.tls.provided": .live,
        "spec.auth": .live,
        "spec.healing": .live,
        "spec.maintenance": .live,
        "spec.upgrade": .live,
        "spec.paused": .live,
        "spec.backup": .live,
        "spec.standby": .live,
        "spec.external": .live,
        "spec.restore": .restore,
        "spec.restartedAt": .rolling,
        "spec.deletionPolicy": .live,
        "spec.pod": .rolling,
        "spec.workPod": .live,
        "spec.service": .live,
        "spec.networkPolicy": .live,
        "spec.disruptionBudget": .live,
        "spec.zoneSpread": .newVolumes,
        "spec.image": .rolling,
        "spec.clusterDomain": .live,
        "spec.commonLabels": .live,
        "spec.commonAnnotations": .live,
    ]
}
