import Adapters
import ClusterAPI
import ClusterModel
import Controller
import DiskIO
import PKI
import ProcessesAndFiles
import TestKit
import Testing

@Suite struct StoredRecordTests {
    @Test func `a cluster record keeps the old JSON key for unmanaged voters, with IDs as strings`()
        throws
    {
        var record = Sample.record(.serving)
        record.unmanagedVoters = [UnmanagedVoter(id: "f8", name: "infra", clientURLs: [])]
        let bytes = JSON.encode(record, pretty: false)
        let text = String(decoding: bytes, as: UTF8.self)
        #expect(text.contains(#""strangers":[{"clientURLs":[],"id":"f8","name":"infra"}]"#))
        let decoded = try JSON.decode(ClusterRecord.self, from: bytes)
        #expect(decoded.unmanagedVoters == record.unmanagedVoters)
    }

    /// `Tests/FixtureTools/make-fixture` describes the cases.
    @Test(arguments: ["10a1ba88", "55a1731c"] + StoredBackupTests.releases)
    func `an earlier release's state files are written back unchanged`(release: String) async throws
    {
        let directory = try await unpackRelease(release)
        defer { directory.remove() }
        func cluster(_ name: String) -> String {
            "\(directory.path)/cases/\(name)/state/clusters/default/\(name)"
        }
        for name in ["plain", "encrypted", "secure"] {
            let path = "\(directory.path)/state/clusters/default/\(name)/cluster.json"
            try checkRoundTrip(ClusterRecord.self, at: path)
        }
        let restores = ["preparing", "stopping", "building", "retiring"]
        var newer: [String] = release == "10a1ba88" ? [] : ["copies", "restored"]
        if StoredBackupTests.releases.contains(release) {
            newer += StoredBackupTests.clusters + ["external"]
        }
        if StoredBackupTests.releasesWithPromotions.contains(release) {
            newer += ["replaced", "superseded"]
        }
        if StoredBackupTests.releasesWithRevocations.contains(release) {
            newer += ["defaults", "large", "large-standby"]
        }
        for name in ["standby", "users", "two-stores", "adoption"] + restores + newer {
            try checkRoundTrip(ClusterRecord.self, at: cluster(name) + "/cluster.json")
        }
        for name in restores {
            try checkRoundTrip(PreparedRestore.self, at: cluster(name) + "/restore/state.json")
        }
        let point = cluster("standby") + "/members/standby-0/standby/point.json"
        try checkRoundTrip(StandbyPoint.self, at: point)
        let credentials = cluster("users") + "/users/shop.credentials.json"
        try checkRoundTrip(UserCredentials.self, at: credentials)
    }

    @Test(arguments: StoredBackupTests.releases)
    func `an external etcd's member and Raft position are read from an earlier release's state`(
        release: String
    ) async throws {
        let file = "cases/external/state/clusters/default/external/cluster.json"
        let directory = try await unpackRelease(release, only: [file])
        defer { directory.remove() }
        let stored = try readFile("\(directory.path)/\(file)")
        let record = try StateFile.decode(ClusterRecord.self, from: stored)
        #expect(record.isExternal)
        #expect(record.members.count == 1)
        #expect(record.members.first?.adopted?.clientURL == "http://127.0.0.77:22560")
        let position = try #require(record.raftPosition)
        #expect(position.term == 2)
        #expect(position.index == 5)
        #expect(position.revision == 2)
    }

    /// The clock is set to the day after the recording, so that no renewal is due.
    @Test(arguments: ["0306a36", "10a1ba88", "55a1731c"] + StoredBackupTests.releases)
    func `an earlier release's CAs and certificates stay in use unchanged`(release: String)
        async throws
    {
        let cluster = "state/clusters/default/secure"
        let paths = ["\(cluster)/cluster.json", "\(cluster)/pki"]
        let directory = try await unpackRelease(release, only: paths)
        defer { directory.remove() }
        let recordFile = try readFile("\(directory.path)/\(cluster)/cluster.json")
        let record = try StateFile.decode(ClusterRecord.self, from: recordFile)
        func text(_ file: String) throws -> String {
            let bytes = try readFile("\(directory.path)/\(cluster)/pki/\(file)")
            return String(decoding: bytes, as: UTF8.self)
        }
        var files = ["authority.json", "operator/ca.crt", "operator/tls.pem"]
        for member in record.members {
            for name in ["client-ca", "peer-ca", "server", "peer"] {
                files.append("members/\(member.name)/\(name).pem")
            }
        }
        let stored: [String] = try files.map { try text($0) }
        let authority = try Certificate(pem: try text("operator/ca.crt"))
        let now = Timestamp(seconds: authority.notBefore + 86_400)

        let state = try StateDirectory(existing: "\(directory.path)/state", on: FileDisk())
        let pki = state.cluster(record.cluster).certificates
        let manager = CertificateManager(store: pki, delivery: pki)
        let reconciled = await manager.reconcile(record, clients: nil, at: now)
        let observed = try #require(reconciled)
        #expect(observed.problem == nil)
        #expect(observed.rotation == nil)
        // With another hash, the operator would restart the members.
        let hash = try #require(observed.trustHash)
        #expect(record.allMembersTrust(hash))
        for (file, old) in zip(files, stored) {
            let new = try text(file)
            #expect(new == old, "\(file)")
        }
    }

    /// See `record_defaults`.
    @Test(arguments: StoredBackupTests.releasesWithRevocations)
    func `an earlier release's recorded defaults and policies are read`(release: String)
        async throws
    {
        let names = ["defaults", "large"]
        let files = names.map { "cases/\($0)/state/clusters/default/\($0)/cluster.json" }
        let directory = try await unpackRelease(release, only: files)
        defer { directory.remove() }
        let records = try files.map { file in
            try StateFile.decode(ClusterRecord.self, from: readFile("\(directory.path)/\(file)"))
        }
        for spec in [records[0].accepted.spec, records[0].applied.spec] {
            #expect(spec.healing.quorumLoss.policy == .acceptLoss)
            #expect(spec.healing.dataLoss.policy == .acceptLoss)
        }
        let defaults = records[0].defaults.spec
        #expect(defaults.tls.mode == .auto && defaults.tls != records[0].accepted.spec.tls)
        #expect(defaults.backup.schedule?.text == "@hourly")
        #expect(defaults.backup.continuous.isEnabled)
        // This cluster's spec has turned both off.
        #expect(records[1].defaults.spec.tls.mode == .disabled)
        #expect(records[1].defaults.spec.backup.schedule?.text == "@hourly")
    }

    /// The members' list is removed first, so that it must come from `users.json`.
    @Test(arguments: StoredBackupTests.releasesWithRevocations)
    func `a certificate that an earlier release revoked stays revoked, and the others can be`(
        release: String
    ) async throws {
        let directory = try await unpackRelease(release, only: ["cases/defaults"])
        defer { directory.remove() }
        let home = "\(directory.path)/cases/defaults"
        let cluster = "\(home)/state/clusters/default/defaults"
        func text(_ path: String) throws -> String {
            String(decoding: try readFile(path), as: UTF8.self)
        }
        let former = try Certificate(pem: try text("\(home)/former.crt"))
        let shop = try Certificate(pem: try text("\(home)/shop.crt"))
        let serials = "\(cluster)/pki/members/defaults-0/revoked-serials"
        let list = try readFile("\(cluster)/pki/client.crl")
        for file in [serials, "\(cluster)/pki/client.crl"] { try FileDisk().remove(file) }

        let recordFile = try readFile("\(cluster)/cluster.json")
        let record = try StateFile.decode(ClusterRecord.self, from: recordFile)
        let state = try StateDirectory(existing: "\(home)/state", on: FileDisk())
        let pki = state.cluster(record.cluster).certificates
        let manager = CertificateManager(store: pki, delivery: pki)
        let now = Timestamp(seconds: shop.notBefore + 86_400)
        _ = await manager.reconcile(record, clients: nil, at: now)
        #expect(try text(serials) == former.serialNumber + "\n")
        #expect(try readFile("\(cluster)/pki/client.crl") == list)

        try await manager.revoke(users: ["shop"], at: now)
        _ = await manager.reconcile(record, clients: nil, at: now)
        let both = [former.serialNumber, shop.serialNumber].sorted()
        #expect(RevocationList(text: try text(serials)).serialNumbers == both)
    }

    /// Otherwise the next rollout would restart members whose settings it does not change.
    @Test(arguments: ["plain", "encrypted", "secure"])
    func `the previous release's members have the flags of this one`(name: String) async throws {
        let file = "state/clusters/default/\(name)/cluster.json"
        let directory = try await unpackRelease(previousRelease, only: [file])
        defer { directory.remove() }
        let stored = try readFile("\(directory.path)/\(file)")
        var record = try StateFile.decode(ClusterRecord.self, from: stored)
        let launch = try #require(record.members.first?.launch)
        record.beginRollout(
            to: record.accepted,
            program: launch.program,
            sha256: launch.sha256,
            trustHash: launch.tls?.trustHash
        )
        for member in record.members {
            let wanted = try #require(record.wantedLaunch(of: member))
            #expect(wanted == member.launch)
        }
    }

    private func checkRoundTrip<Value: Codable>(_ type: Value.Type, at path: String) throws {
        let stored = try readFile(path)
        let value = try StateFile.decode(type, from: stored)
        func lines(_ bytes: [UInt8]) -> [Substring] {
            // Every record gets the first of these keys when it is loaded, and loses the others.
            let migrated = ["leases", "defaultLeases", "compactsHistory"].map { "\"\($0)\"" }
            // The first line has only the envelope, whose format number may have risen.
            return String(decoding: bytes, as: UTF8.self)
                // `StoredPolicyTests` covers this migration.
                .replacing(#/\n *"acceptsLoss" : \[[^\]]*\],/#, with: "")
                .replacing(#""AcceptLoss""#, with: #""Automatic""#)
                .split(separator: "\n").dropFirst()
                .filter { line in
                    type != ClusterRecord.self || !migrated.contains(where: line.contains)
                }
        }
        // The defaults of a cluster with TLS get its mode.
        let changes = lines(StateFile.encode(value)).difference(from: lines(stored))
        let added: [String] = changes.insertions.map { change in
            guard case .insert(_, let line, _) = change else { return "" }
            return line.filter { $0 != " " }
        }
        #expect(changes.removals.isEmpty, "\(path)")
        #expect(["", #""tls":{"mode":"Auto"},"#].contains(added.joined()), "\(path)")
    }
}
