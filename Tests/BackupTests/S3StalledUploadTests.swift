import Backup
import ClusterAPI
import Storage
import StorageDoubles
import Synchronization
import Testing

@Suite struct S3StalledUploadTests {
    private static func store(_ endpoint: String) -> S3Store {
        let credentials = S3Credentials(
            file: nil,
            variable: { name in ["AWS_ACCESS_KEY_ID": "k", "AWS_SECRET_ACCESS_KEY": "s"][name] },
            now: { noon }
        )
        let configuration = S3Store.Configuration(
            bucket: "backups",
            region: "us-east-1",
            endpoint: endpoint
        )
        return S3Store(configuration, credentials, pause: { _ in }, partSize: 2)
    }

    /// Accepts the first part of an upload and times out on the second.
    private static func response(to request: ScriptedServer.Request) -> ScriptedServer.Answer {
        if request.method == "POST" {
            return ScriptedServer.Answer(body: Array("<R><UploadId>u</UploadId></R>".utf8))
        }
        if request.uri.contains("partNumber=2") {
            let text = "<Error><Code>RequestTimeout</Code></Error>"
            return ScriptedServer.Answer(status: 400, body: Array(text.utf8))
        }
        return ScriptedServer.Answer(headers: [("ETag", "e")])
    }

    @Test func `a part that times out does not abort the multipart upload`() async throws {
        let methods = Mutex<[String]>([])
        let server = try await ScriptedServer { request in
            methods.withLock { $0.append(request.method) }
            return Self.response(to: request)
        }
        defer { Task { await server.close() } }
        let file = try MemoryDisk().file("/f", [1, 2, 3, 4])
        let error = #expect(throws: StoreError.self) {
            try Self.store(server.address).store(file, as: "a") { _ in }
        }
        #expect(error?.kind == .unavailable)
        let requests = methods.withLock { $0 }
        #expect(requests.contains("PUT"))
        #expect(!requests.contains("DELETE"))
    }
}
