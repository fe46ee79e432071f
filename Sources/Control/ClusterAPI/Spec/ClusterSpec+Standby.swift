extension ClusterSpec {
    /// Makes a new cluster follow another one's backups, without serving, until it is promoted.
    package struct Standby: Hashable, Sendable {
        /// The source, as `name` or `namespace/name`.
        package var cluster = ""
        /// Where the source's backups are; empty for `spec.backup.store`. It is only read.
        package var store = Backup.Store()
        /// The source's encryption keys; both nil for those of `spec.backup`.
        package var keyFile: String?
        package var keySecretRef: Backup.SecretRef?
        package var promote = false

        package init() {}
    }
}
