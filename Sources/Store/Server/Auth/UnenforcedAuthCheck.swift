import DiskIO
import Keyspace
import Member

/// Older etcd-member releases kept a restored `authEnabled` row without enforcing it. Enforcing it
/// now would lock clients out, and reject log entries that the other members apply.
enum UnenforcedAuthCheck {
    private static let remedy = """
        with the older release, save a snapshot; then restore it with this one, adding \
        --disable-auth to stay open to all clients, or as it is to enforce authentication
        """

    /// Refuses to start on data that such a release has served.
    static func check(_ keyspace: Keyspace, in directory: DataDirectory) throws(Fatal) {
        guard keyspace.auth.isEnabled, try directory.predatesAuth() else { return }
        throw Fatal(
            .configuration,
            """
            data directory \(directory.path) has authentication enabled, but was last used by an \
            etcd-member release that did not enforce it
            """,
            remedy: remedy
        )
    }

    /// Refuses a snapshot that such a release has sent.
    static func check(snapshot file: any DiskFile) throws {
        var isEnabled = false
        try SnapshotView(of: file).scan(.auth, from: AuthStore.enabledKey) { key, value in
            isEnabled = [UInt8](copying: key) == AuthStore.enabledKey
            if [UInt8](copying: value) != [1] { isEnabled = false }
            return false
        }
        guard isEnabled else { return }
        throw Fatal(
            .configuration,
            "the leader's data has authentication enabled, which its release does not enforce",
            remedy: remedy
        )
    }
}
