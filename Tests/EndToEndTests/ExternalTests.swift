import Foundation
import TestKit
import Testing

extension EndToEndTests {
    @Suite(.enabled(if: Etcdctl.isThere, Etcdctl.missing), .timeLimit(.minutes(15)))
    struct ExternalTests {
        private static let checksEveryRevision =
            environment("PAST_REVISIONS") != nil || environment("NIGHTLY") == "1"

        /// The gRPC methods that change nothing. Txn and Alarm can, so they are not among them.
        private static let reads: Set = [
            "Range", "Watch", "Status", "MemberList", "Snapshot", "LeaseLeases", "LeaseTimeToLive",
            "AuthStatus", "HashKV", "RoleList",
        ]

        @Test(arguments: Kind.firstOrAll([.current, .v3_5, .v3_4]), Seed.batch(1))
        func `backups of an external etcd never write to it, and continue after it is restored`(
            kind: Kind,
            seed: Seed
        ) async throws {
            let folder = try TemporaryDirectory("etcd-operator-external")
            defer { folder.remove() }
            let etcd = try await ExternalEtcd(kind, in: folder.path)
            let clusterID = try await etcd.clusterID()
            let fields = "external: { endpoints: \(etcd.endpoints) }"
            let site = try RunningCluster(spec: Self.externalSpec(fields, in: folder.path))
            func write(_ past: inout RecordedPast, timeline: Int) async throws {
                for _ in 0..<40 { try await past.step(etcd.endpoints) }
                try await site.awaitLog(past.last, timeline: timeline)
            }

            let firstBase = try await site.awaitTimeline(1)
            var first = RecordedPast(seed: seed.value)
            try await write(&first, timeline: 1)
            let snapshot = "\(folder.path)/older.db"
            try await etcd.saveSnapshot(to: snapshot)
            var second = first.branch(seed: ~seed.value)

            let dead = try await etcd.killLeader()
            try await write(&first, timeline: 1)
            try await etcd.compact(to: first.last)
            let successor = try await etcd.replace(dead)
            try await write(&first, timeline: 1)
            try await site.awaitStatus("the new member is found") { status in
                let names = (status["members"] as? [[String: Any]])?.map { $0["name"] as? String }
                return names?.count == 3 && names?.contains(successor) == true
            }
            #expect(try !(await site.events()).contains("ExternalReplaced"))

            try await etcd.restore(snapshot)
            #expect(try await etcd.clusterID() == clusterID)
            let secondBase = try await site.awaitTimeline(2)
            #expect(secondBase.revision == second.last)
            // The timelines use the same revisions for different writes.
            try await write(&second, timeline: 2)
            #expect(try await site.events().contains("ExternalReplaced"))

            try await Self.check(first, from: firstBase, at: site, seed)
            try await Self.check(second, from: secondBase, at: site, seed)

            try await etcd.killAll()
            let sent = etcd.sent.merging(first.sent, uniquingKeysWith: +)
                .merging(second.sent, uniquingKeysWith: +)
            #expect(etcd.received.filter { !Self.reads.contains($0.key) } == sent)
            #expect(etcd.received["Watch", default: 0] >= 2)
            await site.stop()
        }

        @Test func `with --stop-on-exit, continuous backup saves the last write and ends`()
            async throws
        {
            let folder = try TemporaryDirectory("etcd-operator-external")
            defer { folder.remove() }
            let etcd = Machine(
                .current,
                number: 0,
                ports: freePorts(2)[...],
                folder: folder.path,
                flags: []
            )
            try etcd.start("\(etcd.name)=\(etcd.peer)", state: "new")
            try await etcd.waitUntilServing()
            let fields = "external: { endpoints: \([etcd.client]) }"
            let spec = Self.externalSpec(fields, in: folder.path)
            let site = try RunningCluster(spec: spec, arguments: ["--stop-on-exit"])
            func put(_ key: String) async throws {
                try await Kind.current.run(
                    "etcdctl",
                    ["--endpoints=\(etcd.client)", "put", key, "x"]
                )
            }
            _ = try await site.awaitTimeline(1)
            try await put("/first")
            try await site.awaitLog(2, timeline: 1)
            try await put("/last")
            site.controller.signal(SIGINT)
            #expect(try await site.controller.waitForExit() == 0)
            try await put("/late")
            // Longer than a flush interval.
            try await Task.sleep(for: .seconds(4))
            let log = try await site.operatorCommand("backup", "log", "outside", "--prefix", "/")
            #expect(log.output.contains("/last") && !log.output.contains("/late"), "\(log.output)")
            await site.stop()
        }

        @Test
        func `undelete restores a deleted Kubernetes namespace's keys, and keeps newer keys`()
            async throws
        {
            let folder = try TemporaryDirectory("etcd-operator-external")
            defer { folder.remove() }
            let etcd = Machine(
                .current,
                number: 0,
                ports: freePorts(2)[...],
                folder: folder.path,
                flags: []
            )
            try etcd.start("\(etcd.name)=\(etcd.peer)", state: "new")
            try await etcd.waitUntilServing()
            let fields = "external: { endpoints: \([etcd.client]) }"
            let site = try RunningCluster(spec: Self.externalSpec(fields, in: folder.path))
            _ = try await site.awaitTimeline(1)
            let live = #"{"metadata":{}}"#
            let marked = #"{"metadata":{"deletionTimestamp":"2026-11-22T10:15:00Z"}}"#
            let writes: [(key: String, value: String?)] = [
                ("namespaces/shop", live), ("secrets/shop/a", "old"), ("secrets/shop/b", "old"),
                ("secrets/shop/c", "old"), ("example.com/shop/billing/a", "old"),
                ("namespaces/shop", marked), ("secrets/shop/a", nil), ("secrets/shop/b", nil),
                ("secrets/shop/c", "held"), ("example.com/shop/billing/a", nil),
                ("secrets/shop/b", "new"), ("secrets/shop/d", "new"),
            ]
            for (key, value) in writes {
                let path = "/registry/" + key
                let words: [String] = value.map { ["put", path, $0] } ?? ["del", path]
                try await Kind.current.run("etcdctl", ["--endpoints=\(etcd.client)"] + words)
            }
            try await site.awaitLog(Int64(writes.count + 1), timeline: 1)
            func undelete(_ name: String, _ flag: String) async throws -> Program.Outcome {
                try await site.operatorCommand("undelete", "outside", "namespace", name, flag)
            }

            let unknown = try await undelete("shoq", "--plan")
            #expect(unknown.status == 3)
            #expect(unknown.errors.contains("the delta log reaches from"), "\(unknown.errors)")
            let plan = try await undelete("shop", "--plan")
            #expect(plan.errors.contains("resolved to revision 6,"), "\(plan.errors)")
            #expect(plan.output.contains("keep: created since"), "\(plan.output)")
            let unconfirmed = try await undelete("shop", "--to=6")
            #expect(unconfirmed.status == 4, "\(unconfirmed.errors)")
            let done = try await undelete("shop", "--controllers-stopped")
            #expect(done.status == 0, "\(done.errors)")
            #expect(done.output.contains("restored: 3,"), "\(done.output)")
            let query = ["get", "--prefix", "/registry/", "--print-value-only"]
            let values = try await site.etcdctl(query, endpoint: etcd.client)
            #expect(values.output == "\(live)\nold\nnew\nold\nnew\n")
            try await Self.checkWayBack(at: site, etcd.client, after: Int64(writes.count + 1))
            await site.stop()
            try await etcd.kill()
        }

        @Test
        func
            `a new cluster and a standby load backups of an external etcd with TLS and a password`()
            async throws
        {
            let folder = try TemporaryDirectory("etcd-operator-external")
            defer { folder.remove() }
            let files = try ProvidedFiles(in: folder.path)
            let etcd = Machine(
                .current,
                number: 0,
                ports: freePorts(2)[...],
                folder: folder.path,
                flags: files.memberFlags + ["--client-cert-auth"],
                tls: files.settings
            )
            let identity = "\(folder.path)/operator"
            let flags = [
                "--endpoints=\(etcd.client)", "--cacert=\(identity)/ca.crt",
                "--cert=\(identity)/tls.crt", "--key=\(identity)/tls.key",
            ]
            func startEmpty(thenPut keys: [String]) async throws {
                try etcd.start("\(etcd.name)=\(etcd.peer)", state: "new")
                try await etcd.waitUntilServing()
                for key in keys {
                    try await Kind.current.run("etcdctl", flags + ["put", key, key])
                }
            }
            try await startEmpty(thenPut: ["a", "b", "c"])
            for command in ["user add root:secret", "user grant-role root root", "auth enable"] {
                let words = command.components(separatedBy: " ")
                try await Kind.current.run("etcdctl", flags + words)
            }
            try writePrivately("root:secret\n", to: "\(folder.path)/login")
            let fields = """
                auth: { credentialsFile: \(folder.path)/login }
                  external: { endpoints: ["\(etcd.client)"], tls: { caFile: \(identity)/ca.crt,
                    certFile: \(identity)/tls.crt, keyFile: \(identity)/tls.key } }
                """
            let site = try RunningCluster(spec: Self.externalSpec(fields, in: folder.path))
            _ = try await site.awaitTimeline(1)
            try await Kind.current.run("etcdctl", flags + ["--user=root:secret", "put", "d", "d"])
            try await site.awaitLog(5, timeline: 1)
            try await Self.expectRefusals(at: site, fields, in: folder.path)

            let store = Self.store(in: folder.path)
            let following = try Self.managedSpec(
                "auth: { allowUnauthenticated: true }\n  standby: { cluster: outside, \(store) }"
            )
            let standby = try RunningCluster(spec: following)
            let cloning = """
                backup: { \(store) }
                  auth: { allowUnauthenticated: true }
                  restore: { id: clone, from: { cluster: outside, backup: latest } }
                """
            let clone = try await RunningCluster.start(spec: try Self.managedSpec(cloning))
            let values = try await clone.etcdctl("get", "a", "z", "--print-value-only")
            #expect(values == "a\nb\nc\nd\n")
            await clone.stop()
            try await standby.awaitStandby("it has the data") { $0["revision"] as? Int == 5 }

            try await etcd.kill()
            try FileManager.default.removeItem(atPath: "\(folder.path)/\(etcd.name)")
            try await startEmpty(thenPut: ["e"])
            try await site.awaitStatus("the empty etcd is not backed up") { status in
                let message = (status["backup"] as? [String: Any])?["message"] as? String
                return message?.contains("--take-over") == true
            }
            let kept = try await site.operatorCommand("backup", "cat", "outside", "latest", "d")
            #expect(kept.status == 0 && kept.errors.contains("has no backup"), "\(kept.errors)")
            let taken = try await site.operatorCommand("backup", "create", "outside", "--take-over")
            try #require(taken.status == 0, "\(taken.errors)")
            let timeline = try await site.awaitTimeline(2).timeline
            try await standby.awaitStandby("it keeps its data, and asks") {
                ($0["message"] as? String)?.contains("name it in spec.standby.timeline") == true
                    && $0["revision"] as? Int == 5
            }
            try await standby.edit(replacing: "outside,", with: "outside, timeline: \(timeline),")
            try await standby.awaitStandby("it follows the new timeline") {
                $0["timeline"] as? String == timeline && $0["revision"] as? Int == 2
            }
            await standby.stop()
            await site.stop()
            try await etcd.kill()
        }

        @Test(arguments: [(1, "no saved key has kept"), (2, "none with keys can be read")])
        func `an etcd without its saved keys is not backed up because backups are damaged`(
            damaged: Int,
            refusal: String
        ) async throws {
            let folder = try TemporaryDirectory("etcd-operator-external")
            defer { folder.remove() }
            let ports = freePorts(2)[...]
            let etcd = Machine(.current, number: 0, ports: ports, folder: folder.path, flags: [])
            try etcd.start("\(etcd.name)=\(etcd.peer)", state: "new")
            try await etcd.waitUntilServing()
            func send(_ commands: String...) async throws {
                for command in commands {
                    let words = command.components(separatedBy: " ")
                    try await Kind.current.run("etcdctl", ["--endpoints=\(etcd.client)"] + words)
                }
            }
            try await send("put a 1")
            let spec = Self.externalSpec(
                "external: { endpoints: \([etcd.client]) }",
                in: folder.path
            )
            .replacing(
                RunningCluster.logOnly,
                with: "schedule: '@yearly', continuous: { enabled: false }"
            )
            let site = try RunningCluster(spec: spec)
            let first = try await site.awaitTimeline(1)
            try await send("put b 1")
            let second = try await site.operatorCommand("backup", "create", "outside")
            try #require(second.status == 0, "\(second.errors)")

            let objects = try FileManager.default.subpathsOfDirectory(atPath: folder.path)
            for name in objects where name.hasSuffix(".db.zst") {
                if damaged == 1, name.contains(first.name) { continue }
                let file = URL(fileURLWithPath: "\(folder.path)/\(name)")
                var bytes = try Data(contentsOf: file)
                bytes[bytes.count / 2] ^= 0xff
                try bytes.write(to: file, options: .atomic)
            }
            try await send("del a", "del b", "put c 1", "compact 6")
            let refused = try await site.operatorCommand("backup", "create", "outside")
            #expect(refused.status != 0 && refused.errors.contains(refusal), "\(refused.errors)")
            if damaged == 2 {
                let taken = try await site.operatorCommand(
                    "backup",
                    "create",
                    "outside",
                    "--take-over"
                )
                #expect(taken.status == 0, "\(taken.errors)")
            }
            await site.stop()
            try await etcd.kill()
        }

        /// The printed command deletes only unchanged keys, and none while a later volume exists.
        private static func checkWayBack(
            at site: RunningCluster,
            _ url: String,
            after revision: Int64
        )
            async throws
        {
            func etcdctl(_ words: String...) async throws -> String {
                try await site.etcdctl(words, endpoint: url).output
            }
            let claims = "/registry/persistentvolumeclaims/other/"
            for name in ["a b", "edited"] { _ = try await etcdctl("put", claims + name, "old") }
            _ = try await etcdctl("del", "--prefix", claims)
            // The undelete before this took one revision.
            try await site.awaitLog(revision + 4, timeline: 1)
            let done = try await site.operatorCommand(
                "undelete",
                "outside",
                "namespace",
                "other",
                "--to=\(revision + 3)",
                "--controllers-stopped"
            )
            let line = try #require(
                done.errors.firstMatch(of: /(exec outside .*)/),
                "\(done.errors)"
            )
            func goBack() async throws -> Int32 {
                let command = "\(builtPrograms())/etcd-operator \(line.1)"
                return try await Program.run("/bin/sh", ["-c", command]).status
            }
            _ = try await etcdctl("put", claims + "edited", "new")
            _ = try await etcdctl("put", "/registry/persistentvolumes/disk", "new")
            #expect(try await goBack() == 4)
            #expect(
                try await etcdctl("get", "--prefix", claims, "--print-value-only") == "old\nnew\n"
            )
            _ = try await etcdctl("del", "/registry/persistentvolumes/disk")
            #expect(try await goBack() == 0)
            #expect(try await etcdctl("get", "--prefix", claims, "--print-value-only") == "new\n")
        }

        private static func expectRefusals(
            at site: RunningCluster,
            _ fields: String,
            in folder: String
        ) async throws {
            let down = try await site.operatorCommand("down", "outside")
            #expect(down.status != 0)
            #expect(down.errors.contains("it is an external etcd"), "\(down.errors)")

            let file = "\(folder)/scaled.yaml"
            try writePrivately(externalSpec("replicas: 5\n  \(fields)", in: folder), to: file)
            let check = try await Program.run(
                "\(builtPrograms())/etcd-operator",
                ["validate", file]
            )
            #expect(check.status == 1)
            #expect(check.errors.contains("spec.replicas: needs members"), "\(check.errors)")
        }

        /// Exports revisions of the timeline that began with `base`, and compares them with `past`.
        private static func check(
            _ past: RecordedPast,
            from base: RunningCluster.FirstBackup,
            at site: RunningCluster,
            _ seed: Seed
        ) async throws {
            var revisions = Array(base.revision..<past.last)
            var generator = Generator(seed: seed.value)
            generator.shuffle(&revisions)
            let file = "\(site.folder.path)/past.db"
            for revision in revisions.prefix(checksEveryRevision ? .max : 8) + [past.last] {
                let point = "\(base.name)+\(revision - base.revision)"
                let done = try await site.operatorCommand(
                    "backup",
                    "export",
                    "outside",
                    point,
                    file
                )
                try #require(done.status == 0, "\(point): \(done.errors)")
                let expected = try #require(past.keys(at: revision), "a write failed")
                let found = try RecordedPast.keys(inSnapshot: file)
                try #require(found == expected, "revision \(revision) of \(base.timeline)")
                try FileManager.default.removeItem(atPath: file)
            }
        }

        private static func store(in folder: String) -> String {
            "store: { file: { path: \(folder)/backups } }"
        }

        private static func externalSpec(_ fields: String, in folder: String) -> String {
            """
            apiVersion: etcd-operator.dev/v1alpha1
            kind: EtcdCluster
            metadata: { name: outside }
            spec:
              backup: { \(store(in: folder)), \(RunningCluster.logOnly) }
              \(fields)
            """
        }

        private static func managedSpec(_ fields: String) throws -> String {
            try LoadedCluster.spec(.ours, 1, "{ basePort: \(RunningCluster.nextPort()) }", fields)
        }
    }
}

/// For an operator whose external etcd is named `outside`, and for its standby.
extension RunningCluster {
    fileprivate typealias FirstBackup = (timeline: String, name: String, revision: Int64)

    fileprivate func events() async throws -> String {
        let outcome = try await operatorCommand("events", "outside")
        try #require(outcome.status == 0, "\(outcome.errors)")
        return outcome.output
    }

    fileprivate func awaitStatus(
        _ what: String,
        of name: String = "outside",
        _ holds: ([String: Any]) -> Bool
    ) async throws {
        var last = ""
        do {
            try await eventually(what, within: .seconds(90)) {
                // The status file is written only every few seconds.
                last = try await operatorCommand("get", name, "-o=json").output
                guard !last.isEmpty else { return false }
                let object = try JSONSerialization.jsonObject(with: Data(last.utf8))
                return holds((object as? [String: Any])?["status"] as? [String: Any] ?? [:])
            }
        } catch {
            throw Failed("\(error)\n\(last)\n\(controller.output)\(controller.errors)")
        }
    }

    fileprivate func awaitStandby(_ what: String, _ holds: ([String: Any]) -> Bool) async throws {
        try await awaitStatus("the standby: \(what)", of: Self.name) {
            holds($0["standby"] as? [String: Any] ?? [:])
        }
    }

    /// Waits until the cluster is Ready, which requires a backup of that timeline.
    fileprivate func awaitTimeline(_ number: Int) async throws -> FirstBackup {
        var found: FirstBackup?
        try await awaitStatus("timeline \(number) is Ready") { status in
            let ready = (status["conditions"] as? [[String: Any]])?
                .first { $0["type"] as? String == "Ready" }
            guard ready?["status"] as? String == "True",
                let backup = status["backup"] as? [String: Any],
                let timeline = backup["timeline"] as? String, timeline.hasSuffix("-\(number)"),
                let name = backup["last"] as? String, let revision = backup["revision"] as? Int
            else { return false }
            found = (timeline, name, Int64(revision))
            return true
        }
        return try #require(found)
    }

    fileprivate func awaitLog(_ revision: Int64, timeline number: Int) async throws {
        try await awaitStatus("timeline \(number) has revision \(revision)") { status in
            let backup = status["backup"] as? [String: Any]
            let saved = (backup?["log"] as? [String: Any])?["revision"] as? Int ?? 0
            return (backup?["timeline"] as? String)?.hasSuffix("-\(number)") == true
                && saved >= revision
        }
    }
}
