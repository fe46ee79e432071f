import AgentProtocol
import ClusterAPI
import ClusterModel
import KubernetesRuntime
import Testing

@Suite struct SecretURLTests {
    private static var declared: ClusterSpec.Restore {
        var reference = ClusterSpec.Backup.SecretRef()
        reference.name = "link"
        reference.key = "url"
        var restore = ClusterSpec.Restore()
        restore.id = "back"
        restore.urlSecretRef = reference
        return restore
    }

    private func sent(
        _ restore: ClusterSpec.Restore,
        by bench: SecurityBench
    ) async -> ClusterSpec.Restore? {
        let job = await bench.runtime.addingSecretURL(to: .fetch(restore))
        guard case .fetch(let complete) = job else { return nil }
        return complete
    }

    @Test func `each fetch gets the Secret's current URL, and its result does not store it`()
        async throws
    {
        let bench = try await SecurityBench()
        for url in ["https://example.com/a?s=HIDDEN", "https://example.com/b?s=HIDDEN"] {
            bench.putSecret("link", ["url": "\(url)\n"])
            let found = await sent(Self.declared, by: bench)
            let restore = try #require(found)
            #expect(restore.secretURL == url)
            let prepared = PreparedRestore(restore, tried: SecurityBench.now)
            #expect(prepared.answers(Self.declared))
            #expect(!prepared.request.contains("HIDDEN"))
        }
        var other = Self.declared
        other.urlSecretRef?.name = "corrected"
        #expect(!PreparedRestore(Self.declared, tried: SecurityBench.now).answers(other))
    }

    @Test func `a fetch learns that the URL's Secret is missing, lacks its key or holds no URL`()
        async throws
    {
        let bench = try await SecurityBench()
        var restore = await sent(Self.declared, by: bench)
        #expect(restore?.secretURLProblem?.contains("Secret link does not exist") == true)
        bench.putSecret("link", ["other": "x"])
        restore = await sent(Self.declared, by: bench)
        #expect(restore?.secretURLProblem?.contains("Secret link has no key url") == true)
        bench.putSecret("link", ["url": "HIDDEN"])
        restore = await sent(Self.declared, by: bench)
        #expect(restore?.secretURLProblem?.contains("does not hold a URL") == true)
        #expect(restore?.secretURLProblem?.contains("HIDDEN") == false)
    }

    @Test func `an automatic restore gets the URL of the spec's restore`() async throws {
        var bench = try await SecurityBench()
        bench.putSecret("link", ["url": "https://example.com/a"])
        bench.record.accepted.spec.restore = Self.declared
        await bench.runtime.maintain(bench.record)
        var automatic = ClusterSpec.Restore()
        automatic.id = "data-loss-1"
        automatic.backup = "latest"
        let restore = await sent(automatic, by: bench)
        #expect(restore?.secretURL == "https://example.com/a")
    }

    @Test func `the work Pod does not mount the Secret with a restore's URL`() {
        var spec = ClusterSpec()
        spec.restore = Self.declared
        #expect(WorkMounts(spec).secrets.isEmpty)
    }
}
