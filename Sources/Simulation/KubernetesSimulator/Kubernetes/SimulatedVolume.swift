import DiskIO
import KubernetesAPI
import OperatorSimulator
import StorageDoubles

final class SimulatedVolume {
    /// A volume that outlives its deleted PVC, until the user binds it again or gives it up.
    struct Retention {
        let claim: Object
        /// When the user decides, and whether the volume returns then.
        let due: Int
        let returns: Bool
    }

    static let mountPath = "/var/lib/etcd"
    private static let membersPath = mountPath + "/clusters/default/db/members"

    let member: String
    let claimName: String
    var claimUID: String
    /// The member's data directory.
    let data: String
    /// The node of a local volume; nil for a network volume.
    let node: SimulatedNode?
    var disk = SimulatedVolume.blankDisk()
    /// When a user deleted its PVC.
    var deletedAt: Int?
    /// Whether the volume cannot be mounted again, unless it has a `retention`. A force-deleted Pod
    /// may still be using it.
    var isDestroyed = false
    var retention: Retention?
    var isWiped = false
    /// Whether a user has declared the member lost.
    var isAbandoned = false

    init(member: String, claimName: String, claimUID: String, node: SimulatedNode?) {
        self.member = member
        self.claimName = claimName
        self.claimUID = claimUID
        self.node = node
        data = "\(SimulatedVolume.membersPath)/\(member)/data"
    }

    static func blankDisk() -> MemoryDisk {
        let disk = MemoryDisk(capacity: 32 << 30)
        do throws(DiskError) {
            try disk.createDirectory(mountPath)
        } catch {
            fatalError("cannot create a simulated volume: \(error)")
        }
        return disk
    }

    var isWorkVolume: Bool { member == KubernetesWorld.workPodName }

    /// Whether the data is intact and not about to be deleted.
    var isSound: Bool { deletedAt == nil && !isDestroyed && !isWiped && !isAbandoned }

    /// Whether its PVC is deleted, and the user could still bind it to another.
    var isRetained: Bool { retention != nil && node?.state != .destroyed }

    /// Whether the member can start from this volume.
    var hasData: Bool { isSound && readLog(in: data) != nil }

    /// The volume's WAL, if any. Falls back to the volume's trash, where a recovery moves old data.
    func readLog() -> Replica.Log? {
        if let log = readLog(in: data) { return log }
        let trash = "\(Self.membersPath)/trash"
        guard let retired = try? disk.list(trash).max() else { return nil }
        return readLog(in: "\(trash)/\(retired)/data")
    }

    private func readLog(in directory: String) -> Replica.Log? {
        try? Replica.Log(directory, on: disk)
    }
}
