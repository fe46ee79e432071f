// swift-tools-version: 6.2
import PackageDescription

/// Warnings are errors only in CI, so that a newer compiler cannot break a user's build. The C
/// libraries of other systems than Linux differ in what needs `unsafe`.
let warnings: [SwiftSetting] =
    Context.environment["CI"] == nil
    ? [] : [.treatAllWarnings(as: .error, .when(platforms: [.linux]))]
let features: [SwiftSetting] = [
    .enableUpcomingFeature("ExistentialAny"),
    .enableUpcomingFeature("InternalImportsByDefault"),
    .enableUpcomingFeature("MemberImportVisibility"),
    .enableUpcomingFeature("NonisolatedNonsendingByDefault"),
    .enableUpcomingFeature("InferIsolatedConformances"),
]
/// Every target but the generated ones is held to these.
let settings: [SwiftSetting] =
    [.swiftLanguageMode(.v6), .strictMemorySafety()] + warnings + features

/// What `swift test` runs. `ALL_TESTS=1` adds the other tests, and the simulators.
let defaultTests = [
    "BackupTests", "ConformanceTests", "GuideTests", "KubernetesTests", "PlanningTests",
    "RaftTests", "TidyTests",
]

let nioCore: Target.Dependency = .product(name: "NIOCore", package: "swift-nio")
let nioPosix: Target.Dependency = .product(name: "NIOPosix", package: "swift-nio")
let nioHTTP1: Target.Dependency = .product(name: "NIOHTTP1", package: "swift-nio")
let nioEmbedded: Target.Dependency = .product(name: "NIOEmbedded", package: "swift-nio")
let protobuf: Target.Dependency = .product(name: "SwiftProtobuf", package: "swift-protobuf")
let logging: Target.Dependency = .product(name: "Logging", package: "swift-log")
let arguments: Target.Dependency = .product(
    name: "ArgumentParser",
    package: "swift-argument-parser"
)
let heaps: Target.Dependency = .product(name: "HeapModule", package: "swift-collections")
// SwiftNIO links these two, so they are pinned too. SwiftPM warns unless a target names them.
let atomics: Target.Dependency = .product(name: "Atomics", package: "swift-atomics")
let deques: Target.Dependency = .product(name: "DequeModule", package: "swift-collections")
// SwiftNIO only resolves this one, so a test target names it.
let system: Target.Dependency = .product(name: "SystemPackage", package: "swift-system")

/// The executables.
let programs: [Target] = [
    .target(name: "BuildCommit", plugins: ["RecordCommit"]),
    .executableTarget(
        name: "etcd-member",
        dependencies: ["Essentials", "MemberCommands", "Server"]
    ),
    .executableTarget(
        name: "etcd-operator",
        dependencies: [
            "Adapters", "Agent", "AgentProtocol", "Backup", "BackupJobs", "BuildCommit",
            "ClusterAPI", "ClusterModel", "Controller", "DiskIO", "Essentials", "HostAdapters",
            "HTTPServer", "KubectlPlugin", "KubernetesAPI", "KubernetesRuntime", "Libc",
            "MachineOperator", "OperatorMetrics", "ProcessesAndFiles", "Rules", "Verbs", "YAML",
            logging, arguments, nioPosix,
        ]
    ),
    .executableTarget(name: "kubectl-etcd_operator", dependencies: ["KubectlPlugin"]),
    .plugin(name: "RecordCommit", capability: .buildTool()),
    .executableTarget(
        name: "simulate",
        dependencies: ["SeededRandom", "SimulationKit", "Simulator", arguments]
    ),
]

/// The verbs that both command lines have, and the kubectl plugin. They build on macOS too.
let commandLine: [Target] = [
    .target(
        name: "KubectlPlugin",
        dependencies: [
            "Adapters", "AdoptionPlan", "ClusterAPI", "ClusterModel", "Controller", "Cryptography",
            "DiskIO", "Essentials", "EtcdClient", "KubernetesAPI", "KubernetesModel", "Libc",
            "StatusPage", "TLS", "Verbs", arguments, nioPosix,
        ]
    ),
    .target(
        name: "Verbs",
        dependencies: [
            "Adapters", "ClusterAPI", "ClusterModel", "Controller", "DiskIO", "Encoding",
            "Essentials", "EtcdClient", "EtcdProto", "Libc", "YAML", arguments, nioCore, nioPosix,
        ]
    ),
]

/// `etcd-member`: an etcd-compatible server.
let store: [Target] = [
    .target(
        name: "Keyspace",
        dependencies: ["Encoding", "EtcdProto", heaps, protobuf]
    ),
    .target(
        name: "LMDBStore",
        dependencies: ["CLMDB", "DiskIO", "Encoding", "Keyspace", "Storage"]
    ),
    .target(
        name: "Member",
        dependencies: [
            "Cryptography", "DiskIO", "Encoding", "EtcdProto", "Keyspace", "Raft", "Storage", heaps,
            protobuf, logging,
        ]
    ),
    .target(
        name: "MemberCommands",
        dependencies: [
            "Cryptography", "DiskIO", "Encoding", "EtcdProto", "Keyspace", "LMDBStore", "Member",
            "Raft", "Server", "Storage", nioCore, protobuf, logging,
        ]
    ),
    .target(name: "Raft", dependencies: ["Encoding"]),
    .target(
        name: "Server",
        dependencies: [
            "CBcrypt", "CLinux", "CTLS", "Cryptography", "DiskIO", "Encoding", "EtcdProto", "GRPC",
            "Keyspace", "LMDBStore", "Member", "PKI", "Prometheus", "Raft", "Storage", "TLS",
            "YAML", nioCore, nioPosix, nioHTTP1, protobuf, logging,
        ]
    ),
    .target(
        name: "Storage",
        dependencies: ["DiskIO", "Encoding", "Raft"]
    ),
]

/// The part of the operator that is the same on every runtime.
let control: [Target] = [
    .target(
        name: "Adapters",
        dependencies: [
            "ClusterAPI", "ClusterModel", "Controller", "Cryptography", "DiskIO", "Encoding",
            "Essentials", "EtcdClient", "EtcdProto", "GRPC", "Libc", "PKI", "TLS", nioCore,
            nioPosix,
        ]
    ),
    .target(name: "ClusterAPI", dependencies: ["Encoding", "Libc"]),
    .target(name: "Controller", dependencies: ["ClusterAPI", "ClusterModel", logging]),
    .target(
        name: "OperatorMetrics",
        dependencies: [
            "Adapters", "ClusterAPI", "ClusterModel", "Controller", "Cryptography", "HTTPServer",
            "Prometheus", "StatusPage", nioCore, nioHTTP1, logging,
        ]
    ),
    .target(name: "ClusterModel", dependencies: ["ClusterAPI", "Cryptography", "Encoding"]),
    .target(name: "Rules", dependencies: ["ClusterAPI", "ClusterModel"]),
    .target(name: "StatusPage", dependencies: ["ClusterAPI", "ClusterModel"]),
]

/// Backup formats and stores, and the jobs that take and restore backups.
let backups: [Target] = [
    .target(
        name: "Backup",
        dependencies: [
            "CExpat", "CZlib", "CZstd", "ClusterAPI", "Cryptography", "DiskIO", "Encoding",
            "EtcdProto", "HTTPClient", "Libc", protobuf,
        ]
    ),
    .target(
        name: "BackupJobs",
        dependencies: [
            "Adapters", "Backup", "CLinux", "ClusterAPI", "ClusterModel", "Controller",
            "Cryptography", "DiskIO", "Encoding", "EtcdClient", "EtcdProto", "Libc",
            "ProcessesAndFiles", "Storage", nioCore, nioPosix, protobuf,
        ]
    ),
]

/// Members as processes and directories, of a machine or of a Pod.
let host: [Target] = [
    .target(
        name: "ProcessesAndFiles",
        dependencies: [
            "Adapters", "CLinux", "ClusterAPI", "ClusterModel", "Controller", "Cryptography",
            "DiskIO", "Encoding", "EtcdClient", "EtcdProto", "Libc", "PKI", "Storage", "TLS",
            nioCore, nioPosix,
        ]
    ),
    .target(
        name: "HostAdapters",
        dependencies: [
            "Adapters", "BackupJobs", "ClusterAPI", "ClusterModel", "Controller", "DiskIO",
            "ProcessesAndFiles", "Storage", logging,
        ]
    ),
]

/// The operator of one machine.
let local: [Target] = [
    .target(
        name: "MachineOperator",
        dependencies: [
            "Adapters", "BackupJobs", "CLinux", "ClusterAPI", "ClusterModel", "Controller",
            "DiskIO", "Encoding", "HostAdapters", "Libc", "OperatorMetrics", "ProcessesAndFiles",
            "Rules", "StatusPage", "TLS", "YAML", nioCore, nioPosix, logging,
        ]
    )
]

/// Members as Pods and PVCs.
let kubernetes: [Target] = [
    .target(
        name: "Agent",
        dependencies: [
            "Adapters", "AgentProtocol", "BackupJobs", "ClusterAPI", "ClusterModel",
            "Controller", "Cryptography", "DiskIO", "Encoding", "Essentials", "EtcdClient",
            "EtcdProto", "GRPC", "HTTPClient", "HTTPServer", "HostAdapters", "ProcessesAndFiles",
            "TLS", nioCore, nioPosix, logging,
        ]
    ),
    .target(
        name: "KubernetesAPI",
        dependencies: ["ClusterAPI", "Essentials", logging]
    ),
    .target(
        name: "KubernetesModel",
        dependencies: ["Adapters", "ClusterAPI", "ClusterModel", "Controller", "KubernetesAPI"]
    ),
    .target(
        name: "KubernetesRuntime",
        dependencies: [
            "Adapters", "AgentProtocol", "ClusterAPI", "ClusterModel", "Controller", "Cryptography",
            "Encoding", "EtcdClient", "HTTPClient", "KubernetesAPI", "KubernetesModel",
            "OperatorMetrics", "PKI", "Rules", "StatusPage", "TLS", nioPosix, logging,
        ]
    ),
    .target(
        name: "AgentProtocol",
        dependencies: [
            "Adapters", "ClusterAPI", "ClusterModel", "Controller", "Cryptography", "DiskIO",
            "Encoding", "HTTPClient", "Libc",
        ]
    ),
    .target(
        name: "AdoptionPlan",
        dependencies: [
            "CZlib", "ClusterAPI", "ClusterModel", "Controller", "Essentials", "KubernetesAPI",
            "KubernetesModel", "PKI", "YAML",
        ]
    ),
]

/// General-purpose code that knows nothing of the operator or the member.
let libraries: [Target] = [
    .target(name: "Cryptography", dependencies: ["CCryptography"]),
    .target(name: "DiskIO", dependencies: ["CWriteback", "Libc"]),
    .target(name: "Encoding", dependencies: ["CChecksum", "Essentials"]),
    .target(name: "Essentials"),
    .target(
        name: "EtcdClient",
        dependencies: [
            "Encoding", "Essentials", "EtcdProto", "GRPC", "Libc", "TLS", protobuf, nioCore,
        ]
    ),
    .target(name: "EtcdProto", dependencies: ["Encoding", protobuf], exclude: ["Protos"]),
    .target(
        name: "GRPC",
        dependencies: [
            "CNGHTTP2", "CZlib", "Essentials", "Libc", "Prometheus", "TLS", nioCore, nioPosix,
        ]
    ),
    .target(name: "HTTPClient", dependencies: ["CLibCurl", "CTLS", "DiskIO", "Encoding", "Libc"]),
    .target(name: "HTTPServer", dependencies: ["TLS", nioCore, nioPosix, nioHTTP1]),
    .target(name: "Libc"),
    .target(name: "PKI", dependencies: ["CTLS"]),
    .target(name: "Prometheus"),
    .target(name: "TLS", dependencies: ["CTLS", "Libc", nioCore, atomics, deques]),
    .target(name: "YAML", dependencies: ["CLibYAML", "Encoding"]),
]

/// System libraries, and the C glue that Swift needs to call them.
let cTargets: [Target] = [
    .target(name: "CBcrypt", linkerSettings: [.linkedLibrary("crypt")]),
    .target(name: "CChecksum"),
    .target(name: "CCryptography", linkerSettings: [.linkedLibrary("crypto")]),
    .systemLibrary(name: "CExpat", pkgConfig: "expat", providers: [.apt(["libexpat1-dev"])]),
    .systemLibrary(
        name: "CLibCurl",
        pkgConfig: "libcurl",
        providers: [.apt(["libcurl4-openssl-dev"])]
    ),
    .systemLibrary(
        name: "CLibYAML",
        pkgConfig: "yaml-0.1",
        providers: [.apt(["libyaml-dev"])]
    ),
    .target(name: "CLinux"),
    .systemLibrary(name: "CLMDB", pkgConfig: "lmdb", providers: [.apt(["liblmdb-dev"])]),
    .systemLibrary(
        name: "CNGHTTP2",
        pkgConfig: "libnghttp2",
        providers: [.apt(["libnghttp2-dev"])]
    ),
    .target(name: "CTLS", linkerSettings: [.linkedLibrary("ssl"), .linkedLibrary("crypto")]),
    .target(name: "CWriteback"),
    .systemLibrary(name: "CZlib", pkgConfig: "zlib", providers: [.apt(["zlib1g-dev"])]),
    .systemLibrary(name: "CZstd", pkgConfig: "libzstd", providers: [.apt(["libzstd-dev"])]),
]

/// Simulators and test doubles, which `etcd-member` and `etcd-operator` do not link.
let simulation: [Target] = [
    .target(name: "SeededRandom"),
    .target(
        name: "HistorySimulator",
        dependencies: ["Backup", "BackupJobs", "ClusterAPI", "ClusterModel"]
    ),
    .target(name: "KeyspaceDoubles", dependencies: ["Keyspace"]),
    .target(
        name: "KubernetesSimulator",
        dependencies: [
            "Adapters", "Agent", "AgentProtocol", "BackupJobs", "ClusterAPI", "ClusterModel",
            "Controller", "DiskIO", "KubernetesAPI", "KubernetesRuntime", "OperatorSimulator",
            "ProcessesAndFiles", "Rules", "SeededRandom", "SimulationKit", "Storage",
            "StorageDoubles", logging,
        ]
    ),
    .target(
        name: "OperatorSimulator",
        dependencies: [
            "Adapters", "Backup", "BackupJobs", "ClusterAPI", "ClusterModel", "Controller",
            "Cryptography", "DiskIO", "EtcdClient", "EtcdProto", "MachineOperator",
            "ProcessesAndFiles", "Raft", "Rules", "SeededRandom", "SimulationKit", "Storage",
            "StorageDoubles", protobuf, logging,
        ]
    ),
    .target(name: "SimulationKit", dependencies: ["SeededRandom"]),
    .target(
        name: "Simulator",
        dependencies: [
            "SimulationKit", "StoreSimulator", "OperatorSimulator", "SeededRandom",
            "KubernetesSimulator",
        ]
    ),
    .target(name: "StorageDoubles", dependencies: ["DiskIO", "Storage"]),
    .target(
        name: "StoreSimulator",
        dependencies: [
            "DiskIO", "EtcdProto", "Keyspace", "KeyspaceDoubles", "Member", "Raft", "SeededRandom",
            "SimulationKit", "Storage", "StorageDoubles", protobuf, logging,
        ]
    ),
]

let tests: [Target] = [
    .target(name: "TestKit", dependencies: ["SeededRandom"], path: "Tests/TestKit"),
    .target(name: "SerialRunner", path: "Tests/SerialRunner", publicHeadersPath: "."),
    .testTarget(name: "GuideTests", dependencies: ["TestKit", "etcd-member", "etcd-operator"]),
    .testTarget(name: "TidyTests", dependencies: ["TestKit", system]),
    .target(
        name: "RaftProto",
        dependencies: [protobuf],
        path: "Tests/RaftProto",
        exclude: ["raft.proto"]
    ),
    .testTarget(
        name: "RaftTests",
        dependencies: ["Raft", "RaftProto", "TestKit", protobuf],
        exclude: ["Testdata"]
    ),
    .testTarget(name: "YAMLTests", dependencies: ["YAML", "TestKit"], exclude: ["Testdata"]),
    .testTarget(
        name: "ClusterAPITests",
        dependencies: ["ClusterAPI", "YAML", "TestKit"],
        exclude: ["Testdata"]
    ),
    .testTarget(
        name: "StorageTests",
        dependencies: ["DiskIO", "Encoding", "Raft", "Storage", "StorageDoubles", "TestKit"]
    ),
    .testTarget(
        name: "GRPCTests",
        dependencies: [
            "GRPC", "EtcdClient", "CNGHTTP2", "TestKit", "EtcdProto", "Libc", "PKI", "TLS", nioCore,
            nioPosix, protobuf,
        ]
    ),
    .testTarget(
        name: "KeyspaceTests",
        dependencies: [
            "CLMDB", "DiskIO", "Keyspace", "EtcdProto", "TestKit", "LMDBStore", "KeyspaceDoubles",
            protobuf,
        ],
        exclude: ["Testdata"]
    ),
    .testTarget(
        name: "PlanningTests",
        dependencies: ["ClusterAPI", "ClusterModel", "Rules", "TestKit"]
    ),
    .testTarget(
        name: "BackupTests",
        dependencies: [
            "Backup", "BackupJobs", "ClusterAPI", "ClusterModel", "Controller", "Cryptography",
            "DiskIO", "Encoding", "EtcdProto", "HTTPClient", "PKI", "SeededRandom", "Storage",
            "StorageDoubles", "TLS", "TestKit", nioCore, nioPosix, nioHTTP1, protobuf,
        ],
        exclude: ["Testdata"]
    ),
    .testTarget(
        name: "MemberTests",
        dependencies: [
            "DiskIO", "Encoding", "EtcdProto", "Keyspace", "KeyspaceDoubles", "LMDBStore", "Member",
            "Raft",
            "SimulationKit", "Storage", "StorageDoubles", "StoreSimulator", "TestKit", protobuf,
            logging,
        ]
    ),
    .testTarget(
        name: "SimulatorTests",
        dependencies: [
            "Simulator", "SeededRandom", "TestKit", "simulate", "SimulationKit", "StoreSimulator",
            "ClusterAPI", "ClusterModel", "OperatorSimulator",
        ],
        exclude: ["Testdata"]
    ),
    .testTarget(
        name: "ServerTests",
        dependencies: [
            "ClusterAPI", "Cryptography", "DiskIO", "EtcdClient", "EtcdProto", "GRPC", "Keyspace",
            "KeyspaceDoubles", "LMDBStore", "Member", "PKI", "Prometheus", "Raft", "Server",
            "Storage", "StorageDoubles", "TLS", "TestKit", "etcd-member", nioCore, nioPosix,
            nioEmbedded, nioHTTP1, protobuf, logging,
        ]
    ),
    .testTarget(
        name: "OperatorTests",
        dependencies: [
            "Adapters", "Backup", "BackupJobs", "CLinux", "ClusterAPI", "ClusterModel",
            "Controller", "DiskIO", "Encoding", "EtcdClient", "EtcdProto", "GRPC",
            "HistorySimulator", "HostAdapters", "Libc", "MachineOperator", "OperatorMetrics", "PKI",
            "ProcessesAndFiles", "Raft", "Rules", "StatusPage", "Storage", "StorageDoubles",
            "TestKit", "YAML", nioCore, nioPosix, protobuf, logging,
        ]
    ),
    .testTarget(
        name: "KubernetesTests",
        dependencies: [
            "Adapters", "AdoptionPlan", "Agent", "AgentProtocol", "ClusterAPI", "ClusterModel",
            "Controller", "DiskIO", "EtcdClient", "EtcdProto", "GRPC", "HTTPClient", "HTTPServer",
            "KubernetesAPI", "KubernetesModel", "KubernetesRuntime", "OperatorMetrics", "PKI",
            "ProcessesAndFiles", "StorageDoubles", "TLS", "TestKit", nioCore, nioPosix, nioHTTP1,
            protobuf, logging,
        ],
        exclude: ["Testdata"]
    ),
    .testTarget(
        name: "ConformanceTests",
        dependencies: [
            "GRPC", "EtcdProto", "TestKit", "etcd-member", "HTTPClient", nioCore, nioPosix,
            protobuf,
        ],
        exclude: ["Testdata"]
    ),
    .testTarget(
        name: "EndToEndTests",
        dependencies: [
            "DiskIO", "EtcdClient", "EtcdProto", "GRPC", "Keyspace", "LMDBStore", "Member", "PKI",
            "TLS", "TestKit", "etcd-member", "etcd-operator", "kubectl-etcd_operator", nioCore,
            nioPosix,
            protobuf,
        ],
        exclude: ["Testdata"]
    ),
]

/// The folders of Sources. `LayerTests` has the rules for dependencies between them.
let folders: KeyValuePairs<String, [Target]> = [
    "Programs": programs,
    "CommandLine": commandLine,
    "Store": store,
    "Control": control,
    "Backups": backups,
    "Host": host,
    "Local": local,
    "Kubernetes": kubernetes,
    "Libraries": libraries,
    "C": cTargets,
    "Simulation": simulation,
]
for (folder, targets) in folders {
    for target in targets { target.path = "Sources/\(folder)/\(target.name)" }
}

let package = Package(
    name: "etcd-operator",
    // Only the plugin builds there.
    platforms: [.macOS(.v26)],
    products: [
        .executable(name: "etcd-operator", targets: ["etcd-operator"]),
        .executable(name: "etcd-member", targets: ["etcd-member"]),
        .executable(name: "kubectl-etcd_operator", targets: ["kubectl-etcd_operator"]),
        .executable(name: "simulate", targets: ["simulate"]),
    ],
    dependencies: [
        .package(url: "https://github.com/apple/swift-argument-parser", exact: "1.8.2"),
        .package(url: "https://github.com/apple/swift-atomics", exact: "1.3.0"),
        .package(url: "https://github.com/apple/swift-collections", exact: "1.6.0"),
        .package(url: "https://github.com/apple/swift-log", exact: "1.16.2"),
        .package(url: "https://github.com/apple/swift-nio", exact: "2.101.2"),
        .package(url: "https://github.com/apple/swift-protobuf", exact: "1.39.0", traits: []),
        .package(url: "https://github.com/apple/swift-system", exact: "1.8.1"),
    ],
    targets: folders.flatMap(\.value) + tests
)

/// Design notes beside the code, by target. SwiftPM warns about files that it cannot build.
let designNotes: [String: [String]] = [
    "Backup": ["README.md"],
    "BackupJobs": ["README.md"],
    "ClusterModel": ["README.md"],
    "Controller": ["README.md"],
    "Keyspace": ["README.md"],
    "KubernetesRuntime": ["README.md"],
    "ProcessesAndFiles": ["README.md"],
    "Member": ["README.md"],
    "Raft": ["README.md"],
    "Rules": ["README.md", "Rebuild/README.md"],
    "Server": ["README.md"],
    "Simulator": ["README.md"],
    "Storage": ["README.md"],
    "Verbs": ["README.md"],
]
for target in package.targets { target.exclude += designNotes[target.name] ?? [] }

/// Tests that work hard themselves, as they compare with models and damage every byte.
let modelled: Set = ["KeyspaceTests", "MemberTests", "RaftTests", "StorageTests"]

// Run-time exclusivity checks are a noticeable part of each request. Debug builds keep them.
let requestPath: Set = [
    "DiskIO", "EtcdProto", "GRPC", "Keyspace", "Member", "Raft", "Server", "Storage",
]
for target in package.targets where requestPath.contains(target.name) {
    let flags = ["-enforce-exclusivity=unchecked"]
    target.swiftSettings = [.unsafeFlags(flags, .when(configuration: .release))]
}

// The operator mostly waits, and its commands run once. Both compile much faster this way.
for target in control + backups + host + local + kubernetes {
    target.swiftSettings = [.unsafeFlags(["-Osize"], .when(configuration: .release))]
}
let commands: Set = ["AdoptionPlan", "KubectlPlugin", "Verbs", "etcd-operator"]
for target in package.targets where commands.contains(target.name) {
    target.swiftSettings = [.unsafeFlags(["-Onone"], .when(configuration: .release))]
}

for target in package.targets where target.type != .system {
    if target.type == .plugin { continue }  // SwiftPM allows no settings on a plugin.
    let isGenerated = target.name.hasSuffix("Proto")
    target.swiftSettings = (isGenerated ? warnings : settings) + (target.swiftSettings ?? [])
    // Most tests only say what is expected: optimising that took more than half of a build's time.
    if target.type == .test, !modelled.contains(target.name) {
        let plain = ["-Onone", "-no-emit-module-separately-wmo"]
        target.swiftSettings?.append(.unsafeFlags(plain))
    }
}

/// Reduces the package to these targets and their dependencies. SwiftPM builds either one product
/// or everything, and everything before it runs any test.
@MainActor func keep(_ targets: [String]) {
    var needed: Set<String> = []
    var pending = targets
    while let name = pending.popLast() {
        guard needed.insert(name).inserted else { continue }
        let target = package.targets.first { $0.name == name }
        for case .byNameItem(let dependency, _) in target?.dependencies ?? [] {
            pending.append(dependency)
        }
    }
    package.targets.removeAll { $0.type != .plugin && !needed.contains($0.name) }
    package.products.removeAll { !needed.contains($0.name) }
}

// `.ci/build` and `.ci/dev` name their targets.
if let selected = Context.environment["ETCD_OPERATOR_TARGETS"] {
    keep(selected.split(separator: " ").map(String.init))
} else if Context.environment["ALL_TESTS"] != "1" {
    package.targets.first { $0.name == "GuideTests" }?.dependencies.append("SerialRunner")
    keep(defaultTests + ["kubectl-etcd_operator"])
}
