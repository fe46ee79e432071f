/// How an edit of a field reaches a cluster that runs.
package enum Convergence: String, CaseIterable, Hashable, Sendable, Codable {
    /// The operator goes by it from its next pass on, and no process is touched for it.
    case live
    /// Members join or leave, one at a time.
    case scaling
    /// Members are restarted with it, one at a time, the leader last. One that does not come up
    /// with it goes back to what it had, and the roll-out halts.
    case rolling
    /// Members are replaced, one at a time: another joins with it, and then one of the old leaves.
    case surge
    /// Turning it on or off takes a rolling restart, a surge and another rolling restart.
    case staged
    /// Only volumes that are created afterwards get it.
    case newVolumes
    /// It counts only for a cluster that is not there yet.
    case creation
    /// All members are stopped, and the cluster goes on from something else.
    case restore
    /// It tells one cluster from another.
    case identity

    /// What an edit does, as the end of a sentence.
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
        case .newVolumes: "applies only to the volumes of members that are added afterwards"
        case .creation: "has no effect once the cluster exists"
        case .restore:
            "stops all members and restores the cluster, once per id; the previous data is kept"
        case .identity: "declares a different cluster and leaves the existing one without a spec"
        }
    }
}

extension Convergence {
    /// It is part of how members are launched.
    package var isOfLaunch: Bool {
        switch self {
        case .rolling, .surge, .staged: true
        case .live, .scaling, .newVolumes, .creation, .restore, .identity: false
        }
    }
}

extension Schema {
    /// How an edit of this field reaches a cluster that runs; nil where there is no such field.
    package func convergence(of path: FieldPath) -> Convergence? {
        convergences[path.description]
    }
}

extension EtcdCluster {
    /// The one table of it, which whoever plans, explains or documents reads. A test holds it
    /// against the fields.
    static let convergences: [String: Convergence] = {
        var table = listedConvergences
        for field in StoreSchema(slot: .primary).fields + secondStoreFields + standbyFields {
            table[field.path.description] = .live
        }
        return table
    }()

    private static let listedConvergences: [String: Convergence] = [
        "metadata.name": .identity,
        "metadata.namespace": .identity,
        "metadata.labels": .live,
        "metadata.annotations": .live,
        "spec.replicas": .scaling,
        "spec.engine.type": .surge,
        "spec.engine.embedded.compatibility": .rolling,
        "spec.engine.etcd.version": .rolling,
        "spec.engine.etcd.binary": .rolling,
        "spec.engine.etcd.image": .rolling,
        "spec.adopt.endpoint": .creation,
        "spec.adopt.statefulSet": .creation,
        "spec.adopt.action": .live,
        "spec.storage.quota": .rolling,
        "spec.storage.paths": .surge,
        "spec.storage.size": .live,
        "spec.storage.maxSize": .live,
        "spec.storage.ephemeral": .creation,
        "spec.storage.storageClassName": .newVolumes,
        "spec.settings.heartbeatInterval": .rolling,
        "spec.settings.electionTimeout": .rolling,
        "spec.settings.snapshotCount": .rolling,
        "spec.settings.maxRequestBytes": .rolling,
        "spec.settings.autoCompaction.mode": .rolling,
        "spec.settings.autoCompaction.retention": .rolling,
        "spec.settings.autoCompaction.revisions": .rolling,
        "spec.settings.extraArgs": .rolling,
        "spec.network.address": .surge,
        "spec.network.basePort": .surge,
        "spec.tls.mode": .staged,
        "spec.tls.rotateBefore": .live,
        "spec.tls.extraNames": .live,
        "spec.tls.rotateCA": .live,
        "spec.tls.caGracePeriod": .live,
        "spec.tls.client.requireCertificate": .rolling,
        "spec.tls.client.allowPlaintext": .rolling,
        "spec.tls.provided.server.secretName": .live,
        "spec.tls.provided.server.directory": .live,
        "spec.tls.provided.peer.secretName": .live,
        "spec.tls.provided.peer.directory": .live,
        "spec.tls.provided.operator.secretName": .live,
        "spec.tls.provided.operator.directory": .live,
        "spec.tls.provided.server.caSecretName": .live,
        "spec.tls.provided.server.keys.certificate": .live,
        "spec.tls.provided.server.keys.privateKey": .live,
        "spec.tls.provided.server.keys.ca": .live,
        "spec.tls.provided.peer.caSecretName": .live,
        "spec.tls.provided.peer.keys.certificate": .live,
        "spec.tls.provided.peer.keys.privateKey": .live,
        "spec.tls.provided.peer.keys.ca": .live,
        "spec.tls.provided.operator.caSecretName": .live,
        "spec.tls.provided.operator.keys.certificate": .live,
        "spec.tls.provided.operator.keys.privateKey": .live,
        "spec.tls.provided.operator.keys.ca": .live,
        "spec.auth.enabled": .live,
        "spec.auth.rootPassword.file": .live,
        "spec.auth.rootPassword.secretKeyRef.name": .live,
        "spec.auth.rootPassword.secretKeyRef.key": .live,
        "spec.auth.credentialsFile": .live,
        "spec.auth.credentialsSecretRef.name": .live,
        "spec.auth.credentialsSecretRef.key": .live,
        "spec.auth.allowUnauthenticated": .live,
        "spec.healing.unhealthyAfter": .live,
        "spec.healing.replaceAfter": .live,
        "spec.healing.learnerTimeout": .live,
        "spec.healing.quorumLoss.policy": .live,
        "spec.healing.quorumLoss.after": .live,
        "spec.maintenance.defragment.schedule": .live,
        "spec.maintenance.defragment.freeSpaceAbove": .live,
        "spec.maintenance.defragment.ratioAbove": .live,
        "spec.maintenance.hashCheck": .live,
        "spec.upgrade.backupFirst": .live,
        "spec.paused": .live,
        "spec.backup.schedule": .live,
        "spec.backup.timeZone": .live,
        "spec.backup.retention.policy": .live,
        "spec.backup.retention.keepLast": .live,
        "spec.backup.retention.window": .live,
        "spec.backup.encryption.keyFile": .live,
        "spec.backup.encryption.keySecretRef.name": .live,
        "spec.backup.encryption.keySecretRef.key": .live,
        "spec.backup.serviceAccountName": .live,
        "spec.backup.objectives.rpo": .live,
        "spec.backup.objectives.rto": .live,
        "spec.backup.continuous.enabled": .live,
        "spec.backup.continuous.flushInterval": .live,
        "spec.backup.continuous.flushSize": .live,
        "spec.backup.verify.schedule": .live,
        "spec.restore.to.time": .restore,
        "spec.restore.to.revision": .restore,
        "spec.restore.allowOldUsers": .restore,
        "spec.restore.id": .restore,
        "spec.restore.from.backup": .restore,
        "spec.restore.from.cluster": .restore,
        "spec.restore.from.file": .restore,
        "spec.restore.from.url": .restore,
        "spec.healing.dataLoss.policy": .live,
        "spec.healing.dataLoss.after": .live,
        "spec.restartedAt": .rolling,
        "spec.deletionPolicy": .live,
        "spec.pod.labels": .rolling,
        "spec.pod.annotations": .rolling,
        "spec.pod.resources": .rolling,
        "spec.pod.nodeSelector": .rolling,
        "spec.pod.tolerations": .rolling,
        "spec.pod.affinity": .rolling,
        "spec.pod.topologySpreadConstraints": .rolling,
        "spec.pod.priorityClassName": .rolling,
        "spec.pod.imagePullSecrets": .rolling,
        "spec.pod.securityContext": .rolling,
        "spec.pod.containerSecurityContext": .rolling,
        "spec.pod.antiAffinity": .rolling,
        "spec.pod.env": .rolling,
        "spec.pod.envFrom": .rolling,
        "spec.pod.volumes": .rolling,
        "spec.pod.volumeMounts": .rolling,
        "spec.pod.sidecars": .rolling,
        "spec.pod.serviceAccountName": .rolling,
        "spec.pod.schedulerName": .rolling,
        "spec.pod.runtimeClassName": .rolling,
        "spec.workPod.labels": .live,
        "spec.workPod.annotations": .live,
        "spec.workPod.resources": .live,
        "spec.workPod.nodeSelector": .live,
        "spec.workPod.tolerations": .live,
        "spec.workPod.affinity": .live,
        "spec.workPod.priorityClassName": .live,
        "spec.workPod.env": .live,
        "spec.workPod.envFrom": .live,
        "spec.workPod.volumeSize": .live,
        "spec.service.type": .live,
        "spec.service.port": .live,
        "spec.service.nodePort": .live,
        "spec.service.labels": .live,
        "spec.service.annotations": .live,
        "spec.service.trafficDistribution": .live,
        "spec.service.externalTrafficPolicy": .live,
        "spec.service.loadBalancerClass": .live,
        "spec.service.loadBalancerSourceRanges": .live,
        "spec.networkPolicy.enabled": .live,
        "spec.networkPolicy.from": .live,
        "spec.image": .rolling,
        "spec.clusterDomain": .live,
        "spec.commonLabels": .live,
        "spec.commonAnnotations": .live,
    ]
}
