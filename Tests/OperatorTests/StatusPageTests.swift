import ClusterAPI
import ClusterModel
import StatusPage
import TestKit
import Testing

@Suite struct StatusPageTests {
    private let now = Timestamp(seconds: 1000)

    private func cluster(
        _ name: String = "orders",
        _ change: (inout ClusterStatus) -> Void = { _ in }
    ) -> EtcdCluster {
        var status = edited(ClusterStatus(phase: "Running")) {
            $0.leader = "\(name)-0"
            $0.revision = 7
            $0.dbSize = 4096
        }
        status.set(.available, .true, reason: "Serving", message: "serving", at: now)
        change(&status)
        var cluster = EtcdCluster(metadata: Metadata(name: name, namespace: "shop"))
        cluster.status = status
        return cluster
    }

    private func history(of clusters: [EtcdCluster]) -> StatusHistory {
        var history = StatusHistory()
        history.record(Overview(of: clusters, at: now))
        return history
    }

    private func html(_ history: StatusHistory, query: String = "") -> String {
        Page(history, query: query, at: now).html.source
    }

    private func event(_ message: String, reason: String = "Killed", count: Int = 1) -> Event {
        let name = ClusterName(namespace: "shop", name: "orders")
        return Event(
            time: now,
            cluster: name,
            type: .warning,
            reason: reason,
            message: message,
            count: count
        )
    }

    private func html(showing event: Event) -> String {
        var recorded = history(of: [cluster()])
        recorded.record(event)
        return html(recorded)
    }

    private func occurrences(of part: String, in text: String) -> Int {
        text.ranges(of: part).count
    }

    @Test
    func `the status page omits the quota and outage warning for an unreachable external etcd`() {
        var external = cluster { status in
            status.replicas = 1
            status.set(.quorumHealthy, .false, reason: "NoQuorum", message: "silent", at: now)
            status.set(.available, .false, reason: "NotServing", message: "down", at: now)
        }
        external.spec.external = ClusterSpec.External()
        let page = html(history(of: [external]))
        #expect(page.contains("The operator cannot read the etcd") && page.contains("0 of 1"))
        #expect(!page.contains("Clients cannot write") && !page.contains(" quota<"))
    }

    @Test func `the status page quotes a rejected file for the shell`() {
        var overview = Overview(of: [cluster()], at: now)
        overview.rejectedFiles = ["/specs/a b;c.yaml"]
        var recorded = StatusHistory()
        recorded.record(overview)
        let page = html(recorded)
        #expect(page.contains("<code>etcd-operator validate &#39;/specs/a b;c.yaml&#39;</code>"))
    }

    @Test func `the status page shows the most urgent cluster unless the URL names another`() {
        let broken = cluster("zebra") { status in
            status.set(.available, .false, reason: "NoQuorum", message: "1 of 3", at: now)
        }
        let recorded = history(of: [cluster(), broken])
        let first = html(recorded)
        #expect(first.contains("<title>1 critical, 1 healthy"))
        #expect(first.contains("<h1>shop/zebra"))
        #expect(first.contains("Clients cannot write"))
        #expect(html(recorded, query: "cluster=shop%2Forders").contains("<h1>shop/orders"))
    }

    @Test func `the status page for an unknown cluster is not found, and does not echo the name`() {
        let page = Page(history(of: [cluster()]), query: "cluster=shop/missing", at: now)
        #expect(!page.isFound)
        #expect(!page.html.source.contains("missing"))
    }

    @Test func `the status page warns about an external etcd that has no backup`() {
        var external = cluster { status in
            status.backup = BackupStatus(store: "/backups")
            status.set(.backupHealthy, .unknown, reason: "NoBackup", message: "none yet", at: now)
        }
        external.spec.external = ClusterSpec.External()
        #expect(html(history(of: [external])).contains("<title>1 warning"))
    }

    @Test func `the status page shows a failed backup as one warning before it is overdue`() {
        let failing = cluster { status in
            status.backup = BackupStatus(store: "/backups")
            status.backup?.message = "no bucket"
            let message = "the last attempt failed: no bucket"
            status.set(.backupHealthy, .true, reason: "BackupTaken", message: message, at: now)
        }
        let text = html(history(of: [failing]))
        #expect(text.contains("<title>1 warning"))
        #expect(occurrences(of: "no bucket", in: text) == 1)
    }

    @Test func `the status page lists failing backups beside a cluster's other problem`() {
        let failing = cluster { status in
            status.set(.degraded, .true, reason: "SlowDisk", message: "slow", at: now)
            status.set(.backupHealthy, .false, reason: "BackupFailing", message: "none", at: now)
        }
        #expect(html(history(of: [failing])).contains("Degraded; backups are unhealthy"))
    }

    @Test func `the status page shows a stopped cluster as stopped, not as an outage`() {
        let stopped = cluster { status in
            status.phase = "Stopped"
            status.set(.available, .false, reason: "Stopped", message: "stopped", at: now)
        }
        #expect(html(history(of: [stopped])).contains("<title>1 stopped"))
    }

    @Test func `the status page shows the next step, what blocks it, and the restorable range`() {
        var backup = BackupStatus(store: "/backups")
        backup.recoverable = BackupStatus.Recoverable(
            from: BackupStatus.Recoverable.Point(revision: 3, time: Timestamp(seconds: 60)),
            to: BackupStatus.Recoverable.Point(revision: 6, time: Timestamp(seconds: 990))
        )
        let blocked = cluster { status in
            status.plan = PlanStatus(next: "add a learner", reason: "scaling", blockedBy: "NoSpace")
            status.backup = backup
        }
        let text = html(history(of: [blocked]))
        for part in ["add a learner", "NoSpace", "revision 3", "revision 6", "10s ago"] {
            #expect(text.contains(part), "\(part)")
        }
    }

    @Test func `the status page escapes markup and control characters in a message`() {
        let text = html(showing: event("<script>\"a\" & 'b'\u{202E}<\u{338}"))
        #expect(text.contains("&lt;script&gt;&quot;a&quot; &amp; &#39;b&#39;\\u202e&lt"))
        #expect(!text.contains("<script"))
        let scalars: [Unicode.Scalar] = Array(text.unicodeScalars)
        let hasRawBracket = zip(scalars, scalars.dropFirst()).contains { pair in
            pair.0 == "<" && pair.1.value == 0x338
        }
        #expect(!hasRawBracket)
    }

    @Test func `the status page redacts a member's last log line for every cause of exit`() {
        let line = "key hunter2"
        let causes: [ExitCause] = [
            .configuration(line), .binaryMissing(line), .portInUse(line), .dataLocked(line),
            .outOfMemory(line), .noSpace(line), .corruption(line), .diskFailure(line),
            .refused(line), .failed(code: 1, lastWords: line), .failed(code: -1, lastWords: line),
            .unseen(lastWords: line),
        ]
        for cause in causes {
            let text = html(showing: event("orders-1 \(cause)"))
            #expect(text.contains("orders-1 \(cause.summary): [withheld]"), "\(cause)")
            #expect(!text.contains("hunter2"), "\(cause)")
            #expect(cause.description.hasSuffix(Quotation(line).description))
        }
    }

    @Test(arguments: ["hunter2", "” hunter2", "\u{338}hunter2", "a: “b” hunter2"])
    func `the status page redacts quoted text in an event message`(quoted: String) {
        let text = html(showing: event("it said \(Quotation(quoted)) and left"))
        #expect(text.contains("it said [withheld] and left"))
        #expect(!text.contains("hunter2"))
    }

    @Test(arguments: ["it said “hunter2", "hunter2” and left"])
    func `the status page redacts quoted text whose opening or closing quote was cut off`(
        message: String
    ) {
        #expect(!html(showing: event(message)).contains("hunter2"))
    }

    @Test func `the status page omits events that were stored before the operator started`() {
        var recorded = StatusHistory(eventsSince: now)
        recorded.record(Overview(of: [cluster()], at: now))
        var stored = event("orders-1 exited with code 1: key hunter2")
        stored.time = Timestamp(seconds: now.seconds - 1)
        recorded.record(stored)
        recorded.record(event("a new event"))
        let text = html(recorded)
        #expect(text.contains("a new event"))
        #expect(!text.contains("hunter2"))
    }

    @Test func `the status page redacts a message that consists of a spec error`() {
        #expect(!html(showing: event("hunter2", reason: "SpecRejected")).contains("hunter2"))
    }

    @Test func `the status page lists a bounded number of events, and counts repetitions`() {
        var recorded = history(of: [cluster()])
        for number in 0..<100 { recorded.record(event("event \(number).")) }
        recorded.record(event("event 99.", count: 2))
        let text = html(recorded)
        #expect(occurrences(of: "<li ", in: text) == 30)
        #expect(occurrences(of: "event 99.", in: text) == 1)
        #expect(text.contains("Killed ×2"))
    }

    @Test func `the status page forgets a deleted cluster's events`() {
        var recorded = history(of: [cluster()])
        recorded.record(event("an old event"))
        recorded.record(Overview(of: [], at: now))
        recorded.record(Overview(of: [cluster()], at: now))
        #expect(!html(recorded).contains("an old event"))
    }

    @Test func `the status page's revision plot has a gap while no member serves`() {
        var recorded = StatusHistory()
        let revisions: [Int64?] = [1, 2, nil, 3, 4]
        for (index, revision) in revisions.enumerated() {
            let time = Timestamp(seconds: 980 + 5 * Int64(index))
            let sampled = cluster { status in status.revision = revision }
            recorded.record(Overview(of: [sampled], at: time))
        }
        let text = html(recorded)
        #expect(text.contains("d=\"M0,100 150,66h0\""))
        #expect(text.contains("d=\"M450,33 600,0h0\""))
    }

    @Test func `the status page's revision plot starts over after a restore`() {
        var recorded = StatusHistory()
        let revisions: [Int64] = [1, 2, 1_000_000_003, 1_000_000_004]
        for (index, revision) in revisions.enumerated() {
            let sampled = cluster { status in
                (status.revision, status.incarnation) = (revision, 1 + index / 2)
            }
            recorded.record(Overview(of: [sampled], at: Timestamp(seconds: 985 + 5 * Int64(index))))
        }
        #expect(html(recorded).contains("d=\"M0,100 600,0h0\""))
    }

    @Test func `an outdated status page does not report clusters as healthy`() {
        let later = Timestamp(seconds: 1100)
        let text = Page(history(of: [cluster()]), query: "", at: later).html.source
        #expect(text.contains("<title>State unknown"))
        #expect(text.contains("This page is out of date."))
    }

    @Test func `the status page shows a failed read until the next one succeeds`() {
        var recorded = history(of: [cluster()])
        recorded.recordFailure("permission denied")
        #expect(html(recorded).contains("permission denied"))
        recorded.record(Overview(of: [cluster()], at: now))
        #expect(!html(recorded).contains("permission denied"))
    }

    @Test func `the status page reloads itself unless refresh is off`() {
        let recorded = history(of: [cluster()])
        #expect(html(recorded).contains("http-equiv=\"refresh\""))
        #expect(!html(recorded, query: "refresh=off").contains("http-equiv"))
    }
}
