import Backup
import ClusterAPI
import NIOHTTP1
import Storage
import StorageDoubles
import Synchronization
import Testing

/// Object Lock, encryption, archives, restricted permissions and differences between services.
@Suite struct S3BucketSetupTests {
    private typealias Request = ScriptedServer.Request
    private typealias Answer = ScriptedServer.Answer

    /// Runs `body` with a store whose parts have two bytes, and returns the requests that it sent.
    private static func run(
        configure: (inout S3Store.Configuration) -> Void,
        server respond: @escaping @Sendable (Request) -> Answer,
        body: (S3Store) throws -> Void
    ) async throws -> [Request] {
        let requests = Mutex<[Request]>([])
        let server = try await ScriptedServer { request in
            requests.withLock { $0.append(request) }
            return respond(request)
        }
        defer { Task { await server.close() } }
        var configuration = S3Store.Configuration(
            bucket: "backups",
            region: "us-east-1",
            endpoint: server.address
        )
        configure(&configuration)
        let variables = ["AWS_ACCESS_KEY_ID": "k", "AWS_SECRET_ACCESS_KEY": "s"]
        let credentials = S3Credentials(file: nil, variable: { variables[$0] }, now: { noon })
        try body(S3Store(configuration, credentials, pause: { _ in }, partSize: 2))
        return requests.withLock { $0 }
    }

    @discardableResult
    private static func run(
        server respond: @escaping @Sendable (Request) -> Answer,
        body: (S3Store) throws -> Void
    ) async throws -> [Request] {
        try await run(configure: { _ in }, server: respond, body: body)
    }

    private static func xml(_ text: String, status: Int = 200) -> Answer {
        Answer(status: status, body: Array(text.utf8))
    }

    private static func failure(_ code: String, _ status: Int, message: String = "no") -> Answer {
        xml("<Error><Code>\(code)</Code><Message>\(message)</Message></Error>", status: status)
    }

    private static func entry(_ key: String, _ extra: String = "") -> String {
        let time = "<LastModified>2026-11-22T12:00:00Z</LastModified>"
        return "<Contents><Key>\(key)</Key><Size>1</Size>\(time)\(extra)</Contents>"
    }

    private static func listing(_ entries: [String]) -> Answer {
        xml("<ListBucketResult>\(entries.joined())</ListBucketResult>")
    }

    /// Accepts uploads of objects that are named after their size.
    private static func accept(_ request: Request) -> Answer {
        switch request.method {
        case "HEAD": return Answer(headers: [("Content-Length", String(request.uri.suffix(1)))])
        case "POST": return xml("<R><UploadId>u</UploadId></R>")
        default: return Answer(headers: [("ETag", "e")])
        }
    }

    private static func upload(_ text: String, to store: S3Store) throws {
        let file = try MemoryDisk().file("/f", Array(text.utf8))
        try store.store(file, as: "\(text.count)") { _ in }
    }

    // MARK: - Uploads

    @Test func `every PUT has the Content-MD5 that Object Lock requires`() async throws {
        let requests = try await Self.run(server: { Self.accept($0) }) { store in
            _ = try store.create("epoch-1", Array("abc".utf8))
            try Self.upload("a", to: store)
            try Self.upload("abc", to: store)
        }
        let puts = requests.filter { $0.method == "PUT" }
        let sums: [String] = puts.map { $0.headers.first(name: "Content-MD5") ?? "" }
        // Of abc, a, ab and c.
        let expected = [
            "kAFQmDzST7DWlj99KOF/cg==", "DMF1ucDxtqgxw5niaXcmYQ==", "GH70Q2Ei0cwvQNwrkvDroA==",
            "SooI8J03tzeVZJA4QItfMw==",
        ]
        #expect(sums.sorted() == expected.sorted())
    }

    @Test
    func `S3 encryption headers are sent only on requests that create an object`() async throws {
        let requests = try await Self.run(
            configure: { configuration in
                configuration.serverSideEncryption = .kms
                configuration.kmsKeyID = "alias/etcd"
            },
            server: { Self.accept($0) },
            body: { store in
                _ = try store.create("epoch-1", [1])
                try Self.upload("a", to: store)
                try Self.upload("abc", to: store)
                _ = try store.read("1", atMost: 9)
                try store.remove(["1"])
            }
        )
        let header = "x-amz-server-side-encryption"
        let encrypted = requests.filter { $0.headers.contains(name: header) }
        let targets: [String] = encrypted.map { "\($0.method) \($0.uri)" }
        #expect(targets == ["PUT /backups/epoch-1", "PUT /backups/1", "POST /backups/3?uploads="])
        for request in encrypted {
            #expect(request.headers.first(name: header) == "aws:kms")
            #expect(request.headers.first(name: "\(header)-aws-kms-key-id") == "alias/etcd")
        }
    }

    @Test func `a 409 on a conditional write is retried if the object is absent`() async throws {
        try await Self.run { request in
            if request.number == 0 { return Self.failure("ConditionalRequestConflict", 409) }
            return Answer(status: request.method == "HEAD" ? 404 : 200)
        } body: { store in
            let creation = try store.create("a", [1])
            #expect(creation == .made)
        }
    }

    @Test
    func `a 409 on a conditional create counts as a failed precondition if the object exists`()
        async throws
    {
        try await Self.run { request in
            Answer(status: request.method == "HEAD" ? 200 : 409)
        } body: { store in
            let creation = try store.create("a", [1])
            #expect(creation == .refused)
        }
    }

    @Test func `whitespace before the XML of a response is ignored`() async throws {
        let requests = try await Self.run { request in
            guard request.method == "POST" else { return Self.accept(request) }
            return Self.xml(" \n <?xml version=\"1.0\"?><R><UploadId>u</UploadId></R>")
        } body: { store in
            try Self.upload("abc", to: store)
        }
        #expect(requests.last?.method == "HEAD")
    }

    @Test
    func `an S3 RequestTimeout and an error inside a 200 response are retried`() async throws {
        // After the listing of uploads (0) and the start (1) come two parts and the completion.
        let requests = try await Self.run { request in
            if request.number == 2 { return Self.failure("RequestTimeout", 400) }
            if request.number == 5 { return Self.failure("InternalError", 200) }
            return Self.accept(request)
        } body: { store in
            try Self.upload("abc", to: store)
        }
        let methods: [String] = requests.map { $0.method }
        #expect(methods == ["GET", "POST", "PUT", "PUT", "PUT", "POST", "POST", "HEAD"])
    }

    // MARK: - Unreadable objects

    @Test func `objects in an archive class are listed as archived until restored`() async throws {
        try await Self.run { request in
            let glacier = "<StorageClass>GLACIER</StorageClass>"
            let expiry = "<RestoreExpiryDate>2026-12-01T00:00:00Z</RestoreExpiryDate>"
            let isAsked = request.headers.contains(name: "x-amz-optional-object-attributes")
            let restored = isAsked ? "<RestoreStatus>\(expiry)</RestoreStatus>" : ""
            return Self.listing([
                Self.entry("a/1", glacier),
                Self.entry("a/2", "<StorageClass>DEEP_ARCHIVE</StorageClass>"),
                Self.entry("a/3", glacier + restored),
                Self.entry("a/4", "<StorageClass>GLACIER_IR</StorageClass>"),
                Self.entry("a/5"),
            ])
        } body: { store in
            let flags: [Bool] = try store.list("a").map { $0.isArchived }
            #expect(flags == [true, true, false, false, false])
        }
    }

    @Test(arguments: [
        ("InvalidObjectState", 403, "archived and must be restored"),
        ("KMS.DisabledException", 400, "KMS key is enabled"),
        ("AccessDenied", 403, "KMS key is enabled"),
    ])
    func `an archived object or an unusable KMS key is named in the error`(
        code: String,
        status: Int,
        expected: String
    ) async throws {
        let message = code == "AccessDenied" ? "not authorized to perform: kms:Decrypt" : "no"
        try await Self.run { request in
            if request.uri.contains("list-type") { return Self.listing([Self.entry("a")]) }
            return Self.failure(code, status, message: message)
        } body: { store in
            let error = #expect(throws: StoreError.self) { try store.read("a", atMost: 9) }
            let text = error?.description ?? ""
            #expect(error?.kind == .denied)
            #expect(text.contains(expected))
        }
    }

    @Test func `a 403 for a key that is not in the listing means not found`() async throws {
        try await Self.run { request in
            guard request.uri.contains("list-type") else {
                return Self.failure("AccessDenied", 403)
            }
            return Self.listing([Self.entry("epoch-20")])
        } body: { store in
            let absent = #expect(throws: StoreError.self) { try store.read("epoch-2", atMost: 9) }
            #expect(absent?.kind == .notFound)
            let present = #expect(throws: StoreError.self) { try store.read("epoch-20", atMost: 9) }
            #expect(present?.kind == .denied)
        }
    }

    // MARK: - Addresses

    @Test(arguments: [("backups", "../other"), ("backups", "./x"), ("backups/x", ""), ("..", "")])
    func `no S3 request is sent for a dot path segment or an invalid bucket name`(
        bucket: String,
        prefix: String
    ) async throws {
        let requests = try await Self.run(
            configure: { configuration in
                configuration.bucket = bucket
                configuration.prefix = prefix
            },
            server: { Self.accept($0) },
            body: { store in
                let error = #expect(throws: StoreError.self) { try store.create("a", [1]) }
                #expect(error?.kind == .misconfigured)
            }
        )
        #expect(requests.isEmpty)
    }

    @Test func `an S3 directory bucket is refused without a request`() async throws {
        let requests = try await Self.run(
            configure: { $0.bucket = "backups--use1-az4--x-s3" },
            server: { Self.accept($0) },
            body: { store in
                expectFailure(.misconfigured, "is a directory bucket") { try store.list("a") }
                expectFailure(.misconfigured, "general purpose") { try store.create("a", [1]) }
            }
        )
        #expect(requests.isEmpty)
    }

    @Test(arguments: [("/", "/backups/a"), ("/storage/s3/", "/storage/s3/backups/a")])
    func `an endpoint may have a path and a trailing slash`(
        path: String,
        expected: String
    ) async throws {
        let requests = try await Self.run(
            configure: { configuration in
                let address = configuration.endpoint ?? ""
                configuration.endpoint = address + path
            },
            server: { Self.accept($0) },
            body: { store in try store.remove("a") }
        )
        #expect(requests.first?.uri == expected)
    }
}
