package import Logging
package import Member

/// A member's configuration: the parsed and validated flags.
package struct Settings: Sendable {
    package var name: String
    /// Absolute.
    package var dataDirectory: String
    package var listenClientURLs: [ListenURL]
    package var advertiseClientURLs: [ListenURL]
    package var listenPeerURLs: [ListenURL]
    package var initialAdvertisePeerURLs: [ListenURL]
    var ports: PortSettings
    /// Whether the common name of a client's verified certificate is its user name.
    package var trustsClientCommonName: Bool

    /// As given, in etcd's form `name=url,name=url`.
    package var initialCluster: String
    package var initialClusterToken: String
    /// `--initial-cluster-state=existing`.
    package var joinsExisting: Bool
    package var forcesNewCluster: Bool

    package var heartbeatMilliseconds: Int
    package var electionMilliseconds: Int
    /// How long to wait for the cluster before reporting readiness anyway, even if only
    /// serializable reads work.
    package var readyNanoseconds: Int64
    package var snapshotCount: UInt64
    /// Nil leaves the amount to the member, which also considers the size of the entries.
    package var catchUpEntries: UInt64?
    package var quotaBackendBytes: Int64
    package var maxTransactionOperations: Int
    package var maxRequestBytes: Int
    package var maxConcurrentStreams: UInt32
    var http: HTTPSettings
    package var keepaliveMinimumNanoseconds: Int64
    package var keepaliveIntervalNanoseconds: Int64
    package var keepaliveTimeoutNanoseconds: Int64
    package var watchProgressNanoseconds: Int64
    package var preVote: Bool
    package var hastensFirstElection: Bool
    package var autoCompaction: AutoCompaction.Policy?
    package var compactionBatchLimit: Int
    package var initialCorruptCheck: Bool
    /// The interval between corruption checks; 0 disables them.
    package var corruptCheckNanoseconds: Int64
    /// Whether checksums at compactions are compared between members.
    package var compactHashCheck: Bool
    package var compactHashCheckNanoseconds: Int64
    package var strictReconfigCheck: Bool
    /// A flag that asks for discovery, without which the member cannot know its first peers.
    var discoveryFlag: String?
    package var maxLearners: Int
    /// Whether gRPC calls are timed.
    var hasExtensiveMetrics: Bool
    /// A unary call that takes longer is logged.
    package var slowRequestNanoseconds: Int64
    /// A command or a read that takes longer is logged.
    package var slowApplyNanoseconds: Int64
    package var writeLogPrefixes: [[UInt8]]
    /// Defragment at startup if that frees at least this many bytes; 0 disables it.
    package var bootstrapDefragBytes: Int64
    var gates: FeatureGates
    package var leaseCheckpoint: Bool
    package var leaseCheckpointPersist: Bool
    var auth: AuthSettings

    package var logLevel: Logger.Level
    package var logOutputs: [LogOutput]
    /// Absolute; nil if the WAL is in its default location in the data directory.
    package var walDirectory: String?
    package var skipsSyncs: Bool
    package var announced: AnnouncedVersion
    /// Lines to log at start.
    package var warnings: [String]
    /// The init system to notify of readiness. Comes from the environment, not from a flag.
    var initDaemon: SystemdNotifier?
    /// Measured at the start of the program. Nil for a member inside another program.
    var memoryShare: MemoryShare?

    var memoryBudget: MemoryBudget { MemoryBudget(share: memoryShare?.bytes ?? .max) }
}

extension Settings {
    /// Parses the flags. A relative `--data-dir` is resolved against `workingDirectory`.
    package init(_ flags: FlagParser, workingDirectory: String) throws(Fatal) {
        name = flags.value("name")
        let directory = flags.nonEmpty("data-dir") ?? flags.value("name") + ".etcd"
        dataDirectory = directory.hasPrefix("/") ? directory : "\(workingDirectory)/\(directory)"

        listenClientURLs = try flags.urls("listen-client-urls")
        advertiseClientURLs = try flags.urls("advertise-client-urls")
        listenPeerURLs = try flags.urls("listen-peer-urls")
        initialAdvertisePeerURLs = try flags.urls("initial-advertise-peer-urls")
        ports = try PortSettings(flags, clientURLs: listenClientURLs, peerURLs: listenPeerURLs)
        trustsClientCommonName = flags.isOn("client-cert-auth")

        let ownCluster = initialAdvertisePeerURLs.map { "\(flags.value("name"))=\($0)" }
        initialCluster =
            flags.isGiven("initial-cluster")
            ? flags.value("initial-cluster") : ownCluster.joined(separator: ",")
        initialClusterToken = flags.value("initial-cluster-token")
        joinsExisting = flags.value("initial-cluster-state") == "existing"
        forcesNewCluster = flags.isOn("force-new-cluster")

        heartbeatMilliseconds = try flags.count("heartbeat-interval")
        electionMilliseconds = try flags.count("election-timeout")
        readyNanoseconds = try flags.nanoseconds(ofBothNames: "wait-cluster-ready-timeout")
        let entries = try flags.count("snapshot-count")
        snapshotCount = entries == 0 ? 10_000 : UInt64(entries)
        let catchUpFlag = try flags.name(ofBothNames: "snapshot-catchup-entries")
        let catchUpCount = try flags.count(catchUpFlag)
        catchUpEntries = flags.isGiven(catchUpFlag) ? UInt64(catchUpCount) : nil
        quotaBackendBytes = Int64(flags.value("quota-backend-bytes")) ?? 0
        maxTransactionOperations = try flags.count("max-txn-ops")
        maxRequestBytes = try flags.count("max-request-bytes")
        maxConcurrentStreams = UInt32(clamping: try flags.count("max-concurrent-streams"))
        http = HTTPSettings(flags)
        keepaliveMinimumNanoseconds = flags.nanoseconds("grpc-keepalive-min-time")
        keepaliveIntervalNanoseconds = flags.nanoseconds("grpc-keepalive-interval")
        keepaliveTimeoutNanoseconds = flags.nanoseconds("grpc-keepalive-timeout")
        preVote = flags.isOn("pre-vote")
        hastensFirstElection = flags.isOn("initial-election-tick-advance")
        autoCompaction = try CompactionRetention.policy(
            mode: flags.value("auto-compaction-mode"),
            retention: flags.value("auto-compaction-retention")
        )
        let batchLimit = flags.value(try flags.name(ofBothNames: "compaction-batch-limit"))
        // As in etcd, 0 or less selects the default.
        compactionBatchLimit = Int(batchLimit).flatMap { $0 > 0 ? $0 : nil } ?? 1_000
        gates = try FeatureGates(flags)
        initialCorruptCheck = gates.isOn("InitialCorruptCheck")
        corruptCheckNanoseconds = try flags.nanoseconds(ofBothNames: "corrupt-check-time")
        compactHashCheck = gates.isOn("CompactHashCheck")
        compactHashCheckNanoseconds = try flags.nanoseconds(ofBothNames: "compact-hash-check-time")
        strictReconfigCheck = flags.isOn("strict-reconfig-check")
        discoveryFlag = FlagTable.discovery.first { flags.nonEmpty($0.name) != nil }?.name
        maxLearners = try flags.count(ofBothNames: "max-learners")
        hasExtensiveMetrics = flags.value("metrics") == "extensive"
        slowRequestNanoseconds = try flags.threshold("warning-unary-request-duration")
        slowApplyNanoseconds = try flags.threshold("warning-apply-duration")
        writeLogPrefixes = FlagValue.prefixes(flags.value("write-log-prefixes"))
        let megabytes = try flags.count(ofBothNames: "bootstrap-defrag-threshold-megabytes")
        bootstrapDefragBytes = Int64(megabytes) << 20

        leaseCheckpoint = gates.isOn("LeaseCheckpoint")
        leaseCheckpointPersist = gates.isOn("LeaseCheckpointPersist")
        auth = try AuthSettings(flags, workingDirectory: workingDirectory)

        logLevel = try LineLogHandler.level(named: flags.value("log-level"))
        logOutputs = try LogOutput.list(flags, workingDirectory: workingDirectory)
        walDirectory = try WALDirectory.path(flags, data: dataDirectory, in: workingDirectory)
        skipsSyncs = flags.isOn("unsafe-no-fsync")
        announced = AnnouncedVersion(level: flags.value("compatibility"))
        warnings = flags.warnings + gates.warnings
        warnings += ports.warnings
        if flags.value("auto-compaction-mode").isEmpty {
            warnings.append("auto compaction is off because --auto-compaction-mode is empty")
        }
        watchProgressNanoseconds = flags.nanoseconds(
            try flags.name(ofBothNames: "watch-progress-notify-interval")
        )
        if watchProgressNanoseconds <= 0 {
            watchProgressNanoseconds = Self.usualWatchProgress
        } else if watchProgressNanoseconds < Self.leastWatchProgress {
            watchProgressNanoseconds = Self.leastWatchProgress
            warnings.append("--watch-progress-notify-interval raised to the minimum of 100ms")
        }
        warnings += auth.warnings
        try check(flags)
    }

    private static let usualWatchProgress: Int64 = 600_000_000_000
    private static let leastWatchProgress: Int64 = 100_000_000

    /// etcd's validation, in the same order and with nearly the same messages.
    private func check(_ flags: FlagParser) throws(Fatal) {
        try checkBindable(listenPeerURLs)
        try checkBindable(listenClientURLs)
        try checkBindable(ports.httpURLs + ports.metricsURLs)
        for url in initialAdvertisePeerURLs where !url.isHostAndPort {
            throw .invalidFlags(
                "--initial-advertise-peer-urls \"\(url)\" must be \"host:port\"",
                "use the form unix://name:port, which is a socket in the working directory"
            )
        }
        try checkReachable(initialAdvertisePeerURLs)
        try checkReachable(advertiseClientURLs)
        if flags.isGiven("listen-client-urls") && !flags.isGiven("advertise-client-urls") {
            throw .invalidFlags(
                "--advertise-client-urls is required when --listen-client-urls is set explicitly",
                "set it to the URLs at which clients reach this member"
            )
        }
        if heartbeatMilliseconds == 0 {
            throw .invalidFlags(
                "--heartbeat-interval must be >0 (set to 0ms)",
                "the default is 100"
            )
        }
        if electionMilliseconds == 0 {
            throw .invalidFlags("--election-timeout must be >0 (set to 0ms)", "the default is 1000")
        }
        if electionMilliseconds < 5 * heartbeatMilliseconds {
            throw .invalidFlags(
                "--election-timeout[\(electionMilliseconds)ms] should be at least as 5 times as "
                    + "--heartbeat-interval[\(heartbeatMilliseconds)ms]",
                "raise --election-timeout or lower --heartbeat-interval"
            )
        }
        if electionMilliseconds > 50_000 {
            throw .invalidFlags(
                "--election-timeout[\(electionMilliseconds)ms] is too long, and should be set "
                    + "less than 50000ms",
                "lower --election-timeout"
            )
        }
        if compactHashCheckNanoseconds == 0 {
            throw .invalidFlags(
                "--experimental-compact-hash-check-time must be >0 (set to 0s)",
                "the default is 1m"
            )
        }
        if leaseCheckpointPersist && !leaseCheckpoint {
            throw .invalidFlags(
                "enabling feature gate LeaseCheckpointPersist requires enabling feature gate "
                    + "LeaseCheckpoint",
                "enable both or neither"
            )
        }
        if name.isEmpty {
            throw .invalidFlags("--name must not be empty", "specify a member name")
        }
    }

    private func checkBindable(_ urls: [ListenURL]) throws(Fatal) {
        for url in urls where url.host != "localhost" && !IPAddress.isValid(url.host) {
            if url.isUnix { continue }
            throw .invalidFlags(
                "expected IP in URL for binding (\(url))",
                "use an IP address or localhost"
            )
        }
    }

    private func checkReachable(_ urls: [ListenURL]) throws(Fatal) {
        for url in urls where url.host.isEmpty {
            throw .invalidFlags(
                "unexpected empty host (\(url))",
                "specify a host that clients and peers can reach"
            )
        }
    }
}

extension FlagParser {
    fileprivate func urls(_ name: String) throws(Fatal) -> [ListenURL] {
        try ListenURL.list(value(name), flag: name)
    }

    /// The syntax is already validated, so this fails only for a number that is too large.
    fileprivate func count(_ name: String) throws(Fatal) -> Int {
        guard let number = Int(value(name)), number <= Int(UInt32.max) else {
            throw Fatal(
                .configuration,
                "invalid value \"\(value(name))\" for flag -\(name)",
                remedy: "it must be below 2^32"
            )
        }
        return number
    }

    /// A flag that has `experimental-` before its name in etcd 3.5.
    fileprivate func count(ofBothNames new: String) throws(Fatal) -> Int {
        try count(try name(ofBothNames: new))
    }

    fileprivate func nanoseconds(ofBothNames new: String) throws(Fatal) -> Int64 {
        nanoseconds(try name(ofBothNames: new))
    }

    /// A duration with two names, for which 0 selects the default.
    fileprivate func threshold(_ new: String) throws(Fatal) -> Int64 {
        let given = try nanoseconds(ofBothNames: new)
        let fallback = FlagTable.flag(named: new).flatMap { FlagValue.nanoseconds($0.fallback) }
        return given > 0 ? given : fallback ?? 0
    }

    /// The name under which the flag was given: with or without `experimental-`.
    fileprivate func name(ofBothNames new: String) throws(Fatal) -> String {
        let old = "experimental-" + new
        if isGiven(new), isGiven(old), value(new) != value(old) {
            throw Fatal(
                .configuration,
                "--\(new)=\(value(new)) conflicts with --\(old)=\(value(old))",
                remedy: "set only one of them"
            )
        }
        return isGiven(old) ? old : new
    }

    fileprivate func nanoseconds(_ name: String) -> Int64 {
        FlagValue.nanoseconds(value(name)) ?? 0
    }
}
