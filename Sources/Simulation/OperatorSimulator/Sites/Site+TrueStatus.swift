import ClusterAPI
import SimulationKit

/// A condition that stays True agrees with the world, within a bound.
extension Site {
    /// A claim of the status that is not true now.
    private struct Untruth {
        let text: String
        /// How long it may last, in seconds.
        let bound: Int
        var known: Occasion?
    }

    func checkStatus() {
        // Without an operator, the status is as old as its timestamp says.
        let found = machine.run == nil ? [] : untruths
        untrueSince = untrueSince.filter { text, _ in found.contains { $0.text == text } }
        for untruth in found {
            let since = untrueSince[untruth.text] ?? stage.now
            untrueSince[untruth.text] = since
            guard stage.now - since > untruth.bound * 1_000_000 else { continue }
            let text = "for \(untruth.bound)s, \(untruth.text)"
            if let known = untruth.known {
                world.meet(known, text)
            } else {
                report(SiteChecker.status, text)
            }
        }
    }

    private var untruths: [Untruth] {
        guard let status = machine.status else { return [] }
        var found: [Untruth] = []
        if status.condition(.ready)?.status == .true {
            if let standby = status.standby {
                found += untruths(ofStandbyAt: standby.revision ?? 0)
            } else if leader == nil {
                found.append(Untruth(text: "the cluster was Ready without a quorum", bound: 30))
            }
        }
        if status.condition(.backupHealthy)?.status == .true { found += backupUntruths }
        guard let leader else { return found }
        for user in userResources where user.status?.conditions.first?.status == .true {
            guard spec.users[user.name] != nil, stage.now - editedAt > 10_000_000,
                let difference = difference(of: user.name, in: leader.story.auth)
            else { continue }
            found.append(Untruth(text: "a user was Ready, but \(difference)", bound: 90))
        }
        return found
    }

    /// A standby is Ready up to a lag of five minutes.
    private func untruths(ofStandbyAt revision: Int64) -> [Untruth] {
        guard let store = spec.follows, let followed = source?.timeline,
            let saved = world.bucket(store).reach(
                of: followed.clusterID,
                asOf: stage.now - 300_000_000
            ),
            revision < saved
        else { return [] }
        return [
            Untruth(
                text: "the standby was Ready without what was saved five minutes before",
                bound: 60
            )
        ]
    }

    private var backupUntruths: [Untruth] {
        guard let timeline, leader != nil else { return [] }
        let reaches = buckets.map { $0.reach(of: timeline.clusterID, asOf: stage.now) }
        if reaches.contains(nil) {
            let text = "BackupHealthy was True while a store had no backup of the current data"
            return [Untruth(text: text, bound: 180, known: .knownHealthyWithoutBackup)]
        }
        // The condition tolerates a log that is a minute and three flushes behind, and one late
        // scheduled backup.
        let tolerated = (spec.isContinuous ? 90 : 480) * 1_000_000
        guard let written = timeline.revision(asOf: stage.now - tolerated),
            reaches.allSatisfy({ $0 ?? 0 < written })
        else { return [] }
        return [
            Untruth(text: "BackupHealthy was True while old writes were in no store", bound: 120)
        ]
    }
}
