import ClusterAPI
import FoundationEssentials
import TestKit
import Testing

@Suite struct StatusTests {
    private let noon = Timestamp(seconds: 43_200)
    private let one = Timestamp(seconds: 46_800)

    @Test func `a condition's lastTransitionTime changes only when its status does`() {
        var status = ClusterStatus()
        status.set(.ready, .false, reason: "Starting", message: "a", at: noon)
        status.set(.ready, .false, reason: "Waiting", message: "b", at: one)
        #expect(status.condition(.ready)?.lastTransitionTime == noon)
        #expect(status.condition(.ready)?.reason == "Waiting")
        status.set(.ready, .true, reason: "Serving", message: "", at: one)
        #expect(status.condition(.ready)?.lastTransitionTime == one)
        #expect(status.conditions.count == 1)
        #expect(status.condition(.degraded) == nil)
    }

    @Test func `a cluster, its status and an event survive a JSON round trip`() throws {
        var cluster = EtcdCluster(metadata: Metadata(name: "orders", generation: 3, uid: "u-1"))
        var status = edited(ClusterStatus(phase: "Running")) {
            $0.observedGeneration = 3
            $0.updated = noon
        }
        status.set(.available, .true, reason: "Serving", message: "3 of 3 \"serve\"", at: noon)
        status.members = [
            edited(
                MemberStatus(
                    name: "orders-0",
                    id: "8e9e05c52164694d",
                    since: noon,
                    slot: 0,
                    clientURL: "http://127.0.0.1:2379",
                    peerURL: "http://127.0.0.1:2380"
                )
            ) {
                $0.role = .leader
                $0.health = .healthy
                $0.dbSize = 24_576
                $0.processID = 42
            }
        ]
        status.endpoints = ["http://127.0.0.1:2379"]
        status.plan = PlanStatus(next: "restart orders-1", reason: "it exited")
        cluster.status = status
        let json = try JSONEncoder().encode(cluster)
        #expect(try JSONDecoder().decode(EtcdCluster.self, from: json) == cluster)
        let fromTree = try JSONEncoder().encode(FieldTree(encoding: status))
        #expect(try JSONDecoder().decode(ClusterStatus.self, from: fromTree) == status)
        let event = Event(
            time: noon,
            cluster: cluster.name,
            type: .warning,
            reason: "MemberExited",
            message: "orders-1 exited",
            count: 2
        )
        let line = try JSONEncoder().encode(event)
        #expect(try JSONDecoder().decode(Event.self, from: line) == event)
    }

    @Test func `stored JSON with an out-of-range value is refused with the valid range`() throws {
        let text = """
            {"apiVersion":"etcd-operator.dev/v1alpha1","kind":"EtcdCluster",
             "metadata":{"name":"a"},"spec":{"replicas":99}}
            """
        let error = #expect(throws: DecodingError.self) {
            try JSONDecoder().decode(EtcdCluster.self, from: Data(text.utf8))
        }
        #expect(
            "\(try #require(error))".contains("spec.replicas: expected an integer from 0 to 9")
        )
    }

    @Test func `events that differ only in time and count are treated as repeats`() {
        let name = ClusterName(name: "a")
        let first = Event(time: noon, cluster: name, type: .normal, reason: "R", message: "m")
        let again = Event(
            time: one,
            cluster: name,
            type: .normal,
            reason: "R",
            message: "m",
            count: 5
        )
        let other = Event(time: one, cluster: name, type: .normal, reason: "R", message: "n")
        #expect(again.repeats(first))
        var third = again
        third.follow(again)
        #expect(third.count == 6 && third.firstTime == again.time)
        #expect(!other.repeats(first))
    }

    /// A status with every field set has exactly the fields of the schema.
    @Test func `the status and its schema have the same fields with the same types`() throws {
        var status = edited(ClusterStatus()) {
            $0.clusterID = "1"
            $0.leader = "a-0"
            $0.revision = 1
            $0.dbSize = 1
            $0.version = "3.5.33"
            $0.endpoints = ["e"]
            $0.plan = PlanStatus(next: "n", reason: "r", waitingFor: "w", blockedBy: "b")
        }
        status.plan?.restoreCaveat = "c"
        status.plan?.jobs = ["j"]
        status.plan?.objects = ["o"]
        status.set(.ready, .true, reason: "R", message: "m", at: noon)
        status.members = [
            edited(
                MemberStatus(
                    name: "a-0",
                    id: "1",
                    since: noon,
                    slot: 0,
                    clientURL: "c",
                    peerURL: "p"
                )
            ) {
                $0.role = .leader
                $0.health = .healthy
                $0.message = "m"
                ($0.version, $0.release) = ("3.5.33", MemberRelease("0.6.0"))
                $0.dbSize = 1
                $0.revision = 1
                $0.processID = 1
                $0.zone = "a"
                $0.metricsURL = "m"
            }
        ]
        var backup = BackupStatus(store: "/b")
        backup.timeline = "u1-1"
        (backup.last, backup.underWay, backup.message) = ("full-1", "storing", "m")
        backup.failures = 3
        (backup.time, backup.next) = (noon, noon)
        (backup.revision, backup.size) = (1, 1)
        backup.log = BackupStatus.Log(first: 1, revision: 1, time: noon, message: "m")
        backup.recoverable = BackupStatus.Recoverable(
            from: .init(revision: 1, time: noon),
            to: .init(revision: 1, time: noon)
        )
        backup.drill = BackupStatus.Drill(time: noon, message: "m", seconds: 1)
        var secondary = BackupStatus.Secondary(store: "/c")
        (secondary.last, secondary.message) = ("full-1", "m")
        (secondary.time, secondary.behindSince) = (noon, noon)
        backup.secondary = secondary
        status.backup = backup
        var restore = RestoreStatus(id: "r", phase: .done, message: "m", time: noon, revision: 1)
        (restore.authAsOf, restore.seconds, restore.revokedLeases) = (noon, 1, 2)
        status.restore = restore
        status.restores = [restore]
        status.warnings = ["w"]
        status.tls = TLSStatus(mode: .auto, expiresAt: noon, rotation: "r")
        status.tls?.restartClientsBy = noon
        status.tls?.clients = [
            OutdatedClient(
                name: "n",
                addresses: ["a"],
                reason: .oldCA,
                notAfter: noon,
                connected: true
            )
        ]
        status.auth = AuthStatus(enabled: true, managed: true)
        var standby = StandbyStatus(source: "prod/orders")
        (standby.backup, standby.revision, standby.lagSeconds) = ("full-1", 7, 3)
        (standby.time, standby.synced) = (Timestamp(seconds: 1), Timestamp(seconds: 2))
        (standby.timeline, standby.message) = ("u0-1", "a gap")
        status.standby = standby
        status.replacement = ReplacementStatus(request: "a1/1", refusal: "r")
        status.adoption = AdoptionStatus(statefulSet: "etcd", stage: .complete, nextSteps: ["n"])
        status.adoption?.onHold = true
        status.selector = "a=b"
        status.serviceURL = "http://a.b.svc:2379"
        (status.dbSizeText, status.backupText) = ("1.0 KiB", "BackupTaken")
        status.members[0].revisionTime = noon
        status.lastDataLoss = DataLossStatus(
            incarnation: 2,
            time: noon,
            source: "s",
            highest: (2, noon),
            recovered: (1, noon)
        )
        status.lastDataLoss?.revokedLeases = 2
        // The operator adds this field when it writes a status to Kubernetes.
        var seen: [FieldPath] = [FieldPath(["status", "engine"])]
        compare(FieldTree(encoding: status), at: FieldPath(["status"]), &seen)
        let known = EtcdCluster.schema.status.map(\.path)
        #expect(Set(seen) == Set(known))
        #expect(known.count == Set(known).count)
    }

    private func compare(_ tree: FieldTree, at path: FieldPath, _ seen: inout [FieldPath]) {
        seen.append(path)
        let kind = EtcdCluster.schema.statusField(path)?.kind
        switch (tree.value, kind) {
        case (.bool, .boolean), (.integer, .integer), (.string, .text): break
        case (.string(let text), .time): #expect(Timestamp(text) != nil, "\(path)")
        case (.string(let text), .choice(let words)): #expect(words.contains(text), "\(path)")
        case (.list(let items), .texts):
            for case .map in items.map(\.value) { Issue.record("\(path) is a list of groups") }
        case (.list(let items), .list(let key)):
            for item in items {
                #expect(item[key] != nil, "\(path)")
                for field in item.fields {
                    compare(field.value, at: path.appending(field.key), &seen)
                }
            }
        case (.map(let fields), .object):
            for field in fields { compare(field.value, at: path.appending(field.key), &seen) }
        default:
            Issue.record("\(path) is \(tree.kindDescription), and in the schema \(kind as Any)")
        }
    }
}
