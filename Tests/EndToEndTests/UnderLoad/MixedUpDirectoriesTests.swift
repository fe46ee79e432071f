import Foundation
import TestKit
import Testing

extension EndToEndTests.HealingUnderLoadTests {
    @Test(arguments: Kind.alike)
    func `the operator moves swapped data directories back to their members`(kind: Kind)
        async throws
    {
        try await LoadedCluster.with(kind) { loaded in
            let names = LoadedCluster.names(0, 1, 2)
            // Swap two directories while the third member keeps running.
            let before = loaded.cluster.members()
            try await loaded.behindTheOperatorsBack {
                try await loaded.end(["quickstart-0", "quickstart-1"])
                try loaded.mixUp([1, 0, 2])
            }
            try await loaded.restarted(["quickstart-0", "quickstart-1"], since: before)
            try await loaded.settle(as: names)
            #expect(Set(loaded.cluster.members()).intersection(before).count == 1)
            try await loaded.progress()

            // Swap all of them while the cluster is down.
            let down = try await loaded.cluster.operatorCommand("down", "quickstart")
            #expect(down.status == 0, "\(down.errors)")
            try loaded.mixUp([2, 0, 1])
            _ = try await loaded.cluster.operatorCommand("up", "quickstart")
            try await loaded.settle(as: names)

            // Swap only the data subdirectories.
            _ = try await loaded.cluster.operatorCommand("down", "quickstart")
            try loaded.mixUp([1, 0, 2], part: "/data")
            _ = try await loaded.cluster.operatorCommand("up", "quickstart")
            try await loaded.settle(as: names)
        }
    }
}

extension LoadedCluster {
    /// Permutes the members' directories, or only their subdirectory `part`.
    fileprivate func mixUp(_ order: [Int], part: String = "") throws {
        let files = FileManager.default
        let names = Self.names(0, 1, 2)
        for name in names {
            try files.moveItem(
                atPath: "\(folder)/members/\(name)\(part)",
                toPath: "\(folder)/members/.old-\(name)"
            )
        }
        for (name, other) in zip(names, order) {
            try files.moveItem(
                atPath: "\(folder)/members/.old-\(names[other])",
                toPath: "\(folder)/members/\(name)\(part)"
            )
        }
    }
}
