import ClusterAPI
import SimulationKit

/// Checks that a condition that stays True matches reality, within a time bound.
extension Site {
    /// A claim in the status that is currently false.
    struct FalseClaim {
        let text: String
        /// How long the claim may stay false, in seconds.
        let bound: Int
        var checker = SiteChecker.status
        /// Facts for the report, which may change while the claim stays untrue.
        var detail: String?
    }

    func checkStatus() {
        // Without an operator, the status is as old as its timestamp says.
        let found = machine.run == nil ? [] : untruths
        untrueSince = untrueSince.filter { text, _ in found.contains { $0.text == text } }
        for untruth in found {
            let since = untrueSince[untruth.text] ?? stage.now
            untrueSince[untruth.text] = since
            guard stage.now - since > untruth.bound * 1_000_000 else { continue }
            let detail = untruth.detail.map { " (\($0))" } ?? ""
            report(untruth.checker, "for \(untruth.bound)s, \(untruth.text)\(detail)")
        }
    }

    /// Traces the user-visible status whenever it changes.
    func traceStatus() {
        guard let status = machine.status else { return }
        let kinds: [Condition.Kind] = [.ready, .backupHealthy, .stalled]
        let shown = status.conditions.filter { kinds.contains($0.type) }
        var summary = shown.map { "\($0.type.rawValue) \($0.status) (\($0.reason))" }
            .joined(separator: ", ")
        if let timeline = status.standby?.timeline, let revision = status.standby?.revision {
            summary += ", revision \(revision) of \(timeline)"
        }
        guard summary != tracedStatus else { return }
        tracedStatus = summary
        stage.note(.answer, -1) {
            var details: [String] = shown.map(\.message)
            details.append(status.standby?.message ?? "")
            if let lag = status.standby?.lagSeconds { details.append("lag \(lag)s") }
            let text = details.filter { !$0.isEmpty }.joined(separator: " | ")
            return "site \(name): status: \(summary): \(text)"
        }
    }

    private var untruths: [FalseClaim] {
        guard let status = machine.status else { return [] }
        var found = successorUntruths
        let isReady = status.condition(.ready)?.status == .true
        if let standby = status.standby {
            found += falseLagClaims(of: standby, isReady: isReady)
            found += falseSourceClaims(of: standby, isReady: isReady)
        } else if isReady, leader == nil {
            found.append(FalseClaim(text: "the cluster was Ready without a quorum", bound: 30))
        }
        if status.condition(.backupHealthy)?.status == .true { found += backupUntruths }
        if hasUnloggedRecovery {
            let text = "a recovered cluster took writes without a delta log"
            found.append(
                FalseClaim(text: text, bound: Self.unloggedBound, checker: SiteChecker.data)
            )
        }
        found += excessAccess.map { FalseClaim(text: $0, bound: 90, checker: SiteChecker.access) }
        guard let leader else { return found }
        for user in userResources where user.status?.conditions.first?.status == .true {
            readyUsers.insert(user.name)
            guard spec.users[user.name] != nil, stage.now - editedAt > 10_000_000,
                let difference = difference(of: user.name, in: leader.story.auth)
            else { continue }
            found.append(FalseClaim(text: "a user was Ready, but \(difference)", bound: 90))
        }
        return found
    }

    private var backupUntruths: [FalseClaim] {
        guard let timeline, leader != nil else { return [] }
        let reaches = buckets.map { $0.reach(of: timeline.clusterID, asOf: stage.now) }
        if reaches.contains(nil) {
            let text = "BackupHealthy was True while a store had no backup of the current data"
            return [FalseClaim(text: text, bound: 15)]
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
            FalseClaim(text: "BackupHealthy was True while old writes were in no store", bound: 120)
        ]
    }
}
