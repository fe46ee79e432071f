import ClusterAPI
import ClusterModel
import KubernetesAPI
import KubernetesRuntime
import OperatorSimulator
import SeededRandom
import SimulationKit

/// A simulated user who edits the EtcdCluster and follows the manual when the operator needs help.
/// Its declarations, such as lost members, are always true.
final class SimulatedUser {
    static let lostMembersKey = "etcd-operator.dev/lost-members"
    /// The key of a Pod label, whose change recreates the Pods.
    static let revisionLabel = "revision"

    /// In seconds.
    static let nodeTimeout = 180

    unowned let world: KubernetesWorld
    var replicas: Int
    /// A member flag; changing it restarts the members within their Pods.
    var snapshotCount = 10_000
    var podRevision = 0
    var hasBadSidecar = false
    var hasVolumeTypo = false
    var harmfulFlag: HarmfulFlag?
    /// Whether it has turned authentication on, in a cluster that began without.
    var wantsAuth = false
    /// The Pods' ServiceAccount.
    var account: String?
    /// Whether anti-affinity is only preferred.
    var sharesNodes = false
    /// The numeric suffixes of `spec.image` and the storage class; 0 omits the field.
    private var image = 0
    private var storageClass = 0
    /// `spec.storage.size` in Gi; nil omits the field.
    private(set) var size: Int?
    private var restartedAt: String?
    /// The node pool that the spec selects. There is no selector until this is first set.
    var pool = "a" { didSet { selectsPool = true } }
    private var selectsPool = false
    var action = ClusterSpec.Adoption.Action.proceed
    /// The ID in `spec.restore`.
    private(set) var restore: String?
    private var generation: Int64 = 0
    private var lostMembers: [String] = []

    init(_ world: KubernetesWorld) {
        self.world = world
        replicas = world.options.replicas
    }

    /// The storage class that the members' PVCs should have.
    var className: String {
        storageClass == 0 ? KubernetesWorld.defaultClass : "class-\(storageClass)"
    }

    func chooseNewClass() {
        storageClass += 1
        world.addStorageClass(className)
    }

    /// No simulated class can expand a volume.
    func raiseSize() { size = (size ?? 4) + 1 }

    /// Creates or updates the EtcdCluster.
    func applySpec() {
        let options = world.options
        var spec: Object = [:]
        spec["replicas"] = .integer(Int64(replicas))
        // The version that modeled members report.
        spec["engine", "embedded", "compatibility"] = "3.5"
        spec["settings", "snapshotCount"] = .integer(Int64(snapshotCount))
        spec["pod", "labels", Self.revisionLabel] = .string("r\(podRevision)")
        spec["healing", "unhealthyAfter"] = .string("\(options.unhealthyAfter)s")
        spec["healing", "replaceAfter"] = .string("\(options.replaceAfter)s")
        spec["healing", "learnerTimeout"] = "120s"
        spec["healing", "nodeTimeout"] = .string("\(Self.nodeTimeout)s")
        spec["healing", "quorumLoss", "after"] = .string("\(options.quorumLossAfter)s")
        if !options.usesDefaultTLS { spec["tls", "mode"] = "Disabled" }
        if options.originals > 0 {
            spec["adopt", "statefulSet"] = .string(SimulatedStatefulSet.name)
            spec["adopt", "endpoint"] = .string(SimulatedStatefulSet.endpoint)
            spec["adopt", "action"] = .string(action.rawValue)
            world.note(.fault, "the user's action is \(action.rawValue)")
        }
        if hasBadSidecar { spec["pod", "sidecars"] = [["name": "exporter", "image": "exporter"]] }
        if options.pinsFirstImage { spec["image"] = .string(KubernetesWorld.firstImage) }
        if options.convertsData, harmfulFlag != nil, restartedAt == nil,
            world.operatorImage != KubernetesWorld.firstImage
        {
            restartedAt = world.wallNow.description
        }
        if let restartedAt { spec["restartedAt"] = .string(restartedAt) }
        if image > 0 { spec["image"] = .string("etcd-operator:\(image)") }
        if storageClass > 0 { spec["storage", "storageClassName"] = .string(className) }
        if let size { spec["storage", "size"] = .string("\(size)Gi") }
        if hasVolumeTypo {
            spec["pod", "volumes"] = [["name": "extra", "configMap": ["name": "mistyped"]]]
        }
        if let account { spec["pod", "serviceAccountName"] = .string(account) }
        if sharesNodes { spec["pod", "antiAffinity"] = "Preferred" }
        if options.hasLargeMembers {
            let request = SimulatedNode.milliCPU * 3 / 4
            spec["pod", "resources", "requests", "cpu"] = .string("\(request)m")
        }
        if selectsPool { spec["pod", "nodeSelector", "pool"] = .string(pool) }
        if let harmfulFlag {
            spec["settings", "extraArgs", harmfulFlag.rawValue] = .string(HarmfulFlag.value)
        }
        if options.hasUsers || wantsAuth { spec["auth", "enabled"] = true }
        if let restore {
            spec["restore", "id"] = .string(restore)
            spec["restore", "from", "url"] = .string("https://backups.example/\(restore).db")
        }
        generation += 1
        var object = world.resource
        object["metadata", "name"] = .string(KubernetesWorld.cluster.name)
        object["metadata", "namespace"] = .string(KubernetesWorld.cluster.namespace)
        object["metadata", "generation"] = .integer(generation)
        object["spec"] = spec
        var settings =
            "snapshotCount \(snapshotCount), Pod revision \(podRevision), image \(image), class "
            + "\(storageClass), pool \(pool)\(hasBadSidecar ? ", a bad sidecar" : "")"
        if let size { settings += ", volumes of \(size)Gi" }
        if hasVolumeTypo { settings += ", a mistyped volume" }
        if let harmfulFlag { settings += ", a harmful \(harmfulFlag.rawValue)" }
        if wantsAuth { settings += ", authentication" }
        if let account { settings += ", \(account)" }
        if sharesNodes { settings += ", preferred anti-affinity" }
        world.note(.fault, "the user applies \(replicas) replicas, \(settings)")
        world.store.put(.etcdClusters, object)
    }

    /// Requests a restore. Its snapshot holds a marker key with the restore's ID, for the checker,
    /// and the users from a random point in the cluster's history.
    func requestRestore(_ generator: inout Generator) -> Bool {
        guard let record = world.record, record.activity.hasBootstrapped,
            !record.activity.isAdopting
        else {
            return false
        }
        let id = "restore-\(world.snapshots.count + 1)"
        let history = world.checker.access.history
        let users: [Command] = history.isEmpty ? [] : [.auth(generator.pick(history))]
        world.snapshots[id] = SimulatedSnapshot(users + [.put(key: id, value: "v")])
        world.note(.fault, "the user requests \(id)")
        restore = id
        applySpec()
        return true
    }

    func withdrawRestore() -> Bool {
        world.note(.fault, "the user removes spec.restore")
        restore = nil
        applySpec()
        return true
    }

    /// Leaves the annotation in place afterwards, as an interrupted plugin does.
    func requestReplacement(of id: EtcdMemberID) {
        world.note(.fault, "the user asks to replace member \(id)")
        let request = Object.string("\(id)/\(world.stage.now)")
        world.store.edit(.etcdClusters, KubernetesWorld.cluster.name) { object in
            object["metadata", "annotations", ReplacementStatus.annotation] = request
        }
    }

    /// Performs the manual interventions. Called once a minute.
    func attend() {
        if world.isActive(.apiOutage) { return }
        if world.store.get(.configMaps, KubernetesWorld.recordName)?.isMarkedRolledBack == true {
            world.note(.ask, "the user deletes the rolled-back record")
            world.store.remove(.configMaps, KubernetesWorld.recordName)
        } else if let process = world.activeOperator, process.records?.isSuperseded == true {
            world.stage.count(.operatorSuperseded)
            process.kill("because the user restarts it")
        }
        finishDeletions()
        // After a record rollback, a seed may reuse the name of an earlier member.
        let reason: String = world.status?.plan?.reason ?? ""
        for claim in world.store.all(.claims)
        where reason.contains(" \(claim.name) \(Cue.unlessDataIsNeeded)") {
            world.note(.ask, "the user deletes the trashed PVC \(claim.name)")
            world.store.delete(.claims, claim.name)
        }
        guard let record = world.record else { return }
        if record.refusedRestores?.contains(where: { $0.id == restore }) == true {
            _ = withdrawRestore()
        }
        attendRetainedVolumes(of: record)
        declareLostMembers(of: record)
        if action == .hold || action == .cancel && record.adoption?.stage == .retiring {
            action = .proceed
            applySpec()
        }
        if record.rollout?.halted != nil {
            snapshotCount += 1
            correctSpec()
        } else {
            followRemedy(record)
        }
    }

    /// Takes the step that upgrades the members, once.
    func upgradeMembers(isPinned: Bool) {
        world.goBackOneRelease()
        guard image == 0, restartedAt == nil else { return }
        world.note(.ask, "the user upgrades the members")
        world.stage.count(.upgradedAsAdvised)
        if isPinned { image += 1 } else { restartedAt = world.wallNow.description }
        applySpec()
    }

    func correctSpec() {
        if let name = account, world.missingAccounts.contains(name) { account = nil }
        harmfulFlag = nil
        hasVolumeTypo = false
        hasBadSidecar = false
        if world.store.all(.pods).contains(where: { world.lostImages.contains($0.image) }) {
            image += 1
        }
        applySpec()
    }

    /// Deletes the Pods that block terminating PVCs. The operator keeps such a Pod if it needs the
    /// data.
    private func finishDeletions() {
        for volume in world.volumes where !volume.isDestroyed {
            guard let time = volume.deletedAt, world.stage.now - time > 60_000_000 else { continue }
            world.note(.ask, "the user deletes Pod \(volume.member), whose PVC is terminating")
            world.store.delete(.pods, volume.member)
        }
    }

    private func declareLostMembers(of record: ClusterRecord) {
        for member in record.members where member.launched {
            guard let id = member.id?.description, !lostMembers.contains(id),
                let volume = world.volume(of: member.name),
                isLost(volume) || isReportedBlank(volume)
            else { continue }
            world.note(.ask, "the user declares \(member.name) (\(id)) lost")
            world.stage.count(.memberDeclaredLost)
            volume.isAbandoned = true
            lostMembers.append(id)
            let listed = Object.string(lostMembers.joined(separator: ","))
            world.store.edit(.etcdClusters, KubernetesWorld.cluster.name) { object in
                object["metadata", "annotations", Self.lostMembersKey] = listed
            }
        }
    }

    /// Whether a rolled-back record gave a blank PVC to a member that had run on another one.
    private func isReportedBlank(_ volume: SimulatedVolume) -> Bool {
        let message = world.status?.members.first { $0.name == volume.member }?.message ?? ""
        return message.hasPrefix(Cue.blankVolume.rawValue) && volume.readLog() == nil
            && world.container(of: volume.member)?.memberProcess == nil
    }

    /// Whether the volume's member can never run again.
    private func isLost(_ volume: SimulatedVolume) -> Bool {
        if volume.isWiped { return true }
        guard world.container(of: volume.member) == nil else { return false }
        if volume.isDestroyed { return !volume.isRetained }
        let isTrashed = world.store.get(.claims, volume.claimName)?.label("trash") != nil
        return isTrashed && world.store.get(.pods, volume.member) == nil
    }
}
