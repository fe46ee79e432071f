import ClusterAPI
import Member
import Server
import Testing

/// The command line and its variables.
@Suite struct FlagTests {
    private func settings(
        _ arguments: [String],
        _ environment: [String: String] = [:]
    ) throws(Fatal) -> Settings {
        let flags = try FlagParser(arguments: arguments, environment: environment)
        return try Settings(flags, workingDirectory: "/work")
    }

    @Test
    func `an invalid AUTO_CLIENT_THREADS is an error unless --client-threads gives a number`()
        throws
    {
        let variables = ["AUTO_CLIENT_THREADS": "many"]
        let error = #expect(throws: Fatal.self) { try settings([], variables) }
        #expect(error?.description.contains("for AUTO_CLIENT_THREADS") == true)
        _ = try settings(["--client-threads=1"], variables)
    }

    @Test func `the default settings match etcd's`() throws {
        let settings = try settings([])
        #expect(settings.name == "default")
        #expect(settings.dataDirectory == "/work/default.etcd")
        #expect(settings.listenClientURLs.map(\.description) == ["http://localhost:2379"])
        #expect(settings.initialCluster == "default=http://localhost:2380")
        #expect(settings.heartbeatMilliseconds == 100)
        #expect(settings.electionMilliseconds == 1_000)
        #expect(settings.maxTransactionOperations == 128)
        #expect(settings.maxRequestBytes == 1_572_864)
        #expect(settings.preVote)
        #expect(settings.catchUpEntries == nil)
    }

    @Test(arguments: ["--snapshot-catchup-entries=7", "--experimental-snapshot-catchup-entries=7"])
    func `the number of catch-up entries can be set by either flag name`(_ flag: String) throws {
        #expect(try settings([flag]).catchUpEntries == 7)
    }

    @Test(
        arguments: [
            ["--name", "a"], ["--name=a"], ["-name", "a"], ["-name=a"], ["--name=b", "--name=a"],
        ]
    )
    func `flags are accepted in every form of Go's flag syntax`(arguments: [String]) throws {
        #expect(try settings(arguments).name == "a")
    }

    @Test func `--max-learners is also accepted under its 3.5 experimental name`() throws {
        #expect(try settings([]).maxLearners == 1)
        #expect(try settings(["--max-learners=2"]).maxLearners == 2)
        #expect(try settings(["--experimental-max-learners=3"]).maxLearners == 3)
        let both = ["--max-learners=2", "--experimental-max-learners="]
        #expect(try settings([both[0], both[1] + "2"]).maxLearners == 2)
        #expect(throws: Fatal.self) { try settings([both[0], both[1] + "3"]) }
    }

    @Test func `the LMDB map has room for twice the quota`() {
        let slack = 256 << 20
        #expect(Quota.mapSize(configured: -1) == 1 << 40)
        #expect(Quota.mapSize(configured: .max) == 1 << 40)
        #expect(Quota.mapSize(configured: 50 << 30) == (100 << 30) + slack)
        // A store that had a larger quota must still open and accept a few writes.
        #expect(Quota.mapSize(configured: 0) == (64 << 30) + slack)
    }

    @Test(arguments: [
        (["--pre-vote"], true), (["--pre-vote=false"], false), (["--pre-vote=F"], false),
    ])
    func `a boolean flag needs no value`(arguments: [String], isOn: Bool) throws {
        #expect(try settings(arguments).preVote == isOn)
    }

    @Test(
        arguments: [
            (["--heartbeat-intervall", "100"], "did you mean --heartbeat-interval?"),
            (["--nonsense-here"], "flag provided but not defined: -nonsense-here"),
            (["run"], "'run' is not a valid flag"),
            (["--name"], "flag needs an argument: -name"),
            (["--heartbeat-interval=fast"], "invalid value \"fast\" for flag -heartbeat-interval"),
            (["--initial-cluster-state=old"], "expected one of new, existing"),
            (["--heartbeat-interval=0"], "--heartbeat-interval must be >0"),
            (
                ["--heartbeat-interval=300"],
                "--election-timeout[1000ms] should be at least as 5 times as "
                    + "--heartbeat-interval[300ms]"
            ),
            (["--election-timeout=60000"], "--election-timeout[60000ms] is too long"),
            (["--listen-peer-urls=http://node1:2380"], "expected IP in URL for binding"),
            (["--listen-peer-urls=127.0.0.1:2380"], "URL scheme must be http, https"),
            (["--listen-peer-urls=http://127.0.0.1"], "does not have the form \"host:port\""),
            (["--listen-peer-urls=http://127.0.0.1:1/x"], "URL must not contain a path"),
            (["--advertise-client-urls=http://:1"], "unexpected empty host"),
            (
                ["--listen-client-urls=http://127.0.0.1:1"],
                "--advertise-client-urls is required when --listen-client-urls is set explicitly"
            ),
            (["--auto-compaction-retention=soon"], "error parsing CompactionRetention"),
            (["--auto-compaction-mode=daily"], "unknown auto-compaction-mode \"daily\""),
            (
                ["--auto-compaction-mode=", "--auto-compaction-retention=1h"],
                "undefined auto-compaction-mode"
            ),
            (["--client-threads=many"], "invalid value \"many\" for --client-threads"),
            (["--client-threads=65"], "invalid value \"65\" for --client-threads"),
            (["--log-level=loud"], "invalid value \"loud\" for flag -log-level"),
            (
                ["--corrupt-check-time=1s", "--experimental-corrupt-check-time=2s"],
                "--corrupt-check-time=1s conflicts with --experimental-corrupt-check-time=2s"
            ),
            (["--config-file=/nowhere/etcd.yaml"], "cannot open /nowhere/etcd.yaml"),
            (["--auth-token=jwt"], "sign-method is missing or unknown"),
            (["--feature-gates=Nonsense=true"], "unrecognized feature gate: Nonsense"),
            (["--feature-gates=LeaseCheckpoint"], "missing bool value for LeaseCheckpoint"),
            (["--feature-gates=LeaseCheckpoint=so"], "invalid value of LeaseCheckpoint: so"),
            (
                ["--feature-gates=LeaseCheckpointPersist=true"],
                "LeaseCheckpointPersist requires enabling feature gate LeaseCheckpoint"
            ),
            (
                ["--experimental-enable-lease-checkpoint-persist"],
                "LeaseCheckpointPersist requires enabling feature gate LeaseCheckpoint"
            ),
            (
                [
                    "--feature-gates=LeaseCheckpoint=true",
                    "--experimental-enable-lease-checkpoint=true",
                ],
                "cannot specify both flags"
            ),
        ]
    )
    func `an invalid flag is an error that says what is wrong`(arguments: [String], text: String)
        throws
    {
        let error = #expect(throws: Fatal.self) { try settings(arguments) }
        #expect(error?.code == .configuration)
        #expect(error?.description.contains(text) == true, "\(error?.description ?? "")")
    }

    @Test(
        arguments: [
            ["--auto-compaction-retention=0"], ["--client-cert-auth=false"],
            ["--auth-token=simple"],
            ["--cert-file="], ["--enable-v2=false"], ["--log-outputs=stderr"],
        ]
    )
    func `flag values that select the default or turn a feature off are accepted`(
        arguments: [String]
    ) throws {
        _ = try settings(arguments)
    }

    @Test(
        arguments: [
            "--logger=zap", "--max-wals=5", "--backend-batch-limit=0",
            "--compaction-sleep-interval=1s",
        ]
    )
    func `flags without effect are accepted with a warning`(argument: String) throws {
        let warnings = try settings([argument]).warnings
        #expect(warnings.count == 1)
        #expect(warnings.first?.contains("has no effect in etcd-member") == true)
    }

    @Test(
        arguments: [
            ("periodic", "0", nil), ("periodic", "0s", nil), ("revision", "0", nil),
            ("periodic", "1", .periodic(milliseconds: 3_600_000)),
            ("periodic", "1h", .periodic(milliseconds: 3_600_000)),
            ("periodic", "1h30m", .periodic(milliseconds: 5_400_000)),
            ("periodic", "500ms", .periodic(milliseconds: 500)),
            ("revision", "1000", .revision(1_000)),
            // As in etcd, a duration counts as its number of nanoseconds.
            ("revision", "1us", .revision(1_000)),
        ] as [(String, String, AutoCompaction.Policy?)]
    )
    func `the auto-compaction flags are parsed as in etcd`(
        mode: String,
        retention: String,
        policy: AutoCompaction.Policy?
    ) throws {
        let settings = try settings([
            "--auto-compaction-mode=\(mode)", "--auto-compaction-retention=\(retention)",
        ])
        #expect(settings.autoCompaction == policy)
    }

    @Test func `the 3.5 and 3.6 names of a flag set the same option`() throws {
        #expect(try settings([]).compactionBatchLimit == 1_000)
        #expect(try settings(["--compaction-batch-limit=0"]).compactionBatchLimit == 1_000)
        #expect(try settings(["--compaction-batch-limit=7"]).compactionBatchLimit == 7)
        #expect(try settings(["--experimental-compaction-batch-limit=7"]).compactionBatchLimit == 7)
        #expect(try settings(["--corrupt-check-time=2s"]).corruptCheckNanoseconds == 2_000_000_000)
        #expect(try settings(["--experimental-initial-corrupt-check"]).initialCorruptCheck)
    }

    @Test(
        arguments: [
            ([], false, false),
            (["--feature-gates=LeaseCheckpoint=true"], true, false),
            (["--feature-gates=LeaseCheckpoint=true, LeaseCheckpointPersist=true"], true, true),
            (["--feature-gates=AllAlpha=true"], true, true),
            (["--feature-gates=AllAlpha=true,LeaseCheckpointPersist=false"], true, false),
            (["--experimental-enable-lease-checkpoint"], true, false),
            (
                [
                    "--experimental-enable-lease-checkpoint=true",
                    "--experimental-enable-lease-checkpoint-persist=true",
                ], true, true
            ),
        ] as [([String], Bool, Bool)]
    )
    func `lease checkpoints are off unless a feature gate or the 3.5 flag enables them`(
        arguments: [String],
        makes: Bool,
        persists: Bool
    ) throws {
        let settings = try settings(arguments)
        #expect(settings.leaseCheckpoint == makes)
        #expect(settings.leaseCheckpointPersist == persists)
        #expect(settings.warnings.isEmpty)
    }

    @Test func `a feature gate without effect gets a warning`() throws {
        let warnings = try settings(["--feature-gates=SetMemberLocalAddr=true"]).warnings
        #expect(warnings == ["feature gate SetMemberLocalAddr has no effect in etcd-member"])
    }

    @Test func `environment variables set the flags that are not given`() throws {
        let environment = ["ETCD_NAME": "a", "ETCD_HEARTBEAT_INTERVAL": "50", "HOME": "/root"]
        let settings = try settings([], environment)
        #expect(settings.name == "a")
        #expect(settings.heartbeatMilliseconds == 50)
        #expect(settings.warnings.isEmpty)
    }

    @Test
    func `an environment variable that conflicts with a flag is fatal; an unknown one only warns`()
        throws
    {
        let error = #expect(throws: Fatal.self) {
            try settings(["--name=a"], ["ETCD_NAME": "b"])
        }
        #expect(error?.what.contains("conflicting environment variable ETCD_NAME") == true)
        let warnings = try settings([], ["ETCD_NMAE": "b"]).warnings
        #expect(warnings == ["unrecognized environment variable ETCD_NMAE"])
    }

    /// The flags that 3.6 adds to 3.5.1, listed because no 3.6 binary is available.
    @Test(
        arguments: [
            "compact-hash-check-time", "compaction-batch-limit", "compaction-sleep-interval",
            "corrupt-check-time", "downgrade-check-time", "warning-apply-duration",
            "warning-unary-request-duration", "watch-progress-notify-interval",
            "bootstrap-defrag-threshold-megabytes", "memory-mlock", "max-learners",
            "snapshot-catchup-entries", "peer-skip-client-san-verification",
            "distributed-tracing-address", "distributed-tracing-service-name",
            "distributed-tracing-instance-id", "distributed-tracing-sampling-rate",
            "enable-distributed-tracing", "wait-cluster-ready-timeout",
        ]
    )
    func `flags that 3.6 renamed are known with and without the experimental prefix`(name: String) {
        #expect(FlagTable.flag(named: name) != nil)
        #expect(FlagTable.flag(named: "experimental-" + name) != nil)
    }

    @Test(
        arguments: [
            "feature-gates", "listen-client-http-urls", "discovery-endpoints", "discovery-token",
            "discovery-cert", "discovery-key", "discovery-cacert", "local-address", "log-format",
            "raft-read-timeout", "raft-write-timeout", "tls-min-version", "tls-max-version",
            "client-cert-file", "client-key-file", "enable-grpc-gateway", "max-concurrent-streams",
            "socket-reuse-port", "experimental-set-member-localaddr",
            "experimental-txn-mode-write-with-shared-buffer",
            "experimental-compact-hash-check-enabled", "experimental-stop-grpc-service-on-defrag",
        ]
    )
    func `etcd 3.6's flags and their environment variables are recognized`(name: String) throws {
        let flag = try #require(FlagTable.flag(named: name))
        let flags = try FlagParser(arguments: [], environment: [flag.variable: flag.fallback])
        #expect(flags.warnings.filter { $0.contains("unrecognized") }.isEmpty)
    }

    @Test func `the operator's list of ignored flags matches the flags that etcd-member ignores`() {
        var ignored: Set<String> = []
        for flag in FlagTable.all where !flag.name.hasPrefix("discovery-") {
            if case .none = flag.effect { ignored.insert(flag.name) }
        }
        #expect(ignored == EmbeddedFlags.ignored)
    }

    @Test func `no flag is listed twice`() {
        let names = FlagTable.all.map(\.name)
        #expect(Set(names).count == names.count)
    }

    @Test func `the version output begins with the same line as etcd's`() {
        let text = Usage.version(AnnouncedVersion(level: "3.6"), release: "1.2.3")
        #expect(text.hasPrefix("etcd Version: 3.6."))
    }

    @Test(arguments: ["3.4", "3.5", "3.6", "3.7"])
    func `--compatibility sets the version reported to clients, and peers see at least 3.5`(
        level: String
    ) {
        let announced = AnnouncedVersion(level: level)
        #expect(announced.client.description.hasPrefix(level + "."))
        #expect(announced.peer >= AnnouncedVersion.minimumCluster)
    }

    @Test(
        arguments: [
            ("0", 0), ("5s", 5_000_000_000), ("100ms", 100_000_000), ("1h30m", 5_400_000_000_000),
            ("1.5s", 1_500_000_000), ("+5s", 5_000_000_000), ("5\u{3BC}s", 5000), ("1.5ns", 1),
            ("0.33333333333333333333s", 333_333_333), ("4466.846h", 16_080_645_600_000_000),
        ] as [(String, Int64)]
    )
    func `durations are parsed in Go's syntax`(text: String, nanoseconds: Int64) throws {
        let settings = try settings(["--grpc-keepalive-timeout=\(text)"])
        #expect(settings.keepaliveTimeoutNanoseconds == nanoseconds)
    }

    @Test(arguments: ["7d", "5", "-1s", "1.2.3s", "2562048h"])
    func `a duration that is malformed, negative, too long or in days is refused`(text: String) {
        let error = #expect(throws: Fatal.self) {
            try settings(["--grpc-keepalive-timeout=\(text)"])
        }
        #expect(error?.description.contains("a duration such as") == true)
    }
}
