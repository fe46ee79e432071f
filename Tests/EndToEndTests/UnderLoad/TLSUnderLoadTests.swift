import Foundation
import PKI
import TestKit
import Testing

extension EndToEndTests {
    /// Clusters with TLS, while clients write.
    @Suite(.enabled(if: Etcdctl.isThere, Etcdctl.missing), .timeLimit(.minutes(10)))
    struct TLSUnderLoadTests {
        private static let engines: [Kind] = [.ours, .current]
        private static let auto = "tls: { mode: Auto }"
        private static let store =
            "backup: { \(RunningCluster.onDemand), store: { file: { path: ../backups } } }"

        @Test func `after TLS and auth are turned on, member replacement and restore still work`()
            async throws
        {
            try await LoadedCluster.each(Self.engines, Self.store) { loaded in
                _ = try await loaded.cluster.etcdctl("put", "answer", "before")
                let auth = try loaded.managedAuth()
                try await loaded.edit("\(Self.store)\n  \(Self.auto)\n  \(auth)")
                try await loaded.settle(withTLS: true)
                try await loaded.settle(withAuth: true)
                try await loaded.told("Auto, valid until")

                let certificate = try await loaded.saveCredentials(as: "client")
                let flags = certificate + ["--user=\(WriteLedger.root)"]
                #expect(try await !loaded.admits(certificate))
                let url = try loaded.cluster.endpoints()[0]
                let plain = url.replacingOccurrences(of: "https://", with: "http://")
                try await loaded.expectAdmission(flags)
                #expect(try await !loaded.admits([], at: plain))
                #expect(try await !loaded.admits([flags[0]], at: url))
                let metrics = try await loaded.cluster.operatorCommand("metrics")
                #expect(metrics.output.contains("certificate_expiry_timestamp_seconds{"))

                let backup = try await loaded.backUp()
                let last = try loaded.revisionOfBackup()
                #expect(try await loaded.exec("put", "answer", "after").status == 0)
                let lost = try loaded.memberNames()[1]
                try await loaded.behindTheOperatorsBack {
                    try await loaded.end([lost])
                    try FileManager.default.removeItem(atPath: loaded.data(of: lost))
                }
                try await eventually("\(lost) is replaced", within: .seconds(90)) {
                    try !loaded.memberNames().contains(lost)
                }
                try await loaded.settle(with: 3)

                try await loaded.restore("--to", backup, "--id", "back")
                let answer = try await loaded.exec("get", "answer", "--print-value-only")
                #expect(answer.output == "before\n", "\(answer.errors)")
                // The CAs and the passwords have survived the restore.
                try await loaded.expectAdmission(flags)
                loaded.ledger.forget(last + 1..<1_000_000_000)
            }
        }

        @Test(.nightly) func `a CA rotation keeps every write and shuts out old certificates`()
            async throws
        {
            try await LoadedCluster.each(Self.engines, Self.auto) { loaded in
                let old = try await loaded.saveCredentials(as: "old")
                try await loaded.edit("tls: { mode: Auto, rotateCA: first, caGracePeriod: 2s }")
                try await eventually("the rotation begins") { try loaded.rotation() != nil }
                try await loaded.replaceOperator()
                try await eventually("the rotation ends", within: .seconds(180)) {
                    try loaded.status()["tls"] != nil && loaded.rotation() == nil
                }
                try await loaded.settle(as: LoadedCluster.names(0, 1, 2))
                let new = try await loaded.saveCredentials(as: "new")
                try await loaded.expectAdmission(new)
                try await loaded.expectAdmission([old[0], new[1], new[2]])
                #expect(try await !loaded.admits([new[0], old[1], old[2]]))
            }
        }

        @Test(.nightly) func `expired certificates are repaired without restarting a member`()
            async throws
        {
            try await LoadedCluster.each(Self.engines, Self.auto) { loaded in
                let flags = try await loaded.saveCredentials(as: "client")
                let processes = loaded.cluster.members()
                try await loaded.behindTheOperatorsBack {
                    try loaded.expireServerCertificates()
                    #expect(try await !loaded.admits(flags))
                    loaded.cluster.controller.signal(SIGKILL)
                }
                try await loaded.withoutOperator {}
                try await loaded.settle(as: LoadedCluster.names(0, 1, 2))
                try await loaded.expectAdmission(flags)
                #expect(loaded.cluster.members() == processes)
            }
        }

        @Test(.nightly)
        func
            `a renewed user-provided certificate reaches the members, and a wrong one is reported`()
            async throws
        {
            try await sideBySide(Self.engines) { kind in
                let folder = try TemporaryDirectory("provided")
                defer { folder.remove() }
                let files = try ProvidedFiles(in: folder.path)
                try await LoadedCluster.with(kind, "\(Self.store)\n  \(files.field)") { loaded in
                    try files.issue("server", host: "other.example")
                    try await loaded.told("does not cover 127.0.0.1")
                    #expect(try await loaded.exec("put", "answer", "yes").status == 0)
                    let renewed = try files.issue("server")
                    let path = "\(loaded.folder)/pki/members/quickstart-2/server.pem"
                    try await eventually("the certificate is delivered") {
                        try readFile(path).starts(with: renewed.utf8)
                    }
                    try await loaded.settle(as: LoadedCluster.names(0, 1, 2))
                    _ = try await loaded.backUp()
                    let drill = try await loaded.verify("latest", "--restore")
                    #expect(drill.output.contains(" restored in "), "\(drill.errors)")
                }
            }
        }

        @Test(.nightly) func `turning TLS off keeps every write`() async throws {
            try await LoadedCluster.each(Self.engines, Self.auto) { loaded in
                try await loaded.edit(RunningCluster.plaintext)
                try await loaded.settle(withTLS: false)
                try await loaded.expectAdmission([])
                try await eventually("the members' keys are removed") {
                    fileNames(in: "\(loaded.folder)/pki/members").isEmpty
                }
            }
        }

        @Test(.nightly)
        func `the operator adopts an unmanaged TLS cluster, using user-provided certificates`()
            async throws
        {
            try await sideBySide(Self.engines) { kind in
                let folder = try TemporaryDirectory("adopted")
                defer { folder.remove() }
                let files = try ProvidedFiles(in: folder.path)
                let ports = freePorts(6)
                let machines = (0..<3).map { number in
                    Machine(
                        .current,
                        number: number,
                        ports: ports[(2 * number)..<(2 * number + 2)],
                        folder: folder.path,
                        flags: files.memberFlags,
                        tls: files.settings
                    )
                }
                let initial = machines.map { "\($0.name)=\($0.peer)" }.joined(separator: ",")
                for machine in machines { try machine.start(initial, state: "new") }
                for machine in machines { try await machine.waitUntilServing() }
                let fields = "adopt: { endpoint: \"\(machines[1].client)\" }\n  \(files.field)"
                try await LoadedCluster.with(kind, fields) { loaded in
                    try await loaded.settle(as: LoadedCluster.names(3, 4, 5))
                    for machine in machines { try await machine.waitForEnd() }
                    #expect(try loaded.cluster.endpoints().allSatisfy { $0.hasPrefix("https://") })
                }
            }
        }
    }
}

extension LoadedCluster {
    /// Makes the server certificates look as they would after a year without an operator.
    fileprivate func expireServerCertificates() throws {
        func entry(_ path: String..., in file: String) throws -> [String: Any] {
            var object = try readStatus("\(folder)/pki/\(file)")
            for key in path { object = try #require(object[key] as? [String: Any]) }
            return object
        }
        let stored = try entry("current", "own", "client", in: "authority.json")
        let certificate = try #require(stored["certificate"] as? String)
        let key = try #require(stored["key"] as? String)
        let expired = try CertificateAuthority(certificate: certificate, key: key).issue(
            name: "expired",
            hosts: ["127.0.0.1"],
            usages: [.server, .client],
            validity: .seconds(60),
            now: Int64(Date().timeIntervalSince1970) - 600
        )
        let path = "\(folder)/pki/issued.json"
        var issued = String(decoding: try readFile(path), as: UTF8.self)
        for member in try memberNames() {
            let pair = try entry("members", member, "server", "pair", in: "issued.json")
            for (name, new) in [("certificate", expired.certificate), ("key", expired.key)] {
                let old = try #require(pair[name] as? String)
                issued = issued.replacingOccurrences(
                    of: old.replacingOccurrences(of: "\n", with: "\\n"),
                    with: new.replacingOccurrences(of: "\n", with: "\\n")
                )
            }
            let file = "\(folder)/pki/members/\(member)/server.pem"
            try writePrivately(expired.certificate + expired.key, to: file)
        }
        try writePrivately(issued, to: path)
    }
}
