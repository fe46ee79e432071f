import EtcdClient
import EtcdProto
import Foundation
import NIOCore
import SwiftProtobuf
import TestKit
import Testing

extension EndToEndTests {
    /// Leases in a mixed cluster, kept alive while leadership moves to the other engine.
    @Suite(.timeLimit(.minutes(5))) struct MixedLeaseTests {
        @Test func `a lease survives a leader change, and expires once its keep-alives stop`()
            async throws
        {
            try await MixedCluster.with([.v3_5, .ours, .ours]) { cluster in
                let (real, ours) = (cluster.machines[0], cluster.machines[1])
                // Grant through one engine, keep alive through the other, and change the leader.
                for (granting, keeping, first, second) in [
                    (real, ours, real, ours), (ours, real, ours, real),
                ] {
                    try await cluster.lead(first)
                    for machine in cluster.machines {
                        try await Self.checkLeases(of: machine, under: first)
                    }
                    let lease = try await granting.etcd.leaseGrant(ttl: 3).id
                    let key = "leased by \(granting.kind)"
                    _ = try await granting.etcd.put(
                        .with {
                            $0.key = Data(key.utf8)
                            $0.value = Data("\(lease)".utf8)
                            $0.lease = lease
                        }
                    )
                    let keeper = try Self.keepAlive(lease, through: keeping)
                    defer { keeper.signal(SIGKILL) }
                    try await Self.wait(for: 2, of: keeper)
                    try await cluster.lead(second)
                    // By now the lease would have expired if the new leader had missed the
                    // keep-alives.
                    try await Self.wait(for: 6, of: keeper)
                    #expect(try await Self.isThere(key, at: granting))
                    keeper.signal(SIGKILL)
                    try await keeper.waitForExit()
                    let silent = ContinuousClock.now
                    for machine in cluster.machines {
                        try await eventually("\(key) goes from \(machine.name)") {
                            try await !Self.isThere(key, at: machine)
                        }
                    }
                    // The last keep-alive may be a third of the TTL old.
                    let lasted = ContinuousClock.now - silent
                    #expect(lasted > .milliseconds(1_500) && lasted < .seconds(12), "\(lasted)")
                    let left = try await keeping.etcd.leaseTimeToLive(lease)
                    #expect(left.ttl == -1)
                }
            }
        }

        /// Checks one member's responses about a lease from grant to revocation, under any leader.
        private static func checkLeases(of machine: Machine, under leader: Machine) async throws {
            let lease = try await machine.etcd.leaseGrant(ttl: 600).id
            _ = try await machine.etcd.put(
                .with {
                    $0.key = Data("held".utf8)
                    $0.lease = lease
                }
            )
            try await catchUp(leader)
            let state = try await machine.etcd.leaseTimeToLive(lease, keys: true)
            #expect(state.grantedTtl == 600 && state.ttl > 590, "\(state)")
            #expect(state.keys == [Data("held".utf8)])
            #expect(try await machine.etcd.leaseLeases().leases.map(\.id).contains(lease))
            _ = try await machine.etcd.leaseRevoke(lease)
            try await catchUp(leader)
            #expect(try await machine.etcd.leaseTimeToLive(lease).ttl == -1)
            #expect(try await !Self.isThere("held", at: machine))
            let again = await #expect(throws: EtcdClientError.self) {
                try await machine.etcd.leaseRevoke(lease)
            }
            #expect(again?.description.contains("requested lease not found") == true)
        }

        /// An etcd 3.5.1 leader reports on a lease without first applying what a follower has
        /// acknowledged. A linearizable read makes it do so.
        private static func catchUp(_ leader: Machine) async throws {
            guard leader.kind != .ours else { return }
            let request = RangeRequest.with { $0.key = Data("held".utf8) }
            _ = try await leader.etcd.range(request)
        }

        private static func keepAlive(_ lease: Int64, through machine: Machine) throws -> Program {
            try Program(
                try EtcdRelease.v3_5.tool("etcdctl"),
                [
                    "--endpoints=\(machine.client)", "lease", "keep-alive",
                    String(lease, radix: 16),
                ]
            )
        }

        /// Waits for `count` keep-alive responses.
        private static func wait(for count: Int, of keeper: Program) async throws {
            try await eventually("\(count) answers", within: .seconds(30)) {
                guard keeper.isRunning else { throw Ended(output: keeper.output + keeper.errors) }
                return keeper.output.split(separator: "\n").count >= count
            }
        }

        struct Ended: Error {
            let output: String
        }

        private static func isThere(_ key: String, at machine: Machine) async throws -> Bool {
            let request = RangeRequest.with {
                $0.key = Data(key.utf8)
                $0.serializable = true
            }
            return try await !machine.etcd.range(request).kvs.isEmpty
        }
    }
}
