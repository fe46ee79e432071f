package import ClusterAPI

/// Decides which backups to keep, and why. A pure function of the backups and the time.
package enum Retention {
    package struct Verdict: Hashable, Sendable {
        package let backup: Backup
        package let isKept: Bool
        package let reason: String
        /// No rule needs the backup. It may still be kept, because deletions per run are limited.
        package var isExpired = false
    }

    /// The number of backups of the current timeline that are kept regardless of the policy.
    package static let least = 3

    /// With continuous backup, every point in time this recent stays restorable. After a restore,
    /// all earlier ones do for this long.
    package static let recoveryWindow = Duration.seconds(86_400)

    /// Decides for each backup of one cluster, in order, whether it is kept.
    ///
    /// The newest three are always kept, and at most a quarter are deleted in one run, so that a
    /// wrong clock or policy can be noticed before everything is gone. Each timeline is judged
    /// separately. An earlier timeline keeps its last regular backup, and the safety backup that a
    /// restore took after it, until the whole timeline expires.
    ///
    /// - Parameters:
    ///   - now: The store's time. A local clock that is ahead would make all backups look old.
    ///   - limit: The latest plausible time (`Contents.limit`). A backup with a later time was
    ///     taken while a clock was wrong, and must not outlive newer backups.
    ///   - restored: The backup that a recent restore used, which is kept (safety rule 30).
    ///   - needed: Other backups to keep, with the reason, by name.
    ///   - restoreTime: When the cluster was last restored.
    ///   - isContinuous: Whether the cluster writes a delta log.
    ///   - logWindow: `spec.backup.continuous.window`, which decides about extra backups.
    ///   - expiresTimelines: Later backups count against those of an earlier timeline, which
    ///     expires once no rule needs any of them.
    package static func verdicts(
        on backups: [Backup],
        _ policy: ClusterSpec.Backup.Retention,
        at now: Timestamp,
        upTo limit: Timestamp? = nil,
        restored: String? = nil,
        needed: [String: String] = [:],
        restoreTime: Timestamp? = nil,
        isContinuous: Bool = false,
        logWindow: Duration = .zero,
        expiresTimelines: Bool = false
    ) -> [Verdict] {
        let all = backups.inOrder(upTo: limit)
        // Extra backups are all that a timeline has if its others were lost.
        let backed = Set(all.filter { $0.isExtra != true && $0.cause != .safety }.map(\.timeline))
        func isExtra(_ backup: Backup) -> Bool {
            backup.isExtra == true && backed.contains(backup.timeline)
        }
        let ordered = all.filter { !isExtra($0) }
        var contents = BackupSeries.Contents()
        contents.backups = ordered
        let present = (contents.backup("latest") ?? ordered.last)?.timelineName
        let isRestoreRecent = restoreTime.map { now.since($0) < recoveryWindow } ?? false
        var verdicts: [Verdict] = []
        for timelineName in ordered.map(\.timelineName).uniqued {
            let own = ordered.filter { $0.timelineName == timelineName }
            let mayExpire = expiresTimelines && timelineName != present
            let counted = mayExpire ? ordered : own
            var reasons = reasons(to: own, among: counted, policy, at: now)
            if isContinuous {
                for backup in Self.needed(of: counted, toCover: recoveryWindow, at: now) {
                    reasons[backup.name] = "needed to restore any time of the last day"
                }
            }
            // The restore may have gone to the wrong point in time.
            if isRestoreRecent, timelineName != present {
                for backup in own { reasons[backup.name] = "taken before a recent restore" }
            }
            for backup in own where backup.name == restored {
                reasons[backup.name] = "used by the last restore"
            }
            reasons.merge(needed) { known, _ in known }
            var spared = Set(own.suffix(timelineName == present ? least : 1).map(\.name))
            // The last backup may be a safety backup, but the delta log continues from the last
            // regular one.
            if let full = own.last(where: { $0.cause != .safety }) { spared.insert(full.name) }
            if mayExpire, own.allSatisfy({ reasons[$0.name] == nil }),
                !ordered.suffix(least).contains(where: { $0.timelineName == timelineName })
            {
                spared = []
            }
            let first = verdicts.count
            var left = max(1, own.count / 4)
            for backup in own {
                if let reason = reasons[backup.name] {
                    verdicts.append(Verdict(backup: backup, isKept: true, reason: reason))
                } else if spared.contains(backup.name) {
                    let reason = "among the newest backups"
                    verdicts.append(Verdict(backup: backup, isKept: true, reason: reason))
                } else if left == 0 {
                    let reason = "the limit of deletions per run is reached"
                    verdicts.append(
                        Verdict(backup: backup, isKept: true, reason: reason, isExpired: true)
                    )
                } else {
                    left -= 1
                    let reason = "expired under spec.backup.retention"
                    verdicts.append(
                        Verdict(backup: backup, isKept: false, reason: reason, isExpired: true)
                    )
                }
            }
            let extras = all.filter { isExtra($0) && $0.timeline == own[0].timeline }
            if extras.isEmpty { continue }
            let kept = verdicts[first...].filter(\.isKept).map(\.backup)
            let isUndoable = isRestoreRecent && timelineName != present
            let window = LogWindow(isUndoable ? .zero : logWindow, of: own[0].uid, at: now)
            let start = window.cuts(among: kept)[timelineName] ?? kept.map(\.revision).min()
            verdicts += extras.map { backup in
                let use = backup.name == restored ? "used by the last restore" : needed[backup.name]
                return verdict(onExtra: backup, neededAs: use, logStart: start)
            }
        }
        return verdicts
    }

    /// - Parameter logStart: The revision at which its timeline's log begins; nil if none stays.
    private static func verdict(onExtra backup: Backup, neededAs use: String?, logStart: Int64?)
        -> Verdict
    {
        let isLogged = backup.revision >= logStart ?? .max
        if let reason = use ?? (isLogged ? "shortens the replay of the delta log" : nil) {
            return Verdict(backup: backup, isKept: true, reason: reason)
        }
        let reason = "expired with the delta log"
        return Verdict(backup: backup, isKept: false, reason: reason, isExpired: true)
    }

    /// The backups of a period and the last one before it, which covers its start.
    static func needed(
        of backups: [Backup],
        toCover period: Duration,
        at now: Timestamp
    ) -> ArraySlice<Backup> {
        let start = now.advanced(by: .zero - period)
        let first = backups.lastIndex { $0.time <= start } ?? 0
        // A backup that was taken while the clock was behind must not cut the period short.
        let inside = backups.firstIndex { start < $0.time && $0.time <= now } ?? backups.count
        return backups[min(first, max(0, inside - 1))...]
    }

    /// Why the policy keeps backups, by their names.
    ///
    /// `keepLast` and `window` add to any policy. A stored spec has every default filled in, so a
    /// field counts as set only if it differs from its default. Exponential always honors
    /// `keepLast`, which covers `keepLast: 7` without a policy.
    ///
    /// - Parameter counted: The backups that `keepLast` and `window` choose from.
    private static func reasons(
        to backups: [Backup],
        among counted: [Backup],
        _ policy: ClusterSpec.Backup.Retention,
        at now: Timestamp
    ) -> [String: String] {
        let defaults = ClusterSpec.Backup.Retention()
        var reasons: [String: String] = [:]
        if policy.policy != .window || policy.keepLast != defaults.keepLast {
            for backup in counted.suffix(policy.keepLast) {
                reasons[backup.name] = "one of the last \(policy.keepLast) backups"
            }
        }
        if let window = policy.chosenWindow {
            for backup in needed(of: counted, toCover: window, at: now) {
                reasons[backup.name] = "needed to cover the last \(window.text)"
            }
        }
        if policy.policy == .exponential {
            let hour: Int64 = 3600
            let periods = [("hour", hour, 24), ("day", 24 * hour, 7), ("week", 168 * hour, 4)]
            for (name, length, count) in periods {
                let present = now.seconds / length
                var newest: [Int64: Backup] = [:]
                for backup in backups { newest[backup.time.seconds / length] = backup }
                for (period, backup) in newest where period > present - Int64(count) {
                    reasons[backup.name] = reasons[backup.name] ?? "last backup of its \(name)"
                }
            }
        }
        return reasons
    }
}

extension [String] {
    /// In order of first occurrence.
    fileprivate var uniqued: [String] {
        var seen: Set<String> = []
        return filter { seen.insert($0).inserted }
    }
}
