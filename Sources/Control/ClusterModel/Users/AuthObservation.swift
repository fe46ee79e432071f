/// The state of a cluster's authentication, and of the users that the operator manages.
package struct AuthObservation: Hashable, Sendable {
    /// Nil while no member has reported it.
    package var isEnabled: Bool?
    /// The managed users that lack their wanted password or the root role, or whose password is
    /// not saved. Empty while authentication is off, because no login can be tried then.
    package var outdatedUsers: [String] = []
    /// Authentication is on, and no known password logs in as a user with the root role.
    package var isLockedOut = false
    /// Why a wanted password cannot take effect.
    package var problem: String?
    /// About passwords that take effect, but may not be meant.
    package var warnings: [String] = []
    /// Why no step can change authentication now.
    package var obstacle: String?
    /// The error of a step that failed moments ago. It is not retried at once, so that it cannot
    /// keep the operator from healing the cluster.
    package var failure: String?

    package init(isEnabled: Bool? = nil) {
        self.isEnabled = isEnabled
    }
}
