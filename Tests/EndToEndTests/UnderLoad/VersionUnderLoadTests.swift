import Foundation
import TestKit
import Testing

extension EndToEndTests {
    /// Moves between etcd 3.5, 3.6 and 3.7. Upstream etcd comes from `ETCD_RELEASES`.
    @Suite struct VersionUnderLoadTests {
        private static let recent: [Kind] = [.v3_6, .v3_7]

        @Test
        func `etcd-member is upgraded from 3.5 to 3.7 and downgraded again`()
            async throws
        {
            try await LoadedCluster.with(.ours, compatibility: "3.5") { loaded in
                loaded.compatibility = "3.7"
                try await loaded.cluster.edit(loaded.spec(with: ""), rejectedWith: "SpecRejected")
                try await loaded.waitForEvent("SpecRejected")
                for version in ["3.6", "3.7", "3.6", "3.5"] {
                    loaded.compatibility = version
                    try await loaded.roll(to: version)
                }
                #expect(try loaded.count(ofSteps: "EnableDowngrade") == 2)
                #expect(try loaded.count(ofSteps: "RollBackMember") == 0)
            }
        }

        @Test
        func `a new cluster gets the newest version, and unsetting the version does not upgrade`()
            async throws
        {
            try await LoadedCluster.with(.ours, replicas: 1) { loaded in
                try await loaded.settle(with: 1)
                #expect(try loaded.versions() == ["3.7"])
                loaded.compatibility = "3.6"
                try await loaded.roll(to: "3.6")
                loaded.compatibility = nil
                try await loaded.roll(to: "3.6", "settings: { snapshotCount: 500 }")
            }
        }

        @Test func `upstream etcd is upgraded from 3.5 to 3.7 and downgraded again`() async throws {
            for kind in Self.recent { _ = try kind.program() }
            try await LoadedCluster.with(.latest3_5) { loaded in
                // Without a Raft snapshot, 3.7 would replay entries of 3.5, which it cannot read.
                try await loaded.roll(to: "3.6", "settings: { snapshotCount: 20 }", .v3_6)
                for kind in [Kind.v3_7, .v3_6, .latest3_5] {
                    try await loaded.roll(to: kind.rawValue, "", kind)
                }
                #expect(try loaded.count(ofSteps: "EnableDowngrade") == 2)
                #expect(try loaded.count(ofSteps: "RollBackMember") == 0)
            }
        }

        @Test(arguments: recent)
        func `a cluster switches from upstream etcd to etcd-member and back at the same version`(
            kind: Kind
        ) async throws {
            try await LoadedCluster.with(kind) { loaded in
                try await loaded.settle(with: 3)
                try await loaded.roll(to: kind.rawValue, "", .ours)
                try await loaded.settle(as: LoadedCluster.names(4, 5, 6))
                try await loaded.roll(to: kind.rawValue, "", kind)
                try await loaded.settle(as: LoadedCluster.names(8, 9, 10))
            }
        }

        @Test(arguments: recent, [Kind.ours, .v3_6])
        func `a snapshot of etcd 3.6 or 3.7 can be restored into a running cluster`(
            source: Kind,
            engine: Kind
        ) async throws {
            _ = try engine.program()
            let folder = try TemporaryDirectory("snapshot")
            defer { folder.remove() }
            let file = "\(folder.path)/snapshot.db"
            try await LoadedCluster.with(source, replicas: 1) { loaded in
                _ = try await loaded.cluster.etcdctl("put", "before", "kept")
                _ = try await loaded.cluster.etcdctl("snapshot", "save", file)
            }
            try await LoadedCluster.with(engine, compatibility: "3.5") { loaded in
                try await loaded.restore("--from-file", file, "--id", "recent")
                let kept = try await loaded.cluster.etcdctl("get", "before", "--print-value-only")
                #expect(kept == "kept\n")
                // The restored cluster's revisions begin above this.
                loaded.ledger.forget(0..<1_000_000_000)
            }
        }
    }
}

extension LoadedCluster {
    /// The minor versions that the members report.
    func versions() throws -> Set<String> {
        let members = try status()["members"] as? [[String: Any]] ?? []
        return Set(members.map { String(($0["version"] as? String ?? "").prefix(3)) })
    }

    fileprivate func count(ofSteps kind: String) throws -> Int {
        try journal().count { $0["kind"] as? String == kind && $0["result"] as? String == "done" }
    }

    /// Edits the spec, and waits until the rollout has brought every member to this minor version.
    fileprivate func roll(to version: String, _ fields: String = "", _ kind: Kind? = nil)
        async throws
    {
        let before = try count(ofSteps: "CompleteRollout")
        try await edit(fields, kind)
        try await eventually("the members run \(version)", within: .seconds(120)) {
            try self.count(ofSteps: "CompleteRollout") > before && self.versions() == [version]
        }
        try await progress()
    }
}
