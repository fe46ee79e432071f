import ClusterAPI
import Encoding
import FoundationEssentials
import HTTPClient

/// Fetches temporary credentials from STS, a container's agent or the instance metadata service.
struct CredentialServices {
    let variable: (String) -> String?

    func assumeRole(
        _ role: String,
        webIdentityToken token: String,
        region: String
    ) throws(StoreError) -> S3Credentials.ResolvedCredentials {
        let endpoint = stsEndpoint(bucketRegion: region, variable: variable)
        let fields: Fields = [
            ("Action", "AssumeRoleWithWebIdentity"), ("RoleArn", role),
            ("RoleSessionName", variable("AWS_ROLE_SESSION_NAME") ?? "etcd-operator"),
            ("Version", "2011-06-15"), ("WebIdentityToken", token),
        ]
        let request = HTTPRequest(posting: fields, to: "\(withoutTrailingSlashes(endpoint))/")
        let response = try send(request, over: connection(timeout: .seconds(30), usesProxy: true))
        let result = XMLTree(response.body)?.child("AssumeRoleWithWebIdentityResult")?
            .child("Credentials")
        guard let result, let accessKey = result["AccessKeyId"],
            let secretKey = result["SecretAccessKey"]
        else { throw failure(response, "cannot assume role \(role) with the web identity token") }
        return S3Credentials.ResolvedCredentials(
            accessKey: accessKey,
            secretKey: secretKey,
            token: result["SessionToken"],
            expiry: result["Expiration"].flatMap { Timestamp($0) }
        )
    }

    func containerCredentials(
        at endpoint: ContainerEndpoint,
        token: String?
    ) throws(StoreError) -> S3Credentials.ResolvedCredentials {
        var request = HTTPRequest(.get, endpoint.url)
        if let token { request.headers = [("Authorization", token)] }
        // A proxy would see the token and the keys.
        let response = try send(request, over: connection(timeout: .seconds(10), usesProxy: false))
        return try credentials(in: response, from: request.address)
    }

    /// Returns nil if the service is disabled or absent, or if the instance has no role.
    func instanceCredentials() throws(StoreError) -> S3Credentials.ResolvedCredentials? {
        if isTrue("AWS_EC2_METADATA_DISABLED") { return nil }
        let endpoint = variable("AWS_EC2_METADATA_SERVICE_ENDPOINT") ?? "http://169.254.169.254"
        let base = withoutTrailingSlashes(endpoint)
        // Outside EC2, and beyond the token's hop limit, requests are dropped without a response.
        let connection = self.connection(timeout: .seconds(2), usesProxy: false)
        let tokenRequest = HTTPRequest(
            .put,
            "\(base)/latest/api/token",
            headers: [("X-aws-ec2-metadata-token-ttl-seconds", "21600")]
        )
        var request = HTTPRequest(.get, "\(base)/latest/meta-data/iam/security-credentials/")
        let roles: HTTPResponse
        if let session = try? connection.send(tokenRequest), session.isSuccess {
            let token = trimmed(String(decoding: session.body, as: UTF8.self))
            request.headers = [("X-aws-ec2-metadata-token", token)]
            roles = try send(request, over: connection)
        } else {
            // IMDSv1 needs no token.
            if isTrue("AWS_EC2_METADATA_V1_DISABLED") { return nil }
            guard let response = try? connection.send(request) else { return nil }
            roles = response
        }
        guard roles.isSuccess else {
            guard S3Failure(roles).isTransient else { return nil }
            throw failure(roles, "cannot get S3 credentials from \(request.address)")
        }
        let text = String(decoding: roles.body, as: UTF8.self)
        guard let role = text.split(whereSeparator: \.isNewline).first else { return nil }
        request.url += role
        return try credentials(in: try send(request, over: connection), from: request.address)
    }

    private struct Document: Decodable {
        let AccessKeyId: String
        let SecretAccessKey: String
        let Token: String?
        let Expiration: String?
    }

    private func credentials(
        in response: HTTPResponse,
        from url: String
    ) throws(StoreError) -> S3Credentials.ResolvedCredentials {
        guard response.isSuccess,
            let document = try? JSONDecoder().decode(Document.self, from: Data(response.body))
        else { throw failure(response, "cannot get S3 credentials from \(url)") }
        return S3Credentials.ResolvedCredentials(
            accessKey: document.AccessKeyId,
            secretKey: document.SecretAccessKey,
            token: document.Token,
            expiry: document.Expiration.flatMap { Timestamp($0) }
        )
    }

    private func isTrue(_ name: String) -> Bool {
        variable(name)?.lowercased() == "true"
    }

    private func connection(timeout: Duration, usesProxy: Bool) -> HTTPConnection {
        var settings = HTTPConnection.Configuration()
        settings.trustedCertificates = variable("AWS_CA_BUNDLE")
        settings.requestTimeout = timeout
        settings.usesProxy = usesProxy
        return HTTPConnection(settings)
    }

    private func send(
        _ request: HTTPRequest,
        over connection: HTTPConnection
    ) throws(StoreError) -> HTTPResponse {
        do throws(HTTPError) {
            return try connection.send(request)
        } catch {
            let isTransient = error.kind == .unreachable || error.kind == .timeout
            throw StoreError(
                isTransient ? .unavailable : .misconfigured,
                "cannot get S3 credentials: \(error)"
            )
        }
    }

    private func failure(_ response: HTTPResponse, _ what: String) -> StoreError {
        let failure = S3Failure(response)
        return StoreError(
            failure.isTransient ? .unavailable : .denied,
            "\(what): \(failure.summary)"
        )
    }
}
