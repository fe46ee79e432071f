import Keyspace

/// Older etcd-member releases kept a restored `authEnabled` row without enforcing it. Enforcing it
/// now would lock clients out, and reject log entries that the other members apply.
enum UnenforcedAuthCheck {
    /// Refuses to start on data that such a release has served.
    static func check(_ keyspace: Keyspace, in directory: DataDirectory) throws(Fatal) {
        guard keyspace.auth.isEnabled, try directory.predatesAuth() else { return }
        throw Fatal(
            .configuration,
            """
            data directory \(directory.path) has authentication enabled, but was last used by an \
            etcd-member release that did not enforce it
            """,
            remedy: """
                with the older release, save a snapshot; then restore it with this one, adding \
                --disable-auth to stay open to all clients, or as it is to enforce authentication
                """
        )
    }
}
