import Foundation
import TestKit
import Testing

extension EndToEndTests {
    /// Restore drills test the backups while the cluster serves.
    @Suite(.enabled(if: Etcdctl.isThere, Etcdctl.missing), .timeLimit(.minutes(20)))
    struct DrillTests {
        private static let store = """
            backup: { store: { file: { path: ../backups } }, verify: { schedule: '@yearly' },
                \(RunningCluster.logOnly) }
            """

        @Test func `a test restore detects a damaged backup, and the operator takes a new one`()
            async throws
        {
            try await LoadedCluster.each(Kind.firstOrAll([.ours, .v3_5]), Self.store) { loaded in
                // A drill has the lowest priority, so it can be slow.
                try await eventually("the operator restores", within: .seconds(300)) {
                    let backup = try loaded.status()["backup"] as? [String: Any]
                    return backup?["drill"] != nil
                }
                try await loaded.awaitDrill("True", "DrillPassed", "restored and verified in")
                let verified = try await loaded.verify("latest", "--restore")
                #expect(verified.output.contains(" restored in "), "\(verified.errors)")
                let future = try await loaded.verify("9000000000", "--restore")
                #expect(future.status == 3, "\(future.output)\(future.errors)")
                // A request for a future revision does not count as a failed drill.
                let drill = try readFile("\(loaded.folder)/backup/drill/state.json")
                #expect(!String(decoding: drill, as: UTF8.self).contains("\"failure\""))
                #expect(!loaded.cluster.members().contains { $0.name == "drill" })

                let backup = try loaded.lastBackup()
                try await Self.checkVerbs(loaded, backup)
                let mend = try loaded.damage(backup)
                let damaged = try await loaded.verify("latest", "--restore")
                #expect(damaged.status == 1 && damaged.errors.contains(backup))
                try await loaded.awaitDrill("False", "DrillFailed", backup)
                // The operator takes another one by itself.
                try await eventually("there is a better one", within: .seconds(60)) {
                    let last = try loaded.lastBackup()
                    return !last.isEmpty && last != backup
                }
                try await loaded.told("BackupDamaged", "\(backup): its data is damaged")
                // The damage turns out to be a temporary disk fault. Then the backup is damaged
                // again.
                try mend()
                #expect(try await loaded.verify(backup).output == "backup \(backup) is intact\n")
                _ = try loaded.damage(backup)
                #expect(try await loaded.verify(backup).status == 1)
                try await loaded.told("BackupDamaged", "\(backup): its data is damaged")
                let outcome = try await loaded.cluster.operatorCommand(
                    "backup",
                    "delete",
                    "quickstart",
                    backup
                )
                #expect(outcome.output == "\(backup) permanently deleted\n", "\(outcome.errors)")
                #expect(try await loaded.verify("latest", "--restore").status == 0)
                try await loaded.awaitDrill("True", "DrillPassed", "")

                // A scheduled drill also restores a random revision, which may be the latest one.
                try await eventually("a drill restores two revisions", within: .seconds(60)) {
                    let scheduled = try await loaded.verify("latest", "--restore", "--scheduled")
                    guard scheduled.status == 0 else {
                        throw RunningCluster.Failed(scheduled.errors)
                    }
                    let seen = try readStatus("\(loaded.folder)/backup/drill/state.json")
                    let sources = (seen["source"] as? String ?? "").components(separatedBy: " and ")
                    return Set(sources).count == 2
                }
            }
        }

        /// The commands that a user runs before a restore.
        private static func checkVerbs(_ loaded: LoadedCluster, _ backup: String) async throws {
            let cluster = loaded.cluster
            let listed = try await cluster.operatorCommand("backup", "list", "quickstart")
            #expect(listed.output.contains("\n\(backup) "), "\(listed.errors)")
            let wide = try await cluster.succeed("backup", "list", "quickstart", "-o", "wide")
            let rows = wide.split(separator: "\n").map { $0.split(separator: " ") }
            #expect(rows.first?.suffix(2) == ["VERSION", "TIMELINE"], "\(wide)")
            let row = try #require(rows.first { $0[0] == backup })
            #expect(row[10].hasPrefix("3."), "\(wide)")
            // Another machine has only the backup store and the spec file.
            let elsewhere = try await Program.run(
                "\(builtPrograms())/etcd-operator",
                ["backup", "list", "quickstart", "-f", cluster.spec, "--state-dir", "/nowhere"]
            )
            #expect(elsewhere.output.contains("\n\(backup) "), "\(elsewhere.errors)")
            let words = ["backup", "describe", "quickstart", backup]
            let shown = try await Program.run(
                "\(builtPrograms())/etcd-operator",
                words + ["--state-dir", cluster.stateDirectory]
            )
            #expect(shown.output.contains("HashKV") && shown.output.contains("kind: EtcdCluster"))
            let before = try readFile(cluster.spec)
            let planned = try await cluster.operatorCommand("restore", "quickstart", "--plan")
            #expect(planned.status == 0, "\(planned.errors)")
            for words in ["Restore to:", "Restorable:", "Download:"] {
                #expect(planned.output.contains(words), "\(planned.output)")
            }
            #expect(try readFile(cluster.spec) == before)
        }
    }
}

extension LoadedCluster {
    func verify(_ arguments: String...) async throws -> Program.Outcome {
        try await Program.run(
            "\(builtPrograms())/etcd-operator",
            ["backup", "verify", "quickstart", "--state-dir", cluster.stateDirectory] + arguments,
            // A drill has the lowest priority, so it can be slow.
            within: .seconds(300)
        )
    }

    /// Waits until the drill's condition has this status, reason and message.
    fileprivate func awaitDrill(_ passed: String, _ reason: String, _ words: String) async throws {
        try await eventually("a drill: \(passed), \(reason)", within: .seconds(60)) {
            let conditions = try self.status()["conditions"] as? [[String: Any]] ?? []
            let condition = conditions.first { $0["type"] as? String == "RestoreDrillPassed" }
            let message = condition?["message"] as? String ?? ""
            return condition?["status"] as? String == passed
                && condition?["reason"] as? String == reason
                && (words.isEmpty || message.contains(words))
        }
    }

    /// The name of the newest backup.
    fileprivate func lastBackup() throws -> String {
        (try status()["backup"] as? [String: Any])?["last"] as? String ?? ""
    }

    /// Flips bits in the stored backup. Returns a function that undoes the damage.
    fileprivate func damage(_ backup: String) throws -> () throws -> Void {
        let store = "\(cluster.folder.path)/backups/default/quickstart"
        let lives = fileNames(in: store).map { "\(store)/\($0)/\(backup).db.zst" }
        let path = try #require(lives.first { FileManager.default.fileExists(atPath: $0) })
        let whole = try Data(contentsOf: URL(fileURLWithPath: path))
        var damaged = whole
        for index in 100..<110 { damaged[index] ^= 0xA5 }
        try damaged.write(to: URL(fileURLWithPath: path))
        return { try whole.write(to: URL(fileURLWithPath: path)) }
    }
}
