import ClusterAPI
import ClusterModel
import Rules
import Testing

@Suite struct RestartTests {
    @Test func `a killed member with its data is started at once`() {
        let plan = plan(Orders.healthy().ended(1))
        #expect(plan.steps == [.start(member: "orders-1", as: .existing)])
        #expect(plan.reason == "orders-1 was killed by signal 9")
    }

    @Test func `each restart's reason names that member's exit cause, without its log line`() {
        let seen = Orders.healthy().ended(1, .portInUse("a long line")).ended(
            2,
            .noSpace("another")
        )
        let plan = plan(seen)
        #expect(
            plan.steps.map(plan.reason) == [
                "orders-1 could not listen on its address", "orders-2 ran out of disk space",
            ]
        )
    }

    @Test(arguments: [
        (
            #"{"level":"fatal","ts":"2026-11-22T12:00:01Z","msg":"a failed","error":"no \"x\""}"#,
            #"a failed: no "x""#
        ),
        ("2026-11-22 12:00:01.123456 C | etcdmain: bad", "C | etcdmain: bad"),
        ("2026-11-22T12:00:01+0000 error etcd-member: bad", "error etcd-member: bad"),
        ("3 of 4 went wrong", "3 of 4 went wrong"),
        ("plain words", "plain words"),
    ])
    func `an exit message omits the log timestamp, so that equal causes compare equal`(
        line: String,
        words: String
    ) {
        #expect(ExitCause(.code(1), log: line) == .failed(code: 1, lastWords: words))
    }

    @Test func `when all members were killed, one reconcile starts them all`() {
        let seen = Orders.cluster(Orders.record(.serving), running: false)
        #expect(plan(seen).steps == (0..<3).map { .start(member: "orders-\($0)", as: .existing) })
    }

    @Test(arguments: [DirectoryState.gone, .empty, .damaged("crc mismatch")])
    func `rule 5: a member that has lost its data is not started, and the status says why`(
        directory: DirectoryState
    ) {
        let seen = Orders.healthy().lost(1, directory)
        let plan = plan(seen)
        #expect(plan.steps.map(\.description) == ["mark orders-1 for removal"])
        let status = status(of: seen, plan: plan, failure: nil, previous: nil)
        #expect(status.condition(.degraded)?.status == .true)
        #expect(["DataLost", "DataDamaged"].contains(status.condition(.degraded)?.reason))
        #expect(status.condition(.available)?.status == .true)
    }

    @Test func `rule 5: an unreadable data directory does not count as lost`() {
        let seen = Orders.healthy().ended(1).with(1) { $0.directory = .unknown("EIO") }
        #expect(plan(seen).steps.isEmpty)
        #expect(plan(seen).notes.map(\.reason) == [.directoryUnknown])
    }

    @Test func `rule 5: an unreadable data directory is reported while its member still runs`() {
        let seen = Orders.healthy().with(1) { $0.directory = .unknown("EIO") }
        #expect(plan(seen).steps.isEmpty)
        #expect(plan(seen).notes.map(\.reason) == [.directoryUnknown])
    }

    @Test func `the restart backoff doubles from 200 ms up to 30 seconds`() {
        var history = ExitHistory()
        var waits: [Duration] = []
        for _ in 0..<11 {
            history.record(
                .init(cause: .failed(code: 1, lastWords: ""), at: .zero, witnessed: true),
                served: false,
                ranFor: .milliseconds(50)
            )
            waits.append(history.delay)
        }
        let milliseconds = [0, 200, 400, 800, 1600, 3200, 6400, 12_800, 25_600, 30_000, 30_000]
        #expect(waits == milliseconds.map { .milliseconds($0) })
        history.record(
            .init(cause: .signal(9), at: .zero, witnessed: true),
            served: true,
            ranFor: .seconds(2)
        )
        #expect(history.delay == .zero)
    }

    @Test func `a member whose port is busy is retried every second, without backoff`() {
        var history = ExitHistory()
        for _ in 0..<11 {
            history.record(
                .init(cause: .portInUse("process 99"), at: .zero, witnessed: true),
                served: false,
                ranFor: .zero
            )
        }
        #expect(history.delay == .seconds(1))
    }

    @Test func `the next reconcile is scheduled for the end of a member's restart backoff`() {
        let seen = Orders.healthy().ended(1).with(1) { member in
            for _ in 0..<3 {
                member.exits.record(
                    .init(cause: .signal(6), at: Orders.now.monotonic, witnessed: true),
                    served: false,
                    ranFor: .zero
                )
            }
        }
        let plan = plan(seen)
        #expect(plan.steps.isEmpty)
        #expect(plan.recheckAfter == .milliseconds(800))
        #expect(plan.waitingFor == "orders-1's restart backoff to expire")
    }

    @Test(arguments: [
        ("listen tcp 127.0.0.1:2379: bind: address already in use", "PortInUse"),
        ("write wal: no space left on device", "NoSpace"),
        ("walpb: crc mismatch", "DataCorrupt"),
        ("etcd-member: data directory is locked by another process", "DataLocked"),
        ("flag provided but not defined: -nonsense", "ConfigurationRefused"),
        ("mmap: cannot allocate memory", "OutOfMemory"),
        ("something else", "Failing"),
    ])
    func `rule 15: a member's exit is classified by its last log line`(line: String, reason: String)
    {
        let log = "2026-11-22 started\n\(line)\n"
        #expect(ExitCause(.code(1), log: log).reason.rawValue == reason)
        #expect(ExitCause(.signal(9), log: log) == .signal(9))
        #expect(ExitCause(.code(0), log: log) == .clean)
        // The line may be unrelated to an unobserved exit, so it is only reported.
        #expect(ExitCause(.unseen, log: log) == .unseen(lastWords: line))
    }

    @Test(arguments: [
        "panic: freepages: failed to get all reachable pages (page 7: invalid type: unknown<00>)",
        "panic: assertion failed: Page expected to be: 9, but self identifies as 0",
        "panic: invalid page type: 12: 5a",
        "panic: page 12 already freed",
    ])
    func `rule 15: a panic is classified by its message, however many stack traces follow`(
        panic: String
    ) {
        let stacks = (0..<40).map { "goroutine \($0) [running]:\nmain.main()\n\t/x.go:\($0)" }
        let log = "fatal error: fault\n\(panic)\n\n" + stacks.joined(separator: "\n\n")
        #expect(ExitCause(.code(2), log: log) == .corruption(panic))
        let bug = "panic: runtime error: index out of range\n" + stacks.joined(separator: "\n\n")
        let words = "panic: runtime error: index out of range"
        #expect(ExitCause(.code(2), log: bug) == .failed(code: 2, lastWords: words))
    }

    @Test func `a member's failed assertion is reported, but does not count as data corruption`() {
        let words = "Raft/RaftLog.swift:9: Fatal error: the queue is corrupt"
        let log = "\(words)\n\n*** Program crashed ***\n"
        #expect(ExitCause(.signal(4), log: log) == .failed(code: 132, lastWords: words))
        #expect(ExitCause(.signal(9), log: log) == .signal(9))
    }

    @Test(arguments: [
        "2026-11-22 10:15:00.000000 C | mvcc: cannot unmarshal event: proto: illegal wireType 7",
        #"{"level":"fatal","msg":"failed to unmarshal mvccpb.KeyValue","error":"unexpected EOF"}"#,
        #"{"level":"panic","msg":"failed to open database","error":"checksum error"}"#,
    ])
    func `rule 15: an exit over undecodable bbolt data is classified as corruption`(line: String) {
        #expect(ExitCause(.code(1), log: line).reason.rawValue == "DataCorrupt")
    }

    /// Logged by etcd 3.4.23 and 3.5.1 after their files were removed, truncated or overwritten.
    @Test(arguments: [
        "panic: recovering backend from snapshot error: failed to find database snapshot file "
            + "(snap: snapshot file doesn't exist)",
        #"{"level":"panic","msg":"failed to recover v3 backend from snapshot","error":"failed to "#
            + #"find database snapshot file (snap: snapshot file doesn't exist)"}"#,
        "panic: cannot open database at d/member/snap/db (file size too small)",
        #"{"level":"panic","msg":"failed to open database","error":"file size too small"}"#,
        "panic: cannot use none as id",
        "2026-11-22 10:15:00.000000 C | etcdserver: open wal error: wal: file not found",
        "2026-11-22 10:15:00.000000 C | etcdmain: wal: max entry size limit exceeded",
        "2026-11-22 10:15:00.000000 C | etcdmain: proto: illegal wireType 7",
        #"{"level":"fatal","msg":"discovery failed","error":"proto: illegal wireType 6"}"#,
    ])
    func `rule 15: an exit over missing or truncated files is classified as corruption`(
        line: String
    ) {
        let stack = line.contains("panic") ? String(repeating: "\nmain.main()", count: 40) : ""
        #expect(ExitCause(.code(2), log: line + stack).reason.rawValue == "DataCorrupt")
    }

    @Test(arguments: [
        "panic: cannot open database at d/member/snap/db (input/output error)",
        #"{"level":"fatal","msg":"failed to open WAL","error":"open d/wal: permission denied"}"#,
        #"{"level":"panic","msg":"failed to recover v3 backend from snapshot","error":"failed to "#
            + #"find database snapshot file (open d/member/snap: too many open files)"}"#,
        "fatal error: fault\n[signal SIGBUS: bus error code=0x2 addr=0x7f2244021000 pc=0x8fc635]",
    ])
    func `rule 5: an exit over temporarily unreadable files does not count as data loss`(
        line: String
    ) {
        #expect(!ExitCause(.code(2), log: line).saysDataIsLost)
    }

    @Test(arguments: [
        (64, "ConfigurationRefused"), (65, "DataCorrupt"), (66, "StartRefused"),
        (69, "PortInUse"), (74, "DiskFailure"), (75, "DataLocked"), (76, "NoSpace"),
        (77, "StartRefused"),
    ])
    func `rule 15: an embedded member's exit code takes precedence over its log`(
        code: Int32,
        reason: String
    ) {
        #expect(ExitCause(.code(code), log: "walpb: crc mismatch\n").reason.rawValue == reason)
    }

    /// Otherwise the two members wait forever (`simulate --world operators --seed 102`).
    @Test func `a removed member is restarted if the others cannot elect a leader without it`() {
        var seen = Orders.voters(2).ended(1, .stopped).with { record in
            record.update("orders-1") { member in
                let now = Orders.now.wall
                member.departure = MemberRemoval(.scaledDown, "", at: now, unlistedAt: now)
            }
        }
        seen.spec.replicas = 1
        #expect(plan(seen).steps != [.start(member: "orders-1", as: .existing)])
        seen.memberList = nil
        let clusterID = seen.known.clusterID
        for (seconds, steps) in [(1, []), (99, [Step.start(member: "orders-1", as: .existing)])] {
            let waiting = seen.hanging(0, for: .seconds(seconds)).with(0) { member in
                member.probe = Probe(.noLeader)
                member.probe.clusterID = clusterID
            }
            #expect(plan(waiting).steps == steps)
        }
    }

    @Test func `a key named "corrupted" in a member's log is not mistaken for data corruption`() {
        let key = #"request":"key:\"/jobs/corrupted/7\""#
        let routine = [
            #"{"level":"warn","msg":"apply request took too long","\#(key)"}"#,
            "2026-12-20 10:00:00.1 W | etcdserver: read-only range request \(key) took too long",
        ]
        let last = #"{"level":"fatal","msg":"failed to save Raft hard state","error":"EIO"}"#
        for line in routine {
            let cause = ExitCause(.code(1), log: "\(line)\n\(last)\n")
            #expect(!cause.saysDataIsLost, "\(cause)")
        }
    }
}
