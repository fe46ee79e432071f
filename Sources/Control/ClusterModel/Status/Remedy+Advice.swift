package import ClusterAPI

extension Remedy {
    /// The message, followed by advice with the commands of the cluster's runtime.
    package func appended(to message: String, for cluster: ClusterName, onKubernetes: Bool)
        -> String
    {
        guard let advice = advice(for: cluster, onKubernetes: onKubernetes),
            !message.hasSuffix(advice)
        else { return message }
        // The message may have the command in other words.
        if case .replace = self, let start = advice.firstIndex(of: "`"),
            message.contains(advice[start...])
        {
            return message
        }
        return "\(message); \(advice)"
    }

    private func advice(for cluster: ClusterName, onKubernetes: Bool) -> String? {
        let program = onKubernetes ? "kubectl etcd-operator" : "etcd-operator"
        func replace(_ member: String) -> String {
            let name = ClusterName(namespace: cluster.namespace, name: member)
            return "run `\(program) replace \(name.argument)`"
        }
        func approve(_ id: String) -> String {
            "set the annotation \(ClusterRecord.approvalAnnotation) to \"\(id)\""
        }
        func backup(_ verb: String, _ argument: String) -> String {
            "`\(program) backup \(verb) \(cluster.argument) \(argument)`"
        }
        let saveSnapshot = "(`etcdctl snapshot save`)"
        // On Kubernetes, the record outlives the EtcdCluster.
        let remains = onKubernetes ? " with its ConfigMaps, Secret and PVCs" : ""
        return switch self {
        case .asStated: nil
        case .correctSpec(let field): "correct \(field)"
        case .revertSettings: "if that is the cause, revert or correct the setting"
        case .stopMember(let member, let processID):
            "to restart it anyway, at the risk of an outage, run "
                + (onKubernetes
                    ? "`kubectl delete pod \(member) -n \(cluster.namespace)`"
                    : "`kill \(processID)`")
        case .addCapacity:
            "add a node or a volume that fits the Pod, or correct spec.pod or spec.storage"
        case .addNodeOrShare:
            "each member needs its own node: add one, or set spec.pod.antiAffinity: Preferred"
        case .addNodeOrShareZone:
            "each member needs its own node and zone: add a node in its zone, or set both "
                + "spec.pod.antiAffinity and spec.zoneSpread to Preferred"
        case .addNodeOrLeaveZone:
            "its zone has no node for it: add one, or set spec.zoneSpread: Preferred"
        case .addNodeForRestore:
            "add a node, set spec.pod.priorityClassName to a class above the other workloads, or "
                + "remove spec.restore"
        case .raiseQuotaForRestore: "raise the quota, or remove spec.restore"
        case .uncordon(let node): "run `kubectl uncordon \(node)`, or add a node"
        case .provideVolume(let name?):
            "check that storage class \"\(name)\" exists and has a volume for it, or correct "
                + "spec.storage.storageClassName"
        case .provideVolume(nil):
            "there is no default storage class: set spec.storage.storageClassName"
        case .makeRoom(let member):
            "add a node that fits the Pod, or to remove \(member) first, \(replace(member))"
        case .deleteUnusedClaim(let claim):
            "its unused volume is on a node that does not fit: run `kubectl delete pvc \(claim) "
                + "-n \(cluster.namespace)`"
        case .placeWorkPod: "add a node that fits the Pod and its PVCs, or set spec.workPod"
        case .admitPod: "provide what the Pod lacks, or correct spec.pod"
        case .inspectPod(let pod):
            "see `kubectl describe pod \(pod) -n \(cluster.namespace)`, and provide what it lacks "
                + "or correct spec.pod"
        case .declareLost(let member, let id):
            "bring \(member) back, or if it is stopped and its data is lost for good, add \(id) "
                + "to the annotation etcd-operator.dev/lost-members"
        case .replace(let member): "to give up on \(member), \(replace(member))"
        case .upgradeMembers(let isPinned, let hasStore):
            "go back to release \(MemberRelease.floor) of the operator and "
                + (isPinned
                    ? "update spec.image" : "run `\(program) rollout restart \(cluster.argument)`")
                + ", or declare a new cluster and restore "
                + (hasStore ? "this one's backups, " : "")
                + "a snapshot file or a member's data directory into it"
        case .investigate: "see `\(program) describe \(cluster.argument)` and the members' logs"
        case .approveRecovery(let id):
            "to recover the cluster from the most up-to-date surviving member, which may lose "
                + "acknowledged writes, \(approve(id))"
        case .findData:
            "put the data back, or to go on without it, which may lose acknowledged writes, run "
                + "`\(program) recover \(cluster.argument)`"
        case .recoverFromLearner(let id): "to recover from it, \(approve(id))"
        case .recoverWithoutVoter(let id): "restart it, or to recover without it, \(approve(id))"
        case .restoreFromVoter:
            "save a snapshot of it \(saveSnapshot) and set spec.restore.from.file to that file"
        case .restoreFromVoters(let id):
            "save a snapshot of each \(saveSnapshot), stop them, set spec.restore.from.file to the "
                + "snapshot with the highest revision, and \(approve(id))"
        case .removeVoter(let voter, let id):
            "remove it (`etcdctl member remove \(voter)`), or stop it permanently and "
                + approve(id)
        case .restoreOrRecreate(let name?):
            "restore backup \(name) with `\(program) restore \(cluster.argument)`"
        case .restoreOrRecreate(nil):
            "if no copy of the data is left, delete the cluster\(remains) and recreate it"
        case .acceptDamage(let id):
            "to continue with the newest data that can be read, which may lose acknowledged "
                + "writes and damaged keys, \(approve(id))"
        case .saveDeletedFiles:
            "save it before the process exits (`etcdctl snapshot save`; for real etcd, copy the "
                + "deleted `db` that the process holds open) and restore from the copy"
        case .providePassword(let field, nil): "name a user with the root role in \(field)"
        case .providePassword(_, let isAuthWanted?):
            "set \(isAuthWanted ? "" : "spec.auth.enabled to true and ")"
                + "spec.auth.rootPassword to root's current password"
        case .findRecordOrStartOver:
            "put the record back (check that its storage is available), or to start over and lose "
                + "the old data, stop any process named here, and remove what is left of the data"
        case .deleteUnboundClaims(let names):
            "unless a restore of volumes is about to fill them, run `kubectl delete pvc "
                + "\(names.joined(separator: " ")) -n \(cluster.namespace)`"
        case .deleteTrash(let paths, let size):
            "`rm -r \(paths.map(\.shellQuoted).joined(separator: " "))` frees \(size)"
        case .deleteTrashedClaims(let selector):
            "raise the quota, or if their data is not needed, run `kubectl delete pvc -n "
                + "\(cluster.namespace) -l \(selector)`"
        case .deleteDamagedBackup(let name): "to accept the loss, run \(backup("delete", name))"
        case .deleteUnencryptedBackups:
            "let them expire, or once an encrypted backup exists, run "
                + "\(backup("delete", "BACKUP")) for each"
        case .deleteBackupsOfEarlierCluster(let uid):
            "if that cluster is gone and you do not need them, run \(backup("delete", uid))"
        case .takeOverOrDeleteCluster:
            "if this cluster has the right data, stop any other and run "
                + "\(backup("create", "--take-over")); otherwise delete this one"
        case .takeOverFromOtherCluster:
            "if this cluster has the right data, delete the other one if it still exists, and run "
                + backup("create", "--take-over")
        }
    }
}

extension Observation {
    /// The message with its advice, unless the user has followed that already.
    package func advised(_ message: String, _ remedy: Remedy?) -> String {
        guard let remedy, !hasFollowed(remedy) else { return message }
        return remedy.appended(to: message, for: name, onKubernetes: isOnKubernetes)
    }

    /// What would be observed after a user's `replace`; nil if the member has no ID to name.
    package func requestingReplacement(of name: String) -> Observation? {
        guard case .read(let record) = record, let id = record.member(name)?.id else { return nil }
        var asked = self
        asked.replacement = ReplacementStatus(request: id.description)
        return asked
    }

    /// Most remedies end their wait. These leave a request that takes time to act on.
    private func hasFollowed(_ remedy: Remedy) -> Bool {
        guard case .read(let record) = record else { return false }
        switch remedy {
        case .replace(let name):
            guard let replacement, replacement.refusal == nil, let id = record.member(name)?.id
            else { return false }
            return replacement.request.prefix { $0 != "/" } == id.description
        case .approveRecovery, .findData, .recoverFromLearner, .recoverWithoutVoter:
            return record.isRecoveryApproved
        case .acceptDamage: return record.isRecoveryApproved
        default: return false
        }
    }

    /// A note's message before its deadline. It has no advice if the operator may yet help itself.
    package func earlyMessage(of note: Note) -> String {
        switch note.remedy {
        case .replace, .investigate: note.message
        default: note.weight == .underway ? note.message : advised(note.message, note.remedy)
        }
    }
}
