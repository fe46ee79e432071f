import ClusterAPI
import SeededRandom
import SimulationKit
import StorageDoubles

extension Site {
    /// Snapshots the running machine's disk and later reverts to it. Happens at most once per site.
    func planRevert(_ generator: inout Generator) -> Bool {
        guard !awaitsRevert, forgottenTime == nil, isTrue(.ready), brokenUsers.isEmpty,
            isStandby || isAtRest && !backups.isEmpty
        else { return false }
        machine.note(.fault, "its disk is copied")
        let disk = machine.disk.afterPowerLoss(seed: 0, tear: .everything)
        if let leader { world.history.observe(leader) }
        let branch = timeline.map { TrueTimeline(copying: $0) }
        let (old, copiedAt, count) = (spec, stage.now, timelines.count)
        let oldSource = source
        let known = (checked, appliedUsers, userVersions, readyUsers, machine.launches)
        if generator.chance(0.5), let request = request("restore", &generator) {
            spec.restore = request
        }
        awaitsRevert = true
        stage.plan(in: generator.seconds(15...90)) { [self] in
            awaitsRevert = false
            // The spec files are reverted too, which must not undo changes that other sites rely
            // on.
            guard !isDestroyed, !isRival, world.hibernation == nil, actsAt == nil,
                copiedAt > tookOverAt ?? 0, spec.promotes == old.promotes,
                spec.stores == old.stores, spec.isEncrypted == old.isEncrypted,
                spec.minor == old.minor
            else { return }
            machine.note(.fault, "it is reverted to its disk of \(copiedAt / 1_000_000)s")
            machine.revert(to: disk)
            forgottenTime = copiedAt..<stage.now
            spec = old
            // The old spec names the old source, so its user has to name the successor again.
            if source !== oldSource { stage.count(.standbyRevertedToOldSource) }
            source = oldSource
            (checked, appliedUsers, userVersions, readyUsers, machine.launches) = known
            guardedUsers = []
            (seenPasswords, untrueSince) = ([:], [:])
            followed = nil
            if let branch { take(branch, insteadOf: Array(timelines[(count - 1)...])) }
        }
        return true
    }

    private func take(_ branch: TrueTimeline, insteadOf abandoned: [TrueTimeline]) {
        let revision = branch.story.revision
        machine.note(.fault, "timeline \(branch.timelineName) forks after revision \(revision)")
        if abandoned.count > 1 { stage.count(.timelineForgotten) }
        branch.revert = TrueTimeline.Revert(at: stage.now, revision: revision, abandoned: abandoned)
        timelines.append(branch)
        world.history.timelines[branch.clusterID] = branch
        for bucket in world.buckets.values { bucket.abandon(branch.timelineName, after: revision) }
    }
}
