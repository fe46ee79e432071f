import Backup
import BackupJobs
import ClusterAPI
import ClusterModel
import Controller
import DiskIO
import ProcessesAndFiles
package import SeededRandom
package import SimulationKit
import StorageDoubles

/// A `SiteWorld` simulation whose first site backs up an external etcd. After the faults, the
/// latest point and the promoted standby must have the etcd's data.
package final class ExternalSimulation: @unchecked Sendable {  // because one thread runs it
    /// How long `Ready` may stay True without a quorum, in seconds.
    private static let timeToNotice = 30
    private static let timeToPromote = 600

    private let options: Options
    private let world: SiteWorld
    private let site: Site
    private let etcd: ExternalEtcd
    private var clients: Generator
    private var isWriting = true
    private var operatorDownUntil = 0
    private var falselyReadySince: Int?
    /// The newest timeline whose data the standby has had.
    private var followed: TimelineID?
    /// When the user saw the standby's advice to name a timeline.
    private var advisedAt: Int?
    /// False once the operator must recognize the etcd without a user.
    private var mayTakeOver = true
    private var exportResult: Result<[UInt8], OperatorError>?

    package init(_ seed: Seed, _ options: Options, _ trace: Trace) {
        self.options = options
        world = SiteWorld(SimulationScheduler(seed, Network.Options(), trace), options)
        world.stage.ignored = options.ignored + SiteSimulation.replacedCheckers
        clients = seed.generator(for: 5)
        let size = options.operators.replicas
        var spec = SiteSpec(
            replicas: size,
            minor: options.sites.minor,
            isContinuous: options.sites.isContinuous,
            hasAuthentication: false,
            stores: ["/stores/first"]
        )
        spec.endpoints = (0..<clients.within(1...size)).map(ExternalEtcd.clientURL)
        spec.isDefragmented = options.sites.isDefragmented
        site = world.addSite(spec)
        etcd = ExternalEtcd(at: site, size: size, &clients)
        site.external = etcd
        if spec.isDefragmented { etcd.databases = ExternalDatabases(etcd, seed.generator(for: 60)) }
    }

    private var stage: SimulationScheduler { world.stage }

    package func run() -> Report {
        if options.sites.hasStandby { world.addStandby() }
        write()
        stage.repeatEvery(5_000_000) { [unowned self] in supervise() }
        let schedule = FaultSchedule(stage, options.faults) { [unowned self] in inject($0, &$1) }
        schedule.start()
        stage.note(.phase, -1) { "--- faults for \(options.duration)ms" }
        world.run(for: options.duration / 1_000)
        stage.note(.phase, -1) { "--- faults stop" }
        schedule.stop()
        etcd.databases?.stopGrowing()
        for site in world.living {
            site.machine.run?.changesLeft = nil
            site.machine.lostAnswers = 0
        }
        world.run(for: 60)
        stage.note(.phase, -1) { "--- writes stop" }
        isWriting = false
        if checkMaintenance(), checkConvergence() {
            if checkLatestPoint(withState: true) { stage.count(.externalPointChecked) }
            if world.standby == nil { checkReinstallation() } else { checkPromotion() }
        }
        let report = Report(stage, operations: world.writes)
        world.close()
        withExtendedLifetime(schedule) {}
        return report
    }

    private func write() {
        stage.plan(in: clients.within(500_000...6_000_000)) { [unowned self] in
            guard isWriting else { return }
            world.write(to: site, &clients)
            write()
        }
    }

    private func inject(_ fault: Fault, _ generator: inout Generator) -> Bool {
        // A power loss must not hide a committed write from the true history.
        etcd.observe()
        guard Fault.ofExternal.contains(fault) else { return world.inject(fault, &generator) }
        guard fault == .operatorOutage else { return etcd.inject(fault, &generator) }
        site.machine.operatorDies("by SIGKILL, and stays down")
        operatorDownUntil = stage.now + generator.seconds(10...90)
        return true
    }

    // MARK: - Supervision

    /// Runs the checkers, and does what a supervisor and an SRE would.
    private func supervise() {
        if !site.isDestroyed {
            etcd.observe()
            etcd.supervise()
            etcd.databases?.supervise()
            checkReady()
            correctEndpoints()
            takeOver()
        }
        if let standby = world.standby {
            checkTimeline(of: standby)
            nameTimeline(for: standby)
        }
        for other in world.living {
            other.traceStatus()
            if other !== site || stage.now >= operatorDownUntil { other.machine.startOperator() }
        }
    }

    private func checkReady() {
        // Without an operator, the status is as old as its timestamp says.
        guard site.machine.run != nil, site.isTrue(.ready), site.leader == nil else {
            return falselyReadySince = nil
        }
        let since = falselyReadySince ?? stage.now
        falselyReadySince = since
        guard stage.now - since > Self.timeToNotice * 1_000_000 else { return }
        let text = "for \(Self.timeToNotice)s, the cluster was Ready while the etcd had no quorum"
        site.report(SiteChecker.status, text)
    }

    /// Follows the status's advice, but only if the operator cannot find the etcd by itself.
    private func correctEndpoints() {
        let reason = site.machine.status?.condition(.degraded)?.reason
        guard reason == Reason.externalUnreachable.rawValue, let record = site.machine.record
        else { return }
        let recorded = record.clusterID == etcd.clusterID ? record.members.map(\.clientURL) : []
        let isEditing = record.accepted.spec.external?.endpoints != site.spec.endpoints
        let usable = (site.spec.endpoints ?? []) + (record.hasNewEndpoints ? [] : recorded)
        guard !isEditing, !usable.contains(where: etcd.clientURLs.contains) else { return }
        stage.count(.externalEndpointsEdited)
        site.spec.endpoints = etcd.clientURLs
    }

    /// Accepts the etcd's data a while after the status asks for that.
    private func takeOver() {
        guard mayTakeOver, site.actsAt != Int.max else { return }
        guard etcd.generations.count > 1 || etcd.checker.beginnings.count > 1,
            let health = site.machine.status?.condition(.backupHealthy), health.status == .false,
            health.message.contains("--take-over")
        else { return site.actsAt = nil }
        let due = site.actsAt ?? stage.now + 20_000_000
        site.actsAt = due
        guard stage.now >= due, site.leader != nil, !site.buckets[0].isDown else { return }
        site.actsAt = Int.max
        site.tookOverAt = stage.now
        stage.count(.externalTakenOver)
        _ = Task(executorPreference: world.taskExecutor) { [self] in
            _ = await site.machine.createBackup(takingOver: true)
            site.actsAt = nil
        }
    }

    private func checkTimeline(of standby: Site) {
        guard let shown = standby.machine.status?.standby?.timeline.flatMap({ TimelineID($0) })
        else { return }
        // A power loss can bring back an old status for a moment.
        let old = followed ?? shown
        followed = max(old, shown)
        let named = standby.spec.timeline.flatMap { TimelineID($0) }
        guard shown > old, named ?? old <= old else { return }
        standby.report(
            SiteChecker.source,
            "the standby gave up the data of timeline \(old) for \(shown), although "
                + "spec.standby.timeline is \(standby.spec.timeline ?? "not set")"
        )
    }

    /// The user takes a while, in which a standby that does not wait would be noticed.
    private func nameTimeline(for standby: Site) {
        guard let message = standby.machine.status?.standby?.message,
            message.contains("spec.standby.timeline"), site.isTrue(.backupHealthy),
            let newest = site.machine.status?.backup?.timeline, standby.spec.timeline != newest
        else { return advisedAt = nil }
        let since = advisedAt ?? stage.now
        advisedAt = since
        guard stage.now - since >= 30_000_000 else { return }
        standby.machine.note(.fault, "it is sent to timeline \(newest): \(message)")
        stage.count(.externalTimelineNamed)
        standby.spec.timeline = newest
    }

    // MARK: - Final checks

    /// Why the backups or the standby lack the etcd's present data; nil if they have it.
    private var unsettled: String? {
        guard let leader = site.leader, leader.pending.isEmpty else {
            return "the etcd does not serve"
        }
        etcd.observe()
        guard let record = site.machine.record, record.clusterID == etcd.clusterID else {
            return "the record lacks the cluster ID \(etcd.clusterID)"
        }
        guard site.isTrue(.ready) else { return "the cluster is not Ready" }
        let (timeline, revision) = (record.timelineName, leader.story.revision)
        let store = site.buckets[0]
        let bases = store.manifests.values.filter { $0.timelineName == timeline }.map(\.revision)
        guard !store.isDown, etcd.checker.hasPresentRevision(timeline), let base = bases.max(),
            store.reach(of: timeline, from: base, asOf: stage.now) == revision
        else { return "timeline \(timeline) does not end at the etcd's revision \(revision)" }
        guard let standby = world.standby else { return nil }
        let held = standby.machine.status?.standby
        if standby.isTrue(.ready), held?.timeline == timeline, held?.revision == revision {
            return nil
        }
        return "the standby is not Ready with revision \(revision) of \(timeline), and has "
            + "revision \(held?.revision ?? 0) of \(held?.timeline ?? "no timeline") "
            + "(\(held?.message ?? "no message"))"
    }

    private func checkMaintenance() -> Bool {
        guard let databases = etcd.databases else { return true }
        // An operator that has died may have left its lock.
        let limit = Int(MaintenanceRequest.lockSeconds) + SiteSimulation.timeToConverge
        world.run(for: limit) { databases.unsettled == nil }
        if stage.isViolated { return false }
        guard let why = databases.unsettled else { return true }
        site.report(
            OperatorChecker.convergence,
            "after \(limit)s, \(why); " + explanation(of: site)
        )
        return false
    }

    private func checkConvergence() -> Bool {
        world.run(for: SiteSimulation.timeToConverge) { unsettled == nil }
        if stage.isViolated { return false }
        guard let why = unsettled else { return true }
        site.report(
            OperatorChecker.convergence,
            "after \(SiteSimulation.timeToConverge)s, \(why); the etcd is \(etcd.present); "
                + explanation(of: site)
        )
        return false
    }

    private func explanation(of site: Site) -> String {
        let status = site.machine.status
        return "Ready says: \(status?.condition(.ready)?.message ?? "nothing"); the plan says: "
            + (status?.plan?.reason ?? "nothing")
    }

    /// Replaces the operator's node. The store alone must then give points of both installations.
    private func checkReinstallation() {
        guard !stage.isViolated else { return }
        let before = etcd.present.truth.story
        mayTakeOver = false
        site.machine.note(.fault, "the operator's node is replaced")
        site.machine.losePower()
        site.machine.disk.wipe("/state")
        site.spec.endpoints = etcd.clientURLs
        operatorDownUntil = stage.now + 60_000_000
        isWriting = true
        write()
        world.run(for: 40)
        isWriting = false
        guard checkConvergence(), checkLatestPoint(withState: false),
            let data = export(revision: before.revision, withState: false),
            data.store != before.store
        else { return }
        let text = "revision \(before.revision) has other data since the node was replaced"
        site.report(SiteChecker.points, text)
    }

    /// Returns false if the point could not be exported.
    private func checkLatestPoint(withState: Bool) -> Bool {
        guard let data = export(revision: nil, withState: withState) else { return false }
        etcd.checker.expectPresentData(in: data, "the latest point")
        return true
    }

    /// Exports a revision or the latest point, and reports a failure.
    private func export(revision: Int64?, withState: Bool) -> Replica.AppliedState? {
        let name: String = revision.map { "revision \($0)" } ?? "the latest point"
        exportResult = nil
        _ = Task(executorPreference: world.taskExecutor) { [self] in
            let process = site.machine.startHelper()
            defer { site.machine.endHelper(process) }
            exportResult = await JobHost.$current.withValue(site.machine.host(of: process)) {
                await runExport(revision: revision, withState: withState)
            }
        }
        world.run(for: 60) { exportResult != nil }
        switch exportResult {
        case .success(let bytes): return SimulatedSnapshot(reading: bytes).story
        case .failure(let error):
            site.report(SiteChecker.points, "\(name) cannot be exported: \(error)")
        case nil: site.report(SiteChecker.points, "the export of \(name) did not end")
        }
        return nil
    }

    /// Does what `backup export` does.
    private func runExport(revision: Int64?, withState: Bool) async -> Result<
        [UInt8], OperatorError
    > {
        guard let record = site.machine.record else {
            return .failure(OperatorError(.notFound, "the cluster has no record"))
        }
        let path = "/state/export-\(revision ?? 0).db"
        var point = PointInTime(backup: "latest")
        point.wanted.revision = revision
        do throws(OperatorError) {
            let past = try RestorePlan(
                at: point,
                of: record.cluster,
                record.accepted.spec.backup,
                uid: withState ? record.uid : nil,
                withState ? site.machine.directory : nil
            )
            try await past.write(to: path) { _ in }
        } catch {
            return .failure(error)
        }
        do throws(DiskError) {
            return .success(try site.machine.disk.read(path))
        } catch {
            return .failure(OperatorError(.state, "\(error)"))
        }
    }

    /// `Site.checkRebuilt` checks the data when the first member starts.
    private func checkPromotion() {
        guard let standby = world.standby, !stage.isViolated else { return }
        site.destroy()
        standby.promote(crashingAfter: nil, losingPowerIn: nil)
        world.run(for: Self.timeToPromote) { standby.leader != nil }
        guard standby.leader == nil, !stage.isViolated else { return }
        let text = "\(Self.timeToPromote)s after its promotion, the standby does not serve; "
        standby.report(OperatorChecker.convergence, text + explanation(of: standby))
    }
}
