package import ClusterAPI
import FoundationEssentials
import HTTPClient
package import Storage

/// Finds out who to be for S3, in the order in which AWS's own programs look: a file that the spec
/// names, the environment, a web identity, the container's, the machine's.
///
/// What ends is renewed five minutes before, and when a store says that it has ended.
package final class S3Credentials {
    package struct Known: Hashable, Sendable {
        package var accessKey: String
        package var secretKey: String
        package var token: String?
        /// Nil: they do not end by themselves.
        var ends: Timestamp?
    }

    private let file: String?
    private let disk: any Disk
    private let variable: (String) -> String?
    private let now: () -> Timestamp
    private let connection: HTTPConnection
    private var known: Known?

    private static let margin = Duration.seconds(300)

    /// - Parameters:
    ///   - file: In the form of `~/.aws/credentials`; of its profiles `default` counts.
    ///   - variable: The environment.
    package init(
        file: String?,
        on disk: any Disk = FileDisk(),
        variable: @escaping (String) -> String?,
        now: @escaping () -> Timestamp
    ) {
        self.file = file
        self.disk = disk
        self.variable = variable
        self.now = now
        var settings = HTTPConnection.Configuration()
        // Where there is no such service nobody answers at all.
        settings.connectTimeout = .seconds(2)
        connection = HTTPConnection(settings)
    }

    package func current(region: String) throws(StoreError) -> Known {
        if let known, known.ends.map({ now().advanced(by: S3Credentials.margin) < $0 }) ?? true {
            return known
        }
        let found = try find(region: region)
        known = found
        return found
    }

    /// A store has refused them. True when they may be others the next time.
    func expire() -> Bool {
        guard known?.token != nil || file != nil else { return false }
        defer { known = nil }
        return known != nil
    }

    private func find(region: String) throws(StoreError) -> Known {
        if let file { return try read(file) }
        if let accessKey = variable("AWS_ACCESS_KEY_ID"),
            let secretKey = variable("AWS_SECRET_ACCESS_KEY")
        {
            let token = variable("AWS_SESSION_TOKEN")
            return Known(accessKey: accessKey, secretKey: secretKey, token: token)
        }
        if let role = variable("AWS_ROLE_ARN"), let file = variable("AWS_WEB_IDENTITY_TOKEN_FILE") {
            return try assume(role, with: file, region: region)
        }
        if let found = try ofContainer() { return found }
        if let found = try ofMachine() { return found }
        throw StoreError(
            .misconfigured,
            "no S3 credentials found",
            remedy: "set spec.backup.store.s3.credentialsFile, or the environment variables "
                + "AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY"
        )
    }

    // MARK: - A file

    private func read(_ path: String) throws(StoreError) -> Known {
        let text: String
        do throws(DiskError) {
            text = String(decoding: try disk.read(path, maxSize: 64 << 10), as: UTF8.self)
        } catch {
            throw StoreError(
                .misconfigured,
                error.description,
                remedy: "check spec.backup.store.s3.credentialsFile"
            )
        }
        var values: [String: String] = [:]
        var profile = "default"
        for line in text.split(whereSeparator: \.isNewline) {
            let line = line.trimmingPrefix { $0.isWhitespace }
            if line.hasPrefix("[") { profile = String(line.dropFirst().prefix { $0 != "]" }) }
            guard profile == "default", !line.hasPrefix("#"),
                let sign = line.firstIndex(of: "=")
            else { continue }
            values[line[..<sign].filter { !$0.isWhitespace }] =
                line[line.index(after: sign)...].filter { !$0.isWhitespace }
        }
        guard let accessKey = values["aws_access_key_id"],
            let secretKey = values["aws_secret_access_key"]
        else {
            throw StoreError(
                .misconfigured,
                "\(path) lacks aws_access_key_id or aws_secret_access_key in profile default",
                remedy: "use the format of ~/.aws/credentials"
            )
        }
        let token = values["aws_session_token"]
        return Known(accessKey: accessKey, secretKey: secretKey, token: token)
    }

    // MARK: - A web identity

    private func assume(
        _ role: String,
        with file: String,
        region: String
    ) throws(StoreError) -> Known {
        let token: String
        do throws(DiskError) {
            token = String(decoding: try disk.read(file, maxSize: 64 << 10), as: UTF8.self)
        } catch {
            throw StoreError(.misconfigured, error.description)
        }
        let base = variable("AWS_ENDPOINT_URL_STS") ?? "https://sts.\(region).amazonaws.com"
        let fields = [
            ("Action", "AssumeRoleWithWebIdentity"), ("RoleArn", role),
            ("RoleSessionName", variable("AWS_ROLE_SESSION_NAME") ?? "etcd-operator"),
            ("Version", "2011-06-15"), ("WebIdentityToken", token),
        ]
        let form = fields.map { "\($0)=\(percentEncoded($1))" }.joined(separator: "&")
        let answer = try ask(
            HTTPRequest(
                .post,
                "\(base)/",
                headers: [("Content-Type", "application/x-www-form-urlencoded")],
                body: HTTPBody(Array(form.utf8))
            )
        )
        let result = XMLTree(answer.body)?.child("AssumeRoleWithWebIdentityResult")?
            .child("Credentials")
        guard let result, let accessKey = result["AccessKeyId"],
            let secretKey = result["SecretAccessKey"]
        else {
            throw StoreError(
                .denied,
                "cannot assume role \(role) with the web identity token in \(file): "
                    + "HTTP status \(answer.status)"
            )
        }
        return Known(
            accessKey: accessKey,
            secretKey: secretKey,
            token: result["SessionToken"],
            ends: result["Expiration"].flatMap { Timestamp($0) }
        )
    }

    // MARK: - Metadata services

    private struct Document: Decodable {
        let AccessKeyId: String
        let SecretAccessKey: String
        let Token: String?
        let Expiration: String?
    }

    /// Nil where there is no container that has any.
    private func ofContainer() throws(StoreError) -> Known? {
        let full = variable("AWS_CONTAINER_CREDENTIALS_FULL_URI")
        let relative = variable("AWS_CONTAINER_CREDENTIALS_RELATIVE_URI")
        guard let url = full ?? relative.map({ "http://169.254.170.2\($0)" }) else { return nil }
        var secret = variable("AWS_CONTAINER_AUTHORIZATION_TOKEN")
        if let file = variable("AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE") {
            do throws(DiskError) {
                secret = String(decoding: try disk.read(file, maxSize: 64 << 10), as: UTF8.self)
            } catch {
                throw StoreError(.misconfigured, error.description)
            }
        }
        let headers = secret.map { [("Authorization", $0)] } ?? []
        return try known(in: try ask(HTTPRequest(.get, url, headers: headers)), from: url)
    }

    /// Nil where this is no machine of AWS's, or one without a role.
    private func ofMachine() throws(StoreError) -> Known? {
        if variable("AWS_EC2_METADATA_DISABLED") == "true" { return nil }
        let base = variable("AWS_EC2_METADATA_SERVICE_ENDPOINT") ?? "http://169.254.169.254"
        let lifetime = [("X-aws-ec2-metadata-token-ttl-seconds", "21600")]
        let first = HTTPRequest(.put, "\(base)/latest/api/token", headers: lifetime)
        // Elsewhere nobody listens there.
        guard let session = try? connection.send(first), session.isSuccess else { return nil }
        let token = String(decoding: session.body, as: UTF8.self)
        let headers = [("X-aws-ec2-metadata-token", token)]
        let place = "\(base)/latest/meta-data/iam/security-credentials/"
        let roles = try ask(HTTPRequest(.get, place, headers: headers))
        let text = String(decoding: roles.body, as: UTF8.self)
        guard roles.isSuccess, let role = text.split(whereSeparator: \.isNewline).first else {
            return nil
        }
        let answer = try ask(HTTPRequest(.get, place + role, headers: headers))
        return try known(in: answer, from: place + role)
    }

    private func known(in answer: HTTPResponse, from url: String) throws(StoreError) -> Known {
        guard answer.isSuccess,
            let found = try? JSONDecoder().decode(Document.self, from: Data(answer.body))
        else {
            throw StoreError(
                .denied,
                "cannot get S3 credentials from \(url): HTTP status \(answer.status)"
            )
        }
        return Known(
            accessKey: found.AccessKeyId,
            secretKey: found.SecretAccessKey,
            token: found.Token,
            ends: found.Expiration.flatMap { Timestamp($0) }
        )
    }

    private func ask(_ request: HTTPRequest) throws(StoreError) -> HTTPResponse {
        do throws(HTTPError) {
            return try connection.send(request)
        } catch {
            throw StoreError(.unavailable, "cannot get S3 credentials: \(error)")
        }
    }
}
