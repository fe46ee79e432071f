import Backup
import ClusterAPI
import ClusterModel
import Controller
import SeededRandom
import SimulationKit

/// Simulates a site's user, who knows which cluster is the primary and acts only on status
/// messages.
extension Site {
    func followAdvice() {
        withdrawFailedRestore()
        // The source's manifest is applied after a promotion.
        if let request = spentRestore, machine.record?.activity.hasBootstrapped == true {
            spentRestore = nil
            if spec.restore == nil { spec.restore = request }
        }
        guard stage.now - editedAt > 20_000_000, !isRival, !spec.isStopped else { return }
        if isStandby { return editStandby() }
        if let old = formerStore, isTrue(.backupHealthy), isAtRest, !backups.isEmpty {
            machine.note(.fault, "\(old) is removed from the spec")
            formerStore = nil
            spec.stores = [spec.stores[0]]
        }
        repairBackups()
    }

    /// Withdraws a failed restore. A rebuild or retention may have removed its target.
    private func withdrawFailedRestore() {
        guard let request = spec.restore, let status = machine.status?.restore,
            status.id == request.id, status.phase == .failed,
            stage.now - request.askedAt > 400_000_000
        else { return }
        machine.note(.fault, "restore \(request.id) is withdrawn: \(status.message)")
        spec.restore = nil
    }

    private func editStandby() {
        followSuccessor()
        guard let source, let message = machine.status?.standby?.message else { return }
        if message.says(.trustsOnlyEncrypted) { spec.isEncrypted = false }
        if source.isDestroyed { return }
        if message.says(.clocksDiffer) {
            let skew = source.machine.wallOffset - machine.wallOffset
            if skew != .zero { stepClock(by: skew) }
        }
        if message.says(.backupsMoved) || message.says(.noHeartbeat),
            spec.follows?.first != source.spec.stores.first
        {
            machine.note(.fault, "it is sent to \(source.spec.stores): \(message)")
            stage.count(.standbyRedirected)
            spec.follows = source.spec.stores
        } else if message.says(.nameTimeline),
            let timeline = source.timeline
        {
            machine.note(.fault, "it is sent to timeline \(timeline.timelineName): \(message)")
            stage.count(.timelineNamed)
            countNamed(timeline)
            spec.timeline = timeline.timelineName
        } else if message.says(.removeTimeline),
            source.timeline?.line.contains(where: { $0.timelineName == spec.timeline }) == false
        {
            machine.note(.fault, "its spec no longer names a timeline: \(message)")
            spec.timeline = nil
        } else if message.says(.recreateStandby), world.hibernation == nil {
            destroy()
        }
    }

    /// After a promotion of the other standby, sends this one there once it is not Ready.
    private func followSuccessor() {
        let primary = world.primary
        guard source !== primary, primary.timeline != nil, followed === primary || !isTrue(.ready)
        else { return }
        source = primary
        guard followed !== primary else { return }
        machine.note(.fault, "it is sent to site \(primary.name)")
        if spec.sourceName != primary.spec.name { stage.count(.standbyRenamed) }
        var next = spec
        (next.sourceName, next.follows) = (primary.spec.name, primary.spec.stores)
        (next.timeline, next.isEncrypted) = (nil, primary.spec.isEncrypted)
        spec = next
    }

    func says(_ words: String) -> Bool {
        machine.status?.conditions.contains { $0.message.contains(words) } ?? false
    }

    /// Takes ownership of the backup location, or after a revert takes a backup and restores it.
    private func repairBackups() {
        if actsAt == Int.max { return }
        if machine.status?.plan?.blockedBy == Reason.superseded.rawValue { return releaseStart() }
        // The warning says to delete the other cluster first.
        let warnings: [String] = machine.status?.warnings ?? []
        let isContested = world.rival == nil && warnings.contains { $0.contains("--take-over") }
        // Without one of these causes, the advice is a bug that a take-over would hide.
        let hasCause = saysSuperseded || forgottenTime != nil || tookOverAt != nil
        let takesOver = isContested || hasCause && says("--take-over")
        let restores =
            timeline?.revert != nil && !hasOpenRequest && says(Cue.disksReverted.rawValue)
        guard takesOver || restores else {
            actsAt = nil
            return
        }
        let due = actsAt ?? stage.now + stage.generator.seconds(10...70)
        actsAt = due
        guard stage.now >= due, leader != nil, !buckets.contains(where: \.isDown) else { return }
        actsAt = Int.max
        let asked = stage.now
        if takesOver { tookOverAt = asked }
        _ = Task(executorPreference: world.taskExecutor) { [self] in
            let stores = buckets
            let backup = await machine.createBackup(takingOver: takesOver)
            actsAt = nil
            guard let backup else { return }
            if takesOver { noteTakeOver(in: stores, askedAt: asked) }
            if restores, !isRival { requestRestore(of: backup) }
        }
    }

    /// A drill was promoted while the primary was stopped, and holds up its start.
    private func releaseStart() {
        guard !buckets.contains(where: \.isDown) else { return }
        if !world.sites.contains(where: { $0.isRival && $0.spec.promotes }) {
            report(SiteChecker.held, "the primary stays stopped, although no drill was promoted")
        }
        actsAt = Int.max
        let asked = stage.now
        tookOverAt = asked
        _ = Task(executorPreference: world.taskExecutor) { [self] in
            let stores = buckets
            let hasTakenOver = await machine.takeOverWhileStopped()
            actsAt = nil
            if hasTakenOver { noteTakeOver(in: stores, askedAt: asked) }
        }
    }

    private func noteTakeOver(in stores: [Bucket], askedAt asked: Int) {
        stage.count(.nameTakenOver)
        let decision = OwnershipDecision(
            site: self,
            madeAt: asked,
            toldAt: stage.now,
            isTakeOver: true
        )
        for store in stores where store.downUntil < asked { store.decisions.append(decision) }
    }

    private func requestRestore(of backup: Backup) {
        guard let timeline, timeline.timelineName == backup.timelineName else { return }
        stage.count(.revertRepaired)
        let request = SiteSpec.Request(
            id: "repair-\(name.lowercased())\(requests.count)",
            clusterID: timeline.clusterID,
            revision: backup.revision,
            backup: backup.name,
            askedAt: stage.now
        )
        requests[request.id] = request
        spec.restore = request
    }

    /// Repeats `delete` until the cluster is gone, and turns the machine off after two minutes.
    func continueDeletion(askedAt asked: Int) {
        guard let record = machine.record else {
            stage.count(.rivalDeleted)
            return destroy()
        }
        if stage.now - asked > 120_000_000 { return destroy() }
        machine.startOperator()
        if record.desired != .deleted { machine.order(.delete) }
    }
}
