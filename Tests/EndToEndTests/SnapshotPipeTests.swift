import TestKit
import Testing

extension EndToEndTests {
    @Suite(.enabled(if: Etcdctl.isThere, Etcdctl.missing), .timeLimit(.minutes(5)))
    struct SnapshotPipeTests {
        @Test func `a snapshot is saved, piped through gzip, checked and restored`() async throws {
            let cluster = try await RunningCluster.start()
            func shell(_ script: String) async throws -> Program.Outcome {
                let setUp = """
                    export ETCD_OPERATOR_STATE_DIR=\(cluster.stateDirectory)
                    op() { \(builtPrograms())/etcd-operator "$@"; }
                    cd \(cluster.folder.path)
                    """
                return try await Program.run("/bin/sh", ["-ec", "\(setUp)\n\(script)"])
            }
            let second = try cluster.endpoints()[1]
            for member in ["quickstart-1", "quickstart/quickstart-1"] {
                let outcome = try await shell("op exec \(member) -- printenv ETCDCTL_ENDPOINTS")
                #expect(outcome.output == "\(second)\n", "\(outcome.errors)")
            }
            #expect(try await shell("op exec quickstart-7 -- true").status == 3)
            let byte = #""$(printf '\377')""#
            let passed = try await shell("op exec quickstart -- echo -- \(byte) | od -An -tx1")
            #expect(passed.output == " 2d 2d 20 ff 0a\n", "\(passed.errors)")
            #expect(try await shell("op backup cat quickstart now \(byte)").status == 2)
            let saved = try await shell(
                """
                op exec quickstart -- etcdctl put key before
                op exec quickstart -- etcdctl snapshot save saved.db
                op exec quickstart -- etcdctl put key after
                op backup export quickstart now - | gzip > now.gz
                op restore quickstart --from-file now.gz --plan
                head -c 100 now.gz > cut.gz; head -c 4096 saved.db > cut.db; touch empty
                head -c 8192 /dev/zero > zeros
                """
            )
            try #require(saved.status == 0, "\(saved.errors)")

            let spec = try readFile(cluster.spec)
            for input in ["missing", "empty", "cut.gz", "cut.db", "zeros", "specs", "- < cut.gz"] {
                let refused = try await shell("op restore quickstart --from-file \(input)")
                #expect(refused.status != 0, "\(input)")
                #expect(try readFile(cluster.spec) == spec, "\(input)")
            }

            try await cluster.accepting {
                let piped = try await shell("gzip < saved.db | op restore quickstart --from-file -")
                try #require(piped.status == 0, "\(piped.errors)")
            }
            let directory = "\(cluster.stateDirectory)/clusters/default/quickstart"
            try await eventually("the data is restored and the copy removed", within: .seconds(90))
            {
                if fileNames(in: directory).contains(where: { $0.hasPrefix("piped") }) {
                    return false
                }
                let found = try? await cluster.etcdctl(["get", "key"])
                return found?.output == "key\nbefore\n"
            }
            await cluster.stop()
        }
    }
}
