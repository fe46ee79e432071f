import ClusterAPI
import ClusterModel
import ProcessesAndFiles
import Testing

@Suite struct BackupStoreIdentityTests {
    private static func spec(host: String) -> String {
        let s3 = "{ bucket: backups, region: us-east-1, endpoint: 'https://\(host).invalid' }"
        let onDemand = "schedule: '', continuous: { enabled: false }"
        return "replicas: 3, backup: { \(onDemand), store: { s3: \(s3) } }"
    }

    /// Otherwise the backups at the old endpoint would count as lost from the new one.
    @Test func `a bucket of the same name at another endpoint is another backup store`()
        async throws
    {
        let stage = try WorkerStage()
        try await stage.bringUp()
        stage.declare(Self.spec(host: "old"))
        await stage.pass(2)
        let old = try #require(try stage.cluster.status()?.backup)
        try stage.remember(backupAt: Timestamp(seconds: 900), in: old.store)
        await stage.pass(2)
        #expect(try stage.cluster.status()?.backup?.count == 1)

        stage.declare(Self.spec(host: "new"))
        await stage.pass(2)
        let new = try #require(try stage.cluster.status()?.backup)
        #expect(new.store != old.store)
        #expect(new.count == 0)
    }
}
