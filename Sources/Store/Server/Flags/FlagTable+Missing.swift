/// Flags for unimplemented features. Only the value that leaves the feature off is accepted.
extension FlagTable {
    static let missing: [Flag] =
        tls + discovery
        + [
            refused("enable-v2", .boolean, "false", "the v2 API is not implemented"),
            refused("enable-pprof", .boolean, "false", "there is no Go runtime to profile"),
            refused("proxy", .text, "off", "the v2 proxy is not implemented"),
            refused("gateway", .text, "", "etcd's TCP proxy is not implemented"),
            refused("enable-distributed-tracing", .boolean, "false", "tracing is not implemented"),
            refused(
                "experimental-enable-distributed-tracing",
                .boolean,
                "false",
                "tracing is not implemented"
            ),
        ]

    private static let tls: [Flag] = [
        refused("ca-file", .text, "", "etcd 3.4 removed it; use --trusted-ca-file"),
        refused("peer-ca-file", .text, "", "etcd 3.4 removed it; use --peer-trusted-ca-file"),
    ]

    private static let discovery: [Flag] = [
        "discovery", "discovery-proxy", "discovery-srv", "discovery-srv-name",
        "discovery-endpoints", "discovery-token", "discovery-cert", "discovery-key",
        "discovery-cacert",
    ].map { refused($0, .text, "", "discovery is not supported; use --initial-cluster") }

    private static func refused(
        _ name: String,
        _ kind: Flag.Kind,
        _ fallback: String,
        _ because: String
    ) -> Flag {
        Flag(
            name,
            kind,
            fallback,
            "Not supported: \(because).",
            effect: .refused(unless: [], because: because)
        )
    }
}
