import Testing

/// Decision logic and simulated worlds are deterministic.
@Suite struct PurityTests {
    static let pure = [
        "Raft", "Keyspace", "ClusterModel", "Rules", "YAML", "ClusterAPI", "Encoding",
        "StorageDoubles",
        "KeyspaceDoubles", "Prometheus", "StatusPage",
    ]
    /// Targets that must be deterministic. They may log, but use nothing else from outside.
    static let deterministic: [String] = SourceTree.folders
        .filter { $0.value == "Simulation" && !PurityTests.pure.contains($0.key) }.keys.sorted()
    /// The operator's own tasks, run by the world itself in a fixed order.
    static let withTasks = ["OperatorSimulator", "KubernetesSimulator"]

    /// Targets that only talk to the network. The simulators use at most their types.
    private static let networking: Set<String> = ["EtcdClient", "GRPC", "HTTPClient", "TLS"]

    /// The files that no simulator runs, and that may therefore use a real clock, threads or system
    /// randomness, by target.
    private static let shells: [String: [String]] = [
        "Adapters": ["EtcdAuth+Users", "EtcdMembers", "Now", "PortChecks"],
        "Agent": ["AgentDaemon", "AgentEndpoint", "ReadinessProbe", "WorkDaemon"],
        "Backup": [
            "AzureStore", "GCSStore", "S3Client", "S3Store", "Sleep", "StoreConnection",
        ],
        "BackupJobs": ["DrillJob", "RestoreDrill", "TimedStore"],
        "Controller": ["BlockingTaskExecutor"],
        "DiskIO": ["TimeoutDisk"],
        "HTTPServer": ["Listener", "OnDemandCheck"],
        "KubernetesAPI": ["LeaderElection"],
        "KubernetesRuntime": [
            "Informer", "KubernetesClient", "KubernetesOperator", "Supervisor", "WorkerThread",
        ],
        "MachineOperator": [
            "ChaosRunner", "ChaosScenario", "ControlClient", "ControlServer", "LocalOperator",
            "SpecChanges", "SpecWatcher", "StateDirectory+Metrics", "StateDirectory+Report",
            "StatusPageState+Local",
        ],
        "OperatorMetrics": ["MetricsServer", "StatusPageState"],
        "ProcessesAndFiles": [
            "ClusterUser", "FileEvents", "LocalRuntime", "MemberProgram", "ProcessScanner",
            "TemporaryMember", "ToolRunner",
        ],
        "Storage": ["DiskFile+Syncing", "LogWriter", "SystemThread"],
    ]

    /// Files that a simulator may run, with the uses that cannot change a seed's course.
    private static let harmless: [String: Set<String>] = [
        // Defaults that the simulators replace.
        "BackupJobs/JobHost": [
            "DispatchQueue", "MultiThreadedEventLoopGroup", "machine", "random", "sleep",
        ],
        "Controller/Executor": ["random", "randomUID"],
        "HostAdapters/DirectoryVolumes": ["machine"],
        "KubernetesRuntime/ClusterContext": ["sleep"],
        "MachineOperator/LocalWorker": ["BlockingTaskExecutor", "machine", "randomUID"],
        // Code that no simulator reaches.
        "Agent/SnapshotTransfer": ["BlockingTaskExecutor"],
        "BackupJobs/KeptSnapshot": ["wallNanoseconds"],
        "BackupJobs/RestoreJob": ["machine"],
        "BackupJobs/Store+Open": ["wallNow"],
        "Controller/Latch": ["sleep"],
        "HostAdapters/BackupProcess": ["BlockingTaskExecutor"],
        "KubernetesAPI/RequestLimit": ["sleep"],
        "KubernetesRuntime/EtcdBackup+Served": ["wallNow"],
        "KubernetesRuntime/StatusKeeper": ["sleep"],
        "KubernetesRuntime/UserResource+Served": ["wallNow"],
        // Random values of a fixed length, which are only compared or used as secrets.
        "Agent/MemberAgent": ["randomUID"],
        "Backup/EncryptionFormat": ["secureRandomBytes"],
        "Controller/Passwords": ["randomUID"],
        "Cryptography/EncryptionKey": ["secureRandomBytes"],
        // Its ID is only compared, and the simulator starts no job through it.
        "Agent/WorkJobs": ["BlockingTaskExecutor", "randomUID"],
        // The caller waits for the thread.
        "Backup/BackgroundHash": ["DispatchQueue"],
        // It pauses only after a sample, and `JobHost.throttles` prevents those.
        "BackupJobs/Throttle": ["monotonicNow", "sleep"],
    ]

    @Test(arguments: pure)
    func `a side-effect-free target imports no module for I/O, clocks or randomness`(target: String)
        throws
    {
        let banned = [
            "Foundation", "Dispatch", "NIOCore", "NIOPosix", "NIOHTTP1", "Logging",
            "Synchronization",
        ]
        for file in try SourceTree.swift(of: target) {
            #expect(file.imports.filter(banned.contains).isEmpty, "\(file.path)")
        }
    }

    @Test(arguments: pure)
    func `a side-effect-free target imports the C library only in listed files`(target: String)
        throws
    {
        // These call `inet_pton` and guard memory.
        let listed = ["/NetworkAddress.swift", "/Guarded.swift"]
        for file in try SourceTree.swift(of: target)
        where !listed.contains(where: { file.path.hasSuffix($0) }) {
            #expect(Set(file.imports).isDisjoint(with: ["Glibc", "Libc"]), "\(file.path)")
        }
    }

    @Test(arguments: deterministic)
    func `a simulator target imports no module for I/O, clocks or randomness`(target: String) throws
    {
        let banned = [
            "Essentials", "Foundation", "Dispatch", "Glibc", "Libc", "NIOCore", "NIOPosix",
            "Synchronization",
        ]
        for file in try SourceTree.swift(of: target) {
            #expect(file.imports.filter(banned.contains).isEmpty, "\(file.path)")
        }
    }

    @Test(arguments: pure + deterministic)
    func `a deterministic target uses no clock, task or system randomness`(target: String) throws {
        let banned = [
            "async", "await", "Task", "Date", "ContinuousClock", "SuspendingClock", "DispatchQueue",
            "SystemRandomNumberGenerator", "clock_gettime", "Thread",
        ]
        for file in try SourceTree.swift(of: target)
        where !PurityTests.withTasks.contains(target) {
            for (number, line) in file.lines.enumerated() {
                let found = words(line).filter(banned.contains)
                #expect(found.isEmpty, "\(file.path):\(number + 1): \(line)")
            }
        }
    }

    @Test
    func `only listed files that a simulator links use a real clock, threads or system randomness`()
        throws
    {
        let manifest = try PackageManifest()
        var targets: Set<String> = []
        for (target, folder) in SourceTree.folders where folder == "Simulation" {
            targets.insert(target)
            targets.formUnion(manifest.closure(of: target))
        }
        #expect(targets.isSuperset(of: Self.networking))
        var shells: Set<String> = []
        for (target, names) in Self.shells {
            for name in names { shells.insert("\(target)/\(name)") }
        }
        let calls = realCalls()
        var found: [String: Set<String>] = [:]
        // EtcdProto has only generated code.
        for target in targets.subtracting(Self.networking).sorted()
        where SourceTree.folders[target] != "C" && target != "EtcdProto" {
            for file in try SourceTree.swift(of: target) {
                let name: Substring = file.path.split(separator: "/").last ?? ""
                let key = "\(target)/\(name.dropLast(6))"
                for (number, line) in file.lines.enumerated() {
                    let uses = realUses(in: line, calls)
                    if uses.isEmpty { continue }
                    found[key, default: []].formUnion(uses)
                    let isAllowed =
                        shells.contains(key) || uses.isSubset(of: Self.harmless[key] ?? [])
                    #expect(isAllowed, "\(file.path):\(number + 1): \(line)")
                }
            }
        }
        for key in shells { #expect(found[key] != nil, "remove \(key) from `shells`") }
        for (key, uses) in Self.harmless {
            let stale = uses.subtracting(found[key] ?? [])
            #expect(stale.isEmpty, "remove these uses of \(key) from `harmless`")
        }
    }

    /// Names that always mean a real clock, a thread or system randomness.
    private static let realNames: Set<String> = [
        "BlockingTaskExecutor", "ContinuousClock", "Date", "DispatchQueue", "DispatchTime",
        "MultiThreadedEventLoopGroup", "NIODeadline", "NIOThreadPool", "SuspendingClock",
        "SystemRandomNumberGenerator", "Thread", "UUID", "arc4random", "clock_gettime", "getrandom",
        "gettimeofday", "nanosleep", "pthread_create", "randomUID", "secureRandomBytes", "usleep",
        "wallNanoseconds", "drand48", "getentropy", "rand", "timespec_get",
    ]

    /// Names that injected clocks and generators have too, each with the form of its real use.
    private func realCalls() -> [String: Regex<Substring>] {
        var calls: [String: Regex<Substring>] = [:]
        calls["detached"] = #/Task\.detached/#
        calls["machine"] = #/[cC]locks(?::| =)? ?\.machine/#
        calls["monotonicNow"] = #/[^.\w]monotonicNow\(/#
        calls["random"] = #/\.random\(in:|[A-Z]\w*\.random\(\)/#
        calls["randomElement"] = #/\.randomElement\(\)/#
        calls["shuffle"] = #/\.shuffle\(\)/#
        calls["shuffled"] = #/\.shuffled\(\)/#
        calls["sleep"] = #/Task\.sleep|[^.\w]sleep\(for:/#
        calls["time"] = #/[^.\w]time\((?:nil\)|&)/#
        calls["wallNow"] = #/[^.\w]wallNow\(|now: wallNow/#
        return calls
    }

    /// The names by which a line uses a real clock, a thread or system randomness.
    private func realUses(in line: String, _ calls: [String: Regex<Substring>]) -> Set<String> {
        let all = words(line)
        var uses: Set<String> = []
        for word in all {
            if Self.realNames.contains(word) { uses.insert(word) }
            // `using` passes a generator.
            guard let call = calls[word], !all.contains("using") else { continue }
            if code(line).contains(call) { uses.insert(word) }
        }
        return uses
    }

    /// A line without its comment, and with only the interpolations of its string literals.
    private func code(_ line: String) -> String {
        let text = line.split(separator: "//", omittingEmptySubsequences: false).first ?? ""
        let parts = text.split(separator: "\"", omittingEmptySubsequences: false)
        var kept: [Substring] = []
        for (index, part) in parts.enumerated() {
            if index.isMultiple(of: 2) {
                kept.append(part)
                continue
            }
            for rest in part.split(separator: "\\(", omittingEmptySubsequences: false).dropFirst() {
                kept.append(rest.prefix(while: { $0 != ")" }))
            }
        }
        return kept.joined(separator: " ")
    }

    private func words(_ line: String) -> [String] {
        code(line).split { !$0.isLetter && !$0.isNumber && $0 != "_" }.map(String.init)
    }
}
