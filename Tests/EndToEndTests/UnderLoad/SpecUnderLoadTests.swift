import Foundation
import TestKit
import Testing

extension EndToEndTests.HealingUnderLoadTests {
    @Test(arguments: Kind.alike)
    func `the operator restarts a killed member even while the spec directory is missing`(
        kind: Kind
    )
        async throws
    {
        try await LoadedCluster.with(kind, specInFolder: kind == .ours) { loaded in
            let names = LoadedCluster.names(0, 1, 2)
            let folder = URL(fileURLWithPath: loaded.cluster.spec).deletingLastPathComponent()
            // In one step: the operator could see a removal delete the file first.
            try FileManager.default.moveItem(atPath: folder.path, toPath: folder.path + ".gone")
            try await loaded.told("OutOfReach", "whether a spec file declares this cluster")
            let before = loaded.cluster.members()
            try loaded.kill("quickstart-2")
            try await loaded.restarted(["quickstart-2"], since: before)
            try await loaded.settle(as: names)
            #expect(Set(loaded.cluster.members()).intersection(before).count == 2)

            try FileManager.default.createDirectory(
                at: folder,
                withIntermediateDirectories: false
            )
            try await loaded.scale(to: 2)
            // The current leader stays, so the remaining names vary.
            let left = try await loaded.settle(with: 2)
            #expect(Set(left).isSubset(of: names))
        }
    }
}

extension EndToEndTests.BadInputTests {
    @Test(arguments: Kind.all)
    func `describe names the unknown etcd flag that keeps a new cluster from starting`(kind: Kind)
        async throws
    {
        let fields = "settings: { extraArgs: { nonsense: \"1\" } }"
        let text = try LoadedCluster.spec(
            kind,
            1,
            "{ basePort: \(RunningCluster.nextPort()) }",
            fields
        )
        let cluster = try RunningCluster(spec: text)
        try await eventually("it is told", within: .seconds(30)) {
            let shown = try await cluster.operatorCommand("describe", "ec/quickstart")
            return shown.output.contains("ConfigurationRefused")
                && shown.output.contains("nonsense")
        }
        // The operator retries now and then, because a new binary may support the flag.
        try await eventually("nobody runs with it") { cluster.members().isEmpty }
        await cluster.stop()
    }
}
