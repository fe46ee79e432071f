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
    /// Data from earlier releases opens intact. `Tests/FixtureTools/make-fixture` makes the
    /// archives and shows which keys were written at which revision.
    @Suite struct ReleaseFixtureTests {
        static let releases = ["502078e", "0306a36"] + ReleaseCaseTests.releases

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
        func `the operator resumes an older release's clusters with all their data`(release: String)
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
        func `an older release's full and continuous backups restore without the operator's state`(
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

        private func checkHistory(at endpoint: String, as login: FixtureLogin?) async throws {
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

    /// The current operator continues from each of the archives' `cases`, which have ports of their
    /// own.
    @Suite(.enabled(if: Etcdctl.isThere, Etcdctl.missing)) struct ReleaseCaseTests {
        static let releases = ["10a1ba88"] + releasesWithOrigins
        /// They also build all members of a restore or standby at once.
        static let releasesWithOrigins = ["55a1731c"] + releasesWithHeartbeats
        /// They also back up an external etcd.
        static let releasesWithHeartbeats =
            ["65faf0b6", "512585be", "5f462170"] + releasesWithRevocations
        /// They also record policies, and their archives have large values.
        static let releasesWithRevocations = ["76ebbee2"]
        /// The key with a lease is gone, whichever release created the standby.
        private static let promotedKeys = "greeting\ngrüß dich\nlast\nwrite\n"

        @Test(arguments: releasesWithHeartbeats)
        func
            `the operator appends to the delta log an older release wrote for an external etcd`(
                release: String
            ) async throws
        {
            let fixture = try await ReleaseFixture(release, case: "external")
            defer { fixture.directory.remove() }
            let uid = try #require(try fixture.record("external")["uid"] as? String)
            let spec = "--filename=\(fixture.home)/specs/external.yaml"
            let stored = try await fixture.run("backup", "cat", "external", "3", "last", spec)
            #expect(stored == "write\n")

            let original = try fixture.startOriginal(clientPort: 22560)
            defer { original.signal(SIGKILL) }
            let etcdctl = try #require(installed("etcdctl"))
            let put = ["--endpoints=http://127.0.0.77:22560", "put", "added", "later"]
            try await eventually("the external etcd takes a write", within: .seconds(60)) {
                try await Program.run(etcdctl, put, environment: ["ETCDCTL_API": "3"]).status == 0
            }
            try await fixture.withOperator {
                try await eventually("the write is saved", within: .seconds(60)) {
                    let backup = try fixture.status("external")["backup"] as? [String: Any]
                    let log = backup?["log"] as? [String: Any]
                    let saved: Int = log?["revision"] as? Int ?? 0
                    return saved >= 4
                }
                let point = "\(uid)-1@4"
                let added = try await fixture.run("backup", "cat", "external", point, "added")
                #expect(added == "later\n")
                #expect(try fixture.record("external")["incarnation"] as? Int == 1)
            }
        }

        @Test(arguments: releasesWithOrigins)
        func
            `an older release's three-member standby is promoted with all its members and data`(
                release: String
            )
            async throws
        {
            let fixture = try await ReleaseFixture(release, case: "copies")
            defer { fixture.directory.remove() }
            try await fixture.withOperator {
                try await eventually("the standby has caught up", within: .seconds(60)) {
                    let standby = try fixture.status("copies")["standby"] as? [String: Any]
                    return standby?["revision"] as? Int == 7
                }
                // It is not Ready, since its source has been silent since the recording.
                try await awaitAcceptance(in: fixture.stateDirectory(of: "copies")) {
                    let promoted = "plain, promote: true,"
                    try fixture.edit("copies.yaml", replacing: "plain,", with: promoted)
                }
                try await fixture.awaitRestored("copies", incarnation: 1)
                #expect(try fixture.memberNames("copies") == ["copies-0", "copies-1", "copies-2"])
                let keys = try await fixture.keys(of: "copies")
                #expect(keys == Self.promotedKeys)
            }
        }

        @Test(arguments: releasesWithOrigins)
        func `backup describe shows which restore preceded a backup that an older release wrote`(
            release: String
        )
            async throws
        {
            let fixture = try await ReleaseFixture(release, case: "restored")
            defer { fixture.directory.remove() }
            try FileManager.default.removeItem(atPath: "\(fixture.home)/state")
            let spec = "--filename=\(fixture.home)/specs/restored.yaml"
            let latest = try await fixture.run("backup", "describe", "restored", "latest", spec)
            #expect(latest.contains("restore undo from revision 2 of"), "\(latest)")
            let value = try await fixture.run("backup", "cat", "restored", "latest", "later", spec)
            #expect(value == "write\n")
        }

        @Test(arguments: releases)
        func `an older release's standby cluster is promoted without reloading the full backup`(
            release: String
        ) async throws {
            let fixture = try await ReleaseFixture(release, case: "standby")
            defer { fixture.directory.remove() }
            #expect(try fixture.record("standby")["isStandby"] as? Bool == true)
            // It has staged revision 5 of 7.
            try fixture.zeroSnapshots(in: "backups/default/plain")
            try fixture.edit("standby.yaml", replacing: "plain,", with: "plain, promote: true,")
            try await fixture.withOperator {
                try await fixture.awaitRestored("standby", incarnation: 1)
                let keys = try await fixture.keys(of: "standby")
                #expect(keys == Self.promotedKeys)
                let record = try fixture.record("standby")
                #expect(!record.keys.contains("isStandby"))
            }
        }

        /// See `record_large`.
        @Test(arguments: releasesWithRevocations, ["large", "large-standby"])
        func `an older release's large values are whole, in a member's data and in a standby's`(
            release: String,
            name: String
        ) async throws {
            let fixture = try await ReleaseFixture(release, case: name)
            defer { fixture.directory.remove() }
            let isStandby = name == "large-standby"
            if isStandby {
                try fixture.zeroSnapshots(in: "cases/large/backups/default/large")
                try fixture.edit("\(name).yaml", replacing: "large,", with: "large, promote: true,")
            }
            try await fixture.withOperator {
                if isStandby { try await fixture.awaitRestored(name, incarnation: 1) }
                for size in [4096, 70_000, 1_000_000] {
                    let read = try await firstAnswer("the value of \(size) bytes") {
                        try await fixture.run("exec", name, "--", "etcdctl", "get", "\(size)")
                    }
                    let value = String(repeating: "\(size)\n", count: size).prefix(size)
                    let isWhole = read == "\(size)\n\(value)\n"
                    #expect(isWhole, "the value of \(size) bytes")
                }
            }
        }

        @Test(arguments: releases)
        func `an upgrade keeps a user's password, and does not restore that user's data twice`(
            release: String
        ) async throws {
            let fixture = try await ReleaseFixture(release, case: "users")
            defer { fixture.directory.remove() }
            let stored = try readFile("\(fixture.home)/shop-password")
            let login = "--user=shop:\(String(decoding: stored, as: UTF8.self))"
            // Only the record may show that the rewind has run.
            let cluster = "\(fixture.home)/state/clusters/default/users"
            try FileManager.default.removeItem(atPath: "\(cluster)/backup/rewind")
            // The user gets this permission once the current operator has checked it.
            let added = "permissions: [{ prefix: /added/, access: Read }, "
            try fixture.edit("shop.yaml", replacing: "permissions: [", with: added)
            try await fixture.withOperator {
                try await eventually("shop has the added permission", within: .seconds(60)) {
                    try await fixture.etcdctlAsShop("get", "/added/key").status == 0
                }
                // A user whose rewind is pending is not ready.
                try await eventually("shop is ready", within: .seconds(60)) {
                    let yaml = try await fixture.run("get", "eu", "shop", "-o=yaml")
                    return yaml.contains("reason: AsSpecified") && yaml.contains("phase: Done")
                }
                let cart = try await fixture.etcdctlAsShop(login, "get", "/shop/cart")
                #expect(cart.output == "/shop/cart\nafter the rewind\n", "\(cart.errors)")
                #expect(try readFile("\(fixture.home)/shop/password") == stored)
            }
        }

        @Test(arguments: releases)
        func `an older release's cluster restores from its secondary backup store`(release: String)
            async throws
        {
            let fixture = try await ReleaseFixture(release, case: "two-stores")
            defer { fixture.directory.remove() }
            try FileManager.default.removeItem(atPath: "\(fixture.home)/first")
            // The second store's delta log has the key, and its full backup does not.
            let spec = "--filename=\(fixture.home)/specs/two-stores.yaml"
            let saved = try await fixture.run("backup", "cat", "two-stores", "2", "greeting", spec)
            #expect(saved == "hello\n")
            let restore = "spec:\n  restore: { id: undo, from: { backup: latest } }"
            try fixture.edit("two-stores.yaml", replacing: "spec:", with: restore)
            try await fixture.withOperator {
                try await fixture.awaitRestored("two-stores", incarnation: 2)
                #expect(try await fixture.keys(of: "two-stores") == "greeting\nhello\n")
            }
        }

        /// The pinned binary is a script that runs `etcd-member` in the archive's root.
        @Test func `stopped members below the floor start with the installed binary`()
            async throws
        {
            let fixture = try await ReleaseFixture("512585be", case: "restored")
            defer { fixture.directory.remove() }
            let program = "\(fixture.directory.path)/etcd-member"
            let script = """
                #!/bin/sh
                [ "$1" = --version ] || exec '\(builtPrograms())/etcd-member' "$@"
                printf 'etcd Version: 3.5.33\\nImplementation: etcd-member\\nRelease: 0.5.0\\n'
                """
            try Data(script.utf8).write(to: URL(fileURLWithPath: program), options: .atomic)
            try FileManager.default.setAttributes([.posixPermissions: 0o755], ofItemAtPath: program)
            try await fixture.withOperator {
                try await eventually("the members are started", within: .seconds(60)) {
                    try await fixture.run("events", "restored")
                        .contains("because its binary is of a release before 0.6.0")
                }
                try await fixture.run("rollout", "status", "restored")
                #expect(try await fixture.keys(of: "restored") == "greeting\nhello\nlater\nwrite\n")
            }
        }

        @Test(arguments: releases)
        func `the operator finishes adopting an unmanaged cluster after an upgrade midway`(
            release: String
        ) async throws {
            let fixture = try await ReleaseFixture(release, case: "adoption")
            defer { fixture.directory.remove() }
            let clusterID = try #require(try fixture.record("adoption")["clusterID"] as? String)
            let original = try fixture.startOriginal(clientPort: 22380)
            defer { original.signal(SIGKILL) }
            try await fixture.withOperator {
                try await eventually("only the managed member is left", within: .seconds(90)) {
                    try fixture.memberNames("adoption") == ["adoption-1"]
                }
                try await original.waitForExit()
                try await fixture.run("rollout", "status", "adoption")
                #expect(try await fixture.keys(of: "adoption") == "greeting\nhello\n")
                #expect(try fixture.status("adoption")["clusterID"] as? String == clusterID)
            }
        }

        /// Each case is named after the recovery's phase. In `preparing`, the seed was built while
        /// the old cluster served, and the recovery has not begun.
        @Test(arguments: releases)
        func `a restore that an older release began is completed from each phase`(release: String)
            async throws
        {
            try await sideBySide(["preparing", "stopping", "building", "retiring"]) { name in
                let fixture = try await ReleaseFixture(release, case: name)
                defer { fixture.directory.remove() }
                let recovery = try fixture.record(name)["recovery"] as? [String: Any]
                let phase: String = recovery?["phase"] as? String ?? "preparing"
                #expect(phase == name)
                // Only `stopping` has three members. The test does not wait for any to join.
                let count = Self.releasesWithOrigins.contains(release) ? 3 : 1
                let replicas = "replicas: \(count)"
                try fixture.edit("\(name).yaml", replacing: "replicas: 3", with: replicas)
                let ordinals: [Int] = name == "stopping" ? Array(3..<(3 + count)) : [1]
                let seeds: [String] = ordinals.map { "\(name)-\($0)" }
                try await fixture.withOperator {
                    try await fixture.awaitRestored(name, incarnation: 2)
                    #expect(try await fixture.keys(of: name) == "greeting\nhello\n")
                    let record = try fixture.record(name)
                    #expect(!record.keys.contains("recovery"))
                    #expect(!record.keys.contains("reservedSeed"))
                    let restores = try #require(record["restores"] as? [[String: Any]])
                    #expect(restores.count == 1)
                    #expect(try fixture.memberNames(name) == seeds)

                    // A restore that is nearly done can end before the edited spec is read.
                    try await eventually("the store has its new path", within: .seconds(60)) {
                        let yaml = try await fixture.run("get", name, "-o=yaml")
                        return yaml.contains("path: \(fixture.directory.path)/")
                    }
                    var safety = ""
                    try await eventually("the replaced data is saved", within: .seconds(60)) {
                        let list = try await fixture.run("backup", "list", name)
                        let line = list.split(separator: "\n").first { $0.contains("Safety") }
                        safety = String(line?.split(separator: " ").first ?? "")
                        return !safety.isEmpty
                    }
                    let replaced = try await fixture.run("backup", "cat", name, safety, "greeting")
                    #expect(replaced == "replaced\n")
                }
            }
        }
    }
}
