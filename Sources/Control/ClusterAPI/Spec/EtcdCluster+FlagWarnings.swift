/// Warnings about flags in `spec.settings.extraArgs` that are valid, but keep members from serving.
///
/// They never repeat a flag's value, which may be a secret.
extension EtcdCluster {
    private static let flagsPath = "spec.settings.extraArgs"

    static let flagRules: [SpecRule<EtcdCluster>] = [
        .warning(flagsPath, and: "spec.tls.mode", "spec.engine.type", "spec.engine.etcd.version") {
            $0.cluster.cipherProblem
        },
        .warning(flagsPath) { $0.cluster.tokenProblem },
    ]

    /// The warnings that apply only on this runtime, which `decode` does not know.
    ///
    /// - Parameter source: The tree that the cluster was decoded from, for line numbers.
    package func warnings(on runtime: RuntimeKind, source: FieldTree? = nil) -> [SpecProblem] {
        let (path, problem) =
            runtime == .machine
            ? (Self.flagsPath, listenerProblem) : ("spec.service.type", exposureProblem)
        guard let message = problem else { return [] }
        var node = source
        for name in FieldPath(parsing: path).names { node = node?[name] }
        return [SpecProblem(severity: .warning, path: path, message: message, mark: node?.mark)]
    }

    private var exposureProblem: String? {
        guard let type = spec.service.type, type != "ClusterIP" else { return nil }
        if let warning = plaintextWarning(reaching: "the \(type) Service") { return warning }
        guard spec.tls.isEnabled, !spec.tls.client.requireCertificate, spec.auth.enabled != true
        else { return nil }
        return "without client certificates and authentication, any client that can reach the "
            + "\(type) Service can read and modify all data; set spec.auth.enabled to true"
    }

    /// The operator manages every other flag that opens a listener. Members inherit its working
    /// directory, so they also share a relative socket path.
    private var listenerProblem: String? {
        guard spec.replicas > 1 else { return nil }
        let urls = items(of: ManagedFlags.metrics)
        let truths: [String] = ["1", "t", "T", "true", "TRUE", "True"]
        let sharesPorts = truths.contains(flag("socket-reuse-port") ?? "")
        let hasSocket = urls.contains { $0.hasPrefix("unix://") || $0.hasPrefix("unixs://") }
        let hasPort = urls.contains { (url: String) -> Bool in
            guard let last = url.split(separator: ":").last, let port = UInt16(last) else {
                return false
            }
            return port != 0
        }
        guard hasSocket || (hasPort && !sharesPorts) else { return nil }
        let kind = hasSocket ? "socket" : "port"
        return "listen-metrics-urls gives all \(spec.replicas) members the same \(kind), but on "
            + "one machine only one can listen there; remove the flag, and set "
            + "\(ManagedFlags.metricsField) to true"
    }

    /// The list does not apply to TLS 1.3, which members and the operator prefer.
    private var cipherProblem: String? {
        let suites = items(of: "cipher-suites")
        let hasUsable = suites.contains { $0.hasPrefix("TLS_ECDHE_ECDSA_") }
        guard spec.tls.mode == .auto, !suites.isEmpty, !hasUsable, let limit = limitToTLS12 else {
            return nil
        }
        return "cipher-suites has no TLS 1.2 suite for the ECDSA certificates that the operator "
            + "issues, and \(limit) rules out TLS 1.3, so members will accept no TLS connection; "
            + "add TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256"
    }

    /// The flag or release that limits members to TLS 1.2; nil if the spec shows none.
    private var limitToTLS12: String? {
        if flag("tls-max-version") == "TLS1.2" { return "tls-max-version" }
        guard case .etcd(let stated?, _, _) = spec.engine, let version = EtcdVersion(stated),
            version >= EtcdVersion(3, 5), version < EtcdVersion(3, 5, 8)
        else { return nil }
        return "etcd \(version)"
    }

    /// Ignores `spec.auth`, because authentication may be turned on long after the rollout.
    private var tokenProblem: String? {
        guard let value = flag("auth-token") else { return nil }
        let harm = "logins with a password will fail once authentication is on"
        if value.isEmpty {
            return "auth-token is empty, so members issue no tokens, and \(harm); remove the flag"
        }
        let parts: [Substring] = value.split(separator: ",")
        guard parts.first == "jwt" else { return nil }
        func option(_ name: String) -> String {
            let prefix = "\(name)="
            guard let part = parts.first(where: { $0.hasPrefix(prefix) }) else { return "" }
            return String(part.dropFirst(prefix.count))
        }
        if option("priv-key").isEmpty {
            // HMAC has no public key.
            let canVerify = !option("pub-key").isEmpty && !option("sign-method").hasPrefix("HS")
            let result = canVerify ? harm : "members will not start"
            return "auth-token has no priv-key to sign JWTs with, so \(result); add priv-key=FILE"
        }
        guard let ttl = try? Duration(parsing: option("ttl")), ttl < .seconds(1) else { return nil }
        return "auth-token has a ttl below 1s, and a JWT's expiry is rounded down to a second, so "
            + "tokens can expire as they are issued; use a ttl such as 5m"
    }

    private func flag(_ name: String) -> String? {
        spec.settings.extraArgs.first { $0.name == name }?.value
    }

    /// The items of a flag whose value is a comma-separated list, without spaces.
    private func items(of name: String) -> [String] {
        let text: String = (flag(name) ?? "").filter { $0 != " " }
        return text.split(separator: ",").map { String($0) }
    }
}
