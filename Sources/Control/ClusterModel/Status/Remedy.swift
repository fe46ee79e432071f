package import ClusterAPI

/// What a user can do to end a wait.
package enum Remedy: Hashable, Sendable, Codable {
    /// The wait's message already states the remedy.
    case asStated
    case correctSpec(String)
    /// The message names settings that may be the cause.
    case revertSettings
    /// A stopped member gets the spec's settings, but the operator does not dare to stop this one.
    case stopMember(String, processID: Int32)
    /// A node or a volume is lacking.
    case addCapacity
    /// The Pod would fit a node that runs another member.
    case addNodeOrShare
    /// The Pod would fit such a node, but only in a zone that has a member already.
    case addNodeOrShareZone
    /// The Pod would fit a node in a zone that has a member already.
    case addNodeOrLeaveZone
    /// A restore's first Pod finds the nodes full, and the operator frees no more room.
    case addNodeForRestore
    /// Like `addNodeForRestore`, but a ResourceQuota is full.
    case raiseQuotaForRestore
    /// The Pod would fit this cordoned node.
    case uncordon(String)
    case provideVolume(storageClass: String?)
    /// The Pod would fit the node of this member, which it is to replace, if that left first.
    case makeRoom(String)
    /// The Pod would fit another node without this PVC, which its member has never used.
    case deleteUnusedClaim(String)
    case placeWorkPod
    /// The API server refuses the Pod.
    case admitPod
    /// Only the Pod's events say why it does not start.
    case inspectPod(String)
    /// The member is unreachable, and the cluster cannot proceed until the state of its data is
    /// known.
    case declareLost(String, id: String)
    case replace(String)
    /// Nothing more is known.
    case investigate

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
        case .investigate: "see `\(program) describe \(cluster.argument)` and the members' logs"
        }
    }
}

extension Observation {
    func advised(_ message: String, _ remedy: Remedy?) -> String {
        remedy?.appended(to: message, for: name, onKubernetes: isOnKubernetes) ?? message
    }

    /// A note's message before its deadline. It has no advice if the operator may yet help itself.
    package func earlyMessage(of note: Note) -> String {
        switch note.remedy {
        case .replace, .investigate: note.message
        default: note.weight == .underway ? note.message : advised(note.message, note.remedy)
        }
    }
}
