import ClusterAPI
import TestKit
import Testing

/// Edits that are valid in isolation, but that a running cluster refuses.
@Suite struct TransitionTests {
    private func problems(
        _ running: [String] = [],
        program: Transition.Program? = nil,
        dbSize: Int64? = nil,
        change: (inout ClusterSpec) -> Void = { _ in }
    ) -> [String] {
        var wanted = ClusterSpec()
        change(&wanted)
        let transition = Transition(
            from: ClusterSpec(),
            to: wanted,
            running: running.compactMap { EtcdVersion($0) },
            program: program,
            dbSize: dbSize
        )
        return EtcdCluster.schema.problems(of: transition).map { "\($0.path): \($0.message)" }
    }

    @Test(
        arguments: [
            ("3.4.23", "3.4.30", true), ("3.4.23", "3.5.1", true), ("3.5.1", "3.5.0", true),
            ("3.5.1", "3.4.23", false), ("3.4.23", "3.6.4", false), ("3.5.25", "3.6.4", false),
            ("3.5.26", "3.6.0", true), ("3.5.33", "3.7.0", false), ("3.5.33", "4.0.0", false),
            ("3.6.10", "3.7.0", false), ("3.6.11", "3.7.0", true), ("3.6.0", "3.6.5", true),
            ("3.6.11 3.6.4", "3.7.1", false),
            ("3.7.1", "3.6.14", true), ("3.6.14", "3.5.30", true), ("3.7.1", "3.5.30", false),
            ("3.6.14 3.7.1", "3.5.30", false), ("3.6.14 3.7.1", "3.7.1", true),
            // Mixed versions: a member is joining, or has not been removed yet.
            ("3.4.23 3.5.1", "3.4.23", true), ("3.4.23 3.5.1", "3.6.0", false), ("", "3.4.1", true),
        ]
    )
    func `rule 21: etcd moves by one minor version at a time`(
        running: String,
        to version: String,
        isAllowed: Bool
    ) throws {
        var spec = ClusterSpec()
        spec.engine = .etcd(version: nil, binary: "/usr/bin/etcd")
        var transition = Transition(
            from: spec,
            to: spec,
            running: running.split(separator: " ").compactMap { EtcdVersion($0) },
            program: .version(try #require(EtcdVersion(version)))
        )
        transition.allowsDowngrade = true
        let found = EtcdCluster.schema.problems(of: transition)
        #expect(found.isEmpty == isAllowed, "\(found)")
        #expect(found.allSatisfy { $0.path == "spec.engine" })
    }

    @Test
    func `a downgrade is rejected if the edit also switches server type, or storage is ephemeral`()
    {
        var spec = ClusterSpec()
        spec.engine = .etcd(version: nil, binary: "/usr/bin/etcd")
        var transition = Transition(
            from: ClusterSpec(),
            to: spec,
            running: [EtcdVersion(3, 7, 1)],
            program: .version(EtcdVersion(3, 6, 14))
        )
        func refusal() -> String {
            EtcdCluster.schema.problems(of: transition).first?.message ?? ""
        }
        #expect(refusal().contains("run 3.7 on every member first"))
        transition.allowsDowngrade = true
        #expect(refusal().contains("make one change at a time"))
        spec.storage.isEphemeral = true
        (transition.old, transition.new) = (spec, spec)
        #expect(refusal().contains("ephemeral storage"))
    }

    @Test func `switching to etcd-member is rejected while members run an etcd older than 3.5`() {
        let ours = Transition.Program.version(EtcdVersion(3, 5, 33))
        #expect(problems(["3.4.23"], program: ours).first?.contains("requires etcd 3.5") == true)
        #expect(problems(["3.5.1"], program: ours).isEmpty)
    }

    @Test func `an unusable etcd binary, or one that differs from the spec's version, is refused`()
    {
        let found = Transition.Program.version(EtcdVersion(3, 5, 1))
        for (wanted, isAllowed) in [("3.5", true), ("3.5.1", true), ("3.5.10", false), ("3", true)]
        {
            let told = problems(program: found) {
                $0.engine = .etcd(version: wanted, binary: "/opt/etcd")
            }
            #expect(told.isEmpty == isAllowed, "\(told)")
        }
        let broken = problems(program: .unusable("/opt/etcd: no such file"))
        #expect(broken == ["spec.engine: /opt/etcd: no such file"])
    }

    @Test func `a quota below the database size is refused, as members would reject writes`() {
        func smaller(_ spec: inout ClusterSpec) {
            spec.storage.quota = Quantity(bytes: 100 << 20)
        }
        #expect(problems(dbSize: 99 << 20, change: smaller).isEmpty)
        #expect(problems(change: smaller).isEmpty)
        let refused = problems(dbSize: 100 << 20, change: smaller)
        #expect(
            refused.first?.hasPrefix("spec.storage.quota: the database is already 100.0 MiB")
                == true
        )
        // A database that is already over its quota does not block other edits.
        #expect(problems(dbSize: 9 << 30) { $0.replicas = 5 }.isEmpty)
    }

    @Test func `a version is read as etcd prints it`() {
        #expect(EtcdVersion("3.5.1") == EtcdVersion(3, 5, 1))
        #expect(EtcdVersion("3.6.0-rc.1+git") == EtcdVersion(3, 6, 0))
        for text in ["", "3.5", "3.5.x", "3.5.1.1", "v3.5.1", "3.5.x.1"] {
            #expect(EtcdVersion(text) == nil, "\(text)")
        }
        #expect(EtcdVersion(3, 5, 9) < EtcdVersion(3, 5, 10))
    }
}
