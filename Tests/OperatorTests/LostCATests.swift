import ClusterAPI
import ClusterModel
import Controller
import DiskIO
import ProcessesAndFiles
import StorageDoubles
import Testing

@Suite struct LostCATests {
    @Test func `a CA that is replaced at once is reported for a week, across restarts`()
        async throws
    {
        let bench = try CertificateBench()
        #expect(try await bench.roll().loss == nil)
        try bench.disk.removeAll(bench.pki)
        bench.restartOperator()
        let replaced = try await bench.reconcile()
        let loss = try #require(replaced.loss)
        #expect(loss.contains("each client whose ca.crt lacks the new CA is locked out"))
        bench.pass(days: 6)
        bench.restartOperator()
        #expect(try await bench.roll().loss == loss)
        bench.pass(days: 1)
        #expect(try await bench.roll().loss == nil)
    }

    @Test func `a lost CA key is reported before any client is locked out`() async throws {
        let bench = try CertificateBench()
        try await bench.roll()
        try bench.disk.remove(bench.pki + "/authority.json")
        #expect(try await bench.roll().loss?.contains("no client is locked out yet") == true)
        bench.pass(days: 8)
        #expect(try await bench.roll().loss?.contains("was replaced at") == true)
    }

    @Test func `a requested CA rotation reports no loss`() async throws {
        let bench = try CertificateBench()
        try await bench.roll()
        bench.tls.rotateCA = "1"
        #expect(try await bench.roll().loss == nil)
        bench.pass(days: 8)
        #expect(try await bench.roll().loss == nil)
    }

    @Test func `a lost CA is one Warning event, and a warning in the status`() async throws {
        let spec = "tls: { mode: Auto }"
        let first = try WorkerStage()
        first.setClock(by: CertificateBench.start)
        first.declare(spec)
        await first.pass(8)
        #expect(try !first.events().warnings.contains("CALost"))

        try first.disk.removeAll(first.cluster.path + "/pki")
        let next = try WorkerStage(after: first)
        next.setClock(by: CertificateBench.start + 60)
        next.declare(spec)
        await next.pass(5)
        let reasons: [String] = try next.events().warnings.filter { $0 == "CALost" }
        #expect(reasons.count == 1)
        let warnings: [String] = try next.cluster.status()?.warnings ?? []
        #expect(warnings.contains { $0.hasPrefix("the CA was lost") })
    }
}
