package import Member

/// The etcd version that this member advertises, selected by `--compatibility`.
///
/// Clients see the chosen version. Peers never see less than 3.5, since this member proposes
/// membership attributes in 3.5's format and refuses older peers. The two differ only at level 3.4.
package struct AnnouncedVersion: Hashable, Sendable {
    package let client: ServerVersion
    package let peer: ServerVersion

    /// The oldest cluster version that a peer may have.
    package static let minimumCluster = ServerVersion(major: 3, minor: 5, patch: 0)

    package static let newest = AnnouncedVersion(level: "3.7").client

    /// `level` is `3.4`, `3.5`, `3.6` or `3.7`.
    package init(level: String) {
        client =
            switch level {
            case "3.4": ServerVersion(major: 3, minor: 4, patch: 38)
            case "3.6": ServerVersion(major: 3, minor: 6, patch: 14)
            case "3.7": ServerVersion(major: 3, minor: 7, patch: 1)
            default: ServerVersion(major: 3, minor: 5, patch: 33)
            }
        peer = max(client, Self.minimumCluster)
    }
}
