/// What a cluster does where its spec is silent. The defaults are resolved once, when the cluster
/// is created, so that no upgrade changes what its clients see or which data it keeps (safety rule
/// 35, inert upgrades). The record and each backup's manifest store them.
///
/// To change a default for new clusters, change `current`, and give the field no default in the
/// CRD. Never change the initial values of `ClusterSpec`: they are what an absent field means in
/// everything that is stored.
package struct ClusterDefaults: Hashable, Sendable {
    /// The values of the fields that the spec omits. `tls` applies only to a spec without the mode,
    /// and follows each spec that has one, so that no omission opens a cluster or closes it.
    /// `backup` applies only to a spec with a store.
    @Shared package var spec = ClusterSpec()
    /// Retention may remove all backups of an earlier timeline.
    package var expiresTimelines = true
    /// Retention also covers the lost clusters that this one was recovered from.
    package var expiresAncestors = true
    /// Every managed user may be deleted, and not only those in the record's `ownUsers`.
    package var ownsAllUsers = false
    /// A member is replaced if its PVC has another class than `spec.storage.storageClassName`.
    package var movesVolumes = true
    /// A member is replaced if its PVC is smaller than `spec.storage.size` and its class cannot
    /// expand it. Only an edit of the size turns this on.
    package var movesSmallVolumes = false
    /// Volumes start small and grow, instead of having their full size from the start.
    package var growsVolumes = true
    /// Pods opt out of Istio's ambient mode.
    package var leavesAmbientMesh = true
    /// `spec.pod.securityContext: {}` drops the default IDs, instead of counting as absent.
    package var honorsEmptySecurityContext = true
    /// An empty `spec.backup.schedule`, or continuous backup that is off, is a user's choice. The
    /// CRD of 0.5.0 has filled both into its objects.
    package var trustsStatedBackups = true

    /// The defaults of a cluster that is created now.
    package static let current: ClusterDefaults = {
        var defaults = ClusterDefaults()
        defaults.spec.tls.mode = .auto
        defaults.spec.settings.separateMetricsPort = true
        defaults.spec.backup.schedule = .hourly
        defaults.spec.backup.continuous.isEnabled = true
        defaults.spec.backup.continuous.window = .seconds(48 * 3600)
        return defaults
    }()

    /// Admits the clients that this cluster admitted without a certificate. The rest of its TLS
    /// settings, such as provided certificates, may not apply where its data goes.
    package mutating func admitClients(of source: ClusterSpec) {
        let hasTLS =
            source.external?.endpoints.contains { $0.hasPrefix("https:") } ?? source.tls.isEnabled
        spec.tls = ClusterSpec.TLS()
        guard hasTLS else { return }
        (spec.tls.mode, spec.tls.client) = (.auto, source.tls.client)
    }

    /// Makes the default backups those that `source` takes.
    package mutating func keepBackups(of source: ClusterSpec.Backup) {
        spec.backup.schedule = source.schedule
        spec.backup.continuous.isEnabled = source.continuous.isEnabled
        spec.backup.continuous.window = source.continuous.window
    }

    /// `resource` for an external etcd, which has no members.
    package var externalResource: EtcdCluster {
        var external = resource
        external.spec = ClusterSpec()
        external.spec.backup = spec.backup
        return external
    }

    /// `spec`, in the form that decoding takes.
    package var resource: EtcdCluster {
        var resource = EtcdCluster(metadata: Metadata(name: "defaults"))
        resource.spec = spec
        return resource
    }
}

/// The form in a manifest has what a cluster takes over when it continues these backups under their
/// name. It gets the current value of the rest, which concerns members and users that it lacks.
extension ClusterDefaults: Codable {
    private enum Key: String, CodingKey {
        case resource, expiresTimelines, expiresAncestors
    }

    package init(from decoder: any Decoder) throws {
        let fields = try decoder.container(keyedBy: Key.self)
        self = .current
        spec = try fields.decode(EtcdCluster.self, forKey: .resource).spec
        expiresTimelines = try fields.decode(Bool.self, forKey: .expiresTimelines)
        expiresAncestors = try fields.decode(Bool.self, forKey: .expiresAncestors)
    }

    package func encode(to encoder: any Encoder) throws {
        var fields = encoder.container(keyedBy: Key.self)
        try fields.encode(resource.brief, forKey: .resource)
        try fields.encode(expiresTimelines, forKey: .expiresTimelines)
        try fields.encode(expiresAncestors, forKey: .expiresAncestors)
    }
}
