import EtcdClient
import Foundation
import TLS
import TestKit
import Testing

/// What `etcd-operator credentials` gives a client.
struct FixtureLogin {
    let authorities: String
    let root: EtcdUser
    let tls: TLSSettings
}

/// An unpacked archive whose specs name its new location, and whose members run the current binary.
/// Its certificates are valid from today; `StoredRecordTests` checks them with their own dates.
struct ReleaseFixture {
    let directory: TemporaryDirectory
    /// Holds `specs` and `state`.
    let home: String
    private var state: String { "\(home)/state" }

    /// - Parameter name: A directory in `cases`; nil for the archive's main state directory.
    init(_ release: String, case name: String? = nil) async throws {
        let directory = try await unpackRelease(release)
        self.directory = directory
        home = directory.path + (name.map { "/cases/\($0)" } ?? "")
        for file in fileNames(in: "\(home)/specs") {
            try edit(file, replacing: "/var/tmp/etcd-operator-fixture", with: directory.path)
        }
        try FileManager.default.createSymbolicLink(
            atPath: "\(directory.path)/etcd-member",
            withDestinationPath: "\(builtPrograms())/etcd-member"
        )
        let redated = try await Program.run(
            "\(repositoryRoot())/Tests/FixtureTools/redate-certificates",
            [state],
            within: .seconds(120)
        )
        try #require(redated.status == 0, "\(redated.errors)")
    }

    func edit(_ spec: String, replacing old: String, with new: String) throws {
        let path = "\(home)/specs/\(spec)"
        let text = String(decoding: try readFile(path), as: UTF8.self).replacing(old, with: new)
        try Data(text.utf8).write(to: URL(fileURLWithPath: path), options: .atomic)
    }

    /// Starts the case's unmanaged member. Its peer port follows its client port.
    func startOriginal(clientPort: Int) throws -> Program {
        let client = "http://127.0.0.77:\(clientPort)"
        let peer = "http://127.0.0.77:\(clientPort + 1)"
        return try Program(
            "\(builtPrograms())/etcd-member",
            [
                "--name=original", "--data-dir=\(home)/original",
                "--listen-client-urls=\(client)", "--advertise-client-urls=\(client)",
                "--listen-peer-urls=\(peer)", "--initial-advertise-peer-urls=\(peer)",
            ]
        )
    }

    /// Keeps a standby from loading its source's full backup again.
    ///
    /// - Parameter source: The source's directory in its store, from the archive's root.
    func zeroSnapshots(in source: String) throws {
        let path = "\(directory.path)/\(source)"
        let timeline = try #require(fileNames(in: path).first { $0.hasSuffix("-1") })
        for file in fileNames(in: "\(path)/\(timeline)") where file.hasSuffix(".db.zst") {
            let snapshot = "\(path)/\(timeline)/\(file)"
            try Data(count: readFile(snapshot).count).write(to: URL(fileURLWithPath: snapshot))
        }
    }

    func stateDirectory(of cluster: String) -> String { "\(state)/clusters/default/\(cluster)" }

    /// The body of a cluster's `cluster.json`.
    func record(_ cluster: String) throws -> [String: Any] {
        try readStatus("\(stateDirectory(of: cluster))/cluster.json")
    }

    func memberNames(_ cluster: String) throws -> [String] {
        let members = try record(cluster)["members"] as? [[String: Any]] ?? []
        return members.compactMap { $0["name"] as? String }
    }

    /// The keys from `a` on, and their values, each on a line.
    func keys(of cluster: String) async throws -> String {
        try await firstAnswer("\(cluster) lists its keys") {
            try await run("exec", cluster, "--", "etcdctl", "get", "--from-key", "a")
        }
    }

    /// Runs `etcdctl` with the present certificate of the user `shop`.
    func etcdctlAsShop(_ arguments: String...) async throws -> Program.Outcome {
        let files = "\(home)/shop"
        try await run("credentials", "users", "--user", "shop", "--output-dir", files)
        let endpoints = String(decoding: try readFile("\(files)/endpoints"), as: UTF8.self)
        let flags = [
            "--endpoints=\(endpoints)", "--cacert=\(files)/ca.crt", "--cert=\(files)/tls.crt",
            "--key=\(files)/tls.key",
        ]
        let etcdctl = try #require(installed("etcdctl"))
        return try await Program.run(etcdctl, flags + arguments, environment: ["ETCDCTL_API": "3"])
    }

    /// Waits until the cluster serves in this incarnation, with no restore left to finish.
    func awaitRestored(_ cluster: String, incarnation: Int) async throws {
        try await eventually("\(cluster) is restored", within: .seconds(90)) {
            let found = try status(cluster)
            let restore = found["restore"] as? [String: Any]
            return found["incarnation"] as? Int == incarnation
                && restore?["phase"] as? String == "Done"
        }
    }

    func status(_ cluster: String) throws -> [String: Any] {
        try readStatus("\(stateDirectory(of: cluster))/status.json")
    }

    func login(to cluster: String) async throws -> FixtureLogin {
        let output = "\(directory.path)/credentials"
        try await run("credentials", cluster, "--user", "root", "--output-dir", output)
        func text(_ name: String) throws -> String {
            String(decoding: try readFile("\(output)/\(name)"), as: UTF8.self)
        }
        var tls = TLSSettings()
        tls.trustedCAs = .text(try text("ca.crt"))
        tls.certificate = .text(try text("tls.crt"))
        tls.key = .text(try text("tls.key"))
        let root = EtcdUser(name: "root", password: try text("root-password"))
        return FixtureLogin(authorities: try text("ca.crt"), root: root, tls: tls)
    }

    /// The lines of a cluster's `journal` or `events` file; there must be some.
    func storedLines(_ file: String, of cluster: String) throws -> [[String: Any]] {
        let lines = try readFile("\(stateDirectory(of: cluster))/\(file).jsonl")
            .split(separator: UInt8(ascii: "\n"))
        try #require(!lines.isEmpty)
        return try lines.map { line in
            try #require(try JSONSerialization.jsonObject(with: Data(line)) as? [String: Any])
        }
    }

    /// Runs a command that must succeed, and returns its output.
    @discardableResult
    func run(_ arguments: String...) async throws -> String {
        let outcome = try await Program.run(
            "\(builtPrograms())/etcd-operator",
            arguments,
            environment: ["ETCD_OPERATOR_STATE_DIR": state],
            within: .seconds(120)
        )
        guard outcome.status == 0 else {
            throw RunningCluster.Failed("\(arguments): \(outcome.errors)")
        }
        return outcome.output
    }

    func withOperator(_ body: () async throws -> Void) async throws {
        let controller = try Program(
            "\(builtPrograms())/etcd-operator",
            ["run", "\(home)/specs", "--state-dir", state, "--stop-on-exit"],
            // These scenarios cover the members of small hosts.
            environment: ["AUTO_CLIENT_THREADS": "0"]
        )
        do {
            try await body()
        } catch {
            Issue.record(error, "\(controller.output)\(controller.errors)")
        }
        controller.signal(SIGTERM)
        #expect(try await controller.waitForExit(within: .seconds(60)) == 0)
    }
}
