import Backup
import ClusterAPI
import DiskIO
import StorageDoubles
import Synchronization
import TestKit
import Testing

/// Each store or `S3Credentials` here stands for another job.
@Suite struct SavedCredentialsTests {
    @Test(arguments: CloudStoreServer.Service.allCases)
    func `backup jobs reuse a cached cloud access token until it is refused or about to expire`(
        service: CloudStoreServer.Service
    ) async throws {
        try await CloudStores.with(service) { stores in
            try stores.write(CloudStoreServer.federatedToken, to: "/token")
            let variables = [
                SavedCredentials.directoryVariable: "/cache", "AZURE_CLIENT_ID": "client",
                "AZURE_FEDERATED_TOKEN_FILE": "/token", "AZURE_TENANT_ID": "tenant",
            ]
            var exchanges: [Int] = []
            for job in 0..<5 {
                if job == 4 { stores.skew = .seconds(3400) }
                _ = try stores.open(file: nil, variables: variables).list("a")
                let requests = try await stores.server.inject(["revoke": job == 1])
                exchanges.append(requests.filter { $0.hasSuffix("/token") }.count)
            }
            #expect(exchanges == [1, 0, 1, 0, 1])
        }
    }

    @Test
    func `an identity's cached S3 keys are used until expiry if the credentials endpoint is down`()
        async throws
    {
        let document = """
            {"AccessKeyId": "AK", "SecretAccessKey": "SK", "Expiration": "\(noon)"}
            """
        let isDown = Mutex(false)
        let server = try await ScriptedServer { _ in
            .init(status: isDown.withLock { $0 } ? 503 : 200, body: Array(document.utf8))
        }
        defer { Task { await server.close() } }
        let (disk, address) = (MemoryDisk(), server.address)
        func key(of identity: String, secondsLeft: Int) throws -> String {
            let variables = [
                SavedCredentials.directoryVariable: "/cache", "AWS_EC2_METADATA_DISABLED": "true",
                "AWS_CONTAINER_CREDENTIALS_FULL_URI": "\(address)/\(identity)",
            ]
            let now = noon.advanced(by: .seconds(-secondsLeft))
            let credentials = S3Credentials(
                file: nil,
                on: disk,
                variable: { variables[$0] },
                now: { now }
            )
            return try credentials.current(region: "eu-central-1").accessKey
        }
        #expect(try key(of: "a", secondsLeft: 3600) == "AK")
        isDown.withLock { $0 = true }
        for seconds in [3000, 60] { #expect(try key(of: "a", secondsLeft: seconds) == "AK") }
        expectFailure(.unavailable, "503") { try key(of: "a", secondsLeft: 0) }
        expectFailure(.unavailable, "503") { try key(of: "b", secondsLeft: 3000) }
    }
}
