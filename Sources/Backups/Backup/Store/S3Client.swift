import ClusterAPI
import FoundationEssentials
import HTTPClient

/// Builds, signs and retries the requests to one bucket. Object names are relative to the prefix.
final class S3Client {
    typealias Fields = [(name: String, value: String)]

    static let maxAttempts = 6

    /// `s3://bucket/prefix`
    let place: String
    private let configuration: S3Store.Configuration
    private let credentials: S3Credentials
    private let connection: HTTPConnection
    private let pause: (Duration) -> Void

    init(
        _ configuration: S3Store.Configuration,
        _ credentials: S3Credentials,
        pause: @escaping (Duration) -> Void
    ) {
        self.configuration = configuration
        self.credentials = credentials
        self.pause = pause
        let directory = configuration.prefix.isEmpty ? "" : "/\(configuration.prefix)"
        place = "s3://\(configuration.bucket)\(directory)"
        var settings = HTTPConnection.Configuration()
        settings.trustedCertificates = configuration.trustedCertificates ?? credentials.caBundle
        connection = HTTPConnection(settings)
    }

    // MARK: - Sending

    /// Like `response`, but throws unless the response is successful.
    func send(
        _ method: HTTPRequest.Method,
        _ name: String?,
        _ query: Fields,
        _ body: S3Body = S3Body([])
    ) throws(StoreError) -> HTTPResponse {
        let response = try self.response(method, name, query, body)
        if response.isSuccess { return response }
        throw failure(response, name)
    }

    /// Sends a request, retries transient failures, and returns the last response.
    ///
    /// - Parameter name: The object; nil for a request to the bucket.
    func response(
        _ method: HTTPRequest.Method,
        _ name: String?,
        _ query: Fields,
        _ body: S3Body = S3Body([]),
        _ headers: Fields = []
    ) throws(StoreError) -> HTTPResponse {
        var attempt = 0
        while true {
            attempt += 1
            let isLast = attempt >= S3Client.maxAttempts
            var retryAfter: Int?
            do throws(StoreError) {
                let response = try perform(try request(method, name, query, body, headers))
                // Completing an upload can fail after the status 200 has been sent.
                if response.isSuccess, method != .post { return response }
                let failure = S3Failure(response)
                if attempt == 1, failure.mayNeedNewCredentials, credentials.expire() { continue }
                guard failure.isTransient, !isLast else { return response }
                retryAfter = response.headers["retry-after"].flatMap { Int($0) }
            } catch {
                guard error.kind == .unavailable, !isLast else { throw error }
            }
            if let retryAfter {
                pause(.seconds(min(max(retryAfter, 1), 30)))
            } else {
                backOff(after: attempt)
            }
        }
    }

    /// Streams an object until `receive` returns false, and resumes if the connection breaks.
    func download(_ name: String, _ receive: ([UInt8]) -> Bool) throws(StoreError) {
        var position: Int64 = 0
        var attempt = 0
        while true {
            attempt += 1
            let start = position
            let problem: StoreError
            do throws(StoreError) {
                guard let response = try downloadOnce(name, from: &position, receive) else {
                    return
                }
                let failure = S3Failure(response)
                if attempt == 1, failure.mayNeedNewCredentials, credentials.expire() { continue }
                problem = failure.error(in: place, object: name)
            } catch {
                problem = error
            }
            if position > start { attempt = 1 }
            guard problem.kind == .unavailable, attempt < S3Client.maxAttempts else {
                throw problem
            }
            backOff(after: attempt)
        }
    }

    func backOff(after attempt: Int) {
        pause(.milliseconds(250 << attempt))
    }

    /// Returns the error response, or nil if the download is complete or `receive` stopped it.
    private func downloadOnce(
        _ name: String,
        from position: inout Int64,
        _ receive: ([UInt8]) -> Bool
    ) throws(StoreError) -> HTTPResponse? {
        let start = position
        let range: Fields = start > 0 ? [("Range", "bytes=\(start)-")] : []
        let request = try self.request(.get, name, [], S3Body([]), range)
        // The bytes to skip if the server ignores the range. Nil until the first piece arrives.
        var surplus: Int64?
        do throws(HTTPError) {
            let response = try connection.send(request) { piece, status in
                let left = surplus ?? (status == 206 ? 0 : start)
                let skipped = min(left, Int64(piece.count))
                surplus = left - skipped
                let rest = skipped > 0 ? Array(piece.dropFirst(Int(skipped))) : piece
                position += Int64(rest.count)
                return rest.isEmpty || receive(rest)
            }
            // 416 on a resumed download: every byte had arrived before the connection broke.
            if response.isSuccess || (response.status == 416 && start > 0) { return nil }
            return response
        } catch {
            if error.kind == .stopped { return nil }
            throw storeError(error)
        }
    }

    private func perform(_ request: HTTPRequest) throws(StoreError) -> HTTPResponse {
        do throws(HTTPError) {
            return try connection.send(request)
        } catch {
            throw storeError(error)
        }
    }

    // MARK: - Requests

    private func request(
        _ method: HTTPRequest.Method,
        _ name: String?,
        _ query: Fields,
        _ body: S3Body,
        _ extraHeaders: Fields
    ) throws(StoreError) -> HTTPRequest {
        let url = try self.url(of: name) + S3Client.queryString(query)
        var headers = extraHeaders
        if method == .put || method == .post {
            headers.append((name: "Content-Type", value: "application/octet-stream"))
            // Required for batch deletes, and for uploads to a bucket with Object Lock.
            headers.append((name: "Content-MD5", value: body.md5))
        }
        if S3Client.startsObject(method, query) { headers += encryptionHeaders }
        let keys = try credentials.current(region: configuration.region)
        return SignatureV4(keys: keys, region: configuration.region).signed(
            HTTPRequest(method, url, headers: headers, body: body.content),
            payloadHash: body.sha256,
            at: Timestamp(seconds: Int64(Date().timeIntervalSince1970))
        )
    }

    /// True for PutObject and CreateMultipartUpload. S3 rejects encryption headers on reads and
    /// on parts.
    private static func startsObject(_ method: HTTPRequest.Method, _ query: Fields) -> Bool {
        if method == .put { return query.isEmpty }
        return method == .post && query.contains { $0.name == "uploads" }
    }

    private var encryptionHeaders: Fields {
        guard let encryption = configuration.serverSideEncryption else { return [] }
        var headers: Fields = [("x-amz-server-side-encryption", encryption.rawValue)]
        if let id = configuration.kmsKeyID, !id.isEmpty {
            headers.append((name: "x-amz-server-side-encryption-aws-kms-key-id", value: id))
        }
        return headers
    }

    private func url(of name: String?) throws(StoreError) -> String {
        let bucket = configuration.bucket
        let key = self.key(name ?? "")
        // Validation rejects these too, but not in a spec that an earlier release stored.
        guard ClusterSpec.Backup.S3.isBucketName(bucket), !ClusterSpec.Backup.S3.hasDotSegment(key)
        else {
            throw StoreError(
                .misconfigured,
                "s3://\(bucket)/\(key) has an invalid bucket name, or . or .. as a path segment",
                remedy: "correct bucket and prefix in spec.backup.store.s3"
            )
        }
        let endpoint = configuration.endpoint ?? awsEndpoint(of: "s3", in: configuration.region)
        let base = withoutTrailingSlashes(endpoint)
        let path = name == nil ? "" : "/\(percentEncoded(key, keeping: "/"))"
        guard configuration.isVirtualHost else { return "\(base)/\(percentEncoded(bucket))\(path)" }
        let parts = URLParts(base)
        let root = "\(parts.scheme)://\(bucket).\(parts.authority)\(parts.path)"
        return path.isEmpty ? "\(root)/" : root + path
    }

    private static func queryString(_ query: Fields) -> String {
        guard !query.isEmpty else { return "" }
        let fields = query.sorted { $0.name < $1.name }.map { field in
            "\(percentEncoded(field.name))=\(percentEncoded(field.value))"
        }
        return "?" + fields.joined(separator: "&")
    }

    func key(_ name: String) -> String {
        configuration.prefix.isEmpty ? name : "\(configuration.prefix)/\(name)"
    }

    /// Nil for a key outside the prefix.
    func name(ofKey key: String) -> String? {
        if configuration.prefix.isEmpty { return key }
        let start = configuration.prefix + "/"
        return key.hasPrefix(start) ? String(key.dropFirst(start.count)) : nil
    }

    // MARK: - Responses

    func xml(of response: HTTPResponse) throws(StoreError) -> XMLTree {
        guard let tree = XMLTree(response.body) else {
            throw StoreError(.damaged, "\(place): the response is not valid XML")
        }
        return tree
    }

    func failure(_ response: HTTPResponse, _ name: String?) -> StoreError {
        S3Failure(response).error(in: place, object: name)
    }

    private func storeError(_ error: HTTPError) -> StoreError {
        switch error.kind {
        case .unreachable, .timeout: return StoreError(.unavailable, error.description)
        case .stopped, .canceled, .tooLarge, .other: return StoreError(.other, error.description)
        case .untrusted:
            var remedy = "set spec.backup.store.s3.caFile to the server's CA certificates"
            if configuration.isVirtualHost, configuration.bucket.contains(".") {
                remedy =
                    "set spec.backup.store.s3.addressing to Path, because wildcard certificates "
                    + "do not cover a bucket name with dots"
            }
            return StoreError(.misconfigured, error.description, remedy: remedy)
        }
    }
}
