import DiskIO
import Glibc
import Logging
import Member
import Server
import Testing

/// `--config-file`.
@Suite struct ConfigFileTests {
    private let directory: TemporaryDirectory
    private var path: String { directory.path + "/etcd.yaml" }

    init() throws {
        directory = try TemporaryDirectory()
    }

    private func flags(_ yaml: String, _ extra: [String] = []) throws -> FlagParser {
        try FileDisk().replace(path, with: Array(yaml.utf8))
        return try FlagParser(arguments: ["--config-file", path] + extra, environment: [:])
    }

    private func settings(_ yaml: String) throws -> Settings {
        let parsed = try flags(yaml)
        do throws(Fatal) {
            return try Settings(parsed, workingDirectory: "/work")
        } catch {
            throw parsed.located(error)
        }
    }

    @Test func `--compatibility may be combined with a config file`() throws {
        let given = try flags("name: a\n", ["--compatibility=3.7"])
        let inherited = try FlagParser(
            arguments: ["--config-file", path],
            environment: ["ETCD_COMPATIBILITY": "3.7"]
        )
        for parsed in [given, inherited] {
            #expect(parsed.value("compatibility") == "3.7")
            #expect(parsed.warnings.isEmpty)
        }
    }

    @Test func `a config file may be a pipe, but an endless one is refused`() throws {
        var ends: [Int32] = [0, 0]
        try #require(unsafe pipe(&ends) == 0)
        defer { close(ends[0]) }
        let yaml = "name: piped\n"
        #expect(unsafe write(ends[1], yaml, yaml.utf8.count) == yaml.utf8.count)
        close(ends[1])
        let parsed = try FlagParser(
            arguments: ["--config-file=/dev/fd/\(ends[0])"],
            environment: [:]
        )
        #expect(try Settings(parsed, workingDirectory: "/work").name == "piped")
        #expect(throws: Fatal.self) {
            try FlagParser(arguments: ["--config-file=/dev/zero"], environment: [:])
        }
    }

    @Test func `the unusual values in etcd's sample config file are accepted`() throws {
        let loaded = try settings(
            """
            name: 'default'
            data-dir:
            wal-dir:
            listen-client-urls: http://localhost:2379
            cors:
            discovery:
            discovery-fallback: 'proxy'
            initial-cluster:
            strict-reconfig-check: false
            enable-v2: true
            enable-pprof: true
            proxy: 'off'
            peer-transport-security:
              cert-file:
              client-cert-auth: false
              allowed-cn:
            log-level: debug
            log-outputs: [stderr]
            auto-compaction-retention: "1"
            """
        )
        #expect(loaded.dataDirectory == "/work/default.etcd")
        #expect(loaded.initialCluster == "default=http://localhost:2380")
        #expect(!loaded.strictReconfigCheck)
        #expect(loaded.logLevel == .debug)
        #expect(loaded.autoCompaction == .periodic(milliseconds: 3_600_000))
        #expect(loaded.warnings.contains { $0.hasPrefix("\(path):10: enable-v2: ignored") })
    }

    @Test func `the config file keys that k3s and RKE2 write become flags`() throws {
        let parsed = try flags(
            """
            client-transport-security:
              cert-file: /tls/server-client.crt
              client-cert-auth: true
            experimental-initial-corrupt-check: true
            experimental-watch-progress-notify-interval: 5000000000
            listen-client-http-urls: https://127.0.0.1:2382
            listen-metrics-urls: http://127.0.0.1:2381
            log-outputs:
            - stderr
            logger: zap
            peer-transport-security:
              allowed-cn: [a, b]
              trusted-ca-file: /tls/peer-ca.crt
            quota-backend-bytes: 8.589934592e+09
            socket-options:
              reuse-address: true
              reuse-port: true
            """
        )
        #expect(parsed.value("cert-file") == "/tls/server-client.crt")
        #expect(parsed.isOn("client-cert-auth") && !parsed.isOn("peer-client-cert-auth"))
        #expect(parsed.value("peer-trusted-ca-file") == "/tls/peer-ca.crt")
        #expect(parsed.value("peer-cert-allowed-cn") == "a,b")
        #expect(parsed.value("experimental-watch-progress-notify-interval") == "5000000000ns")
        #expect(parsed.value("quota-backend-bytes") == "8589934592")
        #expect(parsed.isOn("socket-reuse-port"))
        #expect(!parsed.warnings.contains { $0.contains("unknown key") })
    }

    @Test func `a config file overrides flags and environment variables, with a warning`() throws {
        let parsed = try flags("name: file\nnmae: x", ["--name=flag", "--snapshot-count=7"])
        #expect(parsed.value("name") == "file" && !parsed.isGiven("snapshot-count"))
        let expected = [
            "\(path) takes precedence; ignoring --name, --snapshot-count",
            "\(path):2: nmae: unknown key, ignored",
        ]
        #expect(parsed.warnings == expected)
        let environment = ["ETCD_CONFIG_FILE": path, "ETCD_NAME": "variable"]
        #expect(try FlagParser(arguments: [], environment: environment).value("name") == "file")
    }

    @Test(arguments: [
        ("name: a\nheartbeat-interval: fast", ":2: heartbeat-interval: invalid value"),
        ("name: a\nelection-timeout: 60000", ":2: election-timeout: --election-timeout"),
        ("listen-peer-urls: http://node:1", ":1: listen-peer-urls: expected IP"),
        ("peer-transport-security:\n  auto-tls: 7", ":2: peer-transport-security.auto-tls: "),
        ("name: {a: b}", ":1: name: unexpected list or mapping"),
        ("proxy: readonly", ":1: proxy: flag --proxy"),
        ("name: a\nname: b", ":2:1: "),
    ])
    func `a config file error gives the file, line and key`(yaml: String, text: String) {
        let error = #expect(throws: Fatal.self) { try settings(yaml) }
        #expect(error?.code == .configuration)
        #expect(error?.what.hasPrefix(path + text) == true, "\(error?.what ?? "")")
    }
}
