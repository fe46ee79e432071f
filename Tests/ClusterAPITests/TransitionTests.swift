import ClusterAPI
import TestKit
import Testing

/// Edits that are right in themselves, and that a cluster which runs refuses.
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
            // One that joins, one that has not left yet.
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

    @Test func `a downgrade is refused where members would have to join during it`() {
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

    @Test func `the embedded member does not join members that it cannot speak with`() {
        let ours = Transition.Program.version(EtcdVersion(3, 5, 33))
        #expect(problems(["3.4.23"], program: ours).first?.contains("requires etcd 3.5") == true)
        #expect(problems(["3.5.1"], program: ours).isEmpty)
    }

    @Test func `a program that is not what the spec says is refused`() {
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

    @Test func `a quota below what is stored is refused, as members would take no more writes`() {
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
        // Who has too much already is not made worse.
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
