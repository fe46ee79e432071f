extension ClusterSpec {
    /// Makes a new cluster follow another one's backups, without serving, until it is promoted.
    package struct Standby: Hashable, Sendable {
        /// The source, as `name` or `namespace/name`.
        package var cluster = ""
        /// Where the source's backups are; empty for `spec.backup.store`.
        @Shared package var store = Backup.Store()
        /// The source's second store. If both are empty, those of `spec.backup` apply.
        @Shared package var secondary = Backup.Store()
        /// Follow the cluster of this timeline, whatever else the store holds.
        package var timeline: String?
        /// The source's encryption keys; both nil for those of `spec.backup`.
        package var keyFile: String?
        package var keySecretRef: Backup.SecretRef?
        /// Keep the data for each of `spec.replicas` members, instead of one.
        package var allMembers = false
        package var promote = false

        package init() {}
    }

    /// The stores and the keys with which a standby reads its source's backups; nil without
    /// `spec.standby`. No other field is set.
    package var standbySource: Backup? {
        guard let standby else { return nil }
        var source = Backup()
        source.store = standby.store.isThere ? standby.store : backup.store
        let usesBackupStores = !standby.store.isThere && !standby.secondary.isThere
        source.secondary.store = usesBackupStores ? backup.secondary.store : standby.secondary
        source.keyFile = standbyUsesBackupKeys ? backup.keyFile : standby.keyFile
        source.keySecretRef = standbyUsesBackupKeys ? backup.keySecretRef : standby.keySecretRef
        if standby.store.isThere { source.slots[0] = .standby }
        if !usesBackupStores { source.slots[1] = .standbySecondary }
        if !standbyUsesBackupKeys { source.keyField = "spec.standby.encryption.key" }
        return source
    }

    /// Whether there is a standby without keys of its own.
    package var standbyUsesBackupKeys: Bool {
        guard let standby else { return false }
        return standby.keyFile == nil && standby.keySecretRef == nil
    }
}
