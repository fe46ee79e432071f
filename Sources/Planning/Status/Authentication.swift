import ClusterAPI

extension ClusterRecord {
    /// Some member runs the embedded engine, or would be rolled back to it.
    package var hasEmbeddedMembers: Bool {
        members.contains { $0.launch?.isEmbedded == true || $0.lastGood?.isEmbedded == true }
    }
}

/// The warning for a cluster whose embedded members serve data that has authentication enabled.
package let unenforcedAuthentication =
    "authentication is enabled in the cluster's data, but embedded members do not enforce it, so "
    + "any client can read and write every key"

extension ClusterStatus {
    /// The condition exists only while it is false, and does not affect `Ready`: the cluster may
    /// have been running like this since before the operator checked.
    mutating func judgeAuthentication(_ seen: Observation) {
        // Until a new operator has read the data, the previous result stands.
        guard let isIgnored = seen.isAuthenticationIgnored else { return }
        guard isIgnored else {
            conditions.removeAll { $0.type == .authenticationEnforced }
            return
        }
        let isAllowed = seen.spec.auth.allowsUnauthenticated == true
        let remedy =
            "; switch spec.engine.type to etcd, or set spec.auth.allowUnauthenticated to true; "
            + "until then restores are refused, including automatic ones"
        set(
            .authenticationEnforced,
            .false,
            reason: isAllowed ? .unauthenticatedAllowed : .authenticationIgnored,
            message: isAllowed ? unenforcedAuthentication : unenforcedAuthentication + remedy,
            at: seen.now.wall
        )
    }
}
