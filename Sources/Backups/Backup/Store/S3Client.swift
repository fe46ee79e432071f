import ClusterAPI
import FoundationEssentials
import HTTPClient

/// Builds and signs the requests to one bucket. Object names are relative to the prefix.
final class S3Client {
    let connection: StoreConnection<S3Failure>
    let prefix: KeyPrefix
    private let configuration: S3Store.Configuration
    private let credentials: S3Credentials

    /// `s3://bucket/prefix`
    var place: String { connection.place }

    init(
        _ configuration: S3Store.Configuration,
        _ credentials: S3Credentials,
        pause: @escaping (Duration) -> Void
    ) {
        self.configuration = configuration
        self.credentials = credentials
        prefix = KeyPrefix(configuration.prefix)
        let field = configuration.slot.path
        connection = StoreConnection(
            place: prefix.appended(to: "s3://\(configuration.bucket)"),
            caFile: configuration.trustedCertificates ?? credentials.caBundle,
            untrustedRemedy: "set \(field).s3.caFile to the server's CA certificates",
            expireCredentials: credentials.expire,
            pause: pause
        )
        if configuration.isVirtualHost, configuration.bucket.contains(".") {
            connection.wrongNameRemedy =
                "set \(field).s3.addressing to Path, because wildcard certificates "
                + "do not cover a bucket name with dots"
        }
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
        try connection.response { () throws(StoreError) in
            try request(method, name, query, body, headers)
        }
    }

    // MARK: - Requests

    func request(
        _ method: HTTPRequest.Method,
        _ name: String?,
        _ query: Fields,
        _ body: S3Body,
        _ extraHeaders: Fields
    ) throws(StoreError) -> HTTPRequest {
        let url = try self.url(of: name) + queryString(query)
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
        let key = prefix.key(name ?? "")
        guard !bucket.hasSuffix("--x-s3") else {
            throw StoreError(
                .misconfigured,
                "\(bucket) is a directory bucket (S3 Express One Zone), which is not supported",
                remedy: "use a general purpose bucket"
            )
        }
        // Validation rejects these too, but not in a spec that an earlier release stored.
        guard ClusterSpec.Backup.S3.isBucketName(bucket), !ClusterSpec.Backup.S3.hasDotSegment(key)
        else {
            throw StoreError(
                .misconfigured,
                "s3://\(bucket)/\(key) has an invalid bucket name, or . or .. as a path segment",
                remedy: "correct bucket and prefix in \(configuration.slot.path).s3"
            )
        }
        let endpoint = configuration.endpoint ?? awsEndpoint(of: "s3", in: configuration.region)
        let base = withoutTrailingSlashes(endpoint)
        let path = name == nil ? "" : "/\(percentEncoded(key, keeping: "/"))"
        guard configuration.isVirtualHost else { return "\(base)/\(percentEncoded(bucket))\(path)" }
        let root = base.replacing("://", with: "://\(bucket).", maxReplacements: 1)
        return path.isEmpty ? "\(root)/" : root + path
    }

    // MARK: - Responses

    func xml(of response: HTTPResponse) throws(StoreError) -> XMLTree {
        guard let tree = XMLTree(response.body) else {
            throw StoreError(.damaged, "\(place): the response is not valid XML")
        }
        return tree
    }

    func failure(_ response: HTTPResponse, _ name: String?) -> StoreError {
        connection.failure(response, name)
    }
}
