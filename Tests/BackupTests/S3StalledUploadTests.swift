import Backup
import ClusterAPI
import Dispatch
import Storage
import StorageDoubles
import Synchronization
import Testing

@Suite struct S3StalledUploadTests {
    private static func store(
        _ endpoint: String,
        pause: @escaping (Duration) -> Void = { _ in }
    ) -> S3Store {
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
        return S3Store(configuration, credentials, pause: pause, partSize: 2)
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

    @Test func `an upload part that times out does not abort the multipart upload`() async throws {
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

    private static func partNumber(of request: ScriptedServer.Request) -> Int? {
        request.uri.firstMatch(of: /partNumber=(\d+)/).flatMap { Int($0.1) }
    }

    @Test func `a multipart upload sends only three more parts while the first one awaits a retry`()
        async throws
    {
        let parts = Mutex<[Int]>([])
        let arrivals = DispatchSemaphore(value: 0)
        let completion = Mutex("")
        let server = try await ScriptedServer { request in
            if request.method == "HEAD" { return .init(headers: [("Content-Length", "12")]) }
            guard let number = Self.partNumber(of: request) else {
                completion.withLock { $0 = String(decoding: request.body, as: UTF8.self) }
                return Self.response(to: request)
            }
            let isRetry = parts.withLock { parts in
                defer { parts.append(number) }
                return parts.contains(number)
            }
            arrivals.signal()
            let status = number == 1 && !isRetry ? 503 : 200
            return .init(status: status, headers: [("ETag", "tag\(number)")])
        }
        defer { Task { await server.close() } }
        var sentEarly: [Int] = []
        let store = Self.store(server.address) { _ in
            for _ in 0..<4 { _ = arrivals.wait(timeout: .now() + 30) }
            sentEarly = parts.withLock { $0.sorted() }
        }
        try store.upload([UInt8](repeating: 1, count: 12), as: "a")
        #expect(sentEarly == [1, 2, 3, 4])
        let tags = completion.withLock { $0 }.matches(of: /tag(\d)/).map { String($0.1) }
        #expect(tags == ["1", "2", "3", "4", "5", "6"])
    }

    @Test
    func `a refused upload part cancels the others and aborts the multipart upload`() async throws {
        let methods = Mutex<[String]>([])
        let server = try await ScriptedServer { request in
            methods.withLock { $0.append(request.method) }
            guard let number = Self.partNumber(of: request) else {
                return Self.response(to: request)
            }
            return .init(status: 403, isSilent: number > 1)
        }
        defer { Task { await server.close() } }
        expectFailure(.denied, "403") { try Self.store(server.address).upload([1, 2, 3], as: "a") }
        #expect(methods.withLock { $0 }.contains("DELETE"))
    }
}
