/// The member flags that the operator manages, which `extraArgs` may not set.
package struct ManagedFlags {
    /// The operator sets this flag only if `extraArgs` does not.
    package static let metrics = "listen-metrics-urls"
    /// The field for which the operator sets `metrics`.
    package static let metricsField = "spec.settings.separateMetricsPort"

    /// Maps each flag to the spec field that sets it.
    private static let fields: [String: String] = [
        "auto-compaction-mode": "spec.settings.autoCompaction.mode",
        "auto-compaction-retention": "spec.settings.autoCompaction",
        "compatibility": "spec.engine.embedded.compatibility",
        "election-timeout": "spec.settings.electionTimeout",
        "heartbeat-interval": "spec.settings.heartbeatInterval",
        "max-request-bytes": "spec.settings.maxRequestBytes",
        "quota-backend-bytes": "spec.storage.quota",
        "snapshot-count": "spec.settings.snapshotCount",
        "write-log-prefixes": "spec.settings.writeLog.prefixes",
    ]

    /// Flags that would change a member's identity or location, or how the operator finds it.
    private static let identity: Set<String> = [
        "advertise-client-urls", "config-file", "data-dir", "discovery", "discovery-srv",
        "force-new-cluster", "initial-advertise-peer-urls", "initial-cluster",
        "initial-cluster-state", "initial-cluster-token", "listen-client-http-urls",
        "listen-client-urls", "listen-peer-urls", "log-outputs", "name", "wal-dir",
    ]

    /// Flags that the operator does not support, and that could make it lose members.
    private static let unsupported: Set<String> = ["strict-reconfig-check"]

    /// Flags that follow from `spec.tls`, or that would lock the operator out.
    static let tls: Set<String> = [
        "auto-tls", "cert-file", "client-cert-auth", "client-crl-file", "key-file", "peer-auto-tls",
        "peer-cert-file", "peer-client-cert-auth", "peer-crl-file", "peer-key-file",
        "peer-trusted-ca-file", "trusted-ca-file",
    ]

    private static let identityPrefix = "discovery-"

    static let rule = EntryRule(
        cel: { place in
            let names = identity.union(fields.keys).union(unsupported).union(tls).sorted()
            return CELRule(
                at: place,
                "self.all(name, !name.startsWith('\(identityPrefix)') && "
                    + "!(name in \(CELRule.list(names))))",
                says: "must not contain flags that the operator manages or does not support"
            )
        },
        judge: { name, _ in refusal(of: name) }
    )

    /// The field of `spec.settings` that sets a member's flag; nil if the flag is no setting.
    package static func setting(behind name: String) -> String? {
        if let field = fields[name] { return field.hasPrefix("spec.settings.") ? field : nil }
        // It belongs to the TLS settings, although `extraArgs` may set it too.
        if name.hasSuffix("peer-skip-client-san-verification") { return nil }
        return refusal(of: name) == nil ? field(ofExtraFlag: name) : nil
    }

    package static func field(ofExtraFlag name: String) -> String {
        "spec.settings.extraArgs.\(name)"
    }

    /// Why a flag is rejected; nil if it is allowed.
    static func refusal(of name: String) -> String? {
        if let field = fields[name] { return "managed by the operator; use \(field) instead" }
        if tls.contains(name) { return "managed by the operator; use spec.tls instead" }
        if identity.contains(name) || name.hasPrefix(identityPrefix) {
            return "managed by the operator and cannot be overridden"
        }
        if unsupported.contains(name) {
            return "not supported yet by this version of etcd-operator; remove it"
        }
        return nil
    }
}
