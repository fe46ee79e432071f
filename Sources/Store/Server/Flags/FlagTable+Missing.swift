/// Flags for unimplemented features.
extension FlagTable {
    static let missing: [Flag] =
        tls + discovery
        + [
            refused("enable-v2", .boolean, "false", "the v2 API is not implemented"),
            lacking("enable-pprof", .boolean, "false", "there is no Go runtime to profile"),
            refused("proxy", .text, "off", "the v2 proxy is not implemented"),
            refused("gateway", .text, "", "etcd's TCP proxy is not implemented"),
            lacking("enable-distributed-tracing", .boolean, "false", "tracing is not implemented"),
            lacking(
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

    /// Only a first start would need them, and `Settings.discoveryFlag` refuses that.
    static let discovery: [Flag] = [
        "discovery", "discovery-proxy", "discovery-srv", "discovery-srv-name",
        "discovery-endpoints", "discovery-token", "discovery-cert", "discovery-key",
        "discovery-cacert",
    ].map { lacking($0, .text, "", "discovery is not implemented") }

    private static func lacking(
        _ name: String,
        _ kind: Flag.Kind,
        _ fallback: String,
        _ because: String
    ) -> Flag {
        Flag(name, kind, fallback, "Ignored: \(because).", effect: .lacking(because: because))
    }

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
