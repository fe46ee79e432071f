import Backup
import BackupJobs
import ClusterAPI
import ClusterModel
import SeededRandom
import SimulationKit

/// Lets days pass in a world that has settled, and checks that space comes back.
struct Ageing {
    private let world: SiteWorld

    init(_ world: SiteWorld) { self.world = world }

    private var stage: SimulationScheduler { world.stage }
    private var site: Site { world.primary }

    func run() {
        stage.note(.phase, -1) { "--- days pass" }
        let steps = [promoteStandby, restoreOnSmallDisk, fillQuota, fillStore, passWeek]
        for step in steps where !stage.isViolated { step() }
    }

    /// The primary is lost, or stays beside a practice that nobody ends.
    private func promoteStandby() {
        let chosen = world.promotable
        for other in world.living where other.isStandby && other !== chosen { other.destroy() }
        guard let chosen else { return }
        let isBeside = chosen.spec.name == site.spec.name && world.options.sharesStore
        if stage.generator.chance(0.3), isBeside {
            chosen.isRival = true
            stage.count(.practiceAged)
        } else {
            site.destroy()
        }
        chosen.promote(crashingAfter: nil, losingPowerIn: nil)
        settle()
    }

    private func restoreOnSmallDisk() {
        guard let request = site.request("ageing", &stage.generator),
            let old = site.machine.record?.clusterID
        else { return }
        site.spec.restore = request
        settle()
        wait(300, "the restore has no safety backup") { site.hasSafetyBackup(of: old) }
        site.machine.isShort = true
        wait(60, "the restore's trash has not made way") { !site.machine.isShort }
        site.count(.restoreTrashPurged, if: !stage.isViolated)
    }

    private func fillQuota() {
        site.machine.longHistory = OperatorWorld.sizeNearQuota
        world.run(for: 150)
        site.machine.longHistory = nil
    }

    /// The store takes no more data, and only its expired backups can make room.
    private func fillStore() {
        let bucket = site.buckets[0]
        let own = "/\(site.uid)-"
        var marks: [String] {
            bucket.objects.keys.filter { $0.hasSuffix(".deleted") && $0.contains(own) }
        }
        // The delta log keeps the backups of the last day, and one before it.
        world.run(for: 300)
        world.passDay()
        wait(2_400, "no backup has expired") {
            marks.contains { bucket.objects[$0]?.day == world.day }
        }
        bucket.capacity = bucket.usedBytes
        wait(600, "it is unknown when room returns") {
            guard let spec = site.machine.record?.accepted.spec.backup else { return false }
            return site.machine.directory?.observedBackups(spec)?.room?.next != nil
        }
        // New marks would show the store's time.
        world.run(for: 600)
        let expired = marks
        world.passDay()
        wait(300, "the full store has not freed itself") {
            expired.allSatisfy { bucket.objects[$0] == nil }
        }
        site.count(.fullStoreFreed, if: !stage.isViolated)
        bucket.capacity = nil
        settle()
    }

    private func passWeek() {
        if world.options.usesDefaultLog { site.spec.keepLast = 7 }
        for _ in 0..<12 where !stage.isViolated {
            world.passDay()
            world.run(for: 60)
        }
        settle()
        guard !stage.isViolated else { return }
        let (bucket, warnings) = (site.buckets[0], site.machine.status?.warnings ?? [])
        let all = bucket.manifests.filter { $0.key.hasPrefix("\(site.machine.name)/") }.values
        let own = all.count { $0.uid == site.uid }
        if own > site.spec.keepLast + 7 {
            site.report(SiteChecker.space, "the store still has \(own) of its backups")
        }
        if world.options.usesDefaultLog, world.rival == nil { checkWindow(in: bucket) }
        // A conflict between two living clusters has a warning of its own.
        for earlier in world.sites where earlier.isDestroyed && world.rival == nil {
            let wrote = bucket.decisions.contains { $0.site === earlier }
            guard wrote, earlier.spec.name == site.spec.name else { continue }
            if !all.contains(where: { $0.uid == earlier.uid }) {
                stage.count(.lostSiteExpired)
            } else if warnings.contains(where: { $0.contains(earlier.uid) }) {
                stage.count(.leftoversReported)
            } else {
                site.report(SiteChecker.space, "the backups of site \(earlier.name) stay unnoticed")
            }
        }
        site.checkPoints { seconds, condition in world.run(for: seconds, until: condition) }
    }

    /// With a backup a day, the retention alone would keep the log of a week.
    private func checkWindow(in bucket: Bucket) {
        guard let timelineName = site.machine.record?.timelineName else { return }
        let folder = "\(site.machine.name)/\(timelineName)/delta-"
        let days: [Int] = bucket.objects.filter { $0.key.hasPrefix(folder) }.map { $0.value.day }
        guard let oldest = days.min(), world.day - oldest > 5 else { return }
        site.report(SiteChecker.space, "the log reaches back \(world.day - oldest) days")
    }

    private func settle() {
        world.run(for: SiteSimulation.timeToConverge) { site.unsettled == nil }
        if let why = site.unsettled, !stage.isViolated { site.report(SiteChecker.space, why) }
    }

    private func wait(_ seconds: Int, _ failure: String, until condition: () -> Bool) {
        world.run(for: seconds, until: condition)
        if !stage.isViolated, !condition() { site.report(SiteChecker.space, failure) }
    }
}
