import Foundation
import TestKit
import Testing

extension EndToEndTests.HealingUnderLoadTests {
    @Test(arguments: Kind.alike)
    func `a member starts only once its port is free, and the other members serve meanwhile`(
        kind: Kind
    )
        async throws
    {
        try await LoadedCluster.with(kind) { loaded in
            let before = loaded.cluster.members()
            var stranger: Program?
            try await loaded.behindTheOperatorsBack {
                try await loaded.end(["quickstart-1"])
                stranger = try await loaded.listen(on: 2)
            }
            defer { stranger?.signal(SIGKILL) }
            let holder = try #require(stranger?.pid)
            try await loaded.told("PortInUse", "in use by process \(holder)")
            try await loaded.progress()
            #expect(Set(loaded.cluster.members()).intersection(before).count == 2)

            stranger?.signal(SIGKILL)
            try await eventually("it starts as soon as the port is free") {
                loaded.cluster.members().count == 3
            }
            try await loaded.settle(as: LoadedCluster.names(0, 1, 2))
        }
    }
}

extension LoadedCluster {
    /// Starts a program that listens on a port of the cluster's block.
    fileprivate func listen(on offset: Int) async throws -> Program {
        let first = try #require(ledger.endpoints.first?.split(separator: ":").last)
        let port = try #require(Int(first)) + offset
        // A process that was killed may keep its sockets until its last thread has ended.
        try await eventually("the port is free") { try !Self.isListening(on: port) }
        let stranger = try Program(
            try #require(installed("python3")),
            ["-m", "http.server", "\(port)", "--bind", "127.0.0.1"]
        )
        try await eventually("the port is taken") { try Self.isListening(on: port) }
        return stranger
    }
}
