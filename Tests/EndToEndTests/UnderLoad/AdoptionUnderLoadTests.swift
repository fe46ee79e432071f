import EtcdClient
import EtcdProto
import Foundation
import SwiftProtobuf
import TestKit
import Testing

extension EndToEndTests.HealingUnderLoadTests {
    /// Three etcds that somebody has started, and what is in them.
    @Test func `a cluster that somebody else has started becomes ours, and keeps every write`()
        async throws
    {
        try await sideBySide([(Kind.v3_5, Kind.ours), (.v3_4, .v3_4)]) { theirs, ours in
            let folder = try TemporaryDirectory("adopted")
            defer { folder.remove() }
            let ports = freePorts(6)
            let machines = (0..<3).map { number in
                Machine(
                    theirs,
                    number: number,
                    ports: ports[(2 * number)..<(2 * number + 2)],
                    folder: folder.path,
                    flags: []
                )
            }
            let initial = machines.map { "\($0.name)=\($0.peer)" }.joined(separator: ",")
            for machine in machines { try machine.start(initial, state: "new") }
            for machine in machines { try await machine.waitUntilServing() }
            _ = try await machines[0].etcd.put(
                .with {
                    $0.key = Data("before".utf8)
                    $0.value = Data("kept".utf8)
                }
            )
            let adopt = "adopt: { endpoint: \"\(machines[1].client)\" }"
            try await LoadedCluster.with(ours, adopt) { loaded in
                try await loaded.settle(as: LoadedCluster.names(3, 4, 5))
                // Who is off the list ends, as nobody starts it again.
                for machine in machines { try await machine.waitForEnd() }
                let kept = try await loaded.cluster.etcdctl("get", "before", "--print-value-only")
                #expect(kept == "kept\n")
                let first = try #require(try loaded.journal().first)
                #expect(first["kind"] as? String == "AdoptCluster")
                let step = first["step"] as? String ?? ""
                #expect(step.hasSuffix(machines[1].client), "\(step)")
                print(
                    "\(theirs) taken over: a writer waited for \(loaded.ledger.longestWait) at most"
                )
            }
        }
    }
}
