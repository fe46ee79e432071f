// swift-tools-version: 6.2
import PackageDescription

/// Every target but the generated one is held to these.
let settings: [SwiftSetting] = [
    .swiftLanguageMode(.v6),
    .strictMemorySafety(),
    .treatAllWarnings(as: .error),
    .enableUpcomingFeature("ExistentialAny"),
    .enableUpcomingFeature("InternalImportsByDefault"),
    .enableUpcomingFeature("MemberImportVisibility"),
    .enableUpcomingFeature("NonisolatedNonsendingByDefault"),
    .enableUpcomingFeature("InferIsolatedConformances"),
]

let nioCore: Target.Dependency = .product(name: "NIOCore", package: "swift-nio")
let nioPosix: Target.Dependency = .product(name: "NIOPosix", package: "swift-nio")
let nioHTTP1: Target.Dependency = .product(name: "NIOHTTP1", package: "swift-nio")
let protobuf: Target.Dependency = .product(name: "SwiftProtobuf", package: "swift-protobuf")
let logging: Target.Dependency = .product(name: "Logging", package: "swift-log")
let arguments: Target.Dependency = .product(
    name: "ArgumentParser",
    package: "swift-argument-parser"
)

/// The executables.
let programs: [Target] = [
    .target(name: "BuildCommit", plugins: ["RecordCommit"]),
    .executableTarget(name: "etcd-member", dependencies: ["Server", "MemberCommands"]),
    .executableTarget(
        name: "etcd-operator",
        dependencies: [
            "MachineOperator", "BackupJobs", "Machine", "Controller", "ClusterAPI", "Planning",
            "YAML",
            "Storage", "Backup", "Agent", "KubernetesAPI", "KubernetesRuntime", "AgentServer",
            "Credentials", "BuildCommit", arguments, logging,
        ]
    ),
    .plugin(name: "RecordCommit", capability: .buildTool()),
    .executableTarget(
        name: "simulate",
        dependencies: ["Simulator", "SeededRandom", "Raft", "SimulationKit", arguments]
    ),
]

/// `etcd-member`: an etcd-compatible Raft store.
let store: [Target] = [
    .target(
        name: "Keyspace",
        dependencies: ["Checksum", "EtcdProto", "PlainText", "ProtobufWire", protobuf]
    ),
    .target(name: "LMDBStore", dependencies: ["Keyspace", "CLMDB"]),
    .target(
        name: "Member",
        dependencies: [
            "Checksum", "Cryptography", "EtcdProto", "Keyspace", "PlainText", "ProtobufWire",
            "Raft", "Storage", protobuf, logging,
        ]
    ),
    .target(
        name: "MemberCommands",
        dependencies: [
            "Checksum", "EtcdProto", "Keyspace", "LMDBStore", "Member", "PlainText", "Raft",
            "Server", "Storage", nioCore, protobuf, logging,
        ]
    ),
    .target(name: "Raft", dependencies: ["ProtobufWire"]),
    .target(
        name: "Server",
        dependencies: [
            "CBcrypt", "CLinux", "CTLS", "Cryptography", "EtcdProto", "GRPC", "Keyspace",
            "LMDBStore", "Member", "PKI", "PlainText", "Prometheus", "ProtobufWire", "Raft",
            "Storage", "TLS", "YAML", nioCore, nioPosix, nioHTTP1, protobuf, logging,
        ]
    ),
    .target(
        name: "Storage",
        dependencies: ["CLinux", "Checksum", "PlainText", "ProtobufWire", "Raft"]
    ),
]

/// The part of the operator that is the same on every runtime.
let control: [Target] = [
    .target(name: "ClusterAPI", dependencies: ["PlainText"]),
    .target(name: "Controller", dependencies: ["Planning", "ClusterAPI", logging]),
    .target(
        name: "Credentials",
        dependencies: ["ClusterAPI", "Controller", "Cryptography", "PKI", "PlainText", "Planning"]
    ),
    .target(
        name: "EtcdAdmin",
        dependencies: [
            "Controller", "Planning", "EtcdClient", "EtcdProto", "GRPC", "TLS", nioCore,
            nioPosix,
        ]
    ),
    .target(name: "Planning", dependencies: ["ClusterAPI", "Cryptography"]),
    .target(name: "StatusPage", dependencies: ["ClusterAPI"]),
]

/// Backup formats and stores, and the jobs that take and restore backups.
let backups: [Target] = [
    .target(
        name: "Backup",
        dependencies: [
            "CZlib", "CZstd", "ClusterAPI", "Cryptography", "EtcdProto", "HTTPClient", "PlainText",
            "Storage", protobuf,
        ]
    ),
    .target(
        name: "BackupJobs",
        dependencies: [
            "Backup", "CLinux", "ClusterAPI", "Controller", "Cryptography", "EtcdAdmin",
            "EtcdClient", "EtcdProto", "Machine", "PlainText", "Planning", "Storage", nioCore,
            nioPosix, protobuf,
        ]
    ),
]

/// Members as processes and directories of one machine.
let local: [Target] = [
    .target(
        name: "Machine",
        dependencies: [
            "Backup", "CLinux", "Checksum", "ClusterAPI", "Controller", "Credentials",
            "Cryptography", "EtcdAdmin", "EtcdClient", "PKI", "PlainText", "Planning", "Storage",
            "TLS", nioCore, nioPosix,
        ]
    ),
    .target(
        name: "MachineOperator",
        dependencies: [
            "Planning", "ClusterAPI", "YAML", "EtcdClient", "Storage", "CLinux", "Checksum",
            "BackupJobs", "Controller", "Machine", "EtcdAdmin", "Credentials", "Prometheus",
            "StatusPage", "Cryptography", nioCore, nioPosix, nioHTTP1, logging,
        ]
    ),
]

/// Members as Pods and PVCs.
let kubernetes: [Target] = [
    .target(
        name: "Agent",
        dependencies: [
            "AgentServer", "BackupJobs", "ClusterAPI", "Controller", "Credentials", "Cryptography",
            "EtcdAdmin", "EtcdClient", "EtcdProto", "GRPC", "HTTPClient", "Machine",
            "MachineOperator", "PlainText", "Planning", "Storage", "TLS", nioCore, nioPosix,
            logging,
        ]
    ),
    .target(name: "KubernetesAPI", dependencies: ["HTTPClient", "ClusterAPI", logging]),
    .target(
        name: "KubernetesRuntime",
        dependencies: [
            "Agent", "ClusterAPI", "Controller", "Credentials", "Cryptography", "EtcdAdmin",
            "EtcdClient", "KubernetesAPI", "Machine", "MachineOperator", "PKI", "PlainText",
            "Planning", "StatusPage", "TLS", nioPosix, logging,
        ]
    ),
    .target(name: "AgentServer", dependencies: ["CTLS"]),
]

/// General-purpose code that knows nothing of the operator or the member.
let libraries: [Target] = [
    .target(name: "Checksum", dependencies: ["CChecksum"]),
    .target(name: "Cryptography", dependencies: ["CCryptography"]),
    .target(
        name: "EtcdClient",
        dependencies: ["GRPC", "EtcdProto", "TLS", protobuf, nioCore]
    ),
    .target(name: "EtcdProto", dependencies: [protobuf], exclude: ["Protos"]),
    .target(
        name: "GRPC",
        dependencies: ["CNGHTTP2", "CZlib", "TLS", "Prometheus", nioCore, nioPosix]
    ),
    .target(name: "PlainText"),
    .target(name: "HTTPClient", dependencies: ["CLibCurl"]),
    .target(name: "PKI", dependencies: ["CTLS"]),
    .target(name: "Prometheus"),
    .target(name: "ProtobufWire"),
    .target(name: "TLS", dependencies: ["CTLS", nioCore]),
    .target(name: "YAML", dependencies: ["CLibYAML"]),
]

/// System libraries, and the C glue that Swift needs to call them.
let cTargets: [Target] = [
    .target(name: "CBcrypt", linkerSettings: [.linkedLibrary("crypt")]),
    .target(name: "CChecksum"),
    .target(name: "CCryptography", linkerSettings: [.linkedLibrary("crypto")]),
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
    .systemLibrary(name: "CZlib", pkgConfig: "zlib", providers: [.apt(["zlib1g-dev"])]),
    .systemLibrary(name: "CZstd", pkgConfig: "libzstd", providers: [.apt(["libzstd-dev"])]),
]

/// Simulators and test doubles, which `etcd-member` and `etcd-operator` do not link.
let simulation: [Target] = [
    .target(name: "SeededRandom"),
    .target(name: "KeyspaceDoubles", dependencies: ["Keyspace"]),
    .target(
        name: "KubernetesSimulator",
        dependencies: [
            "Agent", "SeededRandom", "ClusterAPI", "Controller", "KubernetesAPI",
            "KubernetesRuntime",
            "Machine", "OperatorSimulator", "Planning", "SimulationKit", "Storage",
            "StorageDoubles", logging,
        ]
    ),
    .target(
        name: "OperatorSimulator",
        dependencies: [
            "SimulationKit", "SeededRandom", "MachineOperator", "Planning", "ClusterAPI", "Raft",
            "Storage",
            "EtcdProto", "StorageDoubles", "BackupJobs", "Controller", "Machine", protobuf,
            logging,
        ]
    ),
    .target(name: "SimulationKit", dependencies: ["SeededRandom", "Raft"]),
    .target(
        name: "Simulator",
        dependencies: [
            "SimulationKit", "StoreSimulator", "OperatorSimulator", "SeededRandom",
            "KubernetesSimulator",
        ]
    ),
    .target(name: "StorageDoubles", dependencies: ["Storage"]),
    .target(
        name: "StoreSimulator",
        dependencies: [
            "SimulationKit", "SeededRandom", "Member", "Raft", "Storage", "Keyspace", "EtcdProto",
            "StorageDoubles", "KeyspaceDoubles", protobuf, logging,
        ]
    ),
]

let tests: [Target] = [
    .target(name: "TestKit", dependencies: ["SeededRandom"], path: "Tests/TestKit"),
    .testTarget(name: "TidyTests", dependencies: ["TestKit"]),
    .testTarget(
        name: "RaftTests",
        dependencies: ["Raft", "EtcdProto", "TestKit", protobuf],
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
        dependencies: ["Storage", "Raft", "Checksum", "TestKit", "StorageDoubles"]
    ),
    .testTarget(
        name: "GRPCTests",
        dependencies: [
            "GRPC", "EtcdClient", "CNGHTTP2", "TestKit", "EtcdProto", "PKI", "TLS", nioCore,
            nioPosix, protobuf,
        ]
    ),
    .testTarget(
        name: "KeyspaceTests",
        dependencies: [
            "Keyspace", "EtcdProto", "TestKit", "LMDBStore", "KeyspaceDoubles", protobuf,
        ],
        exclude: ["Testdata"]
    ),
    .testTarget(name: "PlanningTests", dependencies: ["Planning", "ClusterAPI", "TestKit"]),
    .testTarget(
        name: "BackupTests",
        dependencies: [
            "Backup", "ClusterAPI", "Cryptography", "EtcdProto", "HTTPClient", "PlainText",
            "Storage", "StorageDoubles", "TestKit", nioCore, nioPosix, nioHTTP1, protobuf,
        ],
        exclude: ["Testdata"]
    ),
    .testTarget(
        name: "MemberTests",
        dependencies: [
            "Member", "Raft", "Storage", "Keyspace", "EtcdProto", "TestKit", "LMDBStore",
            "StorageDoubles", "KeyspaceDoubles", "SimulationKit", "StoreSimulator", logging,
            protobuf,
        ]
    ),
    .testTarget(
        name: "SimulatorTests",
        dependencies: [
            "Simulator", "SeededRandom", "TestKit", "simulate", "SimulationKit", "StoreSimulator",
        ]
    ),
    .testTarget(
        name: "ServerTests",
        dependencies: [
            "Server", "Member", "Raft", "Storage", "Keyspace", "EtcdProto", "EtcdClient",
            "GRPC", "ClusterAPI", "TestKit", "etcd-member", "LMDBStore", "StorageDoubles",
            "KeyspaceDoubles", "PKI", "TLS", "Prometheus", protobuf, nioCore, nioPosix,
            nioHTTP1, logging, "Cryptography",
        ]
    ),
    .testTarget(
        name: "OperatorTests",
        dependencies: [
            "MachineOperator", "Planning", "ClusterAPI", "Backup", "YAML", "Storage", "Raft",
            "GRPC",
            "EtcdClient", "EtcdProto", "TestKit", "Checksum", "CLinux", "StorageDoubles",
            "BackupJobs", "Controller", "Machine", "EtcdAdmin", "Credentials", "PKI",
            "StatusPage", logging, nioCore, nioPosix, protobuf,
        ]
    ),
    .testTarget(
        name: "KubernetesTests",
        dependencies: [
            "KubernetesAPI", "HTTPClient", "ClusterAPI", "TestKit", "Agent", "Controller",
            "EtcdClient", "EtcdProto", "KubernetesRuntime", "Machine", "AgentServer", "PKI",
            "Planning", "Storage", "StorageDoubles", "Credentials", "GRPC", "EtcdAdmin",
            "MachineOperator", "TLS", logging, nioCore, nioPosix, nioHTTP1, protobuf,
        ]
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
            "TestKit", "EtcdClient", "EtcdProto", "Keyspace", "Member", "Storage",
            "etcd-member", "etcd-operator", "PKI", "TLS", nioCore, nioPosix, protobuf,
        ],
        exclude: ["Testdata"]
    ),
]

/// The folders of Sources. `LayerTests` has the rules for dependencies between them.
let folders: KeyValuePairs<String, [Target]> = [
    "Programs": programs,
    "Store": store,
    "Control": control,
    "Backups": backups,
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
    products: [
        .executable(name: "etcd-operator", targets: ["etcd-operator"]),
        .executable(name: "etcd-member", targets: ["etcd-member"]),
        .executable(name: "simulate", targets: ["simulate"]),
    ],
    dependencies: [
        .package(url: "https://github.com/apple/swift-argument-parser", from: "1.8.2"),
        .package(url: "https://github.com/apple/swift-log", from: "1.16.2"),
        .package(url: "https://github.com/apple/swift-nio", from: "2.101.2"),
        .package(url: "https://github.com/apple/swift-protobuf", from: "1.39.0", traits: []),
    ],
    targets: folders.flatMap(\.value) + tests
)

/// Tests that work hard themselves, as they compare with models and damage every byte.
let modelled: Set = ["KeyspaceTests", "MemberTests", "RaftTests", "StorageTests"]

// Run-time exclusivity checks are a noticeable part of each request. Debug builds keep them.
let requestPath: Set = ["EtcdProto", "GRPC", "Keyspace", "Member", "Raft", "Server", "Storage"]
for target in package.targets where requestPath.contains(target.name) {
    let flags = ["-enforce-exclusivity=unchecked"]
    target.swiftSettings = [.unsafeFlags(flags, .when(configuration: .release))]
}

for target in package.targets where target.type != .system && target.name != "EtcdProto" {
    if target.type == .plugin { continue }  // SwiftPM allows no settings on a plugin.
    target.swiftSettings = settings + (target.swiftSettings ?? [])
    // Most tests only say what is expected: optimising that took more than half of a build's time.
    if target.type == .test, !modelled.contains(target.name) {
        let plain = ["-Onone", "-no-emit-module-separately-wmo"]
        target.swiftSettings?.append(.unsafeFlags(plain))
    }
}

// `.ci/dev` names one test target here. SwiftPM builds every target of a package before it runs
// any test, so the package is reduced to that target and its dependencies.
if let selected = Context.environment["ETCD_OPERATOR_TEST_TARGET"] {
    var needed: Set<String> = []
    var pending = [selected]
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
