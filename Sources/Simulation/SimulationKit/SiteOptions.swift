import SeededRandom

package struct SiteOptions: Hashable, Sendable, CustomStringConvertible {
    /// Whether the first site backs up an etcd that the world runs.
    package var isExternal = false
    package var isContinuous = true
    package var hasSecondStore = false
    package var hasStandby = false
    /// Whether a promoted standby writes its backups to its source's store, under the same name.
    package var sharesStore = false
    /// Whether each standby has a name of its own, rather than its source's.
    package var hasOwnNames = false
    package var hasSecondStandby = false
    /// The seconds by which the replica that the second standby reads is late; 0 for no replica.
    package var replicaDelay = 0
    /// Whether clients write so seldom that mostly heartbeats show a cluster to be alive.
    package var isQuiet = false
    package var hasAuthentication = false
    package var isEncrypted = false
    package var stagesAllMembers = false
    /// Whether days pass after the faults, with a full store and a small disk.
    package var ages = false
    /// The members' minor version of etcd 3.
    package var minor = 5
    /// Whether all specs omit `spec.tls.mode`. Otherwise all but a standby's say `Disabled`.
    package var usesDefaultTLS = false
    /// Whether the source is scaled up again after an undisturbed switchover, as GitOps would do.
    package var reappliesSource = false
    /// Whether specs leave continuous backup on by omission, and keep more backups than the
    /// default window of the log needs.
    package var usesDefaultLog = false
    /// Whether the external etcd fragments and fills, and its spec has a defragmentation schedule.
    package var isDefragmented = false
    package var bug: SiteBug?

    package var description: String {
        var parts = ["etcd 3.\(minor)", isContinuous ? "continuous backup" : "full backups only"]
        if isExternal { parts.append("an external etcd") }
        if hasSecondStore { parts.append("two stores") }
        if hasStandby { parts.append(sharesStore ? "a standby on the same store" : "a standby") }
        if hasSecondStandby { parts.append("a second standby") }
        if hasOwnNames { parts.append("own names") }
        if replicaDelay > 0 { parts.append("a replica that is \(replicaDelay)s late") }
        if isQuiet { parts.append("few writes") }
        if hasAuthentication { parts.append("authentication") }
        if isEncrypted { parts.append("encryption") }
        if ages { parts.append("days that pass") }
        if usesDefaultTLS { parts.append("the default TLS mode") }
        if reappliesSource { parts.append("sources that are scaled up after a switchover") }
        if usesDefaultLog { parts.append("the default log") }
        if isDefragmented { parts.append("defragmentation") }
        if let bug { parts.append("injected bug \(bug.rawValue)") }
        return parts.joined(separator: ", ")
    }
}

/// Bugs that the world of sites injects at the operator's ports, to test its checkers.
package enum SiteBug: String, Sendable, CaseIterable {
    /// Replaying the delta log leaves out the last change.
    case dropsLastChange
    /// The operator's requests to revoke a permission do nothing.
    case keepsPermissions
    /// A restore turns authentication off.
    case opensRestoredData
    /// A rebuild keeps its data's versions of the declared users.
    case restoresOldUsers
    /// A rebuild keeps the users that the operator has deleted.
    case restoresDeletedUsers
    /// The status stops updating once it reports healthy backups.
    case freezesStatus
    /// A restore ignores the request to revoke leases.
    case keepsLeases
    /// A standby's status stops updating once it is Ready.
    case freezesStandby
    /// Listings hide a promoted cluster's objects from other sites.
    case hidesSuccessor
    /// A reverted machine's listings omit the objects stored in the reverted period.
    case hidesForgotten
    /// A cluster that is being stopped acknowledges writes without applying them.
    case dropsLastWrites
    /// The stores drop the heartbeats of a cluster that is being stopped.
    case dropsLastHeartbeat
    /// The planner begins no timeline for an external etcd that was restored.
    case ignoresDivergence
    /// The jobs treat an external etcd like a managed one, and commit an entry before they read.
    case writesToExternal
    /// The stores drop the objects that show their time.
    case dropsClock
    /// Listings hide the markers of promotions from other sites.
    case hidesMarker

    fileprivate var needsExternal: Bool { self == .ignoresDivergence || self == .writesToExternal }

    fileprivate var needsStandby: Bool {
        [.freezesStandby, .hidesSuccessor, .dropsLastWrites, .dropsLastHeartbeat, .hidesMarker]
            .contains(self)
    }

    fileprivate var faults: [Fault] {
        switch self {
        case .dropsLastChange, .opensRestoredData, .keepsLeases: [.totalLoss]
        case .keepsPermissions: [.users, .userDrift]
        case .restoresOldUsers, .restoresDeletedUsers: [.users, .restore, .totalLoss]
        case .freezesStatus: [.storeOutage]
        case .freezesStandby, .writesToExternal, .dropsClock: []
        case .ignoresDivergence: [.externalForeignRestore]
        case .hidesSuccessor: [.splitBrain]
        case .hidesForgotten: [.revert, .totalLoss]
        case .dropsLastWrites, .dropsLastHeartbeat, .hidesMarker: [.switchover]
        }
    }
}

extension Options {
    mutating func drawSites(_ seed: Seed) {
        var generator = seed.generator(for: 8)
        duration = 1_000 * generator.within(180...540)
        operators.replicas = generator.pick([1, 3, 3])
        operators.lag = generator.pick([0, 0.1])
        operators.slowest = generator.pick([2_000, 20_000, 100_000])
        sites.isContinuous = generator.chance(0.75)
        sites.hasSecondStore = generator.chance(0.3)
        sites.hasStandby = generator.chance(0.5)
        sites.sharesStore = generator.chance(0.5)
        sites.hasAuthentication = generator.chance(0.6)
        sites.minor = generator.within(5...7)
        sites.isEncrypted = generator.chance(0.3)
        faults = FaultRates()
        for fault in Fault.ofSites where !Fault.ofSuccession.contains(fault) {
            let isOn = generator.chance(
                [.failover, .splitBrain, .users, .rewind, .earlyLoss].contains(fault) ? 0.7 : 0.4
            )
            let interval = generator.pick([40_000, 120_000, 300_000])
            if isOn { faults[fault] = interval }
        }
        sites.stagesAllMembers = generator.chance(0.5)
        var succession = seed.generator(for: 9)
        for fault in Fault.ofSuccession {
            let isOn = succession.chance([.oldPrimary, .switchover].contains(fault) ? 0.7 : 0.35)
            let interval = succession.pick(fault == .hibernation ? [200_000] : [40_000, 120_000])
            if isOn { faults[fault] = interval }
        }
        var standbys = seed.generator(for: 12)
        if sites.hasStandby {
            sites.hasOwnNames = standbys.chance(0.4)
            sites.hasSecondStandby = standbys.chance(0.5)
            sites.replicaDelay = sites.hasSecondStandby ? standbys.pick([0, 0, 50, 200]) : 0
            sites.isQuiet = standbys.chance(0.2)
        }
        var ageing = seed.generator(for: 13)
        sites.ages = ageing.chance(0.25)
        sites.usesDefaultTLS = ageing.below(3) != 0
        var gitOps = seed.generator(for: 21)
        sites.reappliesSource = gitOps.chance(0.7) && sites.hasStandby
        sites.usesDefaultLog = ageing.below(3) != 0
        // Whole thousands, such as 5000 to 5999, so that a batch can consist of them.
        if seed.value / 1_000 % 6 == 5 { drawExternal(seed) }
    }

    private mutating func drawExternal(_ seed: Seed) {
        var generator = seed.generator(for: 11)
        sites = SiteOptions(
            isExternal: true,
            isContinuous: sites.isContinuous,
            hasStandby: generator.chance(0.7),
            sharesStore: sites.sharesStore,
            usesDefaultLog: sites.usesDefaultLog,
            isDefragmented: seed.value % 2 == 1
        )
        faults = FaultRates()
        let shared: [Fault] = [
            .operatorKill, .operatorCrash, .machinePowerLoss, .memberKill, .lostAnswer,
            .storeOutage,
        ]
        let rebuilds: [Fault] = [
            .externalRestore, .externalBumpedRestore, .externalForeignRestore, .externalRecreation,
        ]
        for fault in shared + Fault.ofExternal {
            let isOn = generator.chance(shared.contains(fault) ? 0.4 : 0.6)
            // The etcd must mostly last long enough to be backed up.
            let scale = rebuilds.contains(fault) ? 3 : 1
            let interval = scale * generator.pick([40_000, 120_000])
            if isOn { faults[fault] = interval }
        }
    }

    /// Replaces the seed's faults with those that expose the bug, so that it is found quickly.
    mutating func inject(_ bug: SiteBug) {
        sites = SiteOptions(hasAuthentication: !bug.needsExternal, bug: bug)
        sites.isExternal = bug.needsExternal
        sites.ages = bug == .dropsClock
        sites.reappliesSource = bug == .hidesMarker
        (sites.hasStandby, sites.sharesStore) = (bug.needsStandby, bug.needsStandby)
        // A standby may be minutes behind before its status is untrue.
        if bug.needsStandby { duration = 600_000 }
        faults = FaultRates()
        for fault in bug.faults { faults[fault] = 60_000 }
    }
}
