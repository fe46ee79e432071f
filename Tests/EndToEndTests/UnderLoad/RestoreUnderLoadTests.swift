import Foundation
import TestKit
import Testing

extension EndToEndTests {
    /// Backups and restores while clients write.
    ///
    /// The first incarnation's revisions are below 1,000,000,000, and each later one starts that
    /// much higher. A response's revision therefore identifies the incarnation that acknowledged
    /// the write.
    @Suite(.enabled(if: Etcdctl.isThere, Etcdctl.missing), .timeLimit(.minutes(10)))
    struct RestoreUnderLoadTests {
        private static let life: Int64 = 1_000_000_000
        private static let store =
            "backup: { \(RunningCluster.onDemand), store: { file: { path: ../backups } } }"

        @Test
        func `a restore rolls the data back to a backup, and --undo brings back every later write`()
            async throws
        {
            try await LoadedCluster.each(Kind.all, Self.store) { loaded in
                _ = try await loaded.cluster.etcdctl("put", "answer", "before")
                if loaded.kind != .ours {
                    _ = try await loaded.cluster.etcdctl("role", "add", "reader")
                }
                let backup = try await loaded.backUp()
                let seen = try loaded.revisionOfBackup()
                _ = try await loaded.cluster.etcdctl("put", "answer", "after")
                if loaded.kind != .ours {
                    _ = try await loaded.cluster.etcdctl("role", "delete", "reader")
                }
                try await loaded.progress()

                try await loaded.restore("--to", backup, "--id", "back")
                #expect(try await loaded.answer() == "before\n")
                if loaded.kind != .ours {
                    #expect(try await loaded.cluster.etcdctl("role", "list") == "reader\n")
                }
                // A resumed watch must fail, or it would miss the rollback.
                let watch = try await loaded.cluster.etcdctl(
                    ["watch", "answer", "--rev=\(seen + 1)"]
                )
                #expect(watch.errors.contains("required revision has been compacted"))
                try await loaded.progress()

                try await loaded.restore("--undo", "--id", "forth")
                #expect(try await loaded.answer() == "after\n")
                // Every write that the first incarnation acknowledged must exist at the end.
                loaded.ledger.forget(Self.life..<2 * Self.life)
            }
        }

        /// The source of a restore.
        enum Source: String, CaseIterable {
            /// A backup, which is first fetched from the store.
            case backup
            /// A snapshot from `etcdctl`, for users without an operator backup.
            case file
        }

        @Test(.nightly, arguments: Kind.alike, Source.allCases)
        func `a restore completes exactly once although the operator is killed in each phase`(
            kind: Kind,
            source: Source
        ) async throws {
            try await LoadedCluster.with(kind, Self.store) { loaded in
                _ = try await loaded.cluster.etcdctl("put", "answer", "before")
                let goal = try await loaded.save(as: source)
                _ = try await loaded.cluster.etcdctl("put", "answer", "after")
                // A wait for the edit could outlast the fetch.
                try await loaded.order(goal + ["--id", "back"])
                if source == .backup {
                    try await eventually("it is being fetched", within: .seconds(30)) {
                        !fileNames(in: "\(loaded.folder)/restore").isEmpty
                    }
                    try await loaded.replaceOperator()
                }
                let steps = [
                    "BeginRestore", "StopMembers", "SelectSurvivor", "CreateSeedMember",
                    "RetireOldMembers",
                ]
                for step in steps {
                    try await eventually("the step `\(step)`", within: .seconds(30)) {
                        try loaded.stepKinds().contains(step)
                            || loaded.restoreStatus() == "Done"
                    }
                    try await loaded.replaceOperator()
                }
                try await loaded.awaitRestore("back")
                let answer = try await firstAnswer("a new member serves") {
                    try await loaded.answer()
                }
                #expect(answer == "before\n")
                let begun = try loaded.journal().filter { $0["kind"] as? String == "BeginRestore" }
                #expect(!begun.isEmpty && begun.count { $0["result"] as? String == "done" } <= 1)
                let record = try readStatus("\(loaded.folder)/cluster.json")
                #expect((record["restores"] as? [Any])?.count == 1)

                try await loaded.restore("--undo", "--id", "forth")
                #expect(try await loaded.answer() == "after\n")
                loaded.ledger.forget(Self.life..<2 * Self.life)
            }
        }

        @Test
        func `a cluster is restored from the data directory of a removed member`() async throws {
            try await LoadedCluster.each(Kind.firstOrAll(Kind.all)) { loaded in
                _ = try await loaded.cluster.etcdctl("put", "answer", "before")
                try await loaded.scale(to: 2)
                try await loaded.settle(with: 2)
                _ = try await loaded.cluster.etcdctl("put", "answer", "after")
                let trash = "\(loaded.folder)/members/trash"
                let left = try await eventually("the removed member's data is in the trash") {
                    fileNames(in: trash)
                } until: {
                    !$0.isEmpty
                }
                try await loaded.cluster.accepting {
                    try await loaded.order(["--from-file", "\(trash)/\(left[0])", "--id", "back"])
                }
                try await loaded.awaitRestore("back")
                try await loaded.settle(with: 2)
                #expect(try await loaded.answer() == "before\n")
                let restored = try loaded.status()["restore"] as? [String: Any]
                let reached = try #require(restored?["revision"] as? Int64)
                loaded.ledger.forget(reached + 1..<Self.life)
            }
        }

        @Test(arguments: Kind.alike)
        func `the newest backup is restored automatically when all data is lost`(kind: Kind)
            async throws
        {
            let fields = Self.store.replacing("schedule: ''", with: "schedule: '@yearly'")
            try await LoadedCluster.with(kind, fields) { loaded in
                _ = try await loaded.cluster.etcdctl("put", "answer", "before")
                _ = try await loaded.backUp()
                let names = LoadedCluster.names(0, 1, 2)
                var last: Int64 = 0
                try await loaded.behindTheOperatorsBack {
                    try await loaded.end(names)
                    for name in names {
                        try FileManager.default.removeItem(atPath: loaded.data(of: name))
                    }
                    last = try loaded.revisionOfBackup()
                }
                try await loaded.awaitRestore("data-loss-1")
                try await loaded.settle(with: 3)
                #expect(try await loaded.answer() == "before\n")
                // The writes after the backup are lost.
                loaded.ledger.forget(last + 1..<Self.life)
            }
        }

        @Test func `a cluster resumes from its latest backup when the state directory is lost too`()
            async throws
        {
            try await LoadedCluster.with(.ours, Self.store) { loaded in
                _ = try await loaded.cluster.etcdctl("put", "answer", "before")
                let backup = try await loaded.backUp()
                let first = try loaded.revisionOfBackup()
                try await loaded.restore("--to", backup, "--id", "back")
                // The operator takes this backup by itself, and it records that the restore is
                // done.
                try await eventually("a backup of the new life", within: .seconds(60)) {
                    try loaded.revisionOfBackup()
                } until: {
                    $0 > Self.life
                }
                _ = try await loaded.cluster.etcdctl("put", "answer", "later")
                let last = try await loaded.backUp()
                let revision = try loaded.revisionOfBackup()
                try await loaded.replaceOperator {
                    try await loaded.end(loaded.cluster.members().map(\.name))
                    try FileManager.default.removeItem(atPath: loaded.cluster.stateDirectory)
                }
                try await loaded.awaitRestore("back")
                try await loaded.settle(with: 3)
                #expect(try await loaded.answer() == "later\n")
                let source = try loaded.status()["restore"] as? [String: Any]
                #expect((source?["message"] as? String)?.contains(last) == true)
                loaded.ledger.forget(first + 1..<Self.life)
                loaded.ledger.forget(revision + 1..<2 * Self.life)
            }
        }

        @Test
        func `a new cluster starts from another cluster's encrypted backup in S3`() async throws {
            try await S3Server.with { server in
                let keys = try TemporaryDirectory("keys")
                defer { keys.remove() }
                var random = Seed(1).generator()
                let key = Data(random.bytes(32))
                let files = ["who": server.credentials, "key": key.base64EncodedString()]
                for (name, text) in files {
                    let isWritten = FileManager.default.createFile(
                        atPath: "\(keys.path)/\(name)",
                        contents: Data(text.utf8),
                        attributes: [.posixPermissions: 0o600]
                    )
                    #expect(isWritten)
                }
                let backup = """
                    backup:
                        store: { s3: { bucket: \(S3Server.bucket), region: \(S3Server.region),
                            endpoint: "\(server.endpoint)", credentialsFile: \(keys.path)/who } }
                        encryption: { keyFile: \(keys.path)/key }
                        schedule: ''
                        continuous: { enabled: false }
                    """
                try await LoadedCluster.with(.ours, backup, specInFolder: true) { loaded in
                    _ = try await loaded.cluster.etcdctl("put", "answer", "before")
                    _ = try await loaded.backUp()
                    let source = "{ backup: latest, cluster: quickstart }"
                    try loaded.clone(.v3_4, backup + "\n  restore: { id: a, from: \(source) }")
                    try await eventually("the clone answers", within: .seconds(60)) {
                        try await loaded.clone(has: "answer")
                    } until: {
                        $0 == "before\n"
                    }
                }
            }
        }

        @Test
        func
            `an EtcdBackup takes a backup, and a new cluster restores the exported file by URL`()
            async throws
        {
            try await LoadedCluster.with(.ours, Self.store, specInFolder: true) { loaded in
                _ = try await loaded.cluster.etcdctl("put", "answer", "before")
                let lease = try await loaded.cluster.etcdctl("lease", "grant", "20")
                let id = String(lease.split(separator: " ")[1])
                _ = try await loaded.cluster.etcdctl("put", "leased", "before", "--lease", id)
                try loaded.declare(
                    "request",
                    """
                    apiVersion: etcd-operator.dev/v1alpha1
                    kind: EtcdBackup
                    metadata: { name: now }
                    spec: { cluster: quickstart }
                    """
                )
                try await eventually("the backup is taken", within: .seconds(60)) {
                    let told = try await loaded.cluster.operatorCommand("get", "eb", "now")
                    return told.output.contains("Taken")
                }
                let folder = try TemporaryDirectory("exported")
                defer { folder.remove() }
                let file = "\(folder.path)/before.db"
                let exported = try await loaded.cluster.operatorCommand(
                    "backup",
                    "export",
                    "quickstart",
                    "latest",
                    file
                )
                #expect(exported.status == 0, "\(exported.errors)")

                let port = freePorts(1)[0]
                let server = try Program(
                    "/usr/bin/python3",
                    ["-m", "http.server", "\(port)", "--bind", "127.0.0.1"],
                    directory: folder.path
                )
                defer { server.signal(SIGKILL) }
                try await eventually("the file is served") {
                    try LoadedCluster.isListening(on: port)
                }
                let url = "http://127.0.0.1:\(port)/before.db"
                try loaded.clone(.ours, "restore: { id: a, from: { url: '\(url)' } }")
                try await eventually("the clone answers", within: .seconds(60)) {
                    try await loaded.clone(has: "answer")
                } until: {
                    $0 == "before\n"
                }
                let leased = try await firstAnswer("the clone answers again") {
                    try await loaded.clone(has: "leased")
                }
                #expect(leased == "")
            }
        }
    }
}

extension LoadedCluster {
    /// Takes a backup and returns its name. A running automatic backup finishes first.
    func backUp() async throws -> String {
        let outcome = try await cluster.operatorCommand("backup", "create", "quickstart", "-o=name")
        #expect(outcome.status == 0, "\(outcome.errors)")
        return try #require(outcome.output.split(separator: "/").last).filter { $0 != "\n" }
    }

    /// Saves the current data, and returns the `restore` options that select it.
    fileprivate func save(
        as source: EndToEndTests.RestoreUnderLoadTests.Source
    ) async throws -> [String] {
        switch source {
        case .backup: return ["--to", try await backUp()]
        case .file:
            let file = "\(cluster.folder.path)/before.db"
            let endpoint = try cluster.endpoints().first
            _ = try await cluster.etcdctl("snapshot", "save", file, endpoint: endpoint)
            return ["--from-file", file]
        }
    }

    func revisionOfBackup() throws -> Int64 {
        let state = try readFile("\(folder)/backup/state.json")
        let object = try JSONSerialization.jsonObject(with: Data(state)) as? [String: Any]
        let body = object?["body"] as? [String: Any]
        let last = (body?["backups"] as? [[String: Any]])?.last
        guard let revision = last?["revision"] as? Int64 else {
            throw RunningCluster.Failed("there is no backup")
        }
        return revision
    }

    /// Writes another manifest next to the cluster's spec file.
    fileprivate func declare(_ name: String, _ text: String) throws {
        let file = URL(fileURLWithPath: "\(cluster.spec).\(name).yaml")
        try Data(text.utf8).write(to: file, options: .atomic)
    }

    /// Declares a cluster `clone` of one member.
    fileprivate func clone(_ kind: Kind, _ fields: String) throws {
        let network = "{ basePort: \(RunningCluster.nextPort()) }"
        let spec = try LoadedCluster.spec(kind, 1, network, fields)
        try declare("clone", spec.replacing("name: quickstart", with: "name: clone"))
    }

    /// A key's value in the clone, with a trailing newline; empty if the key is missing.
    fileprivate func clone(has key: String) async throws -> String {
        let outcome = try await Program.run(
            "\(builtPrograms())/etcd-operator",
            ["exec", "clone", "--state-dir", cluster.stateDirectory, "--", "etcdctl", "get", key]
                + ["--print-value-only"]
        )
        guard outcome.status == 0 else { throw RunningCluster.Failed(outcome.errors) }
        return outcome.output
    }

    /// Requests a restore through the spec, as a user does.
    fileprivate func order(_ options: [String]) async throws {
        let program = "\(builtPrograms())/etcd-operator"
        let words = ["restore", "quickstart", "--state-dir", cluster.stateDirectory]
        let outcome = try await Program.run(program, words + options)
        #expect(outcome.status == 0, "\(outcome.errors)")
    }

    /// Requests a restore and waits until all members serve its data. The last option is its ID.
    func restore(_ options: String...) async throws {
        try await cluster.accepting { try await self.order(options) }
        try await awaitRestore(options.last ?? "")
        try await settle(with: 3)
    }

    fileprivate func restoreStatus() throws -> String? {
        (try status()["restore"] as? [String: Any])?["phase"] as? String
    }

    fileprivate func awaitRestore(_ id: String) async throws {
        try await eventually("restore \(id) is done", within: .seconds(60)) {
            let restore = try self.status()["restore"] as? [String: Any]
            return restore?["id"] as? String == id && restore?["phase"] as? String == "Done"
        }
    }

    func answer() async throws -> String {
        try await cluster.etcdctl("get", "answer", "--print-value-only")
    }

    /// The `kind` of each journal entry, oldest first.
    fileprivate func stepKinds() throws -> [String] {
        try journal().compactMap { $0["kind"] as? String }
    }

    /// Kills the operator, runs `body`, and starts another operator.
    fileprivate func replaceOperator(after body: () async throws -> Void = {}) async throws {
        cluster.controller.signal(SIGKILL)
        try await cluster.controller.waitForExit()
        try await body()
        try cluster.startController()
    }
}
