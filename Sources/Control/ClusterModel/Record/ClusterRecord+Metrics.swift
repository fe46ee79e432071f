import ClusterAPI

/// The plaintext port on which a member serves only its metrics and health checks.
extension ClusterRecord.Slot {
    /// For a member with a host name of its own.
    package static let podMetricsPort = 2384

    /// On one machine, a block has no port to spare, and the next cluster's may follow it at once.
    /// So the client port's ten-thousands digit becomes 1, or 2 if it is 1: 23790 gives 13790. The
    /// result is always below Linux's default ephemeral range.
    package static func metricsPort(forClientPort port: Int) -> Int {
        (port / 10_000 == 1 ? 20_000 : 10_000) + port % 10_000
    }

    package var metricsPort: Int {
        domain == nil ? Self.metricsPort(forClientPort: clientPort) : Self.podMetricsPort
    }

    var metricsURL: String { "http://\(hostPort(address, metricsPort))" }

    /// The value of `--listen-metrics-urls`. An agent passes it on unchanged, and both engines take
    /// `0.0.0.0` for all IPv4 and IPv6 addresses.
    package var metricsListenURL: String {
        domain == nil ? metricsURL : "http://0.0.0.0:\(metricsPort)"
    }
}

extension MemberLaunchConfig {
    /// Whether it listens on the slot's metrics port. `extraArgs` may name another.
    package func usesMetricsPort(of slot: ClusterRecord.Slot) -> Bool {
        value(of: ManagedFlags.metrics) == slot.metricsListenURL
    }

    /// Whether it listens on the metrics port that belongs to its client port on one machine.
    var hasDerivedMetricsPort: Bool {
        guard let metrics = port(in: ManagedFlags.metrics),
            let client = port(in: "listen-client-urls")
        else { return false }
        return metrics == ClusterRecord.Slot.metricsPort(forClientPort: client)
    }

    /// The port of the flag's last URL.
    private func port(in flag: String) -> Int? {
        guard let urls = value(of: flag), let colon = urls.lastIndex(of: ":") else { return nil }
        return Int(urls[urls.index(after: colon)...])
    }
}

extension ClusterRecord {
    /// Whether some member listens on its metrics port, or may be configured to.
    package var usesMetricsPorts: Bool {
        if applied.spec.usesMetricsPorts || rollout?.target.spec.usesMetricsPorts == true {
            return true
        }
        return members.contains { $0.launch?.usesMetricsPort(of: $0.slot) == true }
    }

    /// Nil if the member has no metrics port. Before its first start, the spec decides.
    package func metricsURL(of member: Member) -> String? {
        guard member.adopted == nil else { return nil }
        let current: Bool? = member.launch?.usesMetricsPort(of: member.slot)
        let hasPort: Bool = current ?? applied.spec.usesMetricsPorts
        return hasPort ? member.slot.metricsURL : nil
    }
}
