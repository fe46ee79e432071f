import Backup
import ClusterAPI
import TestKit
import Testing

@Suite struct RetentionTests {
    private typealias Policy = ClusterSpec.Backup.Retention

    private func policy(_ kind: Policy.Policy, keepLast: Int = 7, days: Int = 30) -> Policy {
        var policy = Policy()
        policy.policy = kind
        policy.keepLast = keepLast
        policy.window = .seconds(days * 86_400)
        return policy
    }

    /// The ages of the backups that stay, in hours, after a backup every `hours` for `days`.
    private func ages(
        _ policy: Policy,
        every hours: Int,
        for days: Int,
        isContinuous: Bool = false
    ) -> [Int] {
        var kept: [Backup] = []
        var now = noon
        for number in 0..<(days * 24 / hours) {
            now = noon.advanced(by: .seconds(3600 * hours * number))
            kept.append(backup("full-\(100_000 + number)", at: now))
            kept = Retention.verdicts(on: kept, policy, at: now, isContinuous: isContinuous)
                .filter(\.isKept).map(\.backup)
        }
        return kept.map { Int(now.since($0.time).components.seconds) / 3600 }
    }

    @Test func `exponential retention keeps hourly, then daily, then weekly backups`() {
        // It is Thursday, 11:00. Weeks begin on Thursday, like the Unix epoch.
        let ages = ages(policy(.exponential), every: 1, for: 60)
        let nights = [36, 60, 84, 108, 132]
        #expect(ages == (Array(0..<24) + nights + [180, 348]).reversed())
    }

    @Test func `retention keeps either a number of backups or a time window`() {
        #expect(ages(policy(.keepLast, keepLast: 5), every: 1, for: 3) == [4, 3, 2, 1, 0])
        // The last backup before the window is needed to restore the window's start.
        #expect(ages(policy(.window, days: 1), every: 6, for: 9) == [24, 18, 12, 6, 0])
    }

    @Test func `extra backups displace no other, and expire with the delta log`() {
        var kept: [Backup] = []
        var now = noon
        for number in 0..<(5 * 24 * 2) {
            now = noon.advanced(by: .seconds(1800 * number))
            var new = backup("full-\(100_000 + number)", at: now)
            new.revision = Int64(number)
            if number % 2 == 1 { new.isExtra = true }
            let all = kept + [new]
            kept = Retention.verdicts(
                on: all,
                policy(.exponential),
                at: now,
                logWindow: .seconds(6 * 3600)
            )
            .filter(\.isKept).map(\.backup)
        }
        let extras = kept.filter { $0.isExtra == true }
        let regular = kept.filter { $0.isExtra != true }
        let hours = regular.map { Int(now.since($0.time).components.seconds) / 3600 }
        #expect(hours == ages(policy(.exponential), every: 1, for: 5))
        let cuts = LogWindow(.seconds(6 * 3600), of: "u1", at: now).cuts(among: kept.inOrder())
        #expect(cuts == ["u1-1": 226])
        #expect(extras.map(\.revision) == Array(stride(from: 227, through: 239, by: 2)))
    }

    @Test func `a timeline with only extra backups keeps them`() {
        var only = backup("full-1", at: noon.advanced(by: .seconds(-100 * 3600)))
        only.isExtra = true
        let verdicts = Retention.verdicts(
            on: [only],
            .init(),
            at: noon,
            logWindow: .seconds(6 * 3600)
        )
        #expect(verdicts.map(\.isKept) == [true])
    }

    /// Twelve backups within one hour, of which Exponential alone would keep only the last.
    private static let burst: [Backup] = (10..<22).map { number in
        backup("full-\(number)", at: noon.advanced(by: .seconds(number)))
    }

    /// How many backups are left once retention has nothing more to delete.
    private func countKept(of all: [Backup], _ judge: ([Backup]) -> [Retention.Verdict]) -> Int {
        var left = all
        for _ in all { left = judge(left).filter(\.isKept).map(\.backup) }
        return left.count
    }

    @Test(arguments: [7, 10])
    func `retention.keepLast alone keeps the newest backups on top of the default policy's`(
        keepLast: Int
    ) {
        var policy = Policy()
        policy.keepLast = keepLast
        let now = noon.advanced(by: .seconds(60))
        let count = countKept(of: Self.burst) { Retention.verdicts(on: $0, policy, at: now) }
        #expect(count == keepLast)
        #expect(ages(policy, every: 1, for: 60) == ages(Policy(), every: 1, for: 60))
    }

    @Test
    func `retention.window alone keeps all backups in the window on top of the default policy's`() {
        let byDefault = ages(Policy(), every: 1, for: 60)
        let expected = Set(byDefault).union(0...48)
        #expect(Set(ages(policy(.exponential, days: 2), every: 1, for: 60)) == expected)
    }

    @Test(arguments: ["window: 30d", "window: 2d", "policy: Exponential"])
    func `an omitted retention.policy is Window if window is set to 30d, and else Exponential`(
        field: String
    )
        throws
    {
        let words = field.split(separator: ": ").map { String($0) }
        func map(_ key: String, _ value: FieldTree) -> FieldTree {
            FieldTree(.map([FieldTree.Field(key, value)]))
        }
        let retention = map("retention", map(words[0], FieldTree(.string(words[1]))))
        let store = map("store", map("file", map("path", FieldTree(.string("/store")))))
        let backup = FieldTree(.map(retention.fields + store.fields))
        let fields = [
            FieldTree.Field("apiVersion", FieldTree(.string(EtcdCluster.apiVersion))),
            FieldTree.Field("kind", FieldTree(.string(EtcdCluster.kind))),
            FieldTree.Field("metadata", map("name", FieldTree(.string("orders")))),
            FieldTree.Field("spec", map("backup", backup)),
        ]
        let cluster = try #require(EtcdCluster.decode(FieldTree(.map(fields))).resource)
        let expected: Policy.Policy = field == "window: 30d" ? .window : .exponential
        #expect(cluster.spec.backup.retention.policy == expected)
    }

    @Test func `continuous backup keeps the last day restorable, even beyond keepLast`() {
        let few = policy(.keepLast, keepLast: 3)
        #expect(ages(few, every: 5, for: 5, isContinuous: true) == [25, 20, 15, 10, 5, 0])
        #expect(ages(few, every: 5, for: 5) == [10, 5, 0])
    }

    @Test func `backups from before a restore do not expire for a day after it`() {
        let restored = noon.advanced(by: .seconds(900 * 86_400))
        let all = Self.burst + [backup("full-30", at: restored, incarnation: 2)]
        let few = policy(.keepLast, keepLast: 3)
        func count(afterHours hours: Int) -> Int {
            let now = restored.advanced(by: .seconds(3600 * hours))
            return countKept(of: all) { left in
                Retention.verdicts(on: left, few, at: now, restoreTime: restored)
            }
        }
        #expect(count(afterHours: 23) == 13)
        #expect(count(afterHours: 25) == 4)
    }

    @Test func `retention deletes at most a quarter of the backups at a time`() {
        let all = (0..<40).map { number in
            backup("full-\(100 + number)", at: noon.advanced(by: .seconds(3600 * number)))
        }
        let later = noon.advanced(by: .seconds(1000 * 86_400))
        let verdicts = Retention.verdicts(on: all, policy(.exponential), at: later)
        #expect(verdicts.filter { !$0.isKept }.count == 10)
        #expect(verdicts.suffix(3).allSatisfy { $0.isKept })
    }

    @Test func `retention keeps the last backup from before a restore, however old it is`() {
        let old = (0..<9).map { backup("full-a\($0)", at: noon, incarnation: 1) }
        let new = (0..<9).map {
            backup("full-b\($0)", at: noon.advanced(by: .seconds(60 + $0)), incarnation: 2)
        }
        var all = old + new
        for _ in 0..<20 {
            let later = noon.advanced(by: .seconds(900 * 86_400))
            all = Retention.verdicts(on: all, policy(.window), at: later).filter(\.isKept)
                .map(\.backup)
        }
        #expect(all.map(\.name) == ["full-a8", "full-b6", "full-b7", "full-b8"])
    }

    @Test(arguments: [1, 24, 168])
    func `the default retention always reaches back 14 days`(hours: Int) {
        for days in 35..<42 {
            #expect(ages(Policy(), every: hours, for: days).max() ?? 0 >= 14 * 24)
        }
    }

    @Test
    func `retention deletes the last backup from before a restore only if allowed to expire it`() {
        func remaining(_ policy: Policy, afterDays days: Int, expires: Bool = true) -> Int {
            var all = (0..<9).map { backup("full-a\($0)", at: noon, incarnation: 1) }
            for day in 1...days {
                let now = noon.advanced(by: .seconds(day * 86_400))
                all.append(backup("full-b\(100 + day)", at: now, incarnation: 2))
                all = Retention.verdicts(on: all, policy, at: now, expiresTimelines: expires)
                    .filter(\.isKept).map(\.backup)
            }
            return all.count { $0.incarnation == 1 }
        }
        #expect(remaining(policy(.exponential), afterDays: 60, expires: false) == 7)
        #expect(remaining(policy(.exponential), afterDays: 20) == 1)
        #expect(remaining(policy(.exponential), afterDays: 30) == 0)
        #expect(remaining(policy(.keepLast), afterDays: 2) >= 5)
        #expect(remaining(policy(.keepLast), afterDays: 12) == 0)
        #expect(remaining(policy(.window), afterDays: 29) == 9)
        #expect(remaining(policy(.window), afterDays: 45) == 0)
    }

    @Test
    func `retention keeps the backup taken just before a restore, and the regular one before it`() {
        var saved = backup("full-a2", at: noon.advanced(by: .seconds(2)), incarnation: 1)
        saved.cause = .safety
        let new = backup("full-b1", at: noon.advanced(by: .seconds(60)), incarnation: 2)
        let old = (0..<2).map { backup("full-a\($0)", at: noon, incarnation: 1) }
        let later = noon.advanced(by: .seconds(900 * 86_400))
        let verdicts = Retention.verdicts(on: old + [saved, new], policy(.window), at: later)
        #expect(verdicts.filter(\.isKept).map(\.backup.name) == ["full-a1", "full-a2", "full-b1"])
    }

    /// Safety rule 30: cautious retention.
    @Test func `retention keeps the backup that the cluster was restored from`() {
        let all = (0..<9).map { backup("full-\($0)", at: noon.advanced(by: .seconds($0))) }
        let later = noon.advanced(by: .seconds(900 * 86_400))
        func kept(_ restored: String?) -> [String] {
            var left = all
            for _ in 0..<9 {
                left = Retention.verdicts(on: left, policy(.window), at: later, restored: restored)
                    .filter(\.isKept).map(\.backup)
            }
            return left.map(\.name)
        }
        #expect(kept(nil) == ["full-6", "full-7", "full-8"])
        #expect(kept("full-2") == ["full-2", "full-6", "full-7", "full-8"])
    }

    @Test func `retention deletes future-dated backups before correctly dated ones`() {
        func taken(_ name: String, after seconds: Int) -> Backup {
            backup(name, at: noon.advanced(by: .seconds(seconds)))
        }
        let ahead = (0..<5).map { taken("full-9\($0)", after: 86_400 + $0) }
        let since = (0..<3).map { taken("full-1\($0)", after: 60 * $0) }
        let verdicts = Retention.verdicts(
            on: ahead + since,
            policy(.keepLast, keepLast: 3),
            at: noon,
            upTo: noon.advanced(by: .seconds(600))
        )
        #expect(verdicts.suffix(3).map(\.backup) == since)
        #expect(verdicts.suffix(3).allSatisfy { $0.isKept })
        #expect(verdicts.filter { !$0.isKept }.map(\.backup) == Array(ahead.prefix(2)))
    }

    @Test(arguments: Seed.batch(50))
    func `retention keeps the newest backups under any policy and clock`(seed: Seed) {
        var generator = seed.generator()
        var time = noon
        let all = (0..<generator.within(1...60)).map { number in
            time = time.advanced(by: .seconds(generator.within(0...200_000)))
            return backup("full-\(1000 + number)", at: time)
        }
        let kind = generator.pick(Policy.Policy.allCases)
        let policy = policy(
            kind,
            keepLast: generator.within(3...50),
            days: generator.within(1...90)
        )
        let now = time.advanced(by: .seconds(generator.within(-500_000...50_000_000)))
        let verdicts = Retention.verdicts(on: all, policy, at: now)
        #expect(verdicts.map(\.backup) == all)
        #expect(verdicts.suffix(Retention.least).allSatisfy { $0.isKept })
        #expect(verdicts.count { !$0.isKept } <= max(1, all.count / 4))
        // Apply retention until it deletes nothing more.
        var left = all
        while true {
            let next = Retention.verdicts(on: left, policy, at: now).filter(\.isKept).map(\.backup)
            if next == left { break }
            left = next
        }
        #expect(left.last == all.last)
    }
}
