import ClusterAPI
import OperatorMetrics
import TestKit
import Testing

/// The metrics that Prometheus scrapes.
@Suite struct MetricsTests {
    private static func cluster() -> EtcdCluster {
        var cluster = EtcdCluster(metadata: Metadata(name: "orders", namespace: "shop"))
        var status = edited(ClusterStatus()) {
            $0.updated = Timestamp(seconds: 90)
            $0.leader = "orders-0"
        }
        status.set(.ready, .true, reason: "", message: "", at: Timestamp(seconds: 1))
        status.members = [
            MemberStatus(
                name: "orders-0",
                id: nil,
                since: Timestamp(seconds: 1),
                slot: 0,
                clientURL: "",
                peerURL: ""
            )
        ]
        var backup = BackupStatus(store: "/backups")
        backup.time = Timestamp(seconds: 40)
        let saved = Timestamp(seconds: 88)
        backup.log = BackupStatus.Log(first: 5, revision: 9, time: saved, message: nil)
        backup.recoverable = BackupStatus.Recoverable(
            from: .init(revision: 5, time: Timestamp(seconds: 40)),
            to: .init(revision: 9, time: saved)
        )
        backup.drill = BackupStatus.Drill(time: saved, message: "", seconds: 3)
        backup.secondary = BackupStatus.Secondary(store: "/offsite")
        backup.secondary?.time = Timestamp(seconds: 30)
        backup.secondary?.behindSince = Timestamp(seconds: 40)
        status.backup = backup
        cluster.status = status
        return cluster
    }

    @Test func `an external etcd exports no metrics for desired members or restarts`() {
        var cluster = Self.cluster()
        cluster.spec.external = ClusterSpec.External()
        let text = ClusterMetrics.text(of: [cluster], at: Timestamp(seconds: 100), isManaged: true)
        #expect(text.contains("etcd_operator_external{namespace=\"shop\",cluster=\"orders\"} 1"))
        #expect(!text.contains("etcd_operator_desired_members{"))
        #expect(!text.contains("etcd_operator_member_restarts_total{"))
    }

    @Test func `cluster metrics carry the cluster's labels, and each family has one TYPE line`() {
        let text = ClusterMetrics.text(
            of: [Self.cluster()],
            at: Timestamp(seconds: 100),
            isManaged: true
        )
        let lines = text.split(separator: "\n")
        let owner = "namespace=\"shop\",cluster=\"orders\""
        for line in [
            "etcd_operator_up 1",
            "etcd_operator_desired_members{\(owner)} 3",
            "etcd_operator_has_leader{\(owner)} 1",
            "etcd_operator_condition{\(owner),type=\"Ready\",status=\"True\"} 1",
            "etcd_operator_member_healthy{\(owner),member=\"orders-0\"} 0",
            // Measured from the latest save, whether a full backup or the delta log.
            "etcd_operator_backup_lag_seconds{\(owner)} 12",
            "etcd_operator_backup_secondary_healthy{\(owner)} 0",
            "etcd_operator_backup_secondary_last_success_timestamp_seconds{\(owner)} 30",
            "etcd_operator_recoverable_from_revision{\(owner)} 5",
            "etcd_operator_recoverable_to_revision{\(owner)} 9",
            "etcd_operator_restore_drill_passed{\(owner)} 1",
            "# TYPE etcd_operator_member_restarts_total counter",
        ] {
            #expect(lines.contains { $0 == line }, "\(line)")
        }
        #expect(text.hasSuffix("\n"))
        let heads = lines.filter { $0.hasPrefix("# TYPE") }
        #expect(Set(heads).count == heads.count)
    }

    @Test func `metrics always export the phase, and a reason only while reconciling is blocked`() {
        func samples(_ plan: PlanStatus) -> [String] {
            var cluster = Self.cluster()
            cluster.status?.phase = "Refused"
            cluster.status?.plan = plan
            let now = Timestamp(seconds: 100)
            let text = ClusterMetrics.text(of: [cluster], at: now, isManaged: true)
            let lines: [String] = text.split(separator: "\n").map { String($0) }
            return lines.filter {
                $0.hasPrefix("etcd_operator_phase") || $0.hasPrefix("etcd_operator_blocked")
            }
        }
        let phase = #"etcd_operator_phase{namespace="shop",cluster="orders",phase="Refused"} 1"#
        let blocked =
            #"etcd_operator_blocked{namespace="shop",cluster="orders",reason="NoSpace"} 1"#
        #expect(samples(PlanStatus(reason: "", waitingFor: "a member")) == [phase])
        #expect(samples(PlanStatus(reason: "", blockedBy: "NoSpace")) == [phase, blocked])
    }

    @Test func `each rejected spec file has one metric sample, with its path escaped`() {
        let text = ClusterMetrics.text(
            of: [],
            rejectedFiles: ["/s/a\"b\\.yaml", "/s/a\"b\\.yaml"],
            at: Timestamp(seconds: 100),
            isManaged: true
        )
        let lines = text.split(separator: "\n").filter { $0.hasPrefix("etcd_operator_spec") }
        #expect(lines == [#"etcd_operator_spec_file_rejected{file="/s/a\"b\\.yaml"} 1"#])
    }

    @Test func `control characters in label values keep the exposition format valid`() {
        var cluster = Self.cluster()
        let member = MemberStatus(
            name: "a\"\n",
            id: nil,
            since: Timestamp(seconds: 1),
            slot: 0,
            clientURL: "",
            peerURL: ""
        )
        cluster.status?.members = [member]
        let text = ClusterMetrics.text(
            of: [cluster],
            rejectedFiles: ["b\r\n\u{1B}"],
            at: Timestamp(seconds: 100),
            isManaged: true
        )
        #expect(text.contains(#"{file="b\\r\n\\u001b"} 1"#))
        #expect(text.ranges(of: #",member="a\"\n"} 0"#).count == 2)
    }

    @Test func `a cluster without a status exports no metrics`() {
        let bare = EtcdCluster(metadata: Metadata(name: "new"))
        let text = ClusterMetrics.text(of: [bare], at: Timestamp(seconds: 100), isManaged: true)
        let lines = text.split(separator: "\n").filter { !$0.hasPrefix("#") }
        #expect(lines == ["etcd_operator_up 1"])
    }

    @Test(arguments: [
        ("127.0.0.1:9379", "127.0.0.1:9379"), (":9379", "0.0.0.0:9379"), ("[::1]:1", "[::1]:1"),
        ("localhost:65535", "localhost:65535"),
    ]) func `a metrics address is parsed as a host and a port`(text: String, meaning: String) {
        #expect(MetricsAddress(text)?.description == meaning)
    }

    @Test(arguments: ["", "9379", "localhost", "localhost:", "a:0", "a:65536", "::1", "::1:80"])
    func `a metrics address with a missing or invalid port is rejected`(text: String) {
        #expect(MetricsAddress(text) == nil)
    }
}
