import Encoding

/// The settings of one profile, merged from files such as `~/.aws/config` and `~/.aws/credentials`.
struct AWSProfile {
    let name: String
    /// Keyed by the lower-case name. Empty values are left out.
    private(set) var settings: [String: String] = [:]

    private static let keySettings = [
        "aws_access_key_id", "aws_secret_access_key", "aws_session_token", "aws_security_token",
    ]

    /// Settings that select a source of credentials which is not implemented.
    private static let unsupportedSettings = [
        "role_arn", "sso_session", "sso_start_url", "sso_account_id", "credential_process",
        "login_session",
    ]

    /// Adds the settings under `[name]` or `[profile name]`, which replace earlier ones. Lines
    /// before the first section belong to `default`.
    mutating func merge(_ text: String) {
        var section = "default"
        for rawLine in text.split(whereSeparator: \.isNewline) {
            let line = trimmed(rawLine)
            if line.hasPrefix("#") || line.hasPrefix(";") { continue }
            if line.hasPrefix("[") {
                section = trimmed(line.dropFirst().prefix { $0 != "]" })
                if section.hasPrefix("profile ") {
                    section = trimmed(section.dropFirst("profile ".count))
                }
            } else if section == name, let sign = line.firstIndex(of: "=") {
                let value = trimmed(line[sign...].dropFirst())
                if !value.isEmpty { settings[trimmed(line[..<sign]).lowercased()] = value }
            }
        }
    }

    /// - Parameter source: The files, for the message about a quoted value. As in the AWS CLI, its
    ///   quotes would be part of the key, and the store would only report a wrong signature.
    func keys(in source: String) throws(StoreError) -> S3Credentials.ResolvedCredentials? {
        for setting in AWSProfile.keySettings {
            guard let value = settings[setting], value.first == value.last,
                value.first == "\"" || value.first == "'"
            else { continue }
            throw StoreError(
                .misconfigured,
                "\(setting) of profile \(name) in \(source) is in quotes",
                remedy: "remove the quotes"
            )
        }
        guard let accessKey = settings["aws_access_key_id"],
            let secretKey = settings["aws_secret_access_key"]
        else { return nil }
        return S3Credentials.ResolvedCredentials(
            accessKey: accessKey,
            secretKey: secretKey,
            token: settings["aws_session_token"] ?? settings["aws_security_token"]
        )
    }

    var hasAnyKey: Bool {
        settings["aws_access_key_id"] != nil || settings["aws_secret_access_key"] != nil
    }

    var unsupportedSetting: String? {
        AWSProfile.unsupportedSettings.first { settings[$0] != nil }
    }
}
