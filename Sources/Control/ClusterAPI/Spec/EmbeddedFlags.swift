/// The etcd flags that `etcd-member` accepts but ignores. This module cannot import the member's
/// flag table, so a test compares the two.
package enum EmbeddedFlags {
    /// Omits the `discovery-` flags, which `ManagedFlags` rejects.
    package static let ignored: Set<String> = {
        let prefixed: [String] = withOptionalPrefix.map { "experimental-\($0)" }
        return Set(plain).union(withOptionalPrefix).union(prefixed)
    }()

    private static let plain: [String] = [
        "backend-batch-interval", "backend-batch-limit", "backend-bbolt-freelist-type", "debug",
        "experimental-backend-bbolt-freelist-type", "experimental-enable-v2v3",
        "experimental-set-member-localaddr", "experimental-txn-mode-write-with-shared-buffer",
        "local-address", "log-package-levels", "logger",
        "max-snapshots", "max-wals", "proxy-dial-timeout", "proxy-failure-wait",
        "proxy-read-timeout", "proxy-refresh-interval", "proxy-write-timeout", "raft-read-timeout",
        "raft-write-timeout", "set-member-localaddr", "socket-reuse-address", "v2-deprecation",
        "client-cert-file", "client-key-file",
    ]

    /// Flags that also exist with the prefix `experimental-`.
    private static let withOptionalPrefix: [String] = [
        "compaction-sleep-interval", "distributed-tracing-address",
        "distributed-tracing-instance-id", "distributed-tracing-sampling-rate",
        "distributed-tracing-service-name", "downgrade-check-time", "memory-mlock",
        "stop-grpc-service-on-defrag",
    ]
}
