import Encoding

/// Every flag of etcd 3.4 to 3.7, plus our own.
package enum FlagTable {
    package static let all: [Flag] =
        member + ports + limits + clustering + history + features + auth + observing + clientHTTP
        + files + missing + inert

    package static func flag(named name: String) -> Flag? {
        all.first { $0.name == name }
    }

    private static let member: [Flag] = [
        Flag("name", .text, "default", "Human-readable name of this member."),
        Flag("data-dir", .text, "${name}.etcd", "Path to the data directory."),
        Flag(
            "listen-client-urls",
            .urls,
            "http://localhost:2379",
            "URLs to listen on for client traffic."
        ),
        Flag(
            "advertise-client-urls",
            .urls,
            "http://localhost:2379",
            "Client URLs to advertise to the cluster and its clients."
        ),
        Flag(
            "listen-peer-urls",
            .urls,
            "http://localhost:2380",
            "URLs to listen on for peer traffic."
        ),
        Flag("heartbeat-interval", .unsigned, "100", "Heartbeat interval, in milliseconds."),
        Flag("election-timeout", .unsigned, "1000", "Election timeout, in milliseconds."),
        Flag(
            "snapshot-count",
            .unsigned,
            "10000",
            "Number of applied entries between Raft log compactions."
        ),
        Flag("quota-backend-bytes", .signed, "0", "Backend size limit; 0 means 2 GiB."),
        Flag(
            "pre-vote",
            .boolean,
            "true",
            "Use Raft pre-vote, so that a rejoining member does not disrupt the leader."
        ),
        Flag(
            "initial-election-tick-advance",
            .boolean,
            "true",
            "Fast-forward election ticks at startup, once two peers are connected."
        ),
        Flag(
            "compatibility",
            .oneOf(["3.4", "3.5", "3.6", "3.7"]),
            "3.5",
            "Highest etcd version to advertise: 3.4, 3.5, 3.6 or 3.7."
        ),
        Flag("version", .boolean, "false", "Print the version and exit."),
        Flag("help", .boolean, "false", "Print this help and exit.", shorthand: "h"),
    ]

    private static let limits: [Flag] = [
        Flag("max-txn-ops", .unsigned, "128", "Maximum number of operations in a transaction."),
        Flag("max-request-bytes", .unsigned, "1572864", "Maximum client request size, in bytes."),
        Flag(
            "max-concurrent-streams",
            .unsigned,
            "4294967295",
            "Maximum number of concurrent streams per client connection."
        ),
        Flag(
            "grpc-keepalive-min-time",
            .duration,
            "5s",
            "Minimum interval between a client's pings."
        ),
        Flag(
            "grpc-keepalive-interval",
            .duration,
            "2h",
            "Interval between server-to-client pings; 0 disables them."
        ),
        Flag(
            "grpc-keepalive-timeout",
            .duration,
            "20s",
            "Time to wait for a ping response before closing the connection."
        ),
        Flag(
            "watch-progress-notify-interval",
            .duration,
            "10m0s",
            "Interval between progress notifications to watches that request them."
        ),
        experimental("watch-progress-notify-interval", .duration, "10m0s"),
    ]

    private static let clustering: [Flag] = [
        Flag(
            "initial-advertise-peer-urls",
            .urls,
            "http://localhost:2380",
            "Peer URLs to advertise to the rest of the cluster."
        ),
        Flag(
            "initial-cluster",
            .text,
            "${name}=${initial-advertise-peer-urls}",
            "Initial members for bootstrapping: name=url,..."
        ),
        Flag(
            "initial-cluster-state",
            .oneOf(["new", "existing"]),
            "new",
            "Bootstrap a cluster (new) or join one (existing)."
        ),
        Flag(
            "initial-cluster-token",
            .text,
            "etcd-cluster",
            "Token that distinguishes this cluster from others with the same initial members."
        ),
        Flag(
            "force-new-cluster",
            .boolean,
            "false",
            """
            Force a new one-member cluster: remove all other members and commit the entire WAL. \
            Use only after permanent quorum loss, on the most up-to-date surviving member, and for \
            one start only.
            """
        ),
        Flag(
            "wait-cluster-ready-timeout",
            .duration,
            "5s",
            "Maximum time to wait for the cluster to be ready before notifying systemd anyway."
        ),
        experimental("wait-cluster-ready-timeout", .duration, "5s"),
        Flag(
            "strict-reconfig-check",
            .boolean,
            "true",
            "Reject membership changes that would cause quorum loss."
        ),
        Flag("max-learners", .unsigned, "1", "Maximum number of learners in the cluster."),
        Flag(
            "snapshot-catchup-entries",
            .unsigned,
            "5000",
            "Entries kept for slow followers at a log compaction; if unset, also the last 4 MiB."
        ),
        experimental("snapshot-catchup-entries", .unsigned, "5000"),
        experimental("max-learners", .unsigned, "1"),
    ]

    private static let history: [Flag] = [
        Flag(
            "auto-compaction-mode",
            .text,
            "periodic",
            "How to interpret --auto-compaction-retention: periodic (time) or revision."
        ),
        Flag(
            "auto-compaction-retention",
            .text,
            "0",
            """
            History that auto compaction retains: hours, a duration or a number of revisions; 0 \
            disables auto compaction.
            """
        ),
        Flag(
            "compaction-batch-limit",
            .signed,
            "1000",
            "Maximum number of keys and revisions processed in one compaction batch."
        ),
        experimental("compaction-batch-limit", .signed, "1000"),
        Flag(
            "bootstrap-defrag-threshold-megabytes",
            .unsigned,
            "0",
            "Defragment at startup if that frees at least this many MiB; 0 disables it."
        ),
        experimental("bootstrap-defrag-threshold-megabytes", .unsigned, "0"),
        Flag(
            "experimental-initial-corrupt-check",
            .boolean,
            "false",
            "Check for data corruption against the peers before serving clients."
        ),
        Flag(
            "corrupt-check-time",
            .duration,
            "0s",
            "Interval between cluster corruption checks; 0 disables them."
        ),
        experimental("corrupt-check-time", .duration, "0s"),
        Flag(
            "experimental-compact-hash-check-enabled",
            .boolean,
            "false",
            "Periodically compare the members' compaction hashes."
        ),
        Flag(
            "compact-hash-check-time",
            .duration,
            "1m0s",
            "Interval between compaction hash checks."
        ),
        experimental("compact-hash-check-time", .duration, "1m0s"),
    ]

    private static let features: [Flag] = [
        Flag("feature-gates", .text, "", "Feature gates to enable or disable: Name=true,..."),
        Flag(
            "experimental-enable-lease-checkpoint",
            .boolean,
            "false",
            "etcd 3.5 name for --feature-gates=LeaseCheckpoint=true."
        ),
        Flag(
            "experimental-enable-lease-checkpoint-persist",
            .boolean,
            "false",
            "etcd 3.5 name for --feature-gates=LeaseCheckpointPersist=true."
        ),
    ]

    private static let observing: [Flag] = [
        Flag(
            "log-level",
            .text,
            "info",
            "Log level: debug, info, warn, error, panic or fatal."
        ),
        Flag("log-format", .oneOf(["json", "console"]), "json", "Log format: json or console."),
        Flag(
            "warning-unary-request-duration",
            .duration,
            "300ms",
            "Log unary requests that take longer than this."
        ),
        experimental("warning-unary-request-duration", .duration, "300ms"),
        Flag(
            "warning-apply-duration",
            .duration,
            "100ms",
            "Log commands and reads that take longer than this to apply."
        ),
        experimental("warning-apply-duration", .duration, "100ms"),
        Flag(
            "write-log-prefixes",
            .text,
            "",
            "Log who writes keys with these comma-separated, percent-encoded prefixes; * for all."
        ),
        Flag("metrics", .text, "basic", "Set to extensive to add histograms of gRPC latency."),
    ]

    /// The name that a flag has in etcd 3.5.
    static func experimental(_ name: String, _ kind: Flag.Kind, _ fallback: String) -> Flag {
        Flag("experimental-" + name, kind, fallback, "etcd 3.5 name for --\(name).")
    }

    /// The first flag whose name is close to a mistyped one, or nil when none is close.
    package static func nearest(to name: String, in table: [Flag] = all) -> Flag? {
        let closest = table.map { ($0, editDistance(name, $0.name)) }.min { $0.1 < $1.1 }
        guard let (flag, distance) = closest, distance <= max(2, name.count / 3) else { return nil }
        return flag
    }
}
