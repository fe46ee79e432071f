import Testing

/// Which targets may depend on which. Architecture.md has the diagram.
@Suite struct LayerTests {
    /// What a folder's targets may depend on besides each other: folders, or single targets.
    static let allowed: [String: Set<String>] = [
        "C": [],
        "Libraries": ["C"],
        "Store": ["Libraries", "C"],
        "Control": ["Libraries"],
        "Backups": ["Control", "Libraries", "C", "ProcessesAndFiles", "Storage"],
        "Host": ["Control", "Backups", "Libraries", "C", "Storage"],
        "Local": ["Control", "Backups", "Host", "Libraries", "C"],
        "Kubernetes": ["Control", "Host", "Libraries", "C", "BackupJobs"],
        "Simulation": ["Store", "Control", "Backups", "Host", "Local", "Kubernetes", "Libraries"],
        "CommandLine": ["Control", "Kubernetes", "Libraries"],
        "Programs": [
            "CommandLine", "Store", "Control", "Backups", "Host", "Local", "Kubernetes",
            "Libraries", "Simulation",
        ],
    ]

    /// Folders and targets that a target must not reach, even indirectly.
    static let unreachable: [(target: String, names: Set<String>)] = [
        ("etcd-member", ["Control", "Backups", "Host", "Local", "Kubernetes", "Simulation"]),
        ("etcd-operator", ["Member", "Server", "Keyspace", "Simulation"]),
        (
            "kubectl-etcd_operator",
            ["Backups", "Host", "Local", "Store", "KubernetesRuntime", "HTTPClient", "Rules"]
        ),
        ("KubernetesRuntime", ["Agent", "Host", "Local", "Store"]),
        ("Agent", ["Local", "KubernetesRuntime", "KubernetesAPI", "Rules"]),
        ("Backup", ["Host", "Store"]),
        ("Controller", ["DiskIO", "Adapters", "EtcdClient", "Rules"]),
    ]

    private let manifest: PackageManifest
    private let folders = SourceTree.folders

    init() throws {
        manifest = try PackageManifest()
    }

    @Test func `a target depends only on the targets that its layer may use`() throws {
        #expect(Set(folders.values) == Set(Self.allowed.keys))
        for (target, folder) in folders {
            let allowed = try #require(Self.allowed[folder]).union([folder])
            let dependencies = try #require(manifest.dependencies[target], "\(target)")
            for dependency in dependencies where !matches(dependency, allowed) {
                Issue.record("\(target) in Sources/\(folder) must not depend on \(dependency)")
            }
        }
    }

    @Test func `no target reaches a forbidden layer through another target`() {
        for (target, names) in Self.unreachable {
            let reached = manifest.closure(of: target)
            #expect(!reached.isEmpty, "\(target)")
            for dependency in reached where matches(dependency, names) {
                Issue.record("\(target) must not reach \(dependency)")
            }
            for name in names {
                #expect(folders[name] != nil || Self.allowed[name] != nil, "\(name) is unknown")
            }
        }
    }

    /// SwiftPM lets a target import any module that happens to be built before it.
    @Test func `a target declares exactly the targets that it imports`() throws {
        // EtcdProto has only generated code.
        for (target, folder) in folders where folder != "C" && target != "EtcdProto" {
            let imports = try SourceTree.swift(of: target).flatMap(\.imports)
            let imported = Set(imports.filter { folders[$0] != nil })
            #expect(imported == manifest.dependencies[target], "\(target)")
        }
    }

    @Test
    func `the Controller target imports no libc module and never refers to a process ID`() throws {
        for file in try SourceTree.swift(of: "Controller") {
            #expect(Set(file.imports).isDisjoint(with: ["Glibc", "Libc"]), "\(file.path)")
            for (number, line) in file.lines.enumerated() where line.contains("processID") {
                Issue.record("\(file.path):\(number + 1): \(line)")
            }
        }
    }

    /// Foundation links ICU, which would nearly double the size of the image.
    @Test(arguments: ["etcd-operator", "etcd-member"])
    func `a shipped executable imports no Foundation module other than FoundationEssentials`(
        program: String
    ) throws {
        let targets = manifest.closure(of: program).union([program])
        for target in targets.subtracting(["EtcdProto", "Essentials"]) where folders[target] != "C"
        {
            for file in try SourceTree.swift(of: target) {
                let modules = file.imports.filter { $0.hasPrefix("Foundation") }
                #expect(modules.allSatisfy { $0 == "FoundationEssentials" }, "\(file.path)")
            }
        }
    }

    /// Libc and Essentials choose between the modules of Linux and macOS.
    @Test func `the kubectl plugin imports no Linux-only module or header`() throws {
        let portable: Set = [
            "ArgumentParser", "Dispatch", "Logging", "NIOCore", "NIOPosix", "SwiftProtobuf",
            "Synchronization",
        ]
        let targets = manifest.closure(of: "kubectl-etcd_operator")
        #expect(targets.contains("Verbs") && !targets.contains("CLinux"))
        for target in targets.subtracting(["EtcdProto", "Libc", "Essentials"]) {
            guard folders[target] == "C" else {
                for file in try SourceTree.swift(of: target) {
                    let foreign = Set(file.imports).subtracting(targets).subtracting(portable)
                    #expect(foreign.isEmpty, "\(file.path)")
                }
                continue
            }
            for file in try SourceTree.files(in: "Sources/C/\(target)", endingIn: "") {
                let text = file.lines.joined(separator: "\n")
                let needsLinux = text.contains(/<(linux\/|asm\/|sys\/(auxv|epoll|eventfd|prctl))/)
                #expect(!needsLinux || text.contains("__linux__"), "\(file.path)")
            }
        }
    }

    @Test func `no target has a vague name such as Core or Utils`() {
        let vague = ["Core", "Common", "Utils", "Helpers", "Manager", "Util", "Shared", "Misc"]
        for target in folders.keys {
            #expect(!vague.contains { target.hasSuffix($0) }, "\(target)")
        }
    }

    private func matches(_ target: String, _ names: Set<String>) -> Bool {
        names.contains(target) || folders[target].map(names.contains) == true
    }
}
