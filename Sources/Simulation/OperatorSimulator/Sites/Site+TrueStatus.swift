import Backup
import ClusterAPI
import SimulationKit

/// A condition that stays True agrees with the world, within a bound.
extension Site {
    /// A claim of the status that is not true now.
    private struct Untruth {
        let text: String
        /// How long it may last, in seconds.
        let bound: Int
        var checker = SiteChecker.status
    }

    func checkStatus() {
        // Without an operator, the status is as old as its timestamp says.
        let found = machine.run == nil ? [] : untruths
        untrueSince = untrueSince.filter { text, _ in found.contains { $0.text == text } }
        for untruth in found {
            let since = untrueSince[untruth.text] ?? stage.now
            untrueSince[untruth.text] = since
            guard stage.now - since > untruth.bound * 1_000_000 else { continue }
            report(untruth.checker, "for \(untruth.bound)s, \(untruth.text)")
        }
    }

    private var untruths: [Untruth] {
        guard let status = machine.status else { return [] }
        var found: [Untruth] = []
        let isReady = status.condition(.ready)?.status == .true
        if let standby = status.standby {
            found += untruths(of: standby, isReady: isReady)
        } else if isReady, leader == nil {
            found.append(Untruth(text: "the cluster was Ready without a quorum", bound: 30))
        }
        if status.condition(.backupHealthy)?.status == .true { found += backupUntruths }
        found += excessAccess.map { Untruth(text: $0, bound: 90, checker: SiteChecker.access) }
        guard let leader else { return found }
        for user in userResources where user.status?.conditions.first?.status == .true {
            readyUsers.insert(user.name)
            guard spec.users[user.name] != nil, stage.now - editedAt > 10_000_000,
                let difference = difference(of: user.name, in: leader.story.auth)
            else { continue }
            found.append(Untruth(text: "a user was Ready, but \(difference)", bound: 90))
        }
        return found
    }

    /// A standby had everything in the store when it says so, and is Ready for five minutes more.
    private func untruths(of standby: StandbyStatus, isReady: Bool) -> [Untruth] {
        guard let synced = standby.synced.map(SiteWorld.micros) else {
            return isReady ? [Untruth(text: "the standby was Ready without data", bound: 0)] : []
        }
        if isReady, stage.now - synced > 300_000_000 {
            return [Untruth(text: "the standby was Ready five minutes behind", bound: 30)]
        }
        guard let source, let line = source.timeline?.line,
            let store = spec.follows?.map(world.bucket).first(where: { $0.downUntil < synced })
        else { return [] }
        guard let own = line.firstIndex(where: { $0.lineage == standby.timeline }) else {
            let rival = world.history.timelines.values.first { $0.lineage == standby.timeline }
            let began = rival?.beganAt ?? 0
            // A new standby cannot know of a source that has saved nothing since the rival began.
            let knowsSource =
                createdAt < began
                || line.contains {
                    $0.beganAt > began && store.lastSaved(of: $0, asOf: synced) != nil
                }
            let isWrong =
                rival?.origin == .empty && knowsSource
                || source.hasSavedChange(since: began, asOf: synced)
            return isReady && isWrong
                ? [Untruth(text: "the standby was Ready with a rival's data", bound: 60)] : []
        }
        let saved = line[...own].lazy.compactMap { store.lastSaved(of: $0, asOf: synced) }.first
        let revision = standby.revision ?? 0
        guard let saved, revision < saved else { return [] }
        // The segment that replaces a lost one begins within the standby's data. Only a survey
        // lists it, and there is one every 30 seconds.
        let needsSurvey =
            store.lostSegmentAt != nil
            && store.segments(of: line[own].lineage, asOf: synced).contains {
                $0.first <= revision && $0.last == saved
            }
        let text = "the standby claimed to have all, but lacked revision \(saved)"
        return [Untruth(text: text, bound: needsSurvey ? 40 : 0)]
    }

    private var backupUntruths: [Untruth] {
        guard let timeline, leader != nil else { return [] }
        let reaches = buckets.map { $0.reach(of: timeline.clusterID, asOf: stage.now) }
        if reaches.contains(nil) {
            let text = "BackupHealthy was True while a store had no backup of the current data"
            return [Untruth(text: text, bound: 15)]
        }
        // The condition tolerates a log that is a minute and three flushes behind, and one late
        // scheduled backup.
        // A lost segment is found with the next full backup.
        let isLogWhole = spec.isContinuous && buckets.allSatisfy { $0.lostSegmentAt == nil }
        let tolerated = (isLogWhole ? 90 : 480) * 1_000_000
        guard let written = timeline.revision(asOf: stage.now - tolerated),
            reaches.allSatisfy({ $0 ?? 0 < written })
        else { return [] }
        return [
            Untruth(text: "BackupHealthy was True while old writes were in no store", bound: 120)
        ]
    }
}
