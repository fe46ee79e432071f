import NIOCore
import Server
import Testing

/// Listen URLs and TLS flags, without files or sockets.
@Suite struct PortFlagTests {
    private func settings(_ line: String) throws -> Settings {
        let arguments: [String] = line.split(separator: " ").map { String($0) }
        let flags = try FlagParser(arguments: arguments, environment: [:])
        return try Settings(flags, workingDirectory: "/work")
    }

    private static let urls: [(String, ListenURL.Address, Bool)] = [
        ("http://127.0.0.1:1", .tcp(host: "127.0.0.1", port: 1), false),
        ("https://[::1]:2", .tcp(host: "::1", port: 2), true),
        ("unix://localhost:3", .unix(path: "localhost:3"), false),
        ("unixs:///run/etcd.sock", .unix(path: "/run/etcd.sock"), true),
    ]

    @Test func `a listen URL's scheme selects the socket type and TLS`() throws {
        for (text, address, usesTLS) in Self.urls {
            let url = try ListenURL(text, flag: "listen-client-urls")
            #expect(url.address == address)
            #expect(url.usesTLS == usesTLS)
        }
    }

    private static let mistakes: [(String, String)] = [
        ("--listen-peer-urls=https://127.0.0.1:1", "(--peer-cert-file, --peer-key-file) must be"),
        ("--listen-client-http-urls=unixs://a:1", "(--cert-file, --key-file) must be provided"),
        (
            "--listen-metrics-urls=https://127.0.0.1:1",
            "client TLS key/cert (--cert-file, --key-file) must be provided for metrics secure url"
        ),
        ("--listen-metrics-urls=http://node:1", "expected IP in URL for binding"),
        ("--listen-client-http-urls=http://localhost:2379", "cannot bind both"),
        ("--listen-peer-urls=unix://", "socket path must have 1 to 103 bytes"),
        ("--initial-advertise-peer-urls=unix:///run/a:1", "must be \"host:port\""),
        ("--cert-file=a", "--cert-file and --key-file must both be present"),
        ("--peer-client-key-file=a", "--peer-client-key-file must both be present"),
        ("--peer-cert-allowed-cn=a --peer-cert-allowed-hostname=b", "mutually exclusive"),
        ("--tls-min-version=TLS1.1", "unexpected TLS version \"TLS1.1\""),
        ("--tls-min-version=TLS1.3 --tls-max-version=TLS1.2", "greater than max version"),
        ("--tls-min-version=TLS1.3 --cipher-suites=a", "cipher suites cannot be configured"),
        ("--auto-tls --self-signed-cert-validity=0", "use 1 to 1000 years"),
        ("--ca-file=a", "use --trusted-ca-file"),
    ]

    @Test func `an invalid combination of URLs and TLS flags is named in the error`() {
        for (line, text) in Self.mistakes {
            let error = #expect(throws: Fatal.self) { try settings(line) }
            #expect(error?.code == .configuration, "\(line)")
            #expect(error?.description.contains(text) == true, "\(line)")
        }
    }

    @Test(
        arguments: [
            ("--client-cert-auth", "client URL http://localhost:2379 accepts plaintext"),
            ("--peer-auto-tls --peer-client-cert-auth", "ignoring --peer-client-cert-auth"),
            ("--auto-tls --cert-file=a --key-file=b", "ignoring --auto-tls"),
            ("--client-crl-file=a", "--client-crl-file restricts no incoming connection"),
            ("--cert-file=a --key-file=b --client-cert-auth", "the system's CAs"),
        ]
    )
    func `ineffective or insecure combinations of TLS flags get a warning`(
        line: String,
        text: String
    )
        throws
    {
        let warnings = try settings(line).warnings.joined(separator: "\n")
        #expect(warnings.contains(text), "\(warnings)")
    }

    @Test
    func `--client-cert-auth makes a certificate's CN the user, but --trusted-ca-file does not`()
        throws
    {
        #expect(try settings("--client-cert-auth").trustsClientCommonName)
        #expect(try settings("--trusted-ca-file=a").trustsClientCommonName == false)
    }

    @Test
    func `log throttling suppresses and counts a repeated line, but lets a different one through`()
    {
        var throttle = LogThrottle()
        let start = NIODeadline.uptimeNanoseconds(1)
        var results: [Int?] = []
        for line in ["a", "a", "a", "b"] { results.append(throttle.admit(line, at: start)) }
        let later = start + LogThrottle.period
        results.append(throttle.admit("a", at: later))
        #expect(results == [0, nil, nil, 2, 0])
        var admitted = 1
        for number in 0..<100 where throttle.admit("\(number)", at: later) != nil { admitted += 1 }
        #expect(admitted == LogThrottle.maxLines)
    }
}
