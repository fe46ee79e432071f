import ClusterAPI
import ClusterModel
package import SeededRandom
package import SimulationKit

/// One `SiteWorld` simulation: injects faults and edits for a while, then checks that every site
/// converges to its spec.
package final class SiteSimulation {
    package static let checkerNames =
        [
            SiteChecker.data, SiteChecker.access, SiteChecker.status, SiteChecker.versions,
            SiteChecker.leases, SiteChecker.lag, SiteChecker.source, SiteChecker.superseded,
            SiteChecker.stop, SiteChecker.history, SiteChecker.points, SiteChecker.onlyReads,
            SiteChecker.timelines, SiteChecker.retention, SiteChecker.space, SiteChecker.held,
            SiteChecker.maintenance,
        ]
        + OperatorChecker.allNames.filter { !replacedCheckers.contains($0) }

    /// These checks assume that no key is deleted and that only snapshot files are restored.
    static let replacedCheckers = [
        OperatorChecker.loss, OperatorChecker.end, OperatorChecker.haste, OperatorChecker.target,
        OperatorChecker.safety,
    ]
    /// The convergence timeout in seconds. A failed backup is retried within half an hour.
    static let timeToConverge = 2_700
    private static let timeToFixAccess = 120

    private let options: Options
    private let world: SiteWorld
    private var clients: Generator
    private var addsStandbys = true

    package init(_ seed: Seed, _ options: Options, _ trace: Trace) {
        self.options = options
        world = SiteWorld(SimulationScheduler(seed, Network.Options(), trace), options)
        world.stage.ignored = options.ignored + Self.replacedCheckers
        clients = seed.generator(for: 5)
    }

    private var stage: SimulationScheduler { world.stage }

    package func run() -> Report {
        var spec = SiteSpec(
            replicas: options.operators.replicas,
            minor: options.sites.minor,
            isContinuous: options.sites.isContinuous,
            hasAuthentication: options.sites.hasAuthentication,
            stores: ["/stores/first"] + (options.sites.hasSecondStore ? [SiteSpec.secondStore] : [])
        )
        spec.stagesAllMembers = options.sites.stagesAllMembers
        spec.isEncrypted = options.sites.isEncrypted
        spec.statesPlaintext = !options.sites.usesDefaultTLS
        spec.omitsContinuous = options.sites.usesDefaultLog
        spec.users["ann"] = SiteSpec.User()
        world.addSite(spec)
        write()
        supervise()
        let schedule = FaultSchedule(stage, options.faults) { [unowned world] in
            world.inject($0, &$1)
        }
        schedule.start()
        stage.note(.phase, -1) { "--- faults for \(options.duration)ms" }
        world.run(for: options.duration / 1_000)
        stage.note(.phase, -1) { "--- faults stop" }
        schedule.stop()
        world.replicaDelay = 0
        for site in world.living {
            site.machine.run?.changesLeft = nil
            if site.isStandby { site.replicaDelay = 0 }
        }
        checkConvergence()
        for site in world.living where !stage.isViolated && site.unsettled == nil {
            site.checkPoints { seconds, condition in world.run(for: seconds, until: condition) }
        }
        if options.sites.ages, !stage.isViolated {
            addsStandbys = false
            world.run(for: 300) { world.primary.unsettled == nil }
            if world.primary.unsettled == nil { Ageing(world).run() }
        }
        let report = Report(stage, operations: world.writes)
        world.close()
        withExtendedLifetime(schedule) {}
        return report
    }

    private func write() {
        let longestPause = options.sites.isQuiet ? 400_000_000 : 12_000_000
        stage.plan(in: clients.within(500_000...longestPause)) { [unowned self] in
            defer { write() }
            let rival = clients.chance(0.3) ? world.rival : nil
            world.write(to: rival ?? world.primary, &clients)
        }
    }

    /// Runs the checkers, and does what a supervisor and an SRE would.
    private func supervise() {
        stage.repeatEvery(5_000_000) { [unowned self] in
            for site in world.living {
                for replica in site.machine.processes.compactMap(\.active) {
                    world.history.observe(replica)
                }
                if site.leader != nil { site.lastServedAt = stage.now }
                site.traceStatus()
                if let asked = site.deletionAskedAt {
                    site.continueDeletion(askedAt: asked)
                    continue
                }
                site.countLastingSituations()
                site.checkRewinds()
                site.checkStatus()
                site.checkPasswords()
                site.machine.startOperator()
                site.followAdvice()
            }
            world.continueStop()
            let wanted = [options.sites.hasStandby, options.sites.hasSecondStandby].count { $0 }
            if addsStandbys, world.living.count(where: \.isStandby) < wanted,
                world.primary.timeline != nil
            {
                world.addStandby()
            }
        }
    }

    private func checkConvergence() {
        world.run(for: Self.timeToConverge) {
            world.rival == nil && world.hibernation == nil
                && world.living.allSatisfy { $0.unsettled == nil }
        }
        // The operator correctly leaves a bootstrap interrupted before its first WAL to the user.
        let blocker = world.primary.machine.status?.plan?.blockedBy
        if blocker == Reason.bootstrapRefused.rawValue, world.writes == 0,
            world.primary.timeline == nil
        {
            return
        }
        for site in world.living where !stage.isViolated {
            guard let why = site.unsettled else { continue }
            let status = site.machine.status
            let ready = "\(status?.condition(.ready)?.message ?? ""); \(status?.plan?.reason ?? "")"
            site.report(
                OperatorChecker.convergence,
                "after \(Self.timeToConverge)s, \(why): \(ready)"
            )
        }
        let site = world.primary
        var difference: String?
        world.run(for: Self.timeToFixAccess) {
            difference = site.leader.map { site.accessDifference(in: $0.story.auth) } ?? "no leader"
            return difference == nil
        }
        guard !stage.isViolated, let difference else { return }
        site.report(
            SiteChecker.access,
            "\(Self.timeToFixAccess)s after the cluster settled, \(difference)"
        )
    }
}

extension Site {
    /// How the site differs from its spec, or nil if it has converged.
    var unsettled: String? {
        guard let record = machine.record, let status = machine.status,
            status.condition(.ready)?.status == .true, stage.now - editedAt > 20_000_000
        else { return "the cluster is not Ready" }
        guard brokenUsers.isEmpty, stage.now > credentialsFailUntil else { return "a fault lasts" }
        if awaitsRevert || actsAt != nil { return "a revert or a user's command is due" }
        if formerStore != nil { return "the change of stores has not ended" }
        if let successor { return "\(successor) has replaced the cluster" }
        if isStandby, followed !== world.primary {
            return "the standby does not follow the primary"
        }
        if isStandby { return record.activity.isStandby ? nil : "the standby was promoted unasked" }
        guard let leader, record.activity == .serving, record.rollout == nil,
            leader.roster.voters.count == spec.replicas
        else { return "the members are not as declared" }
        guard leader.story.version == spec.minor, leader.story.downgrade == nil,
            machine.processes.allSatisfy({ $0.minor == spec.minor })
        else { return "the members do not run etcd 3.\(spec.minor)" }
        if let id = spec.restore?.id, !record.hasRestored(id) { return "\(id) has not run" }
        if let name = spec.users.keys.sorted().first(where: isRewinding) {
            let condition = userResources.first { $0.name == name }?.status?.conditions.first
            return "the rewind of \(name) has not ended (\(condition?.message ?? "no status"))"
        }
        let recent = timeline?.revision(
            asOf: stage.now - (spec.isContinuous ? 60 : 300) * 1_000_000
        )
        for bucket in buckets
        where bucket.reach(of: leader.clusterID, asOf: stage.now) ?? -1 < recent ?? 0 {
            return "\(bucket.path) lacks recent writes"
        }
        return status.condition(.backupHealthy)?.status == .true ? nil : "BackupHealthy is not True"
    }
}
