import Foundation
import TestKit
import Testing

extension EndToEndTests {
    @Suite(.enabled(if: Etcdctl.isThere, Etcdctl.missing), .timeLimit(.minutes(10)))
    struct DeclaredUserTests {
        private static let fields = """
            tls: { mode: Auto }
              auth: { enabled: true }
              backup: { \(RunningCluster.onDemand), store: { file: { path: ../backups } } }
            """

        @Test
        func
            `etcd users match their EtcdUsers after manual edits and prefix or full restores`()
            async throws
        {
            try await sideBySide([Kind.ours, .current]) { kind in
                let network = "{ basePort: \(RunningCluster.nextPort()) }"
                let spec = try LoadedCluster.spec(kind, 1, network, Self.fields)
                let cluster = try await RunningCluster.start(spec: spec, inFolder: true)
                let (shop, mail) = (Tenant("shop", cluster), Tenant("mail", cluster))
                try await cluster.asRoot("user", "add", "undeclared:secret")
                try await shop.declare()
                try await mail.declare(try mail.passwordField("supplied"))
                #expect(try await shop.succeeds("put", "/shop/a", "old"))
                #expect(try await mail.succeeds("put", "/mail/a", "old", "--user=mail:supplied"))
                #expect(try await !shop.succeeds("get", "/mail/a"))

                let created = try await cluster.succeed("backup", "create", "quickstart", "-o=name")
                let backup = try #require(created.split { "/\n".contains($0) }.last)
                for key in ["/shop/a", "/shop/b", "/mail/a"] {
                    try await cluster.asRoot("put", key, "new")
                }
                // The edit below also makes the operator look for drift at once.
                try await cluster.asRoot("user", "grant-role", "shop", "root")
                try await shop.declare("restore: {id: undo, from: {backup: \(backup)}}")
                let values = try await cluster.asRoot("get", "/", "--prefix")
                #expect(values == "/mail/a\nnew\n/shop/a\nold\n")
                #expect(try await !shop.succeeds("get", "/mail/a"))

                // Other permissions make the operator count at once.
                try await mail.declare("softLimit: 1Ki", prefix: "/mail/a")
                let owner = #"{namespace="default",cluster="quickstart",user="mail"}"#
                try await eventually("the keys of mail are counted") {
                    let metrics = try await cluster.succeed("metrics")
                    return metrics.contains("etcd_operator_user_bytes\(owner) 10\n")
                        && metrics.contains("etcd_operator_user_soft_limit_bytes\(owner) 1024\n")
                }
                let yaml = try await cluster.succeed("get", "eu", "mail", "-o=yaml")
                #expect(yaml.contains("  usage:\n") && yaml.contains("    keys: 1\n"), "\(yaml)")

                // Taking access away needs no password.
                try await mail.declare(
                    "password: {file: absent}",
                    prefix: "/mail/b",
                    isReady: false
                )
                try await eventually("mail has lost its prefix") {
                    try await !mail.succeeds("get", "/mail/a")
                }
                try await mail.declare(prefix: "/mail/a")

                let outdated = try shop.login()
                try await shop.declare("rotatePassword: again", prefix: "/store/")
                try FileManager.default.removeItem(atPath: mail.manifest)
                // Its certificate is revoked first, so a refusal does not show the deletion.
                try await eventually("mail is deleted", within: .seconds(60)) {
                    try await cluster.succeed("journal", "quickstart").contains("delete user mail")
                }
                #expect(try await !mail.succeeds("get", "/mail/a"))
                #expect(try await cluster.asRoot("get", "/mail/a") == "/mail/a\nnew\n")

                try await cluster.accepting {
                    try await cluster.succeed("restore", "quickstart", "--to", String(backup))
                }
                try await eventually("the restored cluster serves", within: .seconds(60)) {
                    guard try cluster.status()["incarnation"] as? Int == 2 else { return false }
                    return (try? await cluster.asRoot("get", "/")) != nil
                }
                #expect(try await shop.succeeds("get", "/store/a", shop.login()))
                #expect(try await !shop.succeeds("get", "/store/a", outdated))
                #expect(try await !shop.succeeds("get", "/shop/a"))
                let users = try await cluster.asRoot("user", "list")
                #expect(users == "etcd-operator\nroot\nshop\nundeclared\n")
                // The restored data had the users as declared, so none needed a change.
                try await shop.declare("rotatePassword: again", prefix: "/store/")
                let journal = try await cluster.succeed("journal", "quickstart")
                let since = try #require(journal.range(of: "delete user mail")).upperBound
                #expect(!journal[since...].contains(" user "), "\(journal)")
                await cluster.stop()
            }
        }

        @Test func `a user's password keeps a trailing space, and the status warns`() async throws {
            let network = "{ basePort: \(RunningCluster.nextPort()) }"
            let spec = try LoadedCluster.spec(.ours, 1, network, Self.fields)
            let cluster = try await RunningCluster.start(spec: spec, inFolder: true)
            let mail = Tenant("mail", cluster)
            try await mail.declare(try mail.passwordField("supplied "))
            #expect(try await mail.succeeds("get", "/mail/a", "--user=mail:supplied "))
            try await eventually("the status warns of the space") {
                let warnings = try cluster.status()["warnings"] as? [String] ?? []
                return warnings.contains { $0.hasPrefix("the password of mail ends with a space") }
            }
            await cluster.stop()
        }

        @Test
        func `members refuse the certificate of a deleted user, and one from before a rotation`()
            async throws
        {
            try await sideBySide([Kind.ours, .current]) { kind in
                let network = "{ basePort: \(RunningCluster.nextPort()) }"
                let spec = try LoadedCluster.spec(kind, 1, network, Self.fields)
                let cluster = try await RunningCluster.start(spec: spec, inFolder: true)
                let first = Tenant("shop", cluster, directory: "first")
                try await first.declare()
                #expect(try await first.succeeds("put", "/shop/a", "first"))
                try await cluster.succeed("delete", "-f", first.manifest)
                #expect(try await !cluster.asRoot("user", "list").contains("shop"))

                let second = Tenant("shop", cluster, directory: "second")
                try await second.declare()
                #expect(try await second.succeeds("put", "/shop/a", "second"))
                #expect(try await !first.succeeds("get", "/shop/a"))

                let third = Tenant("shop", cluster, directory: "third")
                try await third.declare("rotatePassword: again")
                #expect(try await third.succeeds("get", "/shop/a"))
                try await eventually("the previous certificate is refused", within: .seconds(60)) {
                    try await !second.succeeds("get", "/shop/a")
                }
                await cluster.stop()
            }
        }

        @Test
        func `a failed restore of a user's key prefix changes no key, and a later one succeeds`()
            async throws
        {
            let network = "{ basePort: \(RunningCluster.nextPort()) }"
            let spec = try LoadedCluster.spec(.ours, 1, network, Self.fields)
            let cluster = try await RunningCluster.start(spec: spec, inFolder: true)
            let shop = Tenant("shop", cluster)
            try await shop.declare()
            func backUp() async throws -> String {
                let name = try await cluster.succeed("backup", "create", "quickstart", "-o=name")
                return String(try #require(name.split { "/\n".contains($0) }.last))
            }
            func rewind(_ id: String, to backup: String, until text: String) async throws -> String
            {
                let restore = "restore: {id: \(id), from: {backup: \(backup)}}"
                try await shop.declare(restore, isReady: false)
                try await eventually("rewind \(id) says \(text)", within: .seconds(60)) {
                    try await cluster.succeed("get", "eu", "shop", "-o=yaml").contains(text)
                }
                return try await cluster.asRoot("get", "/", "--prefix")
            }
            let empty = try await backUp()
            try await cluster.asRoot("put", "/shop/a", "old")
            let (damaged, intact) = (try await backUp(), try await backUp())
            try await cluster.asRoot("put", "/shop/b", "new")
            let current = "/shop/a\nold\n/shop/b\nnew\n"

            #expect(try await rewind("a", to: "absent", until: "phase: Failed") == current)
            #expect(try await rewind("b", to: empty, until: "only delete") == current)
            let store = "\(cluster.folder.path)/backups"
            let files = try FileManager.default.subpathsOfDirectory(atPath: store)
            let object = try #require(files.first { $0.contains(damaged) && $0.contains(".zst") })
            var bytes = try readFile("\(store)/\(object)")
            bytes[bytes.count / 2] ^= 1
            try Data(bytes).write(to: URL(fileURLWithPath: "\(store)/\(object)"))
            #expect(try await rewind("c", to: damaged, until: "damaged") == current)
            #expect(try await rewind("d", to: intact, until: "phase: Done") == "/shop/a\nold\n")
            await cluster.stop()
        }

        @Test
        func `the usage command counts keys, bytes and writes correctly for each key prefix`()
            async throws
        {
            let network = "{ basePort: \(RunningCluster.nextPort()) }"
            let cluster = try await RunningCluster.start(
                spec: try LoadedCluster.spec(.ours, 1, network, "")
            )
            var random = Seed.batch(1)[0].generator()
            var live: [String: Int] = [:]
            var expected: [String: [String: Int]] = [:]
            for _ in 0..<150 {
                let prefix = "/\(random.within(1...3))/\(random.within(1...2))/"
                let key = prefix + random.pick(["a", "b", "c/d"])
                let value = String(repeating: "x", count: random.within(1...300))
                let replaced = live.removeValue(forKey: key)
                let deletes = replaced != nil && random.chance(0.5)
                _ = try await cluster.etcdctl(deletes ? ["del", key] : ["put", key, value])
                if !deletes { live[key] = key.count + value.count }
                var totals = expected[prefix] ?? [:]
                totals["historyBytes", default: 0] += (replaced ?? 0) + (deletes ? key.count : 0)
                totals["recentWrites", default: 0] += 1
                let sizes = live.filter { $0.key.hasPrefix(prefix) }.values
                (totals["keys"], totals["liveBytes"]) = (sizes.count, sizes.reduce(0, +))
                expected[prefix] = totals
            }
            let json = try await cluster.succeed("usage", "quickstart", "-o=json")
            let list = try JSONSerialization.jsonObject(with: Data(json.utf8)) as? [String: Any]
            var found: [String: [String: Int]] = [:]
            var sizes: [Int] = []
            for item in try #require(list?["items"] as? [[String: Any]]) {
                let totals = item.compactMapValues { $0 as? Int }
                found[item["prefix"] as? String ?? ""] = totals
                sizes.append(totals["liveBytes", default: 0] + totals["historyBytes", default: 0])
            }
            #expect(found == expected)
            #expect(sizes == sizes.sorted(by: >))
            await cluster.stop()
        }
    }
}

/// An EtcdUser in a file of its own.
private struct Tenant {
    let name: String
    let cluster: RunningCluster
    /// Holds the copies of its credentials.
    private let directory: String

    init(_ name: String, _ cluster: RunningCluster, directory: String? = nil) {
        self.name = name
        self.cluster = cluster
        self.directory = directory ?? name
    }

    var manifest: String { "\(cluster.folder.path)/specs/\(name).yaml" }
    private var files: String { "\(cluster.folder.path)/\(directory)" }

    /// Waits until the operator has read these fields. With `isReady`, it also waits until the user
    /// is Ready, and saves its credentials.
    func declare(_ fields: String = "", prefix: String? = nil, isReady: Bool = true) async throws {
        let prefix = prefix ?? "/\(name)/"
        let text = """
            apiVersion: etcd-operator.dev/v1alpha1
            kind: EtcdUser
            metadata: {name: \(name)}
            spec:
              cluster: quickstart
              permissions: [{prefix: \(prefix), access: ReadWrite}]
              \(fields)
            """
        try Data(text.utf8).write(to: URL(fileURLWithPath: manifest), options: .atomic)
        let field = String(fields.prefix { $0 != ":" }) + ":"
        try await eventually("\(name) is as declared") {
            try await cluster.operatorCommand("get", "eu", name, "-o=yaml").output
        } until: { yaml in
            yaml.contains(field) && (!isReady || yaml.contains("reason: AsSpecified"))
        }
        guard isReady else { return }
        try await cluster.succeed(
            "credentials",
            "quickstart",
            "--user",
            name,
            "--output-dir",
            files
        )
    }

    /// Writes a password file, and returns the field that names it.
    func passwordField(_ password: String) throws -> String {
        let path = "\(files).password"
        try Data("\(password)\n".utf8).write(to: URL(fileURLWithPath: path))
        try FileManager.default.setAttributes([.posixPermissions: 0o600], ofItemAtPath: path)
        return "password: {file: \(path)}"
    }

    /// etcdctl's option for the password.
    func login() throws -> String {
        "--user=\(name):\(try String(contentsOfFile: "\(files)/password", encoding: .utf8))"
    }

    /// Runs etcdctl with the user's certificate.
    func succeeds(_ arguments: String...) async throws -> Bool {
        let flags = [
            "--cacert=\(files)/ca.crt", "--cert=\(files)/tls.crt", "--key=\(files)/tls.key",
        ]
        let endpoints = try String(contentsOfFile: "\(files)/endpoints", encoding: .utf8)
        return try await cluster.etcdctl(flags + arguments, endpoint: endpoints).status == 0
    }
}

extension RunningCluster {
    @discardableResult
    func succeed(_ arguments: String...) async throws -> String {
        try await output(of: arguments + ["--state-dir", stateDirectory])
    }

    @discardableResult
    func asRoot(_ arguments: String...) async throws -> String {
        try await output(of: ["exec", "--state-dir", stateDirectory, "--", "etcdctl"] + arguments)
    }

    private func output(of arguments: [String]) async throws -> String {
        let outcome = try await Program.run("\(builtPrograms())/etcd-operator", arguments)
        guard outcome.status == 0 else { throw Failed("\(arguments): \(outcome.errors)") }
        return outcome.output
    }
}
