import Foundation
import TestKit
import Testing

extension EndToEndTests {
    /// Root runs the commands of an operator that another user runs.
    @Suite(
        .enabled(if: Etcdctl.isThere, Etcdctl.missing),
        .enabled(if: geteuid() == 0 && installed("setpriv") != nil, "SKIPPED: needs root"),
        .timeLimit(.minutes(5))
    )
    struct SudoTests {
        /// The operator runs as user 65534. It watches `etc`, which is root's. The shell
        /// works in `home`, which only root can enter.
        private final class Service {
            let folder: TemporaryDirectory
            private var controller: Program?

            init() async throws {
                folder = try TemporaryDirectory("etcd-operator-sudo")
                try await run(
                    """
                    umask 022; mkdir bin etc store; mkdir -m 700 state home; chmod 755 .
                    chown 65534:65534 state store
                    for name in \(builtPrograms())/etcd-operator \(builtPrograms())/etcd-member; do
                        ln "$name" bin 2>/dev/null || cp "$name" bin
                    done
                    head -c 32 /dev/zero | base64 >key; chmod 600 key; chown 65534 key
                    cat >etc/box.yaml <<END
                    apiVersion: etcd-operator.dev/v1alpha1
                    kind: EtcdCluster
                    metadata: {name: box}
                    spec:
                      replicas: 1
                      network: {basePort: \(RunningCluster.nextPort())}
                      tls: {mode: Auto}
                      backup: {encryption: {keyFile: ../key}, store: {file: {path: ../store}},
                        schedule: "", continuous: {enabled: false}}
                    END
                    """,
                    in: "."
                )
                let path = folder.path
                controller = try Program(
                    try #require(installed("setpriv")),
                    ["--reuid=65534", "--regid=65534", "--clear-groups"]
                        + ["\(path)/bin/etcd-operator", "run", "\(path)/etc"]
                        + ["--stop-on-exit", "--state-dir", "\(path)/state"]
                )
                try await eventually("the cluster serves", within: .seconds(60)) {
                    try await attempt("op exec box -- etcdctl put key before").status == 0
                }
            }

            deinit {
                controller?.signal(SIGTERM)
            }

            func attempt(_ script: String, in directory: String = "home") async throws
                -> Program.Outcome
            {
                let setUp = """
                    export ETCD_OPERATOR_STATE_DIR=\(folder.path)/state
                    op() { \(folder.path)/bin/etcd-operator "$@"; }
                    umask 077; cd \(folder.path)/\(directory)
                    """
                return try await Program.run("/bin/sh", ["-ec", "\(setUp)\n\(script)"])
            }

            @discardableResult
            func run(_ script: String, in directory: String = "home") async throws -> String {
                let outcome = try await attempt(script, in: directory)
                try #require(outcome.status == 0, "\(script): \(outcome.output)\(outcome.errors)")
                return outcome.output
            }

            func stop() async throws {
                #expect(try await run("find ../state ../store -user 0 -o -group 0") == "")
                controller?.signal(SIGTERM)
                try await eventually("the operator exits", within: .seconds(60)) {
                    controller?.isRunning == false
                }
                controller = nil
                folder.remove()
            }
        }

        @Test func `root's backups belong to the operator's user, and its exports to root`()
            async throws
        {
            let service = try await Service()
            let owners = try await service.run(
                """
                {
                op backup create box
                op backup verify box --restore
                op backup export box latest exported.db
                op credentials box --output-dir tls
                op exec box -- etcdctl snapshot save saved.db
                cp ../key key
                sed s,../key,key, ../etc/box.yaml >box.yaml
                mkdir copy; cp -a ../store copy; mkdir copy/specs; cp ../key ../etc/box.yaml copy
                mv copy/box.yaml copy/specs; op backup verify box latest -f copy/specs/box.yaml
                op backup delete box latest -f box.yaml
                } >&2
                stat -c '%u:%g %a' exported.db tls/tls.key saved.db | uniq
                op exec box -- id
                """
            )
            #expect(owners == "0:0 600\n" + (try await service.run("id")))

            try await service.run(
                """
                op exec box -- etcdctl put key after
                op restore box --from-file saved.db
                rm saved.db
                op rollout status box --timeout 2m
                """
            )
            #expect(try await service.run("op exec box -- etcdctl get key") == "key\nbefore\n")
            let files = "ls ../state/clusters/default/box"
            #expect(try await service.run("op backup create box; \(files)").contains("piped"))
            let released = try await service.run(
                """
                sed -i '/^  restore:/,/^      file:/d' ../etc/box.yaml
                op rollout status box --timeout 1m; op backup create box; \(files)
                """
            )
            #expect(!released.contains("piped"))
            #expect(try await service.attempt("op run ../etc").status == 4)
            let rootsKey = try await service.attempt("chown 0 ../key; op backup create box")
            #expect(rootsKey.errors.contains("`sudo chown 65534 "), "\(rootsKey)")
            try await service.stop()
        }

        @Test func `root edits a spec in another user's directory only if it names the file`()
            async throws
        {
            let service = try await Service()
            let edited = try await service.run(
                """
                sed 's/replicas: 1/replicas: 1\\n  paused: true/; s,\\.\\./,'"${PWD%/*}"/,g \\
                    ../etc/box.yaml >box.yaml
                { op validate box.yaml; op apply -f box.yaml; op scale box --replicas 2; } >&2
                grep -c 'replicas: 2' ../etc/box.yaml; stat -c '%u %a' ../etc/box.yaml
                """
            )
            #expect(edited == "1\n0 644\n")

            let unwatched = try await service.attempt("op scale box --replicas 3 -f box.yaml")
            #expect(unwatched.errors.contains("does not watch"), "\(unwatched)")

            // The operator's user can point the record at any file, as with this link.
            try await service.run(
                """
                mkdir -m 755 ../other; chown 1 ../other; cp -p ../etc/box.yaml ../other
                ln -s ../other/box.yaml ../link; mv ../link ../etc/box.yaml
                """
            )
            let refused = try await service.attempt("op scale box --replicas 3")
            #expect(refused.status == 4 && refused.errors.contains("--filename"), "\(refused)")
            #expect(try await service.run("grep replicas ../other/box.yaml") == "  replicas: 2\n")
            try await service.run("op scale box --replicas 3 --filename ../other/box.yaml")
            #expect(try await service.run("grep replicas ../other/box.yaml") == "  replicas: 3\n")
            try await service.stop()
        }
    }
}
