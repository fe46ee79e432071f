import EtcdClient
import EtcdProto
import FoundationEssentials
import Glibc
import NIOCore
import NIOHTTP1
import NIOPosix
import TestKit
import Testing

extension RunningMembers {
    @Suite(
        .timeLimit(.minutes(3)),
        .enabled(if: Programs.member != nil, "etcd-member is not beside the tests")
    )
    struct MetricsTests {
        /// The processes of one cluster, which are killed with the last reference.
        private struct Cluster {
            var processes: [ChildProcess] = []
            let directory: ServerTests.TemporaryDirectory
            let clientPorts: [Int]

            init(_ program: String, size: Int, extra: [String] = []) throws {
                directory = try ServerTests.TemporaryDirectory()
                clientPorts = FreePorts.find(size)
                let peers = FreePorts.find(size).map { "http://127.0.0.1:\($0)" }
                let initial = (0..<size).map { "m\($0)=\(peers[$0])" }.joined(separator: ",")
                for index in 0..<size {
                    let client = "http://127.0.0.1:\(clientPorts[index])"
                    let path = "\(directory.path)/m\(index)"
                    let arguments: [String] = [
                        "--name=m\(index)", "--data-dir=\(path)", "--initial-cluster=\(initial)",
                        "--listen-client-urls=\(client)", "--advertise-client-urls=\(client)",
                        "--listen-peer-urls=\(peers[index])",
                        "--initial-advertise-peer-urls=\(peers[index])",
                    ]
                    let process = try ChildProcess(
                        program,
                        arguments + extra,
                        output: path + ".log"
                    )
                    processes.append(process)
                }
            }

            func waitUntilReady() async throws {
                for process in processes {
                    let isReady = try await process.waits(for: "ready to serve client", seconds: 30)
                    try #require(isReady)
                }
            }

            func scrape(_ index: Int) async throws -> Scrape {
                try await Scrape(port: clientPorts[index])
            }

            /// Waits until the sum of a member's samples is at least `least`.
            func expect(
                _ name: String,
                _ labels: [String: String] = [:],
                reaches least: Double,
                on index: Int
            ) async throws {
                try await eventually("\(name) of member \(index) reaches \(least)") {
                    try await scrape(index).sum(name, labels) >= least
                }
            }

            func kill() {
                for process in processes { process.signal(SIGKILL) }
            }
        }

        @Test func `metric counters follow requests, replication and a failover`() async throws {
            let cluster = try Cluster(try #require(Programs.member), size: 3)
            defer { cluster.kill() }
            try await cluster.waitUntilReady()
            try await checkRequests(cluster)
            for index in 0..<3 { try await checkReplica(cluster, index) }
            try await checkFailover(cluster)
        }

        private func checkRequests(_ cluster: Cluster) async throws {
            let client = EtcdClient(
                endpoint: "http://127.0.0.1:\(cluster.clientPorts[0])",
                group: MultiThreadedEventLoopGroup.singleton
            )
            var watch = try await Optional(client.watchEverything(from: 1).get())
            for key in ["a", "b", "c"] { _ = try await client.put(PutRequest(key, "v")) }
            var deletion = DeleteRangeRequest()
            deletion.key = Data("a".utf8)
            _ = try await client.deleteRange(deletion)
            _ = try await client.range(RangeRequest("b"))
            _ = try await client.txn(TxnRequest())
            let lease = try await client.leaseGrant(ttl: 600)
            _ = try await client.leaseRevoke(lease.id)
            var future = RangeRequest("b")
            future.revision = 1_000
            let failed = try? await client.range(future)
            #expect(failed == nil)
            _ = try await client.defragment(timeout: .seconds(20))
            _ = try await PlainHTTP.get("/health?serializable", port: cluster.clientPorts[0])
            _ = try await PlainHTTP.get("/livez", port: cluster.clientPorts[0])
            try await cluster.expect("etcd_debugging_mvcc_events_total", reaches: 4, on: 0)

            let scrape = try await cluster.scrape(0)
            let put = [
                "grpc_method": "Put", "grpc_service": "etcdserverpb.KV", "grpc_type": "unary",
            ]
            let watches = ["grpc_method": "Watch", "grpc_type": "bidi_stream"]
            let expected: [(String, [String: String], Double)] = [
                ("grpc_server_started_total", put, 3),
                ("grpc_server_handled_total", put, 3),
                ("grpc_server_msg_received_total", put, 3),
                ("grpc_server_msg_sent_total", put, 3),
                ("grpc_server_handled_total", ["grpc_method": "Range", "grpc_code": "OK"], 1),
                ("grpc_server_handled_total", ["grpc_code": "OutOfRange"], 1),
                ("grpc_server_started_total", watches, 1),
                ("grpc_server_handled_total", watches, 0),
                ("etcd_debugging_mvcc_watch_stream_total", [:], 1),
                ("etcd_debugging_mvcc_watcher_total", [:], 1),
                ("etcd_debugging_mvcc_events_total", [:], 4),
                ("etcd_mvcc_range_total", [:], 2),
                ("etcd_mvcc_txn_total", [:], 1),
                ("etcd_disk_backend_defrag_duration_seconds_count", [:], 1),
                ("etcd_server_health_success", [:], 1),
                ("etcd_server_healthcheck", ["type": "livez"], 1),
                ("etcd_server_healthchecks_total", ["status": "success"], 1),
                ("etcd_server_client_requests_total", ["type": "stream"], 1),
                ("etcd_server_request_duration_seconds_count", ["type": "Put"], 3),
                ("etcd_server_request_duration_seconds_count", ["type": "ReadonlyTxn"], 1),
                ("etcd_server_range_duration_seconds_count", ["success": "true"], 1),
                ("etcd_server_range_duration_seconds_count", ["success": "false"], 1),
                ("etcd_server_apply_duration_seconds_count", ["op": "Put"], 3),
                ("etcd_server_feature_enabled", ["name": "PriorityRequest"], 0),
            ]
            for (name, labels, value) in expected {
                #expect(scrape.sum(name, labels) == value, "\(name) \(labels)")
            }
            #expect(scrape.sum("etcd_network_client_grpc_received_bytes_total") > 0)
            #expect(scrape.sum("etcd_network_client_grpc_sent_bytes_total") > 0)
            #expect(scrape.types["grpc_server_handling_seconds"] == nil)

            // Releasing the stream cancels its call.
            withExtendedLifetime(watch) {}
            watch = nil
            await client.close()
            let canceled = ["grpc_method": "Watch", "grpc_code": "Canceled"]
            try await cluster.expect("grpc_server_handled_total", canceled, reaches: 1, on: 0)
            try await eventually("the watcher is removed") {
                try await cluster.scrape(0).sum("etcd_debugging_mvcc_watcher_total") == 0
            }
        }

        private func checkReplica(_ cluster: Cluster, _ index: Int) async throws {
            let minimums: [(String, Double)] = [
                ("etcd_debugging_lease_revoked_total", 1), ("etcd_network_active_peers", 2),
                ("etcd_server_has_leader", 1), ("etcd_server_proposals_committed_total", 6),
                ("etcd_server_proposals_applied_total", 6),
                ("etcd_disk_wal_fsync_duration_seconds_count", 1),
                ("etcd_disk_backend_commit_duration_seconds_count", 1),
                ("etcd_network_peer_round_trip_time_seconds_count", 1),
                ("etcd_network_peer_sent_bytes_total", 100),
                ("etcd_network_peer_received_bytes_total", 100),
                ("etcd_mvcc_db_total_size_in_use_in_bytes", 4_096),
                ("process_resident_memory_bytes", 1e6), ("process_open_fds", 5),
                ("process_max_fds", 64), ("etcd_network_known_peers", 3),
                ("etcd_disk_wal_write_bytes_total", 100),
                ("etcd_debugging_lease_ttl_total_sum", 600),
            ]
            for (name, least) in minimums {
                try await cluster.expect(name, reaches: least, on: index)
            }
            let scrape = try await cluster.scrape(index)
            let expected: [(String, Double)] = [
                ("etcd_mvcc_put_total", 3), ("etcd_mvcc_delete_total", 1),
                ("etcd_debugging_mvcc_keys_total", 2), ("etcd_debugging_mvcc_current_revision", 5),
                ("etcd_debugging_mvcc_total_put_size_in_bytes", 6),
                ("etcd_debugging_lease_granted_total", 1),
                ("etcd_server_quota_backend_bytes", 2_147_483_648),
            ]
            for (name, value) in expected { #expect(scrape.sum(name) == value, "\(name)") }
            let age = Date().timeIntervalSince1970 - scrape.sum("process_start_time_seconds")
            #expect(abs(age) < 180)
        }

        private func checkFailover(_ cluster: Cluster) async throws {
            var before: [Scrape] = []
            var found: Int?
            try await eventually("a member leads") {
                before = []
                for index in 0..<3 { before.append(try await cluster.scrape(index)) }
                found = before.firstIndex { $0.sum("etcd_server_is_leader") == 1 }
                return found != nil
            }
            let leader = try #require(found)
            cluster.processes[leader].signal(SIGKILL)
            let survivors = (0..<3).filter { $0 != leader }
            let changes = "etcd_server_leader_changes_seen_total"
            let failures = "etcd_network_peer_sent_failures_total"
            for index in survivors {
                try await cluster.expect(
                    changes,
                    reaches: before[index].sum(changes) + 1,
                    on: index
                )
                let after = try await cluster.scrape(index)
                #expect(after.sum("etcd_network_active_peers") == 1)
                #expect(after.sum("etcd_network_disconnected_peers_total") >= 1)
            }
            // The mixin's alert for a member that is down relies on this.
            try await eventually("the new leader keeps failing to reach the old one") {
                var added = 0.0
                for index in survivors {
                    added += try await cluster.scrape(index).sum(failures)
                    added -= before[index].sum(failures)
                }
                return added >= 5
            }
        }

        // MARK: Real etcd

        /// What the alerts and the dashboard of etcd's mixin query.
        private static let mixin = [
            "etcd_disk_backend_commit_duration_seconds", "etcd_disk_wal_fsync_duration_seconds",
            "etcd_mvcc_db_total_size_in_bytes", "etcd_mvcc_db_total_size_in_use_in_bytes",
            "etcd_network_client_grpc_received_bytes_total",
            "etcd_network_client_grpc_sent_bytes_total", "etcd_network_peer_received_bytes_total",
            "etcd_network_peer_round_trip_time_seconds", "etcd_network_peer_sent_bytes_total",
            "etcd_network_peer_sent_failures_total", "etcd_server_has_leader",
            "etcd_server_leader_changes_seen_total", "etcd_server_proposals_applied_total",
            "etcd_server_proposals_committed_total", "etcd_server_proposals_failed_total",
            "etcd_server_proposals_pending", "etcd_server_quota_backend_bytes",
            "grpc_server_handled_total", "grpc_server_handling_seconds",
            "grpc_server_started_total", "process_resident_memory_bytes",
        ]

        private static let ownFamilies = [
            "etcd_disk_pending_sync_age_seconds", "etcd_server_log_lines_dropped_total",
            "etcd_server_slow_disk_leader_transfers_total", "etcd_mvcc_index_size_in_bytes",
            "etcd_mvcc_index_limit_in_bytes",
        ]

        /// Prefixes of families that etcd 3.5.1 exports only after a failure or a snapshot, of one
        /// that only 3.4 has, and of those that came later.
        private static let usuallyAbsent = [
            "etcd_network_snapshot_", "etcd_network_disconnected_peers_total",
            "etcd_network_peer_sent_failures_total", "etcd_debugging_mvcc_db_total_size_in_bytes",
            "etcd_network_known_peers", "etcd_server_feature_enabled", "etcd_server_healthcheck",
            "etcd_server_range_duration_seconds", "etcd_server_request_duration_seconds",
            "etcd_server_client_requests_total", "etcd_disk_wal_write_duration_seconds",
            "process_network_",
        ]

        @Test func `every metric family has etcd's name, type, labels and buckets`() async throws {
            let extensive = ["--metrics=extensive"]
            let etcd = try Cluster(try EtcdRelease.v3_5.tool("etcd"), size: 2, extra: extensive)
            defer { etcd.kill() }
            let members = try Cluster(try #require(Programs.member), size: 2, extra: extensive)
            defer { members.kill() }
            try await etcd.waitUntilReady()
            try await members.waitUntilReady()
            let client = EtcdClient(
                endpoint: "http://127.0.0.1:\(members.clientPorts[0])",
                group: MultiThreadedEventLoopGroup.singleton
            )
            _ = try await client.put(PutRequest("a", "1"))
            await client.close()

            // HTTP/1.0 keeps etcd from sending chunks. It exports round trips after 5 s.
            let port = etcd.clientPorts[0]
            try await eventually("etcd has measured its peer") {
                let scrape = try await Scrape(port: port, version: .http1_0)
                return scrape.types["etcd_network_peer_round_trip_time_seconds"] != nil
                    && scrape.types["os_fd_limit"] != nil
            }
            let theirs = try await Scrape(port: port, version: .http1_0)
            let ours = try await members.scrape(0)
            for (family, type) in ours.types where !Self.ownFamilies.contains(family) {
                if family.hasPrefix("etcd_server_user_") { continue }
                let mayBeAbsent = Self.usuallyAbsent.contains { family.hasPrefix($0) }
                if mayBeAbsent, theirs.types[family] == nil { continue }
                #expect(theirs.types[family] == type, "\(family)")
                #expect(theirs.shape(family) == ours.shape(family), "\(family)")
            }
            #expect(Self.ownFamilies.allSatisfy { ours.types[$0] != nil })
            for family in Self.mixin {
                let name = ours.types[family] == "histogram" ? family + "_count" : family
                #expect(ours.sum(name) >= 0, "\(family)")
            }
            #expect(ours.sum("grpc_server_handling_seconds_count", ["grpc_method": "Put"]) == 1)
        }
    }
}
