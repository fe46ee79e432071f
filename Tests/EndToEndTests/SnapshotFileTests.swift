import TestKit
import Testing

extension EndToEndTests {
    /// The commands that read a snapshot file or a data directory, without an operator.
    /// etcd 3.6 and 3.7 come from `ETCD_RELEASES`.
    @Suite(.enabled(if: Etcdctl.isThere, Etcdctl.missing), .timeLimit(.minutes(10)))
    struct SnapshotFileTests {
        @Test(arguments: Kind.firstOrAll([.current, .v3_5, .v3_4]) + [Kind.v3_6, .v3_7])
        func `the files of an etcd are read without a state directory, and stay unchanged`(
            kind: Kind
        ) async throws {
            let folder = try TemporaryDirectory("etcd-operator-files")
            defer { folder.remove() }
            func shell(_ script: String) async throws -> Program.Outcome {
                let setUp = """
                    export ETCD_OPERATOR_STATE_DIR=\(folder.path)/no-state
                    op() { \(builtPrograms())/etcd-operator "$@"; }
                    cd \(folder.path)
                    """
                return try await Program.run("/bin/sh", ["-ec", "\(setUp)\n\(script)"])
            }
            let etcd = Machine(
                kind,
                number: 0,
                ports: freePorts(2)[...],
                folder: folder.path,
                flags: ["--backend-batch-interval=1h", "--snapshot-count=3"]
            )
            try etcd.start("\(etcd.name)=\(etcd.peer)", state: "new")
            try await etcd.waitUntilServing()
            func control(_ arguments: String...) async throws {
                try await kind.run("etcdctl", ["--endpoints=\(etcd.client)"] + arguments)
            }
            for key in ["pods/shop/a", "pods/shop/b", "minions/n", "example.com/things/shop/c"] {
                try await control("put", "/registry/" + key, "old")
            }
            try await control("snapshot", "save", folder.path + "/saved.db")
            try await control("put", "/registry/minions/n", "new")
            let live = try await shell("op usage \(etcd.name)/member/snap/db")
            #expect(live.errors.contains("a running etcd has it open"), "\(live.errors)")
            try await etcd.kill()

            let damage = "for file in \(etcd.name)/member/snap/*.snap; do : >$file; done"
            try #require(
                try await shell("ls \(etcd.name)/member/snap/*.snap; \(damage)").status == 0
            )
            let sums = "find saved.db \(etcd.name) -type f -exec cksum {} + | sort"
            let before = try await shell(sums).output
            let usage = try await shell("op usage saved.db | awk 'NR > 1 { print $1, $2 }' | sort")
            let groups = ["example.com/things/shop/ 1", "minions/ 1", "pods/shop/ 2"]
            #expect(usage.output == groups.map { "/registry/\($0)\n" }.joined(), "\(usage.errors)")
            let values = try await shell(
                """
                gzip -k saved.db
                for file in saved.db saved.db.gz \(etcd.name); do
                    op backup cat $file /registry/minions/n
                done
                op backup diff saved.db \(etcd.name)
                """
            )
            #expect(values.output == "old\nold\nnew\n~ /registry/minions/n\n", "\(values.errors)")
            #expect(try await shell(sums + "; ! test -e no-state").output == before)

            let makers = [
                "head -c 8192 saved.db >bad.db", "head -c 9000 saved.db >bad.db", ": >bad.db",
                "echo text >bad.db", "rm -f bad.db",
                "cp saved.db bad.db; printf x | dd of=bad.db bs=1 seek=9000 conv=notrunc",
            ]
            for maker in makers {
                for command in ["usage bad.db", "backup serve bad.db"] {
                    let refused = try await shell("(\(maker)) 2>/dev/null; op \(command)")
                    #expect(refused.status != 0 && refused.output.isEmpty, "\(maker): \(command)")
                    #expect(refused.errors.contains("bad.db"), "\(maker): \(refused.errors)")
                }
            }
        }
    }
}
