import Adapters
import ClusterAPI
import ClusterModel
import Controller
import Glibc
import MachineOperator
import ProcessesAndFiles
import Testing

/// State that the operator accumulates over successive observations.
@Suite struct MemoryTests {
    private func member(
        _ verdict: Probe.Verdict,
        running: Bool = true,
        applied: UInt64? = nil
    ) -> MemberObservation {
        var probe = Probe(verdict)
        probe.appliedIndex = applied
        return MemberObservation(
            name: "orders-0",
            directory: .intact,
            process: running ? .running(processID: 7, since: .zero) : .none,
            probe: probe
        )
    }

    /// An observation of a member with this verdict, filled in from its history.
    private func told(_ memory: MemberHistory, _ verdict: Probe.Verdict = .unknown)
        -> MemberObservation
    {
        var observed = member(verdict)
        memory.fill(&observed)
        return observed
    }

    @Test func `rule 16: a member's failure time starts at the first of consecutive failed probes`()
    {
        var memory = MemberHistory()
        for second in [1, 2, 3] { memory.update(member(.unreachable), at: .seconds(second)) }
        #expect(told(memory).failures == 3 && told(memory).failingSince == .seconds(1))
        memory.update(member(.serving), at: .seconds(4))
        #expect(told(memory).failures == 0 && told(memory).failingSince == nil)
        #expect(told(memory).servingSince == .seconds(4) && told(memory).unservedSince == nil)
        memory.update(member(.noLeader), at: .seconds(5))
        #expect(told(memory).failures == 1 && told(memory).failingSince == .seconds(5))
        #expect(told(memory).servingSince == nil && told(memory).unservedSince == .seconds(5))
    }

    @Test func `rule 16: a member's unresponsive time counts only while its port stays reachable`()
    {
        var memory = MemberHistory()
        func look(at second: Int, isWithinReach: Bool) -> Duration? {
            var seen = member(.unreachable)
            seen.probe.isWithinReach = isWithinReach
            memory.update(seen, at: .seconds(second))
            return told(memory).silentSince
        }
        #expect(look(at: 1, isWithinReach: false) == nil)
        #expect(look(at: 2, isWithinReach: true) == .seconds(2))
        #expect(look(at: 3, isWithinReach: true) == .seconds(2))
        #expect(look(at: 4, isWithinReach: false) == nil)
        #expect(look(at: 5, isWithinReach: true) == .seconds(5))
        memory.recordExit(exited(.signal(9), at: .seconds(6)))
        #expect(told(memory).silentSince == nil)
    }

    @Test func `rule 16: a member without a process accumulates no failed probes`() {
        var memory = MemberHistory()
        memory.update(member(.exited, running: false), at: .seconds(1))
        #expect(told(memory).failures == 0 && told(memory).failingSince == nil)
        #expect(told(memory).unservedSince == .seconds(1))
        // Probes that failed before the exit do not count against the next process.
        memory.update(member(.unreachable), at: .seconds(2))
        memory.recordExit(exited(.signal(9), at: .seconds(3)))
        memory.update(member(.unreachable), at: .seconds(4))
        #expect(told(memory).failures == 1 && told(memory).failingSince == .seconds(4))
        // It has not served since, restart or not.
        #expect(told(memory).unservedSince == .seconds(1))
    }

    private func exited(_ cause: ExitCause, at time: Duration) -> MemberExit {
        MemberExit(cause: cause, at: time, ranFor: .seconds(1), witnessed: true)
    }

    @Test func `rule 16: a member's failure and uptime timers reset after a pause in monitoring`() {
        var memory = MemberHistory()
        memory.update(member(.unreachable, applied: 5), at: .seconds(1))
        memory.update(member(.unreachable, applied: 5), at: .seconds(2))
        memory.resetTimers(at: .seconds(9000))
        let failing = told(memory)
        #expect(failing.failures == 0 && failing.failingSince == .seconds(9000))
        #expect(failing.unservedSince == .seconds(9000) && failing.stalledSince == .seconds(9000))
        var serving = MemberHistory()
        serving.update(member(.serving), at: .seconds(1))
        serving.resetTimers(at: .seconds(9000))
        #expect(told(serving).servingSince == .seconds(9000))
        #expect(told(serving).failingSince == nil && told(serving).unservedSince == nil)
    }

    @Test
    func `restarting an unresponsive member counts as a failed restart until it serves again`() {
        var memory = MemberHistory()
        memory.update(member(.serving), at: .seconds(1))
        memory.recordRestart()
        memory.recordExit(exited(.stopped, at: .seconds(2)))
        #expect(told(memory).failedRestarts == 1)
        // Repeated stop requests before the exit count as one restart.
        for _ in 0..<3 { memory.recordRestart() }
        #expect(told(memory).failedRestarts == 1)
        memory.recordExit(exited(.stopped, at: .seconds(3)))
        #expect(told(memory).failedRestarts == 2)
        memory.update(member(.serving), at: .seconds(3))
        #expect(!told(memory).hasFailedRestart)
        // An unrequested exit is not a restart, and neither is a stop for another reason.
        memory.recordExit(exited(.signal(9), at: .seconds(4)))
        #expect(!told(memory).hasFailedRestart)
        memory.recordExit(exited(.stopped, at: .seconds(5)))
        #expect(!told(memory).hasFailedRestart)
    }

    @Test func `the time when a member was stopped is remembered until it serves requests again`() {
        var memory = MemberHistory()
        memory.recordExit(exited(.stopped, at: .seconds(2)))
        memory.recordExit(exited(.noSpace(""), at: .seconds(3)))
        #expect(told(memory).stoppedAt == .seconds(2))
        memory.update(member(.serving), at: .seconds(4))
        #expect(told(memory).stoppedAt == nil)
    }

    @Test
    func `a member's restart backoff starts over for a new configuration, not one that crashed`() {
        var memory = MemberHistory()
        func streak(afterStartWith flag: String) -> Int {
            memory.recordLaunch(MemberLaunchConfig(program: "etcd", sha256: "", arguments: [flag]))
            memory.recordExit(exited(.signal(9), at: .seconds(1)))
            return told(memory).exits.streak
        }
        #expect(["--a", "--a", "--a"].map(streak) == [1, 2, 3])
        #expect(["--b", "--a", "--b", "--a"].map(streak) == [2, 3, 4, 5])
        memory.update(member(.serving), at: .seconds(2))
        #expect(["--b", "--a"].map(streak) == [2, 2])
    }

    @Test func `time before a member's first start does not count as stalled`() {
        var memory = MemberHistory()
        for second in [1, 50] {
            memory.update(member(.exited, running: false), at: .seconds(second))
        }
        memory.update(member(.unreachable), at: .seconds(60))
        memory.update(member(.unreachable), at: .seconds(70))
        #expect(told(memory).stalledSince == .seconds(50))
        // The time between two starts does count.
        memory.recordExit(exited(.signal(9), at: .seconds(71)))
        memory.update(member(.exited, running: false), at: .seconds(80))
        #expect(told(memory).stalledSince == .seconds(50))
    }

    @Test func `a learner that is receiving a snapshot counts as making progress`() {
        var memory = MemberHistory()
        var joining = member(.unreachable)
        for (second, bytes) in [(1, 0), (50, 7), (90, 7)] as [(Int, Int64)] {
            joining.received = bytes
            memory.update(joining, at: .seconds(second))
        }
        #expect(told(memory).stalledSince == .seconds(50))
    }

    @Test func `a snapshot is progress even if the last one left more data, up to ten in a row`() {
        var memory = MemberHistory()
        func observe(_ bytes: Int64?, at second: Int) -> MemberObservation {
            var receiving = member(.unreachable)
            (receiving.received, receiving.incoming) = (1000, bytes)
            memory.update(receiving, at: .seconds(second))
            return told(memory)
        }
        memory.update(member(.serving), at: .zero)
        #expect(observe(nil, at: 1).receivingAt == nil)
        #expect(observe(5, at: 2).receivingAt == .seconds(2))
        #expect(observe(9, at: 3).stalledSince == .seconds(3))
        let idle = observe(9, at: 4)
        #expect(idle.receivingAt == .seconds(3) && idle.snapshots == 1)
        for number in 2...11 {
            _ = observe(nil, at: 10 * number)
            #expect(observe(5, at: 10 * number + 1).snapshots == number)
        }
        #expect(observe(9, at: 200).receivingAt == .seconds(110))
        _ = observe(nil, at: 201)
        memory.update(member(.serving), at: .seconds(202))
        #expect(told(memory).snapshots == 0 && told(memory).receivingAt == nil)
    }

    @Test func `a starting member counts as loading its data only while its I/O byte count grows`()
    {
        var memory = MemberHistory()
        func observe(_ mebibytes: Int64, at second: Int) -> Duration? {
            var starting = member(.unreachable)
            starting.processedBytes = mebibytes << 20
            memory.update(starting, at: .seconds(second))
            return told(memory).loadingAt
        }
        #expect(observe(100, at: 1) == nil)
        #expect(observe(110, at: 2) == nil)
        #expect(observe(120, at: 3) == .seconds(3))
        #expect(observe(130, at: 4) == .seconds(3))
        memory.update(member(.serving), at: .seconds(5))
        #expect(observe(500, at: 6) == nil)
        #expect(observe(900, at: 7) == nil)
        memory.recordExit(exited(.signal(9), at: .seconds(8)))
        #expect(observe(1, at: 9) == nil)
        #expect(observe(17, at: 10) == .seconds(10))
    }

    @Test func `the I/O byte count is available for a running process, but not for an unknown PID`()
        throws
    {
        let bytes = try #require(ProcFile.processedBytes(by: getpid()))
        #expect(bytes > 1 << 20)
        #expect(ProcFile.processedBytes(by: .max) == nil)
    }

    @Test func `a pause in monitoring does not reset the time when a member began serving`() {
        var memory = MemberHistory()
        memory.update(member(.serving), at: .seconds(1))
        memory.resetTimers(at: .seconds(500))
        memory.update(member(.serving), at: .seconds(500))
        #expect(told(memory).servingSince == .seconds(500))
        #expect(told(memory).firstServingAt == .seconds(1))
        memory.update(member(.unreachable), at: .seconds(501))
        #expect(told(memory).firstServingAt == nil)
    }

    @Test func `only a higher applied index counts as a member's progress`() {
        var memory = MemberHistory()
        memory.update(member(.noLeader, applied: 5), at: .seconds(1))
        memory.update(member(.unreachable), at: .seconds(2))
        memory.update(member(.noLeader, applied: 5), at: .seconds(3))
        #expect(told(memory).stalledSince == .seconds(1))
        memory.update(member(.noLeader, applied: 6), at: .seconds(4))
        #expect(told(memory).stalledSince == .seconds(4))
    }

    // MARK: Clusters

    private let record = Sample.record(.serving)

    private func cluster(at seconds: Int, wall: Int64? = nil) -> Observation {
        let now = Instant(
            monotonic: .seconds(seconds),
            wall: Timestamp(seconds: wall ?? Int64(seconds))
        )
        var seen = Observation(name: Sample.name, spec: ClusterSpec(), now: now)
        seen.record = .read(record)
        seen.members = record.members.map { member in
            var observed = self.member(.serving)
            observed.name = member.name
            return observed
        }
        return seen
    }

    private func told(_ memory: ClusterHistory, _ seen: Observation) -> Observation {
        var seen = seen
        memory.fill(&seen)
        return seen
    }

    @Test
    func `rule 16: quorum loss and unmanaged member timers reset after a pause in monitoring`() {
        var memory = ClusterHistory(clocks: .machine)
        var seen = cluster(at: 10)
        for index in 0..<2 {
            seen.members[index].process = .none
            seen.members[index].directory = .gone
        }
        seen.memberList = MemberList(
            clusterID: record.clusterID,
            entries: [.init(id: "f9", name: "", isLearner: true)]
        )
        let away1 = memory.detectGap(until: .seconds(10))
        #expect(!away1)
        memory.update(seen, record)
        let away2 = memory.detectGap(until: .seconds(130))
        #expect(!away2)
        #expect(told(memory, seen).quorumLostSince == .seconds(10))
        #expect(told(memory, seen).unmanagedSince == ["f9": .seconds(10)])
        let away3 = memory.detectGap(until: .seconds(251))
        #expect(away3)
        #expect(told(memory, seen).quorumLostSince == .seconds(251))
        #expect(told(memory, seen).unmanagedSince == ["f9": .seconds(251)])
        let away4 = memory.detectGap(until: .seconds(252))
        #expect(!away4)
    }

    @Test func `rule 5: the quorum loss timer restarts when a lost data directory reappears`() {
        var memory = ClusterHistory(clocks: .machine)
        func look(at second: Int, lost: Range<Int>) -> Duration? {
            var seen = cluster(at: second)
            for index in lost {
                seen.members[index].process = .none
                seen.members[index].probe = Probe(.exited)
                seen.members[index].directory = .gone
            }
            memory.update(seen, record)
            return told(memory, seen).quorumLostSince
        }
        #expect(look(at: 10, lost: 0..<3) == .seconds(10))
        #expect(look(at: 20, lost: 0..<3) == .seconds(10))
        #expect(look(at: 30, lost: 0..<2) == .seconds(30))
        #expect(look(at: 40, lost: 0..<2) == .seconds(30))
        // Losing one more directory does not restart the timer.
        #expect(look(at: 50, lost: 0..<3) == .seconds(30))
        #expect(look(at: 60, lost: 0..<1) == nil)
    }

    @Test func `rule 16: starting a stopped cluster again counts as a pause in monitoring`() {
        var memory = ClusterHistory(clocks: .machine)
        let times: [(Int, isUp: Bool, isAnew: Bool)] = [
            (10, true, false), (11, false, false), (12, false, false), (13, true, true),
            (14, true, false),
        ]
        for (second, isUp, isAnew) in times {
            let isAway = memory.detectGap(until: .seconds(second), isUp: isUp)
            #expect(isAway == isAnew, "at \(second)")
        }
        var member = MemberHistory()
        member.recordRestart()
        member.recordExit(exited(.stopped, at: .seconds(2)))
        member.resetTimers(at: .seconds(3))
        #expect(!told(member).hasFailedRestart)
    }

    @Test func `a wall clock jump is distinguished from the normal passage of time`() {
        var memory = ClusterHistory(clocks: .machine)
        var steps: [Duration?] = []
        for (monotonic, wall) in [(10, 1000), (20, 1010), (30, 4620), (40, 4630), (50, 1040)] {
            let now = Instant(
                monotonic: .seconds(monotonic),
                wall: Timestamp(seconds: Int64(wall))
            )
            steps.append(memory.clockJump(at: now))
        }
        #expect(steps == [nil, nil, .seconds(3600), nil, .seconds(-3600)])
    }

    /// At 4:30 each day.
    private func scheduled(at wall: Int64, grown: Set<Int> = [0, 1, 2]) -> Observation {
        var seen = cluster(at: 10, wall: wall)
        seen.spec.maintenance.defragment.schedule = try? Schedule(parsing: "30 4 * * *")
        for index in grown {
            seen.members[index].probe.dbSize = 1 << 30
            seen.members[index].probe.dbSizeInUse = 1
        }
        return seen
    }

    /// Evaluates the schedule over successive reconciles.
    private final class Watch {
        private var memory = ClusterHistory(clocks: .machine)

        func due(_ seen: Observation) -> Set<String> {
            var seen = seen
            memory.update(seen, Sample.record(.serving))
            memory.fill(&seen)
            return seen.defragmentDue
        }

        func defragment(_ names: String...) {
            for name in names { memory.record(.defragmented(name), at: .seconds(10)) }
        }
    }

    @Test(arguments: [
        (1000, 900, false), (10_000, 9000, false), (300, 150, false), (500, 200, true),
    ])
    func `defragmentation is worthwhile only if it frees enough bytes and enough of the file`(
        size: Int64,
        used: Int64,
        isWorthwhile: Bool
    ) {
        var probe = Probe(.serving)
        (probe.dbSize, probe.dbSizeInUse) = (size << 20, used << 20)
        #expect(ClusterSpec.Defragment().isWorthwhile(for: probe) == isWorthwhile)
    }

    @Test func `a scheduled defragmentation is due once per member at each scheduled time`() {
        let time: Int64 = 4 * 3600 + 30 * 60
        let all: Set = ["orders-0", "orders-1", "orders-2"]
        let watch = Watch()
        #expect(watch.due(scheduled(at: time - 5)).isEmpty)
        #expect(watch.due(scheduled(at: time + 5)) == all)
        watch.defragment("orders-1")
        #expect(watch.due(scheduled(at: time + 9)) == ["orders-0", "orders-2"])
        // A member that has shrunk by itself is no longer due; one that grows is not due yet.
        #expect(watch.due(scheduled(at: time + 20, grown: [1, 2])) == ["orders-2"])
        #expect(watch.due(scheduled(at: time + 30)) == ["orders-2"])
        watch.defragment("orders-2")
        // Setting the clock back does not repeat a scheduled time.
        #expect(watch.due(scheduled(at: time - 60)).isEmpty)
        #expect(watch.due(scheduled(at: time + 60)).isEmpty)
        #expect(watch.due(scheduled(at: time + 86_400)) == all)
        // Times that were skipped while the clock ran far ahead become due after it is corrected.
        #expect(watch.due(scheduled(at: 400 * 86_400)) == all)
        watch.defragment("orders-0", "orders-1", "orders-2")
        #expect(watch.due(scheduled(at: time + 2 * 86_400 - 5)).isEmpty)
        #expect(watch.due(scheduled(at: time + 2 * 86_400)) == all)
    }

    @Test
    func `the last two comparisons of members' KV hashes are kept until a learner is promoted`() {
        var memory = ClusterHistory(clocks: .machine)
        let seen = cluster(at: 10)
        memory.update(seen, record)
        #expect(told(memory, seen).comparedAt == .seconds(10))
        let all = (1...3).map { HashComparison(at: .seconds(20), revision: $0, answers: [:]) }
        for comparison in all { memory.record(.compared(comparison), at: .seconds(20)) }
        #expect(told(memory, seen).comparisons == [all[1], all[2]])
        #expect(told(memory, seen).comparedAt == .seconds(20))
        memory.record(.admitted, at: .seconds(30))
        #expect(told(memory, seen).comparisons.isEmpty)
        #expect(told(memory, seen).comparedAt < .zero)
    }

    @Test func `rule 19: an alarm that is raised again after being disarmed counts as new`() {
        var memory = ClusterHistory(clocks: .machine)
        func look(at second: Int) -> Duration {
            var seen = cluster(at: second)
            seen.alarms = [Alarm(.corrupt, memberID: "0")]
            memory.update(seen, record)
            return told(memory, seen).alarmedAt
        }
        #expect(look(at: 10) == .seconds(10))
        #expect(look(at: 12) == .seconds(10))
        memory.forgetAlarms()
        #expect(look(at: 14) == .seconds(14))
    }

    @Test func `NOSPACE repair progress resets when the alarm clears, not when probes fail`() {
        var memory = ClusterHistory(clocks: .machine)
        var seen = cluster(at: 10)
        seen.alarms = [Alarm(.noSpace, memberID: "1")]
        memory.update(seen, record)
        memory.record(.compacted, at: .seconds(11))
        memory.record(.defragmented("orders-1"), at: .seconds(12))
        var silent = seen
        silent.alarms = []
        for index in 0..<3 { silent.members[index].probe = Probe(.unreachable) }
        memory.update(silent, record)
        #expect(told(memory, seen).quotaRemediation.compaction?.at == .seconds(11))
        #expect(told(memory, seen).quotaRemediation.defragmented == ["orders-1"])
        seen.alarms = []
        memory.update(seen, record)
        #expect(told(memory, seen).quotaRemediation == QuotaRemediation())
        memory.record(.compacted, at: .seconds(13))
        memory.record(.disarmed, at: .seconds(14))
        #expect(told(memory, seen).quotaRemediation == QuotaRemediation())
    }
}
