import ClusterAPI
import ClusterModel
import Rules
import Testing

@Suite struct SuccessionTests {
    private func checked(_ change: (inout SuccessionObservation) -> Void) -> Observation {
        var seen = Orders.healthy()
        var succession = SuccessionObservation()
        change(&succession)
        seen.backups = BackupObservation(store: "/backups")
        seen.backups?.succession = succession
        return seen
    }

    @Test(arguments: [false, true])
    func `a cluster whose backup location another has taken over is Stalled, but keeps serving`(
        isReverted: Bool
    ) {
        let seen = checked { ($0.replacement, $0.isReverted) = ("it was replaced", isReverted) }
        let report = status(of: seen, plan: plan(seen), failure: nil, previous: nil)
        #expect(plan(seen).steps.isEmpty && report.condition(.available)?.status == .true)
        #expect(report.condition(.stalled)?.reason == "Superseded")
        #expect(report.condition(.stalled)?.message.contains("--take-over") == true)
        #expect(report.condition(.ready)?.status == (isReverted ? .true : .false))
        #expect(report.condition(.backupHealthy)?.status == .false)
    }

    @Test func `after the clock is set back, the backup store is checked once and not in a loop`() {
        var seen = checked { _ in }
        seen.backups?.tried = Orders.now.wall.advanced(by: .seconds(7200))
        #expect(plan(seen).jobs == [.checkStore])
        seen.backups?.looked = Orders.now.wall
        #expect(plan(seen).jobs.isEmpty)
    }

    @Test func `an operator whose state was reverted does not reuse a backup timeline's ID`() {
        let seen = checked { $0.lastIncarnation = 3 }
        var record = seen.known
        record.apply(plan(seen).facts)
        record.succeed(with: record.members, clusterID: "c2", token: "next")
        record.beginTimeline(startingAt: 1000, at: seen.now.wall)
        #expect(record.incarnation == 4 && record.origin?.skipped == [2, 3])
        #expect(record.origin?.parent?.timeline.incarnation == 1)
    }
}
