import Member
import TestKit
import Testing

/// Automatic compaction. A tick is one minute, and revisions grow with time, so a revision
/// identifies the tick at which it was current.
@Suite struct AutoCompactionTests {
    /// The ticks at which a compaction was requested, and the tick of its target revision.
    private func run(
        _ policy: AutoCompaction.Policy,
        minutes: Int,
        leads: (Int) -> Bool = { _ in true },
        succeeds: (Int) -> Bool = { _ in true },
        revision: (Int) -> Int64 = { Int64($0) + 1 }
    ) -> [[Int]] {
        var compaction = AutoCompaction(policy, now: 0, tickMilliseconds: 60_000)
        var asked: [[Int]] = []
        for now in 1...minutes {
            let target = compaction.revisionToCompact(
                at: now,
                current: revision(now),
                isLeader: leads(now)
            )
            guard let target else { continue }
            asked.append([now, Int(target) - 1])
            compaction.finished(target, succeeded: succeeds(now), at: now)
        }
        return asked
    }

    private static let hour: Int64 = 3_600_000

    @Test func `a one-hour retention is sampled every six minutes and compacts hourly`() {
        // The first revision is that of the first tick.
        #expect(
            run(.periodic(milliseconds: Self.hour), minutes: 250)
                == [[60, 1], [120, 54], [180, 114], [240, 174]]
        )
    }

    @Test func `a one-day retention compacts nothing for a day, then compacts hourly`() {
        let asked = run(.periodic(milliseconds: 24 * Self.hour), minutes: 27 * 60)
        #expect(asked == [[1_440, 1], [1_500, 54], [1_560, 114], [1_620, 174]])
    }

    @Test func `a half-hour retention compacts every half hour`() {
        let asked = run(.periodic(milliseconds: Self.hour / 2), minutes: 100)
        #expect(asked == [[30, 1], [60, 27], [90, 57]])
    }

    @Test func `periodic compaction never removes history within the retention period`() {
        for minutes in [7, 10, 45, 59, 60, 61, 90, 600] {
            let policy = AutoCompaction.Policy.periodic(milliseconds: Int64(minutes) * 60_000)
            let asked = run(policy, minutes: 2_000)
            #expect(asked.count > 2)
            for pair in asked {
                #expect(pair[0] - pair[1] >= minutes - 1, "\(minutes): \(pair)")
                #expect(pair[0] - pair[1] <= minutes + minutes / 5 + 2, "\(minutes): \(pair)")
            }
        }
    }

    @Test func `a new leader compacts at once, using the revisions it sampled as a follower`() {
        let asked = run(.periodic(milliseconds: Self.hour), minutes: 150, leads: { $0 > 100 })
        #expect(asked == [[102, 36]])
    }

    @Test func `a failed automatic compaction is retried at the next check`() {
        let asked = run(
            .periodic(milliseconds: Self.hour),
            minutes: 130,
            succeeds: { $0 > 70 }
        )
        #expect(asked == [[60, 1], [66, 1], [72, 6]])
    }

    @Test func `automatic compaction is not repeated when nothing has changed`() {
        let asked = run(.periodic(milliseconds: Self.hour), minutes: 500, revision: { _ in 5 })
        #expect(asked.count == 1)
        let kept = run(.revision(2), minutes: 500, revision: { _ in 5 })
        #expect(kept == [[5, 2]])
    }

    @Test func `revision-based retention is checked every five minutes`() {
        let asked = run(.revision(10), minutes: 30)
        // At minute 5 there are too few revisions, and at minute 10 there is one too many.
        #expect(asked == [[10, 0], [15, 5], [20, 10], [25, 15], [30, 20]])
    }

    @Test
    func `periodic compaction is not early when clock ticks are coarser than revision sampling`() {
        var compaction = AutoCompaction(
            .periodic(milliseconds: 500),
            now: 0,
            tickMilliseconds: 100
        )
        var targets: [Int64] = []
        for now in 1...40 {
            let target = compaction.revisionToCompact(
                at: now,
                current: Int64(now),
                isLeader: true
            )
            guard let target else { continue }
            targets.append(Int64(now) - target)
            compaction.finished(target, succeeded: true, at: now)
        }
        #expect(targets.count == 8)
        #expect(targets.allSatisfy { (4...7).contains($0) }, "\(targets)")
    }
}
