import EtcdProto
import Keyspace
import Member
import Raft
import Testing

/// The cluster version that a member stores, and the versions that it accepts.
@Suite struct ClusterVersionTests {
    private static let (v3_5, v3_6) = (
        ServerVersion(major: 3, minor: 5), ServerVersion(major: 3, minor: 6)
    )

    private func lone(_ version: ServerVersion = v3_6) throws -> LoneMember {
        try LoneMember { $0.serverVersion = version }
    }

    private func set(_ version: ServerVersion, on lone: LoneMember) throws {
        _ = try lone.propose { $0.clusterVersionSet.ver = version.description }
    }

    private func record(of lone: LoneMember) -> String? {
        lone.member.keyspace.bucketValue(.meta, MetaKey.storageVersion)
            .map { String(decoding: $0, as: UTF8.self) }
    }

    @Test func `the storage version follows the cluster version from 3.6 on`() throws {
        let lone = try lone(Self.v3_5)
        lone.tick(20)
        #expect(lone.member.membership.clusterVersion == Self.v3_5)
        #expect(record(of: lone) == nil)
        #expect(lone.member.status.storageVersion == Self.v3_5)

        try lone.restart { $0.serverVersion = Self.v3_6 }
        lone.tick(20)
        #expect(lone.member.membership.clusterVersion == Self.v3_6)
        #expect(record(of: lone) == "3.6.0")
        #expect(lone.member.status.storageVersion == Self.v3_6)

        try set(Self.v3_5, on: lone)
        #expect(record(of: lone) == nil)
        #expect(lone.member.status.storageVersion == Self.v3_5)
    }

    @Test func `a member that joins a downgraded cluster never sees the higher version`() throws {
        let lone = try lone()
        lone.tick(20)
        #expect(lone.member.logTerm(at: LogIndex(rawValue: 1)) != nil)
        let before = lone.member.lastLogIndex
        try set(Self.v3_5, on: lone)
        #expect(lone.member.logTerm(at: before) == nil)
        try lone.restart { $0.serverVersion = Self.v3_5 }
        #expect(lone.member.logTerm(at: before) == nil)
        #expect(lone.member.membership.clusterVersion == Self.v3_5)
    }

    @Test func `a downgrade's log truncation is completed after a crash`() throws {
        let lone = try lone()
        lone.tick(20)
        let before = lone.member.lastLogIndex
        lone.losesMarkers = true
        try set(Self.v3_5, on: lone)
        lone.losesMarkers = false
        try lone.restart { $0.serverVersion = Self.v3_5 }
        lone.tick(20)
        #expect(lone.member.logTerm(at: before) == nil)
    }

    @Test func `a member refuses to start in a cluster above its version`() throws {
        let lone = try lone()
        lone.tick(20)
        let refusal = #expect(throws: StartError.self) {
            try lone.restart { $0.serverVersion = Self.v3_5 }
        }
        #expect(refusal == .versionTooLow(own: Self.v3_5, cluster: Self.v3_6))
    }

    @Test
    func `an older binary starts if the downgrade to its version is in the WAL but not in bbolt`()
        throws
    {
        let lone = try lone()
        lone.tick(20)
        lone.losesBatches = true
        try set(Self.v3_5, on: lone)
        lone.losesBatches = false
        try lone.restart { $0.serverVersion = Self.v3_5 }
        #expect(lone.member.membership.clusterVersion == Self.v3_5)
    }
}
