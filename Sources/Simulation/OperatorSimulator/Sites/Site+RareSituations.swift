import Backup
import ClusterAPI
import ClusterModel
import SimulationKit

/// Counts the situations that pinned seeds must reach.
extension Site {
    func count(_ counter: CoverageCounter, if isReached: Bool) {
        if isReached { stage.count(counter) }
    }

    /// Whether the spec declares a user whose file is absent, as while an editor saves it.
    var lacksUserFile: Bool { brokenUsers.contains { machine.lacksFile(ofUser: $0) } }

    private var standbys: [Site] { world.living.filter { $0.isStandby && $0 !== self } }

    func countSituations(_ plan: Plan, _ seen: Observation) {
        if seen.auth != nil, let run = machine.run, run.number != lastServedOperator {
            lastServedOperator = run.number
            count(.firstServedWithoutUserFile, if: lacksUserFile)
        }
        for case .rebuild(let step) in plan.steps {
            switch step {
            case .buildSeed, .usePreparedSeed:
                count(.rebuiltBeforeUsersLoaded, if: seen.users.isLoading && !spec.users.isEmpty)
                count(.rebuiltBesideBrokenUser, if: !brokenUsers.isEmpty && !withdrawnUsers.isEmpty)
            default: continue
            }
        }
    }

    /// Runs every five seconds.
    func countLastingSituations() {
        guard let timeline, leader != nil else { return }
        if source != nil, !spec.isContinuous, stage.now - timeline.beganAt > 120_000_000 {
            count(.promotedWithoutFirstBackup, if: !standbys.isEmpty && backups.isEmpty)
        }
        if !spec.isEncrypted, world.options.isEncrypted {
            let misled = standbys.filter { $0.spec.isEncrypted && $0.followed?.isRival == true }
            count(.decryptedBesideRival, if: !isRival && !misled.isEmpty)
        }
        guard let revert = timeline.revert else { return }
        let abandoned = buckets.filter { bucket in
            world.abandonedObjects.contains { bucket.objects[$0] != nil }
        }
        count(.revertedWithoutLog, if: !spec.isContinuous && !abandoned.isEmpty)
        let hasOtherBranch = buckets.contains { bucket in
            !abandoned.contains { $0 === bucket }
                && bucket.reach(of: timeline.clusterID, asOf: stage.now) ?? 0 > revert.revision
        }
        count(.branchesInTwoStores, if: !abandoned.isEmpty && hasOtherBranch)
    }

    func countNewTimeline() {
        let hasKeys = standbys.contains { $0.source === self && $0.spec.isEncrypted }
        count(.timelineBegunUnencrypted, if: hasKeys && !spec.isEncrypted)
    }

    func countStart(of process: SimulatedProcess, in timeline: TrueTimeline) {
        guard let record = machine.record, record.rollout != nil,
            record.member(process.name)?.isVoter == false,
            let before = record.applied.spec.embeddedVersion?.minor
        else { return }
        count(.joinedAfterVersionRose, if: timeline.story.version > before)
    }

    func countNamed(_ timeline: TrueTimeline) {
        guard let store = spec.follows?.first.map(world.bucket) else { return }
        count(.timelineNamedWithGap, if: store.lostSegmentAt ?? 0 > timeline.beganAt)
        let saved = store.backups(of: timeline.clusterID, asOf: stage.now)
        count(.timelineNamedBeforeBackup, if: saved.isEmpty)
    }

    func countUpload(of segment: DeltaObject, to bucket: Bucket) {
        for standby in standbys where standby.spec.follows?.contains(bucket.path) == true {
            guard let held = standby.machine.status?.standby, held.timeline == segment.timelineName,
                let revision = held.revision, segment.first <= revision, revision < segment.last
            else { continue }
            count(.segmentReplacedInStandby, if: bucket.lostSegmentAt != nil)
        }
    }

    func countRange(from time: Timestamp) {
        let shown: Duration = time.since(.simulationStart)
        for (before, step) in zip(clockSteps, clockSteps.dropFirst())
        where step.offset < before.offset {
            let delay: Duration = shown - step.offset - .microseconds(step.at)
            count(.rangeBeganAtClockStep, if: delay > .seconds(-1) && delay < .seconds(10))
        }
    }
}
