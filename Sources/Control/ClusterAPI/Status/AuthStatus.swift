/// The state of a cluster's authentication.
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
        StatusField(
            "status.auth",
            .object,
            "State of authentication, once it is known. Absent for a cluster that uses neither "
                + "authentication nor TLS."
        ),
        StatusField("status.auth.enabled", .boolean, "Whether members require a login."),
        StatusField(
            "status.auth.managed",
            .boolean,
            "Whether the operator controls it, because spec.auth.enabled is set."
        ),
    ]
}
