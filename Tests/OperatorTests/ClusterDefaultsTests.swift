import Adapters
import ClusterAPI
import ClusterModel
import TestKit
import Testing

/// A cluster keeps the defaults that it was created with (safety rule 35, inert upgrades).
@Suite struct ClusterDefaultsTests {
    /// Defaults that another release might have given a cluster.
    private static var other: ClusterDefaults {
        var defaults = ClusterDefaults.current
        (defaults.spec.healing.leases, defaults.expiresAncestors) = (.keep, false)
        defaults.spec.tls.mode = .disabled
        return defaults
    }

    private func stored(_ release: String) async throws -> ClusterRecord {
        let file = "state/clusters/default/plain/cluster.json"
        let directory = try await unpackRelease(release, only: [file])
        defer { directory.remove() }
        return try StateFile.decode(ClusterRecord.self, from: readFile("\(directory.path)/\(file)"))
    }

    @Test(arguments: [
        ("502078e", false, false), ("0306a36", false, false), ("10a1ba88", false, false),
        ("55a1731c", false, false), ("65faf0b6", false, false), ("512585be", true, false),
        ("5f462170", true, true),
    ])
    func `an upgrade expires no more backups than before, and revokes leases in a restore`(
        release: String,
        expiresTimelines: Bool,
        expiresAncestors: Bool
    ) async throws {
        let record = try await stored(release)
        #expect(record.defaults.expiresTimelines == expiresTimelines)
        #expect(record.defaults.expiresAncestors == expiresAncestors)
        #expect(!record.defaults.movesVolumes)
        #expect(record.revokesLeases)
        // These values are what an absent field means in everything that is stored.
        var expected = ClusterSpec()
        expected.backup.schedule = record.accepted.spec.backup.schedule
        expected.backup.continuous.isEnabled = record.accepted.spec.backup.continuous.isEnabled
        #expect(record.defaults.spec == expected)
        #expect(
            try JSON.decode(ClusterRecord.self, from: JSON.encode(record, pretty: false)) == record
        )
    }

    @Test(arguments: [true, false])
    func `an omitted field gets the cluster's default, and a stated one its value`(isServed: Bool)
        throws
    {
        var record = Sample.record(.serving)
        record.defaults = Self.other
        func leases(_ spec: String) throws -> ClusterSpec.LeasePolicy {
            let json = """
                {"apiVersion": "\(EtcdCluster.apiVersion)", "kind": "EtcdCluster",
                 "metadata": {"name": "orders"}, "spec": {\(spec)}}
                """
            let tree = try JSON.decode(FieldTree.self, from: Array(json.utf8))
            func decode(_ defaults: EtcdCluster?) -> Decoded<EtcdCluster> {
                isServed
                    ? EtcdCluster.decode(served: tree, defaults: defaults)
                    : EtcdCluster.decode(tree, defaults: defaults)
            }
            let declared = try #require(decode(nil).resource)
            return try record.resolve(declared, decode: decode).cluster.spec.healing.leases
        }
        #expect(try leases("") == .keep)
        #expect(try leases(#""healing": {"leases": "Revoke"}"#) == .revoke)
    }

    @Test func `a status with a condition of another release loads without it`() throws {
        var status = ClusterStatus()
        status.revision = 7
        status.set(.ready, .true, reason: "A", message: "", at: Timestamp(seconds: 0))
        status.set(.degraded, .false, reason: "B", message: "", at: Timestamp(seconds: 0))
        let text = String(decoding: JSON.encode(status, pretty: false), as: UTF8.self)
            .replacing("Degraded", with: "AuthenticationEnforced")
        let loaded = try JSON.decode(ClusterStatus.self, from: Array(text.utf8))
        #expect(loaded.conditions.map(\.type) == [.ready] && loaded.revision == 7)
    }
}
