extension ClusterSpec {
    /// Encryption of client and peer traffic.
    package struct TLS: Hashable, Sendable, Codable {
        package enum Mode: String, CaseIterable, Hashable, Sendable, Codable {
            case disabled = "Disabled"
            /// The operator issues the CAs and certificates.
            case auto = "Auto"
            /// The user supplies the certificates in `provided`.
            case provided = "Provided"
        }

        package struct Client: Hashable, Sendable, Codable {
            package var requireCertificate = true
            /// The client port accepts http beside https.
            package var allowPlaintext = false
        }

        /// A Secret or directory that holds `tls.crt`, `tls.key` and `ca.crt`.
        package struct Source: Hashable, Sendable, Codable {
            /// Used on Kubernetes.
            package var secretName: String?
            /// The Secret that holds the CA, if it is separate.
            package var caSecretName: String?
            /// Overrides for the standard Secret keys.
            package var certificateKey: String?
            package var privateKeyKey: String?
            package var caKey: String?
            /// An absolute path, used outside Kubernetes.
            package var directory: String?

            package var keys: (certificate: String, privateKey: String, ca: String) {
                (certificateKey ?? "tls.crt", privateKeyKey ?? "tls.key", caKey ?? "ca.crt")
            }
        }

        package struct Provided: Hashable, Sendable, Codable {
            package var server = Source()
            package var peer = Source()
            /// The operator's client certificate.
            package var `operator` = Source()
        }

        package var mode = Mode.disabled
        /// How long before its expiry an issued certificate is replaced.
        package var rotateBefore = Duration.seconds(30 * 86_400)
        /// Further DNS names and IP addresses for issued server certificates.
        package var extraNames: [String] = []
        /// A new value starts one rotation of the operator's CAs.
        package var rotateCA: String?
        /// How long clients get for each stage of a CA rotation.
        package var caGracePeriod = Duration.seconds(7 * 86_400)
        /// False lets a rotation drop the old CA while clients still depend on it.
        package var waitForClients: Bool?
        /// Additional keys for the Secret `<cluster>-client`, mapped to the keys that they copy.
        package var secretKeyAliases: [String: String]?
        /// True to keep the client CA's key and root's certificate in the Secret `<cluster>-admin`.
        package var adminSecret: Bool?
        package var client = Client()
        package var provided = Provided()

        package init() {}

        package var isEnabled: Bool { mode != .disabled }

        /// Clients can connect without TLS.
        package var servesPlaintext: Bool { !isEnabled || client.allowPlaintext }
    }
}

extension ClusterSpec.TLS.Provided {
    enum Role: String, CaseIterable, Sendable {
        case server, peer, `operator`

        var path: String { "spec.tls.provided.\(rawValue)" }
    }

    subscript(role: Role) -> ClusterSpec.TLS.Source {
        get {
            switch role {
            case .server: server
            case .peer: peer
            case .operator: self.operator
            }
        }
        set {
            switch role {
            case .server: server = newValue
            case .peer: peer = newValue
            case .operator: self.operator = newValue
            }
        }
    }

    /// Each source with the path of its group in the spec.
    package var sources: [(path: String, source: ClusterSpec.TLS.Source)] {
        Role.allCases.map { ($0.path, self[$0]) }
    }

    mutating func changePaths(_ change: (String) -> String) {
        server.directory = server.directory.map(change)
        peer.directory = peer.directory.map(change)
        self.operator.directory = self.operator.directory.map(change)
    }
}

extension ClusterSpec {
    /// Why members of this etcd version cannot honor `tls.client.allowPlaintext`; nil if they can.
    ///
    /// Older releases race when they serve both schemes on one port, and then usually reject
    /// plaintext gRPC (etcd-io/etcd#15517).
    package func plaintextProblem(with version: EtcdVersion) -> String? {
        guard case .etcd(let stated, _, let image) = engine, tls.isEnabled,
            tls.client.allowPlaintext
        else { return nil }
        // An image is not run to learn its version, and a stated `3.5` is read as 3.5.0.
        if image != nil, stated == version.line, version.patch == 0 { return nil }
        let fixed = version < EtcdVersion(3, 5) ? EtcdVersion(3, 4, 25) : EtcdVersion(3, 5, 8)
        guard version < fixed else { return nil }
        return "etcd \(version) does not reliably serve plaintext and TLS clients on one port; "
            + "upgrade to \(fixed) or later, or remove this field"
    }
}
