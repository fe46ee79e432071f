import ClusterAPI

/// The keys of a stored record that hold its `ClusterDefaults`. A key is absent from records that
/// are older than its default, and that means the behavior from before.
struct StoredDefaults: Codable {
    private struct Backups: Equatable, Codable {
        let schedule: Schedule?
        let continuous: Bool
        let windowSeconds: Int64

        init(_ backup: ClusterSpec.Backup) {
            (schedule, continuous) = (backup.schedule, backup.continuous.isEnabled)
            windowSeconds = backup.continuous.window.components.seconds
        }

        /// A cluster with a store keeps what it does. Any other gets the current defaults.
        init(impliedBy record: ClusterRecord) {
            let accepted = record.accepted.spec.backup
            self.init(accepted.store.isThere ? accepted : ClusterDefaults.current.spec.backup)
        }
    }

    private let defaults: EtcdCluster?
    /// Absent if they are the accepted settings. `defaults` has only their mode.
    private let defaultTLS: ClusterSpec.TLS?
    /// Absent if the accepted spec implies them. `defaults` lacks them.
    private let defaultBackups: Backups?
    private let expiresTimelines: Bool?
    private let expiresAncestors: Bool?
    private let movesVolumes: Bool?
    private let movesSmallVolumes: Bool?
    /// Absent if the cluster owns all users.
    private let ownUsers: [String]?
    /// Absent outside Kubernetes. There, each of 1 and 2 adds defaults for Pods and PVCs, and 3
    /// means that no CRD has filled in the default backups.
    private let objectDefaults: Int?

    init(of record: ClusterRecord) {
        let own = record.defaults
        let name = record.accepted.name
        var resource = EtcdCluster(metadata: Metadata(name: name.name, namespace: name.namespace))
        resource.spec = own.spec
        resource.spec.tls = ClusterSpec.TLS()
        resource.spec.tls.mode = own.spec.tls.mode
        resource.spec.backup = ClusterSpec.Backup()
        defaults = resource
        let backups = Backups(own.spec.backup)
        defaultBackups = backups == Backups(impliedBy: record) ? nil : backups
        defaultTLS = own.spec.tls == record.accepted.spec.tls ? nil : own.spec.tls
        expiresTimelines = own.expiresTimelines ? true : nil
        expiresAncestors = own.expiresAncestors ? true : nil
        movesVolumes = own.movesVolumes ? true : nil
        movesSmallVolumes = own.movesSmallVolumes ? true : nil
        ownUsers = own.ownsAllUsers ? nil : record.ownUsers
        var version: Int? = own.leavesAmbientMesh ? 2 : own.growsVolumes ? 1 : nil
        if version == 2, own.trustsStatedBackups { version = 3 }
        objectDefaults = record.isOnKubernetes ? version : nil
    }

    func apply(to record: inout ClusterRecord) {
        record.isExternalOnKubernetes = record.isExternal && objectDefaults != nil
        record.ownUsers = ownUsers ?? []
        var own = ClusterDefaults.current
        own.spec = defaults?.spec ?? ClusterSpec()
        // The first records pinned a compatibility, to which an upgraded cluster must not return.
        own.spec.engine = ClusterSpec().engine
        own.spec.tls = defaultTLS ?? record.accepted.spec.tls
        let backups = defaultBackups ?? Backups(impliedBy: record)
        own.spec.backup = ClusterSpec.Backup()
        own.spec.backup.schedule = backups.schedule
        own.spec.backup.continuous.isEnabled = backups.continuous
        own.spec.backup.continuous.window = .seconds(backups.windowSeconds)
        own.expiresTimelines = expiresTimelines == true
        own.expiresAncestors = expiresAncestors == true
        own.movesVolumes = movesVolumes == true
        own.movesSmallVolumes = movesSmallVolumes == true
        own.ownsAllUsers = ownUsers == nil
        if record.isOnKubernetes {
            own.growsVolumes = objectDefaults != nil
            own.honorsEmptySecurityContext = objectDefaults != nil
            own.leavesAmbientMesh = objectDefaults ?? 0 >= 2
            own.trustsStatedBackups = objectDefaults ?? 0 >= 3
        }
        record.defaults = own
    }
}
