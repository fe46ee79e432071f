import ClusterAPI
import Cryptography
import DiskIO
import FoundationEssentials
import HTTPClient

/// Gets and renews access tokens for Google Cloud Storage: with the spec's file if it names one, or
/// else with `GOOGLE_APPLICATION_CREDENTIALS`, or else from the metadata server.
final class GCSCredentials {
    private struct FileType: Decodable { let type: String }

    private struct ServiceAccount: Decodable {
        let clientEmail: String
        let privateKey: String
        let privateKeyId: String?
        let tokenUri: String
    }

    private struct ExternalAccount: Decodable {
        struct Format: Decodable { let subjectTokenFieldName: String? }
        struct Source: Decodable {
            let file: String?
            let format: Format?
        }
        let audience: String
        let subjectTokenType: String
        let tokenUrl: String
        let serviceAccountImpersonationUrl: String?
        let credentialSource: Source
    }

    private struct Claims: Encodable {
        let iss: String
        let iat: Int64
        let exp: Int64
        let aud = "https://oauth2.googleapis.com/token"
        let scope = GCSCredentials.storageScope
    }

    /// A JSON value that is ignored unless it is a string.
    private struct OptionalText: Decodable {
        let text: String?

        init(from decoder: any Decoder) { text = try? String(from: decoder) }
    }

    private static let storageScope = "https://www.googleapis.com/auth/devstorage.read_write"
    private static let platformScope = "https://www.googleapis.com/auth/cloud-platform"

    private let file: String?
    private let disk: any Disk
    private let variable: (String) -> String?
    private let now: () -> Timestamp
    private let cache: CredentialCache<String>

    init(
        file: String?,
        on disk: any Disk,
        variable: @escaping (String) -> String?,
        now: @escaping () -> Timestamp
    ) {
        self.file = file
        self.disk = disk
        self.variable = ignoringBlanks(variable)
        self.now = now
        cache = CredentialCache(on: disk, variable: variable, now: now)
    }

    func accessToken() throws(StoreError) -> String {
        try cache.current { () throws(StoreError) in
            let token = try find()
            return (token.value, token.expiry)
        }
    }

    func expire() -> Bool { cache.expire() }

    private func find() throws(StoreError) -> AccessToken {
        guard let path = file ?? variable("GOOGLE_APPLICATION_CREDENTIALS") else {
            let identity: [String?] = ["gce", variable("GCE_METADATA_HOST")]
            return try cache.saved.current(of: identity, expiry: { $0.expiry }) {
                () throws(StoreError) -> AccessToken in
                try fromMetadataServer()
            }
        }
        let field = "the store's gcs.credentials"
        let setting = file == nil ? "GOOGLE_APPLICATION_CREDENTIALS" : thisRuntime.field(field)
        let source = file == nil ? path : thisRuntime.secret(at: path, of: field)
        let text = try disk.credentials(at: path, remedy: "check \(setting)")
        return try cache.saved.current(of: [text], expiry: { $0.expiry }) {
            () throws(StoreError) -> AccessToken in
            try fromFile(text, source)
        }
    }

    private func fromFile(_ text: String, _ path: String) throws(StoreError) -> AccessToken {
        switch try decode(FileType.self, text, path).type {
        case "service_account":
            return try token(for: try decode(ServiceAccount.self, text, path), path)
        case "external_account":
            return try token(for: try decode(ExternalAccount.self, text, path), path)
        case let type:
            throw StoreError(
                .misconfigured,
                "\(path) has credentials of type \(type), which is not supported",
                remedy: "use a service_account key or an external_account configuration"
            )
        }
    }

    private func decode<Value: Decodable>(
        _ type: Value.Type,
        _ text: String,
        _ path: String
    ) throws(StoreError) -> Value {
        let decoder = JSONDecoder()
        decoder.keyDecodingStrategy = .convertFromSnakeCase
        do {
            return try decoder.decode(type, from: Data(text.utf8))
        } catch {
            // The decoder's own message may quote the private key.
            var problem = "is not a JSON file of Google credentials"
            if case DecodingError.keyNotFound(let key, _) = error {
                let name = key.stringValue.map { $0.isUppercase ? "_\($0.lowercased())" : "\($0)" }
                problem = "lacks the field \(name.joined())"
            }
            throw StoreError(
                .misconfigured,
                "\(path) \(problem)",
                remedy: "use the file as Google issued it"
            )
        }
    }

    // MARK: - Sources

    private func token(
        for account: ServiceAccount,
        _ path: String
    ) throws(StoreError) -> AccessToken {
        let time = now()
        var header = ["alg": "RS256", "typ": "JWT"]
        header["kid"] = account.privateKeyId
        let claims = Claims(iss: account.clientEmail, iat: time.seconds, exp: time.seconds + 3600)
        let message = "\(base64URL(encodedAsJSON(header))).\(base64URL(encodedAsJSON(claims)))"
        let key = account.privateKey
        guard let signature = rs256Signature(of: Array(message.utf8), privateKey: key) else {
            throw StoreError(
                .misconfigured,
                "private_key in \(path) is not an RSA private key",
                remedy: "use the file as Google issued it"
            )
        }
        let form: Fields = [
            ("assertion", "\(message).\(base64URL(signature))"),
            ("grant_type", "urn:ietf:params:oauth:grant-type:jwt-bearer"),
        ]
        return try AccessToken(
            from: HTTPRequest(posting: form, to: account.tokenUri),
            at: time,
            remedy: "check that the key in \(path) is enabled, and \(thisRuntime.clock)"
        )
    }

    private func token(
        for account: ExternalAccount,
        _ path: String
    ) throws(StoreError) -> AccessToken {
        let impersonation = account.serviceAccountImpersonationUrl
        let form: Fields = [
            ("audience", account.audience),
            ("grant_type", "urn:ietf:params:oauth:grant-type:token-exchange"),
            ("requested_token_type", "urn:ietf:params:oauth:token-type:access_token"),
            ("scope", impersonation == nil ? Self.storageScope : Self.platformScope),
            ("subject_token", try subjectToken(from: account.credentialSource, path)),
            ("subject_token_type", account.subjectTokenType),
        ]
        let federated = try AccessToken(
            from: HTTPRequest(posting: form, to: account.tokenUrl),
            at: now(),
            remedy: "check the workload identity provider that \(path) names"
        )
        guard let impersonation else { return federated }
        let headers: Fields = [
            ("Authorization", "Bearer \(federated.value)"), ("Content-Type", "application/json"),
        ]
        let body = HTTPBody(encodedAsJSON(["scope": [Self.storageScope]]))
        return try AccessToken(
            from: HTTPRequest(.post, impersonation, headers: headers, body: body),
            at: now(),
            remedy: "grant the identity roles/iam.workloadIdentityUser on the service account"
        )
    }

    private func subjectToken(
        from source: ExternalAccount.Source,
        _ path: String
    ) throws(StoreError) -> String {
        guard let file = source.file else {
            throw StoreError(
                .misconfigured,
                "credential_source in \(path) is not a file, and other sources are not supported",
                remedy: "create the configuration with --credential-source-file"
            )
        }
        let remedy = "check credential_source in \(path)"
        let text = try disk.credentials(at: file, remedy: remedy)
        guard let field = source.format?.subjectTokenFieldName else { return text }
        let fields = try? JSONDecoder().decode([String: OptionalText].self, from: Data(text.utf8))
        guard let token = fields?[field]?.text else {
            throw StoreError(
                .misconfigured,
                "\(file) lacks the JSON field \(field)",
                remedy: remedy
            )
        }
        return token
    }

    private func fromMetadataServer() throws(StoreError) -> AccessToken {
        let host = variable("GCE_METADATA_HOST") ?? "metadata.google.internal"
        let url = "http://\(host)/computeMetadata/v1/instance/service-accounts/default/token"
        return try AccessToken(
            from: HTTPRequest(.get, url, headers: [("Metadata-Flavor", "Google")]),
            at: now(),
            remedy: "set the store's \(thisRuntime.field("gcs.credentials")), or on GKE "
                + "enable Workload Identity",
            usesProxy: false
        )
    }

    private func base64URL(_ bytes: [UInt8]) -> String {
        Data(bytes).base64EncodedString(options: [.base64URLAlphabet, .omitPaddingCharacter])
    }
}
