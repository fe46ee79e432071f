import EtcdProto
import Keyspace
import Member
import NIOHTTP1
import Prometheus
import Raft

/// `/metrics`, with etcd's names, types, labels and buckets. Each part of the member keeps its own
/// counters; they are collected here, on the event loop.
final class MetricsEndpoint {
    private let loop: MemberLoop
    private let watches: WatchService
    private let router: MeasuredRouter
    private let process = ProcessMetrics()
    private var healthSuccesses = 0
    private var healthFailures = 0
    private let applies: ApplyTimings
    private let gates: FeatureGates
    let checks = HealthCheckMetrics()

    init(
        loop: MemberLoop,
        watches: WatchService,
        router: MeasuredRouter,
        applies: ApplyTimings,
        gates: FeatureGates
    ) {
        self.applies = applies
        self.gates = gates
        self.loop = loop
        self.watches = watches
        self.router = router
    }

    func noteHealth(_ answer: BufferedHTTPResponse) {
        if answer.status == .ok { healthSuccesses += 1 } else { healthFailures += 1 }
    }

    func answer() -> BufferedHTTPResponse {
        var out = Exposition()
        exportIdentity(to: &out)
        exportConsensus(to: &out)
        exportHealth(to: &out)
        exportStore(to: &out)
        exportOperations(to: &out)
        exportLeasesAndWatches(to: &out)
        checks.export(to: &out)
        applies.export(to: &out)
        loop.compactionTimings.export(to: &out)
        loop.backend.timings.export(to: &out)
        PeerMetrics.export(loop.transport.metrics, local: loop.member.memberID, to: &out)
        router.export(to: &out)
        process.export(to: &out)
        let headers: HTTPHeaders = ["Content-Type": Exposition.contentType]
        return BufferedHTTPResponse(.ok, headers, body: Array(out.text.utf8))
    }

    private func exportIdentity(to out: inout Exposition) {
        let member = loop.member
        out.begin("etcd_server_id", .gauge, "The member's ID, as a label; always 1.")
        out.add(1, [("server_id", member.memberID.description)])
        out.begin("etcd_server_version", .gauge, "The announced version, as a label; always 1.")
        out.add(1, [("server_version", member.configuration.serverVersion.description)])
        out.begin("etcd_server_feature_enabled", .gauge, "Whether a feature gate is enabled.")
        for gate in gates.effective {
            out.add(gate.isOn ? 1 : 0, [("name", gate.name), ("stage", gate.stage)])
        }
        out.begin("etcd_network_known_peers", .gauge, "The cluster's members, as labels; always 1.")
        for peer in member.membership.members {
            out.add(1, [("Local", member.memberID.description), ("Remote", peer.id.description)])
        }
        guard let version = member.membership.clusterVersion else { return }
        out.begin("etcd_cluster_version", .gauge, "The cluster version, as a label; always 1.")
        out.add(1, [("cluster_version", "\(version.major).\(version.minor)")])
    }

    private func exportConsensus(to out: inout Exposition) {
        let member = loop.member
        let counters = member.counters
        out.flag("etcd_server_has_leader", member.hasLeader, "Whether the member has a leader.")
        out.flag("etcd_server_is_leader", member.isLeader, "Whether the member is the leader.")
        out.flag("etcd_server_is_learner", member.isLearner, "Whether the member is a learner.")
        out.counter("etcd_server_leader_changes_seen_total", counters.leaderChanges, "New leaders.")
        out.counter("etcd_server_learner_promote_successes", counters.promotions, "Promotions.")
        out.gauge(
            "etcd_server_proposals_committed_total",
            member.committedIndex.rawValue,
            "The commit index."
        )
        out.gauge(
            "etcd_server_proposals_applied_total",
            member.appliedIndex.rawValue,
            "The applied index."
        )
        out.gauge(
            "etcd_server_proposals_pending",
            member.pendingProposals,
            "Proposals of this member that are not applied yet."
        )
        out.counter(
            "etcd_server_proposals_failed_total",
            counters.failedProposals,
            "Proposals that timed out or were withdrawn."
        )
        out.flag(
            "etcd_server_snapshot_apply_in_progress_total",
            loop.installer.isInstalling,
            "Whether a snapshot from the leader is being installed."
        )
    }

    private func exportHealth(to out: inout Exposition) {
        let counters = loop.member.counters
        out.begin(
            "etcd_disk_pending_sync_age_seconds",
            .gauge,
            "Age of the oldest write to the WAL or the database that is not synced yet."
        )
        out.add(seconds: Double(loop.member.pendingSyncMilliseconds) / 1000)
        out.counter(
            "etcd_server_slow_disk_leader_transfers_total",
            counters.slowDiskTransfers,
            "Times that this member gave up the leadership because of its disk."
        )
        out.counter(
            "etcd_server_log_lines_dropped_total",
            LogQueue.dropped,
            "Log lines that were dropped because their destination did not take them."
        )
        out.counter("etcd_server_health_success", healthSuccesses, "Passed /health checks.")
        out.counter("etcd_server_health_failures", healthFailures, "Failed /health checks.")
        out.counter(
            "etcd_server_heartbeat_send_failures_total",
            loop.lateHeartbeats,
            "Times that the leader's heartbeat was more than one interval late."
        )
        out.counter(
            "etcd_server_slow_read_indexes_total",
            counters.slowReadIndexes,
            "ReadIndex requests repeated after 500 ms without a response."
        )
        out.counter(
            "etcd_server_read_indexes_failed_total",
            counters.failedReads,
            "Linearizable reads that timed out or were interrupted by a new leader."
        )
    }

    private func exportStore(to out: inout Exposition) {
        let status = loop.member.status
        let keyspace = loop.member.keyspace
        // Popular dashboards still use the second name, which etcd 3.5 dropped.
        for prefix in ["etcd_mvcc", "etcd_debugging_mvcc"] {
            out.gauge("\(prefix)_db_total_size_in_bytes", status.backendBytes, "Backend size.")
        }
        out.gauge(
            "etcd_mvcc_db_total_size_in_use_in_bytes",
            status.backendBytesInUse,
            "Backend size without unused space."
        )
        if let quota = status.quotaBytes {
            out.gauge("etcd_server_quota_backend_bytes", quota, "Limit of the size in use.")
        }
        out.gauge("etcd_mvcc_index_size_in_bytes", status.index.bytes, "Memory of the key index.")
        out.gauge("etcd_mvcc_index_limit_in_bytes", status.index.limit, "Size that refuses puts.")
        out.flag(
            "etcd_disk_defrag_inflight",
            loop.defragmentingSince != nil,
            "Whether the backend is being defragmented."
        )
        out.gauge("etcd_debugging_mvcc_keys_total", keyspace.keyCount, "Keys that exist.")
        out.gauge("etcd_debugging_mvcc_current_revision", keyspace.revision, "Latest revision.")
        out.gauge(
            "etcd_debugging_mvcc_compact_revision",
            keyspace.compactRevision,
            "Revision of the last compaction, or -1."
        )
        out.gauge("etcd_debugging_auth_revision", keyspace.auth.revision, "Auth store revision.")
    }

    private func exportOperations(to out: inout Exposition) {
        let counters = loop.member.keyspace.counters
        out.counter("etcd_mvcc_range_total", counters.ranges, "Ranges and comparisons.")
        out.counter("etcd_mvcc_put_total", counters.puts, "Puts.")
        out.counter("etcd_mvcc_delete_total", counters.deletes, "Deletes.")
        out.counter("etcd_mvcc_txn_total", counters.transactions, "Transactions.")
        out.gauge(
            "etcd_debugging_mvcc_total_put_size_in_bytes",
            counters.putBytes,
            "Bytes of all keys and values that were put."
        )
        out.counter(
            "etcd_debugging_mvcc_db_compaction_keys_total",
            counters.compactedRevisions,
            "Key revisions removed by compactions."
        )
    }

    private func exportLeasesAndWatches(to out: inout Exposition) {
        let (applied, led) = (loop.member.keyspace.counters, loop.member.counters)
        out.counter("etcd_debugging_lease_granted_total", applied.leasesGranted, "Leases granted.")
        out.counter("etcd_debugging_lease_revoked_total", applied.leasesRevoked, "Leases revoked.")
        out.counter("etcd_debugging_lease_renewed_total", led.leasesRenewed, "Renewals as leader.")
        out.counter(
            "etcd_debugging_server_lease_expired_total",
            led.leasesExpired,
            "Expired leases that this member revoked as leader."
        )
        let hub = watches.statistics
        out.gauge("etcd_debugging_mvcc_watch_stream_total", hub.streams, "Open watch streams.")
        out.gauge("etcd_debugging_mvcc_watcher_total", hub.watchers, "Watchers.")
        out.gauge("etcd_debugging_mvcc_slow_watcher_total", hub.slowWatchers, "Unsynced watchers.")
        out.counter("etcd_debugging_mvcc_events_total", hub.events, "Events sent to watchers.")
    }
}
