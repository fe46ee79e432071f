import BackupJobs
import Testing

struct CPUBudgetTests {
    /// How long a backup takes that needs this much CPU time, in steps of 5 ms.
    private func seconds(
        toUse cpuSeconds: Int,
        freeCores: Double = 0.5,
        writesPerSecond: (Int) -> Int64
    ) -> Int {
        var budget = CPUBudget()
        var (now, second, revision) = (Duration.zero, 0, Int64(1))
        for step in 1...cpuSeconds * 200 {
            now += .milliseconds(5)
            now += budget.pause(afterUsing: .milliseconds(5 * step), at: now)
            while now >= .seconds(second + 1) {
                revision += writesPerSecond(second)
                second += 1
                let free = Duration.seconds(second) * freeCores
                budget.observe(.init(revision: revision, unclaimed: free), at: .seconds(second))
            }
        }
        return second
    }

    @Test func `a backup of a quiet cluster runs at full speed`() {
        #expect(seconds(toUse: 60) { _ in 99 } == 60)
    }

    @Test func `a small backup of a busy cluster runs at full speed`() {
        #expect(seconds(toUse: 2) { _ in 5000 } == 2)
    }

    @Test func `a backup of a busy cluster uses only the spare CPU cores`() {
        #expect(seconds(toUse: 60, freeCores: 1.5) { _ in 5000 } == 60)
        #expect((121...122).contains(seconds(toUse: 62, freeCores: 1) { _ in 5000 }))
    }

    @Test func `a backup on a saturated machine gets a sixth of a core`() {
        #expect((361...362).contains(seconds(toUse: 62) { _ in 100 }))
    }

    @Test func `a backup is throttled only while the cluster is busy, whatever CPU it used before`()
    {
        let taken = seconds(toUse: 60) { (20..<60).contains($0) ? 5000 : 0 }
        #expect((92...94).contains(taken))
    }

    @Test func `idle time does not earn a backup a later CPU burst`() {
        var budget = CPUBudget()
        budget.observe(.init(revision: 1, unclaimed: .zero), at: .zero)
        budget.observe(.init(revision: 1000, unclaimed: .zero), at: .seconds(1))
        #expect(budget.pause(afterUsing: .seconds(2), at: .seconds(600)) == .zero)
        let pause = budget.pause(afterUsing: .seconds(3), at: .seconds(601))
        #expect((Duration.milliseconds(4999)...Duration.milliseconds(5001)).contains(pause))
    }
}
