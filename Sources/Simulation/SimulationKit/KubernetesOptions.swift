import SeededRandom

package struct KubernetesOptions: Hashable, Sendable, CustomStringConvertible {
    /// The initial `spec.replicas`.
    package var replicas = 3
    /// Seconds, as in `spec.healing`.
    package var unhealthyAfter = 20
    package var replaceAfter = 60
    package var quorumLossAfter = 30
    /// The share of rounds in which a follower accepts no entries.
    package var lag = 0.1
    /// The longest normal latency of a request, in microseconds.
    package var slowest = 20_000
    /// Whether a volume is bound to its first node and lost with it.
    package var hasLocalVolumes = true
    /// Whether there are more nodes than members at the start.
    package var hasSpareNodes = true
    /// Whether a member requests so much CPU that a node fits only one.
    package var hasLargeMembers = false
    /// Whether the user avoids adding a node or a driver if the status offers another way.
    package var isUserFrugal = false
    /// Whether faults may destroy the last intact voter's data.
    package var mayLoseAllData = false
    /// The size of a StatefulSet that the cluster adopts; 0 for none.
    package var originals = 0
    /// Whether the StatefulSet's Pods have a preStop hook that removes their member.
    package var removesMemberOnStop = false
    /// Whether the cluster requires authentication and has EtcdUsers.
    package var hasUsers = false
    /// Whether a release below the floor creates the cluster, and the operator is then upgraded.
    package var startsBelowFloor = false
    /// Whether 0.6.0 creates the cluster, and each harmful flag comes with an upgrade of the
    /// members, which converts their data.
    package var convertsData = false
    /// Whether `spec.image` names the release below the floor.
    package var pinsFirstImage = false
    /// Whether the spec omits `spec.tls.mode`.
    package var usesDefaultTLS = false
    /// Whether the user raises `spec.storage.size` instead of naming a working new class.
    package var raisesSize = false
    /// Whether EtcdUsers ask for copies of their Secrets in teams' namespaces.
    package var hasTeams = false
    package var bug: KubernetesBug?

    package var description: String {
        var parts: [String] = [
            "\(replicas) replicas",
            "unhealthyAfter \(unhealthyAfter)s",
            "replaceAfter \(replaceAfter)s",
            "quorumLoss.after \(quorumLossAfter)s",
            "follower lag probability \(lag)",
            "responses within \(slowest)µs",
            hasLocalVolumes ? "local volumes" : "network volumes",
        ]
        if !hasSpareNodes { parts.append("no spare node") }
        if hasLargeMembers { parts.append("a node fits one member") }
        if isUserFrugal { parts.append("a frugal user") }
        if mayLoseAllData { parts.append("all data may be destroyed") }
        if originals > 0 { parts.append("adopts \(originals) members") }
        if removesMemberOnStop { parts.append("their preStop hook removes them") }
        if hasUsers { parts.append("has users") }
        if convertsData { parts.append("an upgrade converts the data") }
        if startsBelowFloor { parts.append("starts below the floor") }
        if pinsFirstImage { parts.append("spec.image pins that release") }
        if usesDefaultTLS { parts.append("the default TLS mode") }
        if raisesSize { parts.append("the user raises the volumes' size") }
        if hasTeams { parts.append("teams have namespaces") }
        if let bug { parts.append("injected bug \(bug.rawValue)") }
        return parts.joined(separator: ", ")
    }
}

/// Bugs that the Kubernetes world injects at the operator's ports, to test its checkers.
package enum KubernetesBug: String, Sendable, CaseIterable {
    /// A member behind a network partition counts as declared lost.
    case trustsSilence
    /// A member's PVC is deleted when its Pod is recreated.
    case replacesClaims
    /// The PDB allows every eviction.
    case emptyBudget
    /// The PDB is not raised before the operator disrupts a voter.
    case skipsEvictionHold
    /// A member is stopped without leaving the client Service first.
    case staysInService
    /// A recovery omits the last write of the survivor's snapshot.
    case truncatesSnapshot
    /// The operator keeps the first spec that it read.
    case missesSpecEdits
    /// The work Pod confirms a safety backup without keeping it.
    case losesSafetyBackup
    /// A seed keeps its snapshot's versions of the declared users.
    case keepsOldUsers
    /// The operator treats every Pod as ready.
    case ignoresReadiness
    /// The operator recreates a Pod without asking whether a node can take it.
    case ignoresStranding
    /// A reverted setting waits for a healthy cluster.
    case holdsRevertInPods
    /// The operator takes an agent below the floor for a silent one.
    case ignoresFloor
    /// A retained volume counts as destroyed.
    case dropsRetainedVolumes

    /// The faults that expose the bug.
    fileprivate var faults: [Fault] {
        switch self {
        case .trustsSilence: [.nodePartition]
        case .replacesClaims: [.podDeletion]
        case .emptyBudget: [.eviction]
        case .skipsEvictionHold: [.eviction, .settings]
        case .truncatesSnapshot: [.claimDeletion]
        case .missesSpecEdits, .staysInService: [.settings]
        case .losesSafetyBackup: [.restore]
        case .ignoresFloor: [.settings]
        case .ignoresReadiness: [.badSidecar]
        case .ignoresStranding: [.nodePool]
        case .holdsRevertInPods: [.harmfulFlag]
        case .dropsRetainedVolumes: [.absentData]
        case .keepsOldUsers: [.restore, .users]
        }
    }
}

extension Options {
    mutating func drawKubernetes(_ seed: Seed) {
        var generator = seed.generator(for: 7)
        duration = 1_000 * generator.within(90...360)
        kubernetes.replicas = generator.pick([1, 2, 3, 3, 3, 3, 3, 5])
        kubernetes.unhealthyAfter = generator.pick([5, 20])
        kubernetes.replaceAfter = kubernetes.unhealthyAfter + generator.pick([10, 60])
        kubernetes.quorumLossAfter = generator.pick([1, 5, 30])
        kubernetes.lag = generator.pick([0, 0.1, 0.4])
        kubernetes.slowest = generator.pick([2_000, 20_000, 100_000])
        kubernetes.hasLocalVolumes = generator.chance(0.5)
        kubernetes.mayLoseAllData = generator.chance(0.1)
        faults = FaultRates()
        // A separate generator keeps the other draws of existing seeds unchanged.
        var requests = seed.generator(for: 8)
        if requests.chance(0.35) { faults[.replacement] = requests.pick([20_000, 60_000]) }
        let late: [Fault] = [.lateNode, .lateVolume]
        for fault in late where requests.chance(0.25) { faults[fault] = 60_000 }
        if requests.chance(0.5) { faults[.lostSeed] = 20_000 }
        var security = seed.generator(for: 20)
        kubernetes.usesDefaultTLS = security.below(3) != 0
        var flags = seed.generator(for: 16)
        if flags.chance(0.3) { faults[.harmfulFlag] = 60_000 }
        let drawn: [Fault] =
            late + [.replacement, .lostSeed, .harmfulFlag, .absentData] + Fault.ofUsers
            + Fault.ofSecondDay
        for fault in Fault.ofKubernetes
        where !drawn.contains(fault) && !Fault.ofMoves.contains(fault) {
            let isOn = generator.chance(0.35)
            let interval = generator.pick([20_000, 60_000, 120_000])
            if isOn { faults[fault] = interval }
        }
        // Force deletion needs an unreachable node, so it would be rare at the usual rate.
        if faults[.forceDeletion] > 0 {
            faults[.forceDeletion] = 20_000
            faults[.nodePartition] = 60_000
        }
        guard generator.chance(0.25) else {
            var releases = seed.generator(for: 19)
            kubernetes.startsBelowFloor = releases.chance(0.15)
            kubernetes.pinsFirstImage = kubernetes.startsBelowFloor && releases.chance(0.5)
            drawUsers(&requests)
            drawSecondDay(seed, &requests)
            var sizes = seed.generator(for: 57)
            kubernetes.raisesSize = faults[.storageClass] > 0 && sizes.chance(0.5)
            // A rolled-back record forgets the copies that it has to empty.
            var teams = seed.generator(for: 58)
            kubernetes.hasTeams =
                kubernetes.hasUsers && faults[.recordRollback] == 0 && teams.chance(0.7)
            return drawAbsence(seed)
        }
        kubernetes.originals = generator.pick([1, 3])
        kubernetes.removesMemberOnStop = generator.chance(0.5)
        if generator.chance(0.4) { faults[.edit] = 60_000 }
    }

    private mutating func drawUsers(_ generator: inout Generator) {
        guard generator.chance(0.45) else { return }
        kubernetes.hasUsers = true
        faults[.users] = generator.pick([10_000, 30_000])
        if generator.chance(0.5) { faults[.credentialsOutage] = 60_000 }
        if generator.chance(0.7) { faults[.restore] = 60_000 }
    }

    private mutating func drawSecondDay(_ seed: Seed, _ generator: inout Generator) {
        guard generator.chance(0.45) else { return drawMoves(seed) }
        for fault in Fault.ofSecondDay where generator.chance(0.3) { faults[fault] = 90_000 }
    }

    /// A rolled-back record forgets the volumes, and the checks of moves expect no hung member.
    private mutating func drawAbsence(_ seed: Seed) {
        var generator = seed.generator(for: 37)
        let others: [Fault] = Fault.ofMoves + [.nodePool, .storageClass, .recordRollback]
        guard generator.chance(0.3), others.allSatisfy({ faults[$0] == 0 }) else { return }
        faults[.absentData] = 90_000
    }

    private mutating func drawMoves(_ seed: Seed) {
        var generator = seed.generator(for: 15)
        guard generator.chance(0.5) else { return }
        kubernetes.hasSpareNodes = generator.chance(0.3)
        kubernetes.hasLargeMembers = generator.chance(0.4)
        kubernetes.isUserFrugal = generator.chance(0.6)
        let edits: [Fault] = Fault.ofMoves + [.nodePool, .storageClass]
        for fault in edits where generator.chance(0.4) { faults[fault] = 90_000 }
    }

    /// Replaces the seed's faults with those that expose the bug, so that it is found quickly.
    mutating func inject(_ bug: KubernetesBug) {
        kubernetes.bug = bug
        (kubernetes.hasUsers, kubernetes.hasTeams) = (bug == .keepsOldUsers, false)
        (kubernetes.startsBelowFloor, kubernetes.pinsFirstImage) = (bug == .ignoresFloor, false)
        kubernetes.originals = 0
        kubernetes.removesMemberOnStop = false
        kubernetes.hasSpareNodes = true
        kubernetes.hasLargeMembers = false
        // No local volume can follow its Pod to another pool.
        if bug == .ignoresStranding { kubernetes.hasLocalVolumes = true }
        faults = FaultRates()
        for fault in bug.faults { faults[fault] = 20_000 }
    }
}
