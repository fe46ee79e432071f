import ClusterAPI
import DiskIO
import Encoding
import HTTPClient

/// Finds and renews the credentials for Azure Blob Storage: those in the spec's file if it names
/// one, or else those in the environment, or else a workload identity.
final class AzureCredentials {
    enum Secret {
        case key(AzureSharedKey)
        /// A percent-encoded query string.
        case sas(String)
        case token(String)
    }

    struct ResolvedCredentials {
        let secret: Secret
        /// The account's URL, if a connection string names it.
        var endpoint: String?
    }

    private static let names =
        "AZURE_STORAGE_KEY, AZURE_STORAGE_SAS_TOKEN or AZURE_STORAGE_CONNECTION_STRING"

    private let account: String
    private let file: String?
    private let disk: any Disk
    private let variable: (String) -> String?
    private let now: () -> Timestamp
    private let cache: CredentialCache<ResolvedCredentials>

    init(
        account: String,
        file: String?,
        on disk: any Disk,
        variable: @escaping (String) -> String?,
        now: @escaping () -> Timestamp
    ) {
        self.account = account
        self.file = file
        self.disk = disk
        self.variable = ignoringBlanks(variable)
        self.now = now
        cache = CredentialCache(on: disk, variable: variable, now: now)
    }

    func current() throws(StoreError) -> ResolvedCredentials {
        try cache.current { () throws(StoreError) in
            if let file { return (try fromFile(file), nil) }
            if let found = try fromVariables(variable, in: "the environment") {
                return (found, nil)
            }
            let token = try workloadIdentityToken()
            return (ResolvedCredentials(secret: .token(token.value)), token.expiry)
        }
    }

    func expire() -> Bool { cache.expire() }

    private func fromFile(_ path: String) throws(StoreError) -> ResolvedCredentials {
        let field = "the store's azure.credentials"
        let text = try disk.credentials(at: path, remedy: "check \(thisRuntime.field(field))")
        let source = thisRuntime.secret(at: path, of: field)
        let values = environmentVariables(in: text)
        if let found = try fromVariables(ignoringBlanks { values[$0] }, in: source) { return found }
        throw StoreError(
            .misconfigured,
            "\(source) has no Azure credentials",
            remedy: "add a line NAME=VALUE for \(AzureCredentials.names)"
        )
    }

    private func fromVariables(
        _ value: (String) -> String?,
        in source: String
    ) throws(StoreError) -> ResolvedCredentials? {
        if let text = value("AZURE_STORAGE_KEY") {
            return ResolvedCredentials(secret: try key(text, "AZURE_STORAGE_KEY in \(source)"))
        }
        if let text = value("AZURE_STORAGE_SAS_TOKEN") {
            return ResolvedCredentials(
                secret: try sas(text, "AZURE_STORAGE_SAS_TOKEN in \(source)")
            )
        }
        guard let text = value("AZURE_STORAGE_CONNECTION_STRING") else { return nil }
        return try fromConnectionString(text, "AZURE_STORAGE_CONNECTION_STRING in \(source)")
    }

    private func fromConnectionString(_ text: String, _ source: String) throws(StoreError)
        -> ResolvedCredentials
    {
        var settings: [String: String] = [:]
        for setting in text.split(separator: ";") {
            let parts = setting.split(separator: "=", maxSplits: 1).map { trimmed($0) }
            if parts.count == 2 { settings[parts[0].lowercased()] = parts[1] }
        }
        guard settings["accountname", default: account] == account else {
            throw StoreError(
                .misconfigured,
                "\(source) is not for the account \(account)",
                remedy: "correct the connection string or the store's azure.account"
            )
        }
        let endpoint =
            settings["blobendpoint"]
            ?? settings["endpointsuffix"].map { "https://\(account).blob.\($0)" }
        if let text = settings["accountkey"] {
            return ResolvedCredentials(
                secret: try key(text, "AccountKey of \(source)"),
                endpoint: endpoint
            )
        }
        if let text = settings["sharedaccesssignature"] {
            let secret = try sas(text, "SharedAccessSignature of \(source)")
            return ResolvedCredentials(secret: secret, endpoint: endpoint)
        }
        throw StoreError(
            .misconfigured,
            "\(source) has neither AccountKey nor SharedAccessSignature",
            remedy: "copy the whole connection string"
        )
    }

    private func key(_ text: String, _ source: String) throws(StoreError) -> Secret {
        if let key = AzureSharedKey(account: account, key: text) { return .key(key) }
        throw StoreError(
            .misconfigured,
            "\(source) is not Base64",
            remedy: "copy a key from `az storage account keys list`"
        )
    }

    private func sas(_ text: String, _ source: String) throws(StoreError) -> Secret {
        // Azure's portal shows the token alone, after a question mark, and as part of a URL.
        let query = text.split(separator: "?").last ?? ""
        guard query.split(separator: "&").contains(where: { $0.hasPrefix("sig=") }) else {
            throw StoreError(
                .misconfigured,
                "\(source) has no sig parameter",
                remedy: "copy the whole SAS token, and quote it in a shell"
            )
        }
        return .sas(percentEncoded(String(query), keeping: "&=%"))
    }

    private func workloadIdentityToken() throws(StoreError) -> AccessToken {
        guard let path = variable("AZURE_FEDERATED_TOKEN_FILE") else {
            throw StoreError(
                .misconfigured,
                "no Azure credentials found",
                remedy: "set the store's \(thisRuntime.field("azure.credentials")), set "
                    + "\(AzureCredentials.names), or use a workload identity"
            )
        }
        guard let client = variable("AZURE_CLIENT_ID"), let tenant = variable("AZURE_TENANT_ID")
        else {
            throw StoreError(
                .misconfigured,
                "AZURE_FEDERATED_TOKEN_FILE is set without AZURE_CLIENT_ID or AZURE_TENANT_ID",
                remedy: "annotate the ServiceAccount with azure.workload.identity/client-id"
            )
        }
        let assertion = try disk.credentials(at: path, remedy: "check AZURE_FEDERATED_TOKEN_FILE")
        let form: Fields = [
            ("client_assertion", assertion),
            ("client_assertion_type", "urn:ietf:params:oauth:client-assertion-type:jwt-bearer"),
            ("client_id", client), ("grant_type", "client_credentials"),
            ("scope", "https://storage.azure.com/.default"),
        ]
        var authority = variable("AZURE_AUTHORITY_HOST") ?? "login.microsoftonline.com"
        if !authority.contains("://") { authority = "https://\(authority)" }
        let url = "\(withoutTrailingSlashes(authority))/\(percentEncoded(tenant))/oauth2/v2.0/token"
        return try cache.saved.current(of: [url, client, path], expiry: { $0.expiry }) {
            () throws(StoreError) -> AccessToken in
            try AccessToken(
                from: HTTPRequest(posting: form, to: url),
                at: now(),
                remedy: "check the federated credential of the identity \(client)"
            )
        }
    }
}
