import ClusterAPI
import Testing
import YAML

/// The warnings about flags in `spec.settings.extraArgs` that keep members from serving.
@Suite struct FlagWarningTests {
    /// The messages for a spec, which must be accepted.
    private func warnings(
        _ flags: String,
        with fields: String = "replicas: 3",
        on runtime: RuntimeKind = .machine
    ) throws -> [String] {
        let text = """
            apiVersion: etcd-operator.dev/v1alpha1
            kind: EtcdCluster
            metadata: {name: orders}
            spec: {\(fields), settings: {extraArgs: {\(flags)}}}
            """
        let nodes = try Node.parse(text)
        let node = try #require(nodes.first)
        let decoded = EtcdCluster.decode(node.tree)
        let cluster = try #require(decoded.resource, "\(decoded.problems)")
        let problems: [SpecProblem] = decoded.problems + cluster.warnings(on: runtime)
        return problems.map(\.message)
    }

    @Test(arguments: ["LoadBalancer", "NodePort"])
    func `a Service outside the cluster causes a warning without TLS or a login`(type: String)
        throws
    {
        let service = "service: {type: \(type)}"
        let open = "\(EtcdCluster.openAccessWarning) the \(type) Service"
        func isWarned(_ fields: String) throws -> Bool {
            try warnings("", with: fields, on: .kubernetes).contains { $0.hasPrefix(open) }
        }
        #expect(try isWarned("\(service), tls: {mode: Disabled}"))
        #expect(try isWarned("\(service), tls: {mode: Auto, client: {allowPlaintext: true}}"))
        #expect(try !isWarned(service))
        #expect(try !isWarned("\(service), tls: {mode: Disabled}, auth: {enabled: true}"))
        let anonymous = "\(service), tls: {mode: Auto, client: {requireCertificate: false}}"
        #expect(try warnings("", with: anonymous, on: .kubernetes).count == 1)
        let login = "\(anonymous), auth: {enabled: true}"
        #expect(try warnings("", with: login, on: .kubernetes).isEmpty)
        #expect(try warnings("", with: "service: {type: ClusterIP}", on: .kubernetes).isEmpty)
    }

    @Test(arguments: [
        ("'http://127.0.0.1:2381'", "port"), ("'http://[::1]:2381'", "port"),
        ("'http://127.0.0.1:0, http://[::1]:2381 '", "port"),
        ("'http://127.0.0.1:2381', socket-reuse-port: 'false'", "port"),
        ("'unix:///run/metrics'", "socket"), ("'http://[::1]:0, unixs://metrics:0'", "socket"),
        ("'unix://metrics:1', socket-reuse-port: 'true'", "socket"),
    ])
    func `a fixed metrics address causes a warning only for several members on one machine`(
        value: String,
        kind: String
    ) throws {
        let flags = "listen-metrics-urls: \(value)"
        let found = try warnings(flags)
        try #require(found.count == 1, "\(found)")
        #expect(found[0].contains("all 3 members the same \(kind)"))
        #expect(try warnings(flags, with: "replicas: 1").isEmpty)
        #expect(try warnings(flags, on: .kubernetes).isEmpty)
    }

    @Test(arguments: [
        "''", "'http://127.0.0.1:0'", "'http://[::1]:0, http://localhost:0'",
        "'http://127.0.0.1:2381', socket-reuse-port: 'true'",
    ])
    func `a metrics address that every member can bind gets no warning`(value: String) throws {
        #expect(try warnings("listen-metrics-urls: \(value)").isEmpty)
    }

    private static let rsa = "TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256"
    private static let ecdsa = "TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256"
    private static let issued = "tls: {mode: Auto}"

    private static let lists: [(String, Bool)] = [
        (rsa, true), ("\(rsa),TLS_AES_128_GCM_SHA256", true), (ecdsa, false),
        ("\(rsa), \(ecdsa)", false), ("", false),
    ]

    @Test(arguments: lists)
    func `with only TLS 1.2, a cipher list without an ECDSA suite causes a warning`(
        suites: String,
        warns: Bool
    ) throws {
        let flags = "cipher-suites: '\(suites)', tls-max-version: TLS1.2"
        let found = try warnings(flags, with: Self.issued)
        #expect(found.count == (warns ? 1 : 0), "\(found)")
        #expect(found.allSatisfy { $0.hasSuffix("add \(Self.ecdsa)") })
    }

    @Test func `RSA suites get no warning with TLS 1.3, or without issued certificates`() throws {
        let suites = "cipher-suites: \(Self.rsa)"
        #expect(try warnings(suites, with: Self.issued).isEmpty)
        #expect(try warnings("\(suites), tls-max-version: TLS1.3", with: Self.issued).isEmpty)
        let limited = "\(suites), tls-max-version: TLS1.2"
        let provided =
            "tls: {mode: Provided, provided: {server: {directory: /s}, peer: {directory: /p}, "
            + "operator: {directory: /o}}}"
        #expect(try warnings(limited, with: "tls: {mode: Disabled}").isEmpty)
        #expect(try warnings(limited, with: provided).isEmpty)
    }

    @Test(arguments: [("3.4.23", 0), ("3.5.0", 1), ("3.5.7", 1), ("3.5.8", 0), ("3.5", 0)])
    func `RSA suites cause a warning for the etcd releases without TLS 1.3`(
        version: String,
        count: Int
    ) throws {
        let engine = "engine: {type: etcd, etcd: {binary: /bin/etcd, version: '\(version)'}}"
        let found = try warnings("cipher-suites: \(Self.rsa)", with: "\(Self.issued), \(engine)")
        #expect(found.count == count, "\(found)")
    }

    @Test(arguments: [
        ("", "is empty"), ("jwt,sign-method=RS256,pub-key=/k", "logins with a password"),
        ("jwt,sign-method=PS384,pub-key=/k", "logins with a password"),
        ("jwt,sign-method=ES256,pub-key=/k,priv-key=", "logins with a password"),
        ("jwt,sign-method=EdDSA,pub-key=/k", "logins with a password"),
        ("jwt,sign-method=HS256,pub-key=/k", "will not start"),
        ("jwt,sign-method=RS256", "will not start"),
        ("jwt,sign-method=RS256,priv-key=/k,ttl=5ms", "ttl below 1s"),
        ("jwt,sign-method=RS256,priv-key=/k,ttl=0", "ttl below 1s"),
    ])
    func `an auth-token that yields no usable token causes a warning before authentication is on`(
        value: String,
        says: String
    ) throws {
        let found = try warnings("auth-token: '\(value)'")
        try #require(found.count == 1, "\(found)")
        #expect(found[0].contains(says))
    }

    @Test(arguments: [
        "simple", "jwt,priv-key=/k,sign-method=RS256", "jwt,sign-method=HS256,priv-key=/k,ttl=1s",
        "jwt,sign-method=ES256,pub-key=/p,priv-key=/k,ttl=10m",
        "jwt,sign-method=RS256,priv-key=/k,ttl=",
    ])
    func `an auth-token that can issue tokens gets no warning`(value: String) throws {
        #expect(try warnings("auth-token: '\(value)'").isEmpty)
    }
}
