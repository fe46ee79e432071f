package import ClusterAPI
package import DiskIO

/// Finds and renews the credentials for S3.
///
/// The spec's file or profile is used if it names one. Otherwise the order is that of the AWS SDKs:
/// keys in the environment, a web identity, the shared files, the container, the instance. A source
/// that is configured but unusable is an error, because the next one would be another identity.
package final class S3Credentials {
    package struct ResolvedCredentials: Hashable, Sendable, Codable {
        package let accessKey: String
        package let secretKey: String
        package let token: String?
        /// Nil if the source reports none.
        let expiry: Timestamp?

        package init(
            accessKey: String,
            secretKey: String,
            token: String? = nil,
            expiry: Timestamp? = nil
        ) {
            self.accessKey = accessKey
            self.secretKey = secretKey
            self.token = token == "" ? nil : token
            self.expiry = expiry
        }
    }

    private let file: String?
    private let profileName: String?
    private let slot: ClusterSpec.StoreSlot
    private let disk: any Disk
    private let variable: (String) -> String?
    private let services: CredentialServices
    private let cache: CredentialCache<ResolvedCredentials>

    /// - Parameters:
    ///   - file: In the format of `~/.aws/credentials`.
    ///   - profile: A profile of `file`, or else of the shared files.
    ///   - slot: The field that declares the store, for messages.
    ///   - variable: Looks up an environment variable. Empty ones count as unset.
    package init(
        file: String?,
        profile: String? = nil,
        slot: ClusterSpec.StoreSlot = .primary,
        on disk: any Disk = FileDisk(),
        variable: @escaping (String) -> String?,
        now: @escaping () -> Timestamp
    ) {
        let nonEmpty = ignoringBlanks(variable)
        self.file = file
        self.slot = slot
        profileName = profile == "" ? nil : profile
        self.disk = disk
        self.variable = nonEmpty
        cache = CredentialCache(on: disk, variable: variable, now: now)
        services = CredentialServices(variable: nonEmpty)
    }

    /// The file of trusted certificates that the environment names.
    var caBundle: String? { variable("AWS_CA_BUNDLE") }

    package func current(region: String) throws(StoreError) -> ResolvedCredentials {
        try cache.current { () throws(StoreError) in
            let found = try find(region: region)
            return (found, found.expiry)
        }
    }

    /// Makes the next call of `current` look the credentials up again, after a store rejected them.
    /// Returns false if that cannot yield different credentials.
    func expire() -> Bool {
        guard let cached = cache.value else { return false }
        let isFromEnvironment = cached.accessKey == variable("AWS_ACCESS_KEY_ID")
        guard cached.token != nil || file != nil || !isFromEnvironment else { return false }
        return cache.expire()
    }

    private func find(region: String) throws(StoreError) -> ResolvedCredentials {
        if let file { return try fromCredentialsFile(file) }
        if profileName == nil, let found = try fromEnvironment(region: region) { return found }
        if let found = try fromSharedFiles(region: region) { return found }
        if let found = try fromContainer() { return found }
        if let found = try fromInstance() { return found }
        if cache.value?.expiry != nil {
            throw StoreError(
                .unavailable,
                "cannot renew the S3 credentials: the instance metadata service returned none"
            )
        }
        throw StoreError(
            .misconfigured,
            "no S3 credentials found",
            remedy: "set \(thisRuntime.field(field)), or \(thisRuntime.ambientS3Credentials)"
        )
    }

    // MARK: - Sources

    /// See `RuntimeKind.field`.
    private var field: String { "\(slot.path).s3.credentials" }

    private func fromCredentialsFile(_ path: String) throws(StoreError) -> ResolvedCredentials {
        var profile = AWSProfile(name: profileName ?? "default")
        profile.merge(
            try disk.credentials(at: path, remedy: "check \(thisRuntime.field(field))")
        )
        let source = thisRuntime.secret(at: path, of: field)
        guard let keys = try profile.keys(in: source) else { throw unusable(profile, in: source) }
        return keys
    }

    private func fromEnvironment(region: String) throws(StoreError) -> ResolvedCredentials? {
        if let accessKey = variable("AWS_ACCESS_KEY_ID") {
            guard let secretKey = variable("AWS_SECRET_ACCESS_KEY") else {
                throw StoreError(
                    .misconfigured,
                    "AWS_ACCESS_KEY_ID is set without AWS_SECRET_ACCESS_KEY",
                    remedy: "set both or neither"
                )
            }
            let token = variable("AWS_SESSION_TOKEN")
            return ResolvedCredentials(accessKey: accessKey, secretKey: secretKey, token: token)
        }
        guard let role = variable("AWS_ROLE_ARN"),
            let path = variable("AWS_WEB_IDENTITY_TOKEN_FILE")
        else { return nil }
        let token = try disk.credentials(at: path, remedy: "check AWS_WEB_IDENTITY_TOKEN_FILE")
        return try assume(role, token: token, from: path, region: region)
    }

    /// Returns nil only if no profile was chosen and the default one configures no credentials.
    private func fromSharedFiles(region: String) throws(StoreError) -> ResolvedCredentials? {
        var profile = AWSProfile(name: profileName ?? variable("AWS_PROFILE") ?? "default")
        let paths = [
            variable("AWS_CONFIG_FILE") ?? "~/.aws/config",
            variable("AWS_SHARED_CREDENTIALS_FILE") ?? "~/.aws/credentials",
        ].map { expandingHome($0) }
        for path in paths where !path.hasPrefix("~") {
            // As in the SDKs, a file in an inaccessible directory counts as absent: after `sudo`,
            // HOME may be another user's.
            guard let status = try? disk.status(path), status.size > 0 else { continue }
            profile.merge(
                try disk.credentials(at: path, remedy: "make it readable for the operator's user")
            )
        }
        let source = paths.joined(separator: " or ")
        if let role = profile.settings["role_arn"] {
            // Keys beside a role are only for assuming that role.
            if let path = profile.settings["web_identity_token_file"] {
                let token = try disk.credentials(at: path, remedy: "check web_identity_token_file")
                return try assume(role, token: token, from: path, region: region)
            }
        } else if let keys = try profile.keys(in: source) {
            return keys
        }
        let isChosen = profileName != nil || profile.name != "default"
        guard isChosen || profile.hasAnyKey || profile.unsupportedSetting != nil else { return nil }
        throw unusable(profile, in: source)
    }

    private func fromContainer() throws(StoreError) -> ResolvedCredentials? {
        guard let endpoint = try ContainerEndpoint.find(variable: variable) else { return nil }
        var token = variable("AWS_CONTAINER_AUTHORIZATION_TOKEN")
        if let path = variable("AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE") {
            token = try disk.credentials(
                at: path,
                remedy: "check AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE"
            )
        }
        let source = variable("AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE") ?? token
        return try saved(for: ["container", endpoint.url, source]) { () throws(StoreError) in
            try services.containerCredentials(at: endpoint, token: token)
        }
    }

    private func fromInstance() throws(StoreError) -> ResolvedCredentials? {
        let identity: [String?] = [
            "instance", variable("AWS_EC2_METADATA_SERVICE_ENDPOINT"),
            variable("AWS_EC2_METADATA_DISABLED"),
        ]
        return try saved(for: identity, fetch: services.instanceCredentials)
    }

    private func assume(_ role: String, token: String, from path: String, region: String)
        throws(StoreError) -> ResolvedCredentials?
    {
        let identity: [String?] = [
            role, path, region, variable("AWS_ENDPOINT_URL_STS"), variable("AWS_ROLE_SESSION_NAME"),
        ]
        return try saved(for: identity) { () throws(StoreError) in
            try services.assumeRole(role, webIdentityToken: token, region: region)
        }
    }

    private func saved(
        for identity: [String?],
        fetch: () throws(StoreError) -> ResolvedCredentials?
    ) throws(StoreError) -> ResolvedCredentials? {
        try cache.saved.current(of: identity, expiry: { $0?.expiry }, fetch: fetch)
    }

    // MARK: - Files

    private func expandingHome(_ path: String) -> String {
        guard path.hasPrefix("~/"), let home = variable("HOME") else { return path }
        return "\(withoutTrailingSlashes(home))\(path.dropFirst())"
    }

    private func unusable(_ profile: AWSProfile, in files: String) -> StoreError {
        if let setting = profile.unsupportedSetting {
            return StoreError(
                .misconfigured,
                "profile \(profile.name) in \(files) uses \(setting), which is not supported",
                remedy: "set \(slot.path).s3.profile or \(thisRuntime.field("credentials")) "
                    + "to use access keys"
            )
        }
        return StoreError(
            .misconfigured,
            "\(files) lacks aws_access_key_id or aws_secret_access_key in profile \(profile.name)",
            remedy: "add both under [\(profile.name)], or choose another profile"
        )
    }
}
