package struct AuthStatus: Hashable, Sendable, Codable {
    /// Members require a login.
    package var enabled: Bool
    /// `spec.auth.enabled` is set.
    package var managed: Bool

    package init(enabled: Bool, managed: Bool) {
        self.enabled = enabled
        self.managed = managed
    }

    static let fields: [StatusField] = [
        .boolean("enabled", "Whether members require a login."),
        .boolean("managed", "Whether the operator controls it, because spec.auth.enabled is set."),
    ]
}
