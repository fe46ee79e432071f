import TestKit
import Testing

extension EndToEndTests {
    /// `restore --from-file` with what a user has left after a disaster.
    @Suite(.enabled(if: Etcdctl.isThere, Etcdctl.missing), .timeLimit(.minutes(10)))
    struct RestoreSourceTests {
        @discardableResult
        private func shell(_ script: String, in cluster: RunningCluster) async throws
            -> Program.Outcome
        {
            let setUp = """
                export ETCD_OPERATOR_STATE_DIR=\(cluster.stateDirectory)
                op() { \(builtPrograms())/etcd-operator "$@"; }
                cd \(cluster.folder.path)
                """
            return try await Program.run("/bin/sh", ["-ec", "\(setUp)\n\(script)"])
        }

        private func restore(_ path: String, expecting value: String, in cluster: RunningCluster)
            async throws
        {
            try await cluster.accepting {
                let done = try await shell("op restore quickstart --from-file \(path)", in: cluster)
                try #require(done.status == 0, "\(done.errors)")
            }
            try await eventually("\(path) is restored", within: .seconds(120)) {
                let found = try? await cluster.etcdctl(["get", "key", "--print-value-only"])
                return found?.output == value + "\n"
            }
        }

        @Test(arguments: Kind.firstOrAll([.current, .v3_5, .v3_4]))
        func `a dead etcd's data directory is restored with the writes that only its WAL has`(
            kind: Kind
        ) async throws {
            let cluster = try await RunningCluster.start()
            let etcd = Machine(
                kind,
                number: 0,
                ports: freePorts(2)[...],
                folder: cluster.folder.path,
                flags: ["--backend-batch-interval=1h"]
            )
            try etcd.start("\(etcd.name)=\(etcd.peer)", state: "new")
            try await etcd.waitUntilServing()
            try await kind.run("etcdctl", ["--endpoints=\(etcd.client)", "put", "key", "last"])
            let command = "op restore quickstart --plan --from-file \(etcd.name)"
            #expect(try await shell(command, in: cluster).errors.contains("locked by another"))
            try await etcd.kill()

            let bare = try await shell(command + "/member/snap/db", in: cluster)
            #expect(bare.errors.contains("may lack the last writes"), "\(bare.errors)")
            let sums = "find \(etcd.name) -type f -exec cksum {} + | sort"
            let before = try await shell(sums, in: cluster).output
            try await restore(etcd.name, expecting: "last", in: cluster)
            #expect(try await shell(sums, in: cluster).output == before)

            let damaged = try await shell("rm \(etcd.name)/member/wal/*; \(command)", in: cluster)
            #expect(damaged.status != 0)
            #expect(damaged.errors.contains("if etcd had a --wal-dir"), "\(damaged.errors)")
            await cluster.stop()
        }

        @Test func `an etcd-member's directory is checked and copied before the spec is edited`()
            async throws
        {
            let cluster = try await RunningCluster.start()
            let member = Machine(
                .ours,
                number: 0,
                ports: freePorts(2)[...],
                folder: cluster.folder.path,
                flags: []
            )
            try member.start("\(member.name)=\(member.peer)", state: "new")
            try await member.waitUntilServing()
            try await shell("etcdctl --endpoints=\(member.client) put key last", in: cluster)
            func expectRefusal(of path: String, saying words: String) async throws {
                let done = try await shell("op restore quickstart --from-file \(path)", in: cluster)
                #expect(done.status != 0 && done.errors.contains(words), "\(done.errors)")
            }
            try await expectRefusal(of: member.name, saying: "locked by another")
            try await member.kill()
            try await expectRefusal(of: member.name + "/member", saying: "contains `member`")

            let copies = """
                cp -a \(member.name) damaged; cp -a \(member.name) bare; rm -r bare/member/wal
                printf XXXX | dd of=$(echo damaged/member/wal/*.wal) bs=1 seek=40 conv=notrunc
                ln -s \(member.name) link
                """
            try #require(try await shell(copies, in: cluster).status == 0)
            try await expectRefusal(of: "damaged", saying: "use another member's directory")
            try await expectRefusal(of: "bare", saying: "--wal-dir")
            try await restore("link; rm -r \(member.name)", expecting: "last", in: cluster)
            await cluster.stop()
        }

        @Test func `one encrypted backup is restored with its key, and its path or manifest`()
            async throws
        {
            let folder = try TemporaryDirectory("etcd-operator-sealed")
            defer { folder.remove() }
            let key = String(repeating: "A", count: 43) + "=\n"
            try writePrivately(key, to: "\(folder.path)/keys")
            func start(store: String) async throws -> RunningCluster {
                let backup = """
                    backup: { store: { file: { path: \(folder.path)/\(store) } }, \
                    encryption: { keyFile: \(folder.path)/keys }, \(RunningCluster.onDemand) }
                    """
                let network = "{ basePort: \(RunningCluster.nextPort()) }"
                return try await .start(spec: try LoadedCluster.spec(.ours, 1, network, backup))
            }
            let lost = try await start(store: "lost")
            let taken = try await shell(
                """
                op exec quickstart -- etcdctl put key saved
                op backup create quickstart
                file=$(ls -t \(folder.path)/lost/*/*/*/*.sealed | head -n 1)
                cp "$file" .
                op restore quickstart --plan --from-file full-*.sealed
                cd \(folder.path)
                mkdir alone both
                cp "$file" alone; cp "$file" both/backup; cp "${file%.db.*}.json" both/manifest.json
                head -c 200 "$file" > both/cut; cp "$file" "$file.copy"
                """,
                in: lost
            )
            try #require(taken.status == 0, "\(taken.errors)")
            await lost.stop()

            let cluster = try await start(store: "new")
            func plan(_ path: String) async throws -> Program.Outcome {
                let command = "op restore quickstart --plan --from-file \(folder.path)/\(path)"
                return try await shell(command, in: cluster)
            }
            #expect(try await plan("lost/*/*/*/*.copy").status == 0)
            #expect(try await plan("alone/*").errors.contains("put the backup's .json manifest"))
            #expect(try await plan("both/cut").errors.contains("modified or truncated"))
            try await restore("\(folder.path)/both/backup", expecting: "saved", in: cluster)
            try writePrivately("B" + key.dropFirst(), to: "\(folder.path)/keys")
            #expect(try await plan("both/backup").errors.contains("add the key"))
            await cluster.stop()
        }
    }
}
