import Backup
import ClusterAPI
import DiskIO
import HTTPClient
import NIOHTTP1
import StorageDoubles
import Synchronization
import TestKit
import Testing

/// The S3 store, against servers that check signatures and against servers that fail.
@Suite(.serialized) struct S3Tests {
    private let disk = MemoryDisk()

    /// - Parameter tokens: Session tokens, one for each credentials lookup.
    private static func store(
        _ endpoint: String,
        accessKey: String = "k",
        secretKey: String = "s",
        tokens: [String] = [],
        region: String = S3Server.region,
        prefix: String = "",
        trusting certificates: String? = nil,
        caBundle: String? = nil,
        isVirtualHost: Bool = false,
        pause: @escaping (Duration) -> Void = { _ in }
    ) -> S3Store {
        var tokens = tokens[...]
        let credentials = S3Credentials(
            file: nil,
            variable: { name in
                if name == "AWS_SESSION_TOKEN" { return tokens.popFirst() }
                if name == "AWS_CA_BUNDLE" { return caBundle }
                return ["AWS_ACCESS_KEY_ID": accessKey, "AWS_SECRET_ACCESS_KEY": secretKey][name]
            },
            now: { noon }
        )
        var configuration = S3Store.Configuration(
            bucket: S3Server.bucket,
            prefix: prefix,
            region: region,
            endpoint: endpoint
        )
        configuration.trustedCertificates = certificates
        configuration.isVirtualHost = isVirtualHost
        return S3Store(configuration, credentials, pause: pause, partSize: 5 << 20)
    }

    // MARK: - Working servers

    @Test(arguments: S3Server.Software.allCases)
    func `single-part and multipart uploads read back unchanged`(software: S3Server.Software)
        async throws
    {
        let prefix = "clusters/of mine+more"
        try await S3Server.with(software) { server in
            let store = Self.store(
                server.endpoint,
                accessKey: server.accessKey,
                secretKey: server.secretKey,
                prefix: prefix
            )
            let sizes = [0, 1, 5 << 20, 11_000_000]
            for size in sizes {
                let bytes = pattern(count: size)
                var told: [Int64] = []
                try store.store(try disk.file("/f", bytes), as: "a/b/\(size)") { told.append($0) }
                #expect(told.last == Int64(size))
                #expect(try store.read("a/b/\(size)", atMost: 12_000_000) == bytes)
            }
            #expect(try store.list("a/b").map(\.size).sorted() == sizes.map { Int64($0) })
            #expect(try store.list("a/x").isEmpty)
            // List the objects with AWS's own client.
            let names = try await server.boto(
                "for o in s3.list_objects_v2(Bucket='backups')['Contents']: print(o['Key'])"
            )
            #expect(names.split(separator: "\n").contains("\(prefix)/a/b/11000000"))
            try store.remove("a/b/1")
            try store.remove("a/b/1")
            #expect(try store.list("a/b").count == 3)
        }
    }

    @Test(arguments: S3Server.Software.allCases)
    func `a conditional create succeeds once if supported, and listings are paginated`(
        software: S3Server.Software
    ) async throws {
        try await S3Server.with(software) { server in
            let store = Self.store(
                server.endpoint,
                accessKey: server.accessKey,
                secretKey: server.secretKey
            )
            #expect(try store.create("x/epoch-1", [1]) == .made)
            let isGivenAgain = try store.create("x/epoch-1", [2]) == .made
            #expect(isGivenAgain == (software == .rclone))
            #expect(try store.read("x/epoch-1", atMost: 9) == (isGivenAgain ? [2] : [1]))
            for number in 0..<1001 { _ = try store.create("many/\(number)", []) }
            let names = try store.list("many").map(\.name)
            #expect(names.count == 1001 && names == names.sorted())
            try store.remove(names)
            #expect(try store.list("many").isEmpty)
        }
    }

    @Test(arguments: S3Server.Software.allCases)
    func `an old incomplete multipart upload is aborted`(software: S3Server.Software) async throws {
        try await S3Server.with(software) { server in
            let store = Self.store(
                server.endpoint,
                accessKey: server.accessKey,
                secretKey: server.secretKey
            )
            let begin = "s3.create_multipart_upload(Bucket='backups', Key='c/d/e')"
            let count =
                "print(len(s3.list_multipart_uploads(Bucket='backups').get('Uploads', [])))"
            #expect(try await server.boto(begin + "\n" + count) == "1\n")
            // moto reports that every upload began in 2010.
            try store.abandonUploads("c", before: Timestamp(seconds: 0))
            #expect(try await server.boto(count) == "1\n")
            let later = noon.advanced(by: .seconds(100 * 365 * 86_400))
            try store.abandonUploads("c", before: later)
            #expect(try await server.boto(count) == "0\n")
        }
    }

    @Test(arguments: S3Server.Software.allCases)
    func `an interrupted multipart upload resumes`(software: S3Server.Software) async throws {
        try await S3Server.with(software) { server in
            // A part that the store already has is not sent again, so it keeps this content.
            _ = try await server.boto(
                """
                name = dict(Bucket='backups', Key='a/full-1')
                upload = s3.create_multipart_upload(**name)['UploadId']
                body = b'7' * (5 << 20)
                s3.upload_part(**name, UploadId=upload, PartNumber=1, Body=body)
                s3.upload_part(**name, UploadId=upload, PartNumber=2, Body=body[:-1])
                """
            )
            let store = Self.store(
                server.endpoint,
                accessKey: server.accessKey,
                secretKey: server.secretKey
            )
            let bytes = [UInt8](repeating: 1, count: 11_000_000)
            try store.store(try disk.file("/f", bytes), as: "a/full-1") { _ in }
            let stored = try store.read("a/full-1", atMost: 12_000_000)
            // rclone rejects a repeated part number, so the whole upload restarts.
            let first = software == .moto ? [UInt8](repeating: 55, count: 5 << 20) : []
            #expect(stored == first + bytes.dropFirst(first.count))
            let left = "print(s3.list_multipart_uploads(Bucket='backups').get('Uploads', []))"
            #expect(try await server.boto(left) == "[]\n")
        }
    }

    @Test(arguments: S3Server.Software.allCases)
    func `wrong keys give a denied error, and a missing object a not-found error`(
        software: S3Server.Software
    ) async throws {
        try await S3Server.with(software) { server in
            let wrong = Self.store(server.endpoint, accessKey: server.accessKey, secretKey: "no")
            let refused = #expect(throws: StoreError.self) { try wrong.list("a") }
            #expect(refused?.kind == .denied, "\(refused!)")
            let store = Self.store(
                server.endpoint,
                accessKey: server.accessKey,
                secretKey: server.secretKey
            )
            let missing = #expect(throws: StoreError.self) { try store.read("a", atMost: 9) }
            #expect(missing?.kind == .notFound, "\(missing!)")
        }
    }

    @Test
    func `an S3 server's private certificate is trusted only when it is configured`() async throws {
        try await S3Server.withCertificate { server, certificate in
            func look(trusting file: String?) throws -> [StoredObject] {
                try Self.store(
                    server.endpoint,
                    accessKey: server.accessKey,
                    secretKey: server.secretKey,
                    trusting: file
                ).list("a")
            }
            let found = try look(trusting: certificate)
            #expect(found.isEmpty)
            let withBundle = try Self.store(
                server.endpoint,
                accessKey: server.accessKey,
                secretKey: server.secretKey,
                caBundle: certificate
            ).list("a")
            #expect(withBundle.isEmpty)
            let error = #expect(throws: StoreError.self) { try look(trusting: nil) }
            #expect(error?.kind == .misconfigured, "\(error!)")
        }
    }

    // MARK: - Failing servers

    private static func withServer(
        _ answer: @escaping @Sendable (ScriptedServer.Request) -> ScriptedServer.Answer,
        _ body: (String) throws -> Void
    ) async throws {
        let server = try await ScriptedServer(answer)
        defer { Task { await server.close() } }
        try body(server.address)
    }

    private static func problem(_ code: String, _ status: Int) -> ScriptedServer.Answer {
        let text = "<Error><Code>\(code)</Code><Message>because</Message></Error>"
        return ScriptedServer.Answer(status: status, body: Array(text.utf8))
    }

    @Test func `temporary S3 errors are retried with increasing delays`() async throws {
        let pauses = Mutex<[Duration]>([])
        try await Self.withServer { request in
            request.number < 3 ? Self.problem("SlowDown", 503) : .init(body: [7])
        } _: { address in
            let store = Self.store(address) { pause in pauses.withLock { $0.append(pause) } }
            let got = try store.read("a", atMost: 9)
            #expect(got == [7])
        }
        let taken = pauses.withLock { $0 }
        #expect(taken.count == 3 && taken == taken.sorted() && taken[0] < taken[2])
    }

    @Test func `objects are deleted one by one if the server lacks batch deletion`() async throws {
        let removed = Mutex<[String]>([])
        try await Self.withServer { request in
            guard request.method == "DELETE" else { return Self.problem("NotImplemented", 501) }
            removed.withLock { $0.append(request.uri) }
            return .init(status: 204)
        } _: { address in
            try Self.store(address).remove(["a/1", "a/2"])
        }
        #expect(removed.withLock { $0 } == ["/backups/a/1", "/backups/a/2"])
    }

    /// Safety rule 29: single writer.
    @Test
    func `backup writer fencing is marked unenforced if the server lacks conditional writes`()
        async throws
    {
        let stored = Mutex<[String: [UInt8]]>([:])
        try await Self.withServer { request in
            if request.headers.first(name: "If-None-Match") != nil {
                return Self.problem("NotImplemented", 501)
            }
            return stored.withLock { stored in
                if request.method == "PUT" { stored[request.uri] = request.body }
                return stored[request.uri].map { .init(body: $0) } ?? .init(status: 404)
            }
        } _: { address in
            let store = Self.store(address)
            let series = BackupSeries(of: ClusterName(namespace: "n", name: "c"), in: store)
            func begin(at place: String) throws -> Fence {
                try .pass(nil, timelineName: "u1-1", place: place, BackupSeries.Contents(), series)
            }
            let first = try begin(at: "here")
            #expect(first.epoch == 1 && !first.isEnforced)
            let second = try begin(at: "there")
            #expect(second.epoch == 2 && !second.isEnforced)
            #expect(try !series.admits(first))
        }
    }

    @Test
    func `backup writer fencing is marked unenforced if the server ignores If-None-Match`()
        async throws
    {
        try await Self.withServer { _ in
            .init()
        } _: { address in
            let series = BackupSeries(of: orders, in: Self.store(address))
            let fence = try Fence.pass(nil, timelineName: "u1-1", place: "here", .init(), series)
            #expect(fence.epoch == 1 && !fence.isEnforced)
        }
    }

    @Test
    func `without conditional writes, creating an object fails if its existence check gets a 403`()
        async throws
    {
        try await Self.withServer { request in
            request.method == "PUT"
                ? Self.problem("NotImplemented", 501) : .init(status: 403)
        } _: { address in
            let error = #expect(throws: StoreError.self) {
                try Self.store(address).create("a", [1])
            }
            #expect(error?.kind == .denied)
        }
    }

    @Test func `virtual-hosted addressing puts the bucket in the host name`() async throws {
        let seen = Mutex<[String]>([])
        try await Self.withServer { request in
            let host = request.headers.first(name: "Host") ?? ""
            seen.withLock { $0.append("\(host.prefix { $0 != ":" })\(request.uri)") }
            return .init(body: [7])
        } _: { address in
            let store = Self.store(
                address.replacing("127.0.0.1", with: "localhost"),
                isVirtualHost: true
            )
            _ = try store.read("a/1", atMost: 9)
        }
        #expect(seen.withLock { $0 } == ["backups.localhost/a/1"])
    }

    @Test func `an S3 server that keeps failing is reported as unavailable`() async throws {
        try await Self.withServer { _ in
            Self.problem("InternalError", 500)
        } _: { address in
            let error = #expect(throws: StoreError.self) { try Self.store(address).list("a") }
            #expect(error?.kind == .unavailable)
            #expect("\(error!)".contains("InternalError: “because”"))
        }
        let error = #expect(throws: StoreError.self) {
            try Self.store("http://127.0.0.1:1").list("a")
        }
        #expect(error?.kind == .unavailable)
    }

    @Test
    func `a request whose connection always breaks is tried exactly six times`() async throws {
        try await Self.withServer { _ in
            .init(body: [7], breaksAfter: 0)
        } _: { address in
            var pauses = 0
            let store = Self.store(address) { _ in pauses += 1 }
            let list = #expect(throws: StoreError.self) { try store.list("a") }
            #expect(list?.kind == .unavailable && pauses == 5)
            let object = #expect(throws: StoreError.self) { try store.read("a", atMost: 9) }
            #expect(object?.kind == .unavailable && pauses == 10)
        }
    }

    @Test(arguments: [
        (403, "QuotaExceeded"), (400, "XMinioAdminBucketQuotaExceeded"), (507, "XMinioStorageFull"),
    ])
    func `a bucket at its quota is reported as full`(status: Int, code: String) async throws {
        try await Self.withServer { _ in
            Self.problem(code, status)
        } _: { address in
            let store = Self.store(address, tokens: ["a"])
            let error = #expect(throws: StoreError.self) { try store.create("a", [7]) }
            #expect(error?.kind == .full)
        }
    }

    @Test(arguments: ["Bucket size quota is reached", "storage cap exceeded"])
    func `a full bucket is not blamed on the credentials, and tells its time`(message: String)
        async throws
    {
        let text = "<Error><Code>AccessDenied</Code><Message>\(message)</Message></Error>"
        try await Self.withServer { _ in
            let date = ("Date", "Sun, 22 Nov 2026 12:00:00 GMT")
            return .init(status: 403, headers: [date], body: Array(text.utf8))
        } _: { address in
            let store = Self.store(address, tokens: ["a"])
            let error = #expect(throws: StoreError.self) { try store.create("a", []) }
            #expect(error?.kind == .full && error?.storeTime == noon)
            #expect(error?.description.contains("credentials") == false)
        }
    }

    @Test func `a closed port is named as the cause`() async throws {
        let server = try await ScriptedServer { _ in .init() }
        await server.close()
        let error = #expect(throws: StoreError.self) {
            try Self.store(server.address).create("a", [])
        }
        #expect(error?.description.contains("check the port") == true)
    }

    @Test(arguments: [(403, "AccessDenied"), (400, "ExpiredToken")])
    func `a rejected session token is renewed once and the request is retried`(
        status: Int,
        code: String
    ) async throws {
        try await Self.withServer { request in
            let name = "x-amz-security-token"
            // The token counts only if the signature covers it.
            let isSigned = request.headers.first(name: "Authorization")?.contains(name) ?? false
            let isNew = isSigned && request.headers.first(name: name) == "new"
            return isNew ? .init(body: [7]) : Self.problem(code, status)
        } _: { address in
            let reader = Self.store(address, tokens: ["old", "new"])
            let bytes = try reader.read("a", atMost: 9)
            #expect(bytes == [7])
            let writer = Self.store(address, tokens: ["old", "new"])
            #expect(try writer.create("a", [7]) == .made)
            let late = Self.store(address, tokens: ["old", "older", "new"])
            #expect(throws: StoreError.self) { try late.create("a", [7]) }
        }
    }

    @Test(arguments: [true, false])
    func `a download completes although its connection breaks twice`(knowsRanges: Bool) async throws
    {
        let bytes = (0..<300_000).map { UInt8(truncatingIfNeeded: $0 &* 31 >> 5) }
        try await Self.withServer { request in
            let range = request.headers.first(name: "Range")?.dropFirst("bytes=".count).dropLast()
            let start = knowsRanges ? range.flatMap { Int($0) } ?? 0 : 0
            var answer = ScriptedServer.Answer(body: Array(bytes[start...]))
            if start > 0 { answer.status = 206 }
            if request.number < 2 { answer.breaksAfter = 100_000 * (request.number + 1) }
            return answer
        } _: { address in
            let got = try Self.store(address).read("a", atMost: 1 << 20)
            #expect(got == bytes)
        }
    }

    @Test func `an upload fails if the stored object has the wrong size`() async throws {
        try await Self.withServer { request in
            var answer = ScriptedServer.Answer()
            if request.method == "HEAD" { answer.headers = [("Content-Length", "2")] }
            return answer
        } _: { address in
            let error = #expect(throws: StoreError.self) {
                try Self.store(address).store(try disk.file("/f", [1, 2, 3]), as: "a") { _ in }
            }
            #expect(error?.kind == .damaged)
        }
    }

    @Test func `NoSuchUpload on completion is a success if the object exists`() async throws {
        let size = 6 << 20
        try await Self.withServer { request in
            switch request.method {
            case "HEAD": return .init(headers: [("Content-Length", "\(size)")])
            case "POST" where request.uri.contains("uploadId="):
                return Self.problem("NoSuchUpload", 404)
            case "POST": return .init(body: Array("<R><UploadId>u</UploadId></R>".utf8))
            default: return .init(headers: [("ETag", "e")])
            }
        } _: { address in
            let file = try disk.file("/f", [UInt8](repeating: 1, count: size))
            try Self.store(address).store(file, as: "a") { _ in }
        }
    }

    @Test func `RequestTimeTooSkewed is reported as a clock problem`() async throws {
        try await Self.withServer { _ in
            Self.problem("RequestTimeTooSkewed", 403)
        } _: { address in
            let error = #expect(throws: StoreError.self) { try Self.store(address).list("a") }
            #expect("\(error!)".contains("clock"))
        }
    }

    @Test(arguments: [
        "", "<", "not xml", "<html><body>Log in first</body></html>",
        "<ListBucketResult><Contents><Key>a/b</Key></Contents></ListBucketResult>",
        """
        <ListBucketResult><IsTruncated>true</IsTruncated><NextContinuationToken>t\
        </NextContinuationToken></ListBucketResult>
        """,
        """
        <!DOCTYPE l [<!ENTITY a "aaaaaaaaaa"><!ENTITY b "&a;&a;&a;&a;&a;&a;&a;&a;&a;&a;">]>\
        <ListBucketResult><Contents><Key>&b;</Key></Contents></ListBucketResult>
        """,
    ])
    func `a malformed S3 listing is an error`(text: String) async throws {
        try await Self.withServer { _ in
            .init(body: Array(text.utf8))
        } _: { address in
            #expect(throws: StoreError.self) { try Self.store(address).list("a") }
        }
    }

    @Test func `a request to an unresponsive server times out`() async throws {
        try await Self.withServer { _ in
            .init(isSilent: true)
        } _: { address in
            var settings = HTTPConnection.Configuration()
            settings.stallTimeout = .seconds(1)
            let error = #expect(throws: HTTPError.self) {
                try HTTPConnection(settings).send(HTTPRequest(.get, address))
            }
            #expect(error?.kind == .timeout)
        }
    }
}
