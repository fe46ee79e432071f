import EtcdClient
import EtcdProto
import Foundation
import NIOCore
import NIOPosix
import SwiftProtobuf
import TLS
import TestKit
import Testing

extension EndToEndTests {
    /// What earlier releases stored opens intact. `.ci/make-fixture` makes the archives and shows
    /// which keys were written at which revision.
    @Suite(.serialized) struct ReleaseFixtureTests {
        static let releases = ["502078e", "0306a36"]

        static func clusters(of release: String) -> [String] {
            ["plain", "encrypted"] + (release == "502078e" ? [] : ["secure"])
        }

        /// The whole keyspace at each revision. The full backups end at revision 4.
        static let history: [Int64: [String: String]] = [
            2: ["greeting": "hello"],
            4: ["greeting": "hello", "deleted": "soon", "leased": "yes"],
            5: ["greeting": "grüß dich", "deleted": "soon", "leased": "yes"],
            7: ["greeting": "grüß dich", "leased": "yes", "last": "write"],
        ]

        @Test(arguments: releases)
        func `the operator resumes stored clusters with all their data`(release: String)
            async throws
        {
            let fixture = try await ReleaseFixture(release)
            defer { fixture.directory.remove() }
            let clusters = Self.clusters(of: release)
            let before = try clusters.map(fixture.status)
            let journals = try clusters.map { try fixture.storedLines("journal", of: $0) }
            let events = try clusters.map { try fixture.storedLines("events", of: $0) }
            let isSecure = clusters.contains("secure")
            let storedLogin = isSecure ? try await fixture.login(to: "secure") : nil
            try await fixture.withOperator {
                for (index, name) in clusters.enumerated() {
                    let old = before[index]
                    try await eventually("\(name) is ready", within: .seconds(60)) {
                        let status = try fixture.status(name)
                        return status["updated"] as? String != old["updated"] as? String
                            && status["readyReplicas"] as? Int == Self.memberIDs(old).count
                    }
                    let status = try fixture.status(name)
                    let clusterID = try #require(old["clusterID"] as? String)
                    #expect(status["clusterID"] as? String == clusterID)
                    #expect(Self.memberIDs(status) == Self.memberIDs(old))
                    let login = name == "secure" ? try await fixture.login(to: name) : nil
                    if let login {
                        // The client certificate is renewed once the archive is a year old.
                        #expect(login.authorities == storedLogin?.authorities)
                        #expect(login.root == storedLogin?.root)
                    }
                    for endpoint in try #require(status["endpoints"] as? [String]) {
                        try await checkHistory(at: endpoint, as: login)
                    }
                    let journal = try await fixture.run("journal", name, "-o", "json")
                    for line in journals[index] {
                        #expect(journal.contains(try #require(line["step"] as? String)))
                    }
                    let shown = try await fixture.run("events", name)
                    for line in events[index] {
                        #expect(shown.contains(try #require(line["reason"] as? String)))
                    }
                }
            }
        }

        @Test(
            arguments: releases.flatMap { release in clusters(of: release).map { (release, $0) } }
        )
        func `stored backups and delta logs restore without the state directory`(
            release: String,
            name: String
        ) async throws {
            let fixture = try await ReleaseFixture(release)
            defer { fixture.directory.remove() }
            try FileManager.default.removeItem(atPath: "\(fixture.directory.path)/state")
            let spec = "--filename=\(fixture.directory.path)/specs/\(name).yaml"
            let backups = try await fixture.run("backup", "list", name, spec, "-o", "name")
                .split(separator: "\n").map { String($0.split(separator: "/").last ?? $0) }
            #expect(backups.count == 2)
            for backup in backups {
                try await fixture.run("backup", "verify", name, backup, "--restore", spec)
            }
            for (revision, keys) in Self.history {
                for (key, value) in keys {
                    let stored = try await fixture.run(
                        "backup",
                        "cat",
                        name,
                        "\(revision)",
                        key,
                        spec
                    )
                    #expect(stored == value + "\n", "\(key) at revision \(revision)")
                }
            }
            let latest = try await fixture.run(
                "backup",
                "verify",
                name,
                "latest",
                "--restore",
                spec
            )
            #expect(latest.contains("revision 7") && latest.contains("3 keys"), "\(latest)")
        }

        private static func memberIDs(_ status: [String: Any]) -> [String] {
            (status["members"] as? [[String: Any]] ?? []).compactMap { $0["id"] as? String }
        }

        private func checkHistory(at endpoint: String, as login: Login?) async throws {
            let client = EtcdClient(
                endpoint: endpoint,
                group: MultiThreadedEventLoopGroup.singleton,
                user: { login?.root },
                tls: { login?.tls }
            )
            for (revision, keys) in Self.history {
                let response = try await client.range(
                    .with {
                        $0.key = Data([0])
                        $0.rangeEnd = Data([0])
                        $0.revision = revision
                    }
                )
                var found: [String: String] = [:]
                for pair in response.kvs {
                    let key = String(decoding: pair.key, as: UTF8.self)
                    found[key] = String(decoding: pair.value, as: UTF8.self)
                    #expect((pair.lease != 0) == (key == "leased"))
                }
                #expect(found == keys, "\(endpoint) at revision \(revision)")
                #expect(response.header.revision == 7)
            }
            await client.close()
        }
    }
}

/// What `etcd-operator credentials` gives a client.
private struct Login {
    let authorities: String
    let root: EtcdUser
    let tls: TLSSettings
}

/// An unpacked archive whose specs name its new location, and whose members run the current binary.
private struct ReleaseFixture {
    let directory: TemporaryDirectory
    private var state: String { "\(directory.path)/state" }

    init(_ release: String) async throws {
        directory = try TemporaryDirectory("etcd-operator-fixture")
        let archive = "\(repositoryRoot())/Tests/EndToEndTests/Testdata/releases/\(release).tar.gz"
        let unpacked = try await Program.run(
            try #require(installed("tar")),
            ["--extract", "--no-same-owner", "--file", archive, "--directory", directory.path]
        )
        try #require(unpacked.status == 0, "\(unpacked.errors)")
        for name in fileNames(in: "\(directory.path)/specs") {
            let path = "\(directory.path)/specs/\(name)"
            let spec = String(decoding: try readFile(path), as: UTF8.self)
                .replacing("/var/tmp/etcd-operator-fixture", with: directory.path)
            try Data(spec.utf8).write(to: URL(fileURLWithPath: path))
        }
        try FileManager.default.createSymbolicLink(
            atPath: "\(directory.path)/etcd-member",
            withDestinationPath: "\(builtPrograms())/etcd-member"
        )
    }

    func status(_ cluster: String) throws -> [String: Any] {
        try readStatus("\(state)/clusters/default/\(cluster)/status.json")
    }

    func login(to cluster: String) async throws -> Login {
        let output = "\(directory.path)/credentials"
        try await run("credentials", cluster, "--output-dir", output)
        func text(_ name: String) throws -> String {
            String(decoding: try readFile("\(output)/\(name)"), as: UTF8.self)
        }
        var tls = TLSSettings()
        tls.trustedCAs = .text(try text("ca.crt"))
        tls.certificate = .text(try text("tls.crt"))
        tls.key = .text(try text("tls.key"))
        let root = EtcdUser(name: "root", password: try text("root-password"))
        return Login(authorities: try text("ca.crt"), root: root, tls: tls)
    }

    /// The lines of a cluster's `journal` or `events` file; there must be some.
    func storedLines(_ file: String, of cluster: String) throws -> [[String: Any]] {
        let lines = try readFile("\(state)/clusters/default/\(cluster)/\(file).jsonl")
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
        try #require(outcome.status == 0, "\(arguments): \(outcome.errors)")
        return outcome.output
    }

    func withOperator(_ body: () async throws -> Void) async throws {
        let controller = try Program(
            "\(builtPrograms())/etcd-operator",
            ["run", "\(directory.path)/specs", "--state-dir", state, "--stop-on-exit"]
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
