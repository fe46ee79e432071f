import Adapters

/// The content of a file with a key or a password.
package struct SecretText: Hashable, Sendable, Codable, Redacted {
    package let text: String

    package init(_ text: String) {
        self.text = text
    }
}

/// The credentials with which the work Pod's jobs connect to members. A nil field keeps the agent's
/// value, so that jobs keep working while the operator cannot read a Secret. An empty
/// `authorities` or `identity` removes it.
package struct JobCredentials: Hashable, Sendable, Codable {
    /// The CAs by which clients verify members, as PEM.
    package var authorities: String?
    /// The operator's client certificate and its key, as PEM.
    package var identity: SecretText?
    /// `RootUsers.file`.
    package var rootUsers: SecretText?
    /// `NAME:PASSWORD` from `spec.auth.credentialsSecretRef`.
    package var user: SecretText?

    package init() {}
}
