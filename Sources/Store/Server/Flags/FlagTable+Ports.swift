/// Flags for TLS and for additional listeners.
extension FlagTable {
    static let ports: [Flag] = {
        var flags: [Flag] = listeners
        for side in TLSFlags.Side.allCases { flags += certificates(side) }
        return flags + peerCertificates + handshakes
    }()

    private static let listeners: [Flag] = [
        Flag(
            "listen-client-http-urls",
            .urls,
            "",
            "URLs to listen on for HTTP clients; --listen-client-urls then serves only gRPC."
        ),
        Flag(
            "listen-metrics-urls",
            .urls,
            "",
            "Additional URLs that serve only /metrics, /health, /livez and /readyz."
        ),
        Flag("socket-reuse-port", .boolean, "false", "Set SO_REUSEPORT on TCP listeners."),
        Flag(
            "client-threads",
            .text,
            "auto",
            "Threads for the TLS and HTTP/2 of clients, 0 to 64; auto is the number of cores "
                + "minus 2, at most 8, or $AUTO_CLIENT_THREADS."
        ),
    ]

    private static func certificates(_ side: TLSFlags.Side) -> [Flag] {
        [
            Flag(side.flag("cert-file"), .text, "", "TLS certificate for \(side) connections."),
            Flag(side.flag("key-file"), .text, "", "Private key of --\(side.flag("cert-file"))."),
            Flag(
                side.flag("trusted-ca-file"),
                .text,
                "",
                "CA certificates that verify \(side)s, which must then present a certificate."
            ),
            Flag(
                side.flag("client-cert-auth"),
                .boolean,
                "false",
                "Require a certificate from every \(side) that connects with TLS."
            ),
            Flag("\(side)-crl-file", .text, "", "List of revoked \(side) certificates."),
            Flag(
                "\(side)-cert-allowed-cn",
                .text,
                "",
                "Comma-separated common names, one of which a \(side)'s certificate must have."
            ),
            Flag(
                "\(side)-cert-allowed-hostname",
                .text,
                "",
                "Comma-separated host names, one of which a \(side)'s certificate must cover."
            ),
            Flag(
                side.flag("auto-tls"),
                .boolean,
                "false",
                "Encrypt \(side) connections with a self-signed certificate, without verification."
            ),
        ]
    }

    private static let peerCertificates: [Flag] = [
        Flag(
            "peer-client-cert-file",
            .text,
            "",
            "Certificate to present when dialing peers, instead of --peer-cert-file."
        ),
        Flag("peer-client-key-file", .text, "", "Private key of --peer-client-cert-file."),
        Flag(
            "peer-skip-client-san-verification",
            .boolean,
            "false",
            "Do not check that a connecting peer's certificate covers its IP address."
        ),
        experimental("peer-skip-client-san-verification", .boolean, "false"),
    ]

    private static let handshakes: [Flag] = [
        Flag(
            "self-signed-cert-validity",
            .unsigned,
            "1",
            "Validity of self-signed certificates, in years."
        ),
        Flag("cipher-suites", .text, "", "Comma-separated TLS 1.2 cipher suites, by IANA name."),
        Flag("tls-min-version", .text, "TLS1.2", "Minimum TLS version: TLS1.2 or TLS1.3."),
        Flag("tls-max-version", .text, "", "Maximum TLS version: TLS1.2 or TLS1.3."),
    ]
}
