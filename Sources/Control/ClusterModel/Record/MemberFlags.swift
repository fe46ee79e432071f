package import ClusterAPI

/// A member's command line: etcd's flags, and `--compatibility` for the embedded engine.
package struct MemberFlags {
    let record: ClusterRecord
    let spec: ClusterSpec

    package init(record: ClusterRecord, spec: ClusterSpec) {
        self.record = record
        self.spec = spec
    }

    /// The arguments that stay the same from one start to the next (see `MemberLaunchConfig`).
    ///
    /// - Parameter list: The members of the running cluster that it joins; nil for an initial
    ///   member.
    package func arguments(
        _ member: ClusterRecord.Member,
        joining list: MemberList? = nil
    ) -> [String] {
        let cluster =
            list.map { others(in: $0, of: member) }
            ?? record.members.map { "\($0.name)=\($0.peerURL)" }
        return arguments(member, initialCluster: cluster.joined(separator: ","))
    }

    /// The arguments for a member that already has data, and so knows its peers.
    /// `--initial-cluster` is kept from `launch`.
    func arguments(_ member: ClusterRecord.Member, insteadOf launch: MemberLaunchConfig) -> [String]
    {
        arguments(member, initialCluster: launch.value(of: "initial-cluster") ?? "")
    }

    /// Another member's arguments with this member's name and addresses, for an initial member.
    package func arguments(
        _ member: ClusterRecord.Member,
        like launch: MemberLaunchConfig
    ) -> [String] {
        // The client URLs must have the schemes that the rest of the configuration can serve.
        var alike = spec
        alike.tls.mode = launch.tls == nil ? .disabled : .auto
        alike.tls.client.allowPlaintext = launch.servesPlaintext
        // Only a metrics port that follows from the client port differs between members.
        alike.settings.separateMetricsPort = launch.hasDerivedMetricsPort
        alike.settings.extraArgs = []
        let flags = MemberFlags(record: record, spec: alike)
        let own = MemberLaunchConfig(program: "", sha256: "", arguments: flags.arguments(member))
        return launch.arguments.map { argument in
            let name = String(argument.drop { $0 == "-" }.prefix { $0 != "=" })
            guard MemberFlags.identity.contains(name), let value = own.value(of: name) else {
                return argument
            }
            return "--\(name)=\(value)"
        }
    }

    /// The flags that identify a member and its addresses.
    private static let identity: Set<String> = [
        "name", "listen-client-urls", "advertise-client-urls", "listen-peer-urls",
        "initial-advertise-peer-urls", "initial-cluster", "initial-cluster-token",
        ManagedFlags.metrics,
    ]

    private func arguments(_ member: ClusterRecord.Member, initialCluster: String) -> [String] {
        let settings = spec.settings
        let client = clientURLs(of: member.slot)
        let peer = member.peerURL
        var own: [(String, String)] = [
            ("name", member.name),
            ("listen-client-urls", client),
            ("advertise-client-urls", client),
            ("listen-peer-urls", peer),
            ("initial-advertise-peer-urls", peer),
            ("initial-cluster", initialCluster),
            ("initial-cluster-token", record.token),
            ("heartbeat-interval", "\(settings.heartbeatInterval.milliseconds)"),
            ("election-timeout", "\(settings.electionTimeout.milliseconds)"),
            ("snapshot-count", "\(settings.snapshotCount)"),
            ("quota-backend-bytes", "\(spec.storage.quota.bytes)"),
            ("max-request-bytes", "\(settings.maxRequestBytes.bytes)"),
        ]
        let compaction = settings.autoCompaction
        switch compaction.mode {
        // etcd does not compact by default, so no flag is needed.
        case .disabled: break
        case .periodic:
            own.append(("auto-compaction-mode", "periodic"))
            let seconds = compaction.retention.components.seconds
            own.append(("auto-compaction-retention", "\(seconds)s"))
        case .revision:
            own.append(("auto-compaction-mode", "revision"))
            own.append(("auto-compaction-retention", "\(compaction.revisions)"))
        }
        if let version = spec.embeddedVersion { own.append(("compatibility", version.line)) }
        if !settings.writeLogPrefixes.isEmpty {
            let list = settings.writeLogPrefixes.map(Self.encoded).joined(separator: ",")
            own.append(("write-log-prefixes", list))
        }
        own += tlsFlags(of: member.slot)
        if spec.usesMetricsPorts {
            own.append((ManagedFlags.metrics, member.slot.metricsListenURL))
        }
        return (own + settings.extraArgs.map { ($0.name, $0.value) }).map { "--\($0.0)=\($0.1)" }
    }

    /// An item of `--write-log-prefixes`.
    private static func encoded(prefix: String) -> String {
        guard !prefix.isEmpty else { return "*" }
        return prefix.utf8.map { byte in
            let isPlain = (0x21..<0x7F).contains(byte) && !"%,*".utf8.contains(byte)
            if isPlain { return String(Unicode.Scalar(byte)) }
            return (byte < 16 ? "%0" : "%") + String(byte, radix: 16, uppercase: true)
        }.joined()
    }

    /// With both schemes, one port serves both.
    private func clientURLs(of slot: ClusterRecord.Slot) -> String {
        var urls: [String] = []
        if spec.tls.isEnabled { urls.append(slot.clientURL(tls: true)) }
        if spec.tls.servesPlaintext { urls.append(slot.clientURL(tls: false)) }
        return urls.joined(separator: ",")
    }

    /// The TLS flags, except those that name files, which `MemberTLSConfig` has.
    private func tlsFlags(of slot: ClusterRecord.Slot) -> [(String, String)] {
        guard spec.tls.isEnabled else { return [] }
        var names = ["peer-client-cert-auth"]
        if spec.tls.client.requireCertificate { names.append("client-cert-auth") }
        // etcd compares the source address of a peer's connection with its certificate. That fails
        // while a Pod's DNS record is new (etcd-io/etcd#8268), and on one machine whenever the
        // kernel picks another local address. The flag's name depends on the version.
        if let prefix = prefixOfPeerCheckFlag ?? (slot.domain == nil ? nil : "experimental-") {
            names.append("\(prefix)peer-skip-client-san-verification")
        }
        return names.map { ($0, "true") }
    }

    /// Nil if the spec does not state the version of an upstream etcd.
    private var prefixOfPeerCheckFlag: String? {
        guard case .etcd(let stated, _, _) = spec.engine else { return "experimental-" }
        guard let stated, let version = EtcdVersion(stated) ?? EtcdVersion("\(stated).0") else {
            return nil
        }
        return version < EtcdVersion(3, 6) ? "experimental-" : ""
    }

    /// A joining member must name all listed members in `--initial-cluster`. Only its own name
    /// matters, so a member that has not published a name is named by its ID.
    private func others(in list: MemberList, of member: ClusterRecord.Member) -> [String] {
        list.entries.flatMap { entry in
            let name = entry.id == member.id ? member.name : entry.name
            return entry.peerURLs.map { "\(name.isEmpty ? entry.id.description : name)=\($0)" }
        }
    }
}
