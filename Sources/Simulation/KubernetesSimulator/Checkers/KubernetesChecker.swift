import ClusterAPI
import ClusterModel
import KubernetesAPI
import OperatorSimulator
import SimulationKit

/// Checks the safety of acknowledged writes against the true state, never the operator's view.
final class KubernetesChecker: @unchecked Sendable {  // because one thread drives the world
    static let oneCluster = "no two incarnations acknowledge writes"
    static let neededClaims = "no needed PVC is deleted"
    static let quorum = "voluntary disruption keeps quorum"
    static let durability = "no acknowledged write is lost"
    static let restores = "a restore can be undone, and reuses no revision"
    static let convergence = "convergence"
    static let adoption = "an adoption keeps clients' names, and can be undone"
    static let patience = "a late node or volume is waited for"
    static let service = "a member leaves the Service before it stops"
    static let access = "right access"
    static let readiness = "the operator judges through the Service"
    static let edits = "no edit makes a healthy cluster worse"
    static let floor = "below the floor, members only stop and start"
    static let absence = "no write that still exists is given up unasked"
    static let allNames = [
        service, access, readiness, edits, floor, absence,
        oneCluster, neededClaims, quorum, durability, restores, adoption, patience, convergence,
    ]

    unowned let world: KubernetesWorld
    lazy var access = AccessChecker(world)
    /// The IDs of the voters that a voluntary disruption has taken out, and how.
    var disrupted: [UInt64: String] = [:]
    /// Until this time, a disruption may be based on readiness that a fault has made stale.
    var excusedUntil = 0
    /// Until this time, a plan may be based on reads that have failed.
    var blindUntil = 0

    var servedAt: [String: Int] = [:]
    var servingSince: [String: Int] = [:]

    /// The safety backups that the work Pod has saved, by restore ID.
    var safetyBackups: [String: [String: String]] = [:]
    /// The acknowledged keys that each restore has replaced, and the members that had them.
    var replacedKeys: [String: (keys: [String], members: [String])] = [:]
    /// The restores whose safety backup the operator skipped with a warning.
    var skippedSafetyBackups: Set<String> = []
    /// The highest revision that a write was acknowledged at.
    var revision: Int64 = 0

    private var hadGoodPodAt = 0

    /// The IDs of the clusters that have run, oldest first.
    private var clusters: [UInt64] = []
    /// The index of the newest cluster that has acknowledged a write.
    private var newestWriter = 0
    /// The keys that the newest cluster must have, oldest first.
    private var acknowledged: [String] = []
    /// The keys that recoveries have lost.
    private var lostKeys: [String] = []
    private var hasLastRecoveryLostWrites = false
    /// The members that each recovery replaces, by the new cluster's ID.
    private var predecessors: [UInt64: [String]] = [:]

    init(_ world: KubernetesWorld) { self.world = world }

    /// Reports a violation, tracing the state of the world before the first one.
    func report(_ checker: String, _ text: String) {
        let stage = world.stage
        guard !stage.isViolated, !stage.ignored.contains(checker) else { return }
        for line in world.stateSummary() { world.note(.phase, line) }
        stage.report(checker, text)
    }

    /// Checks that the cluster is not Available while no Pod can become ready.
    func operatorPublished(_ status: Object) {
        let pods = world.store.all(.pods).filter { $0.name != KubernetesWorld.workPodName }
        // The operator may not have seen the last good Pod go yet.
        guard !pods.isEmpty, pods.allSatisfy(\.hasSidecar) else {
            hadGoodPodAt = world.stage.now
            return
        }
        if status.condition("Available")["status"] == "True",
            world.stage.now - hadGoodPodAt > 90_000_000
        {
            report(Self.readiness, "the cluster is Available, and its Service has no endpoint")
        }
    }

    // MARK: - Writes

    func writeAcknowledged(_ key: String, by leader: Replica) {
        guard let index = clusters.firstIndex(of: leader.clusterID) else { return }
        let cluster = String(leader.clusterID, radix: 16)
        if index < newestWriter {
            let newer = String(clusters[newestWriter], radix: 16)
            report(Self.oneCluster, "cluster \(cluster) acknowledged \(key) after \(newer) had")
        }
        newestWriter = max(newestWriter, index)
        if let last = acknowledged.last, leader.story.store[last] == nil {
            report(Self.durability, "cluster \(cluster) acknowledged \(key), but lacks \(last)")
        }
        acknowledged.append(key)
        revision = max(revision, leader.story.revision)
    }

    func seedBuilt(_ clusterID: UInt64) {
        predecessors[clusterID] = world.record?.members.map { $0.name }
    }

    /// Records that a member has read its WAL. A new cluster's first member may lack only writes
    /// that no member of the old cluster still has.
    func memberOpened(_ replica: Replica) {
        disrupted[replica.id] = nil
        if clusters.contains(replica.clusterID) { return }
        clusters.append(replica.clusterID)
        access.clusterOpened(replica)
        let kept = replica.story.store
        let missing: [String] = acknowledged.filter { kept[$0] == nil }
        let replaced: [String]? = predecessors[replica.clusterID]
        // A recovery whose cluster never ran may have lost some keys with the members' volumes.
        let stores =
            missing.isEmpty
            ? [] : world.volumes.filter(\.isSound).compactMap { $0.readLog()?.story.store }
        let surviving = missing.filter { key in stores.contains { $0[key] != nil } }
        let isRestore = restoreOpened(replica, replacing: surviving, of: replaced ?? [])
        for volume in world.volumes where volume.isSound && !missing.isEmpty && !isRestore {
            guard replaced?.contains(volume.member) ?? true, let log = volume.readLog(),
                let key = missing.first(where: { log.story.store[$0] != nil })
            else { continue }
            report(Self.durability, "the new cluster lacks \(key), which \(volume.member) has")
        }
        if !isRestore { checkRetainedVolumes(of: replaced ?? [], lacking: missing) }
        acknowledged.removeAll { kept[$0] == nil }
        lostKeys += missing
        hasLastRecoveryLostWrites = !missing.isEmpty && !isRestore
        if !isRestore { world.stage.count(.writeForgiven, by: missing.count) }
    }

    /// Checks a cluster that has reached its spec.
    func checkEnd(_ replicas: [Replica], _ status: ClusterStatus) {
        for replica in replicas {
            guard let key = acknowledged.first(where: { replica.story.store[$0] == nil })
            else { continue }
            report(Self.durability, "\(key) is missing from \(replica.data)")
        }
        checkSafetyBackups()
        if hasLastRecoveryLostWrites, status.lastDataLoss?.incarnation != status.incarnation {
            report(Self.durability, "the last recovery lost writes, and the status does not say so")
        }
    }

    // MARK: - PVCs

    /// A PVC is needed if its member belongs to the newest cluster, or it has a lost write.
    func operatorDeleted(claim: Object) {
        guard let volume = world.volume(boundTo: claim), volume.isSound, let log = volume.readLog()
        else { return }
        if let key = lostKeys.first(where: { log.story.store[$0] != nil }) {
            report(Self.neededClaims, "PVC \(claim.name) has \(key), which a recovery lost")
        }
        guard log.clusterID == clusters.last else { return }
        let wasRemoved = world.volumes.contains { (other: SimulatedVolume) -> Bool in
            other.readLog()?.story.roster.removed.contains(log.memberID) ?? false
        }
        if !wasRemoved { report(Self.neededClaims, "PVC \(claim.name) is a current member's") }
    }
}
