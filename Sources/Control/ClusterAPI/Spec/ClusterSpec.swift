/// The desired state of a cluster.
///
/// The defaults must match those of `EtcdCluster.schema`, which a test checks.
package struct ClusterSpec: Hashable, Sendable {
    /// The desired number of voters, 0 to 9. Zero stops the members and keeps their data.
    package var replicas = 3
    package var engine = Engine.embedded(compatibility: nil)
    @Shared package var storage = Storage()
    @Shared package var settings = Settings()
    package var network = Network()
    @Shared package var tls = TLS()
    @Shared package var auth = Auth()
    package var healing = Healing()
    package var maintenance = Maintenance()
    package var upgrade = Upgrade()
    @Shared package var pod = Pod()
    @Shared package var workPod = WorkPod()
    @Shared package var service = Service()
    package var networkPolicy = NetworkPolicy()
    package var hasDisruptionBudget = true
    package var zoneSpread = ZoneSpread.preferred
    /// The members' image. Nil uses the operator's image at the time a member was created or last
    /// restarted.
    package var image: String?
    /// Nil for `cluster.local`.
    package var clusterDomain: String?
    /// Applied to every object that the operator creates for the cluster.
    package var commonLabels: [String: String] = [:]
    package var commonAnnotations: [String: String] = [:]
    @Shared package var backup = Backup()
    /// A one-time restore request.
    @Shared package var restore: Restore?
    @Shared package var standby: Standby?
    @Shared package var external: External?
    /// If true, the operator observes and reports but changes nothing.
    package var paused = false
    /// The client URL of a member of the running cluster to adopt.
    package var adopt: String?
    /// The other fields of `spec.adopt`.
    package var adoption = Adoption()
    /// Changing this value triggers a rolling restart.
    package var restartedAt: String?
    package var deletionPolicy = DeletionPolicy.retain

    package init() {}

    /// Whether the operator gives each member a metrics port. A user's own flag takes its place.
    package var usesMetricsPorts: Bool {
        settings.separateMetricsPort == true
            && !settings.extraArgs.contains { $0.name == ManagedFlags.metrics }
    }

    /// The etcd implementation that members run.
    package enum Engine: Hashable, Sendable {
        /// This package's `etcd-member`, which reports `compatibility` as its minor version. If
        /// that is nil, the operator fills it in when it accepts the spec.
        case embedded(compatibility: String?)
        /// Upstream etcd. `binary` is an absolute path or a name in PATH, and must match `version`
        /// (such as `3.5.1` or `3.5`) if that is set. On Kubernetes, etcd comes from `image` and
        /// `binary` is empty.
        case etcd(version: String?, binary: String, image: String? = nil)
    }

    package struct Storage: Hashable, Sendable {
        /// The backend quota, beyond which a member rejects writes.
        package var quota = Quantity(bytes: 8 << 30)
        /// Absolute directories to spread the members across; empty for the state directory.
        package var paths: [String] = []
        /// The size of each PersistentVolumeClaim; nil to leave it to the operator.
        package var size: Quantity?
        /// The size up to which the operator expands a PersistentVolumeClaim by itself.
        package var maxSize: Quantity?
        /// Data is kept in an emptyDir, and is lost with its Pod.
        package var isEphemeral = false
        /// The StorageClass of new PersistentVolumeClaims; nil for the default class.
        package var storageClassName: String?
    }

    /// Settings that are passed to the members as flags.
    package struct Settings: Hashable, Sendable {
        package var heartbeatInterval = Duration.milliseconds(100)
        package var electionTimeout = Duration.milliseconds(1000)
        /// The minimum number of heartbeats per election timeout.
        package static let leastBeats = 5
        /// The number of applied entries between Raft snapshots.
        package var snapshotCount: Int64 = 10_000
        package var maxRequestBytes = Quantity(bytes: 1_572_864)
        package var autoCompaction = AutoCompaction()
        /// The prefixes whose writes members log; "" stands for all keys.
        package var writeLogPrefixes: [String] = []
        /// Nil means false. It is optional so that a stated false survives `get -o yaml`.
        package var separateMetricsPort: Bool?
        /// Additional flags, sorted by name. Names have no leading dashes.
        package var extraArgs: [Argument] = []

        package init() {}
    }

    package struct AutoCompaction: Hashable, Sendable {
        package enum Mode: String, CaseIterable, Hashable, Sendable {
            case disabled = "Disabled"
            /// Compacts revisions older than `retention`.
            case periodic = "Periodic"
            /// Compacts all but the last `revisions`.
            case revision = "Revision"
        }

        package var mode = Mode.disabled
        package var retention = Duration.seconds(3600)
        package var revisions: Int64 = 10_000
    }

    package struct Argument: Hashable, Sendable {
        package let name: String
        package let value: String

        package init(name: String, value: String) {
            self.name = name
            self.value = value
        }
    }

    package struct Network: Hashable, Sendable {
        /// An IP address or host name of this machine, normalized by `NetworkAddress`.
        package var address: String
        /// The first port of the cluster's block; 0 lets the operator pick one once and keep it.
        package var basePort: Int

        package init(address: String = "127.0.0.1", basePort: Int = 0) {
            self.address = address
            self.basePort = basePort
        }
    }

    /// etcd authentication, and the operator's credentials.
    package struct Auth: Hashable, Sendable {
        /// The source of root's password. With neither field set, a password is generated.
        package struct RootPassword: Hashable, Sendable {
            package var file: String?
            package var secretKeyRef: Backup.SecretRef?

            package init() {}
        }

        /// Whether the operator enables or disables authentication; nil to leave it as it is.
        package var enabled: Bool?
        package var rootPassword = RootPassword()
        /// A file with the name and password of a root user; nil if none is configured.
        package var credentialsFile: String?
        /// On Kubernetes, in place of `credentialsFile`.
        package var credentialsSecretRef: Backup.SecretRef?
        /// Whether restored data that had authentication enabled may be served without it.
        package var allowsUnauthenticated: Bool?

        /// Whether the spec names the user that the operator logs in as.
        package var hasCredentials: Bool { credentialsFile != nil || credentialsSecretRef != nil }
    }

    package struct Healing: Hashable, Sendable {
        /// How long a member must fail its health checks before it is reported as unhealthy, and
        /// restarted once while the others serve.
        package var unhealthyAfter = Duration.seconds(60)
        /// How long a member must be failing before it is replaced.
        package var replaceAfter = Duration.seconds(300)
        /// How long a learner may take to catch up before it is replaced.
        package var learnerTimeout = Duration.seconds(600)
        /// How long a Pod may wait for a node, or for its volume to leave another one.
        package var nodeTimeout = Duration.seconds(600)
        package var quorumLoss = QuorumLoss()
        /// The policy for restoring the newest backup when all members have lost their data.
        package var dataLoss = QuorumLoss()
        package var leases = LeasePolicy.revoke
    }

    /// What a restore, recovery or promotion does with the leases in its data.
    package enum LeasePolicy: String, CaseIterable, Hashable, Sendable, Codable {
        case revoke = "Revoke"
        case keep = "Keep"
    }

    /// The policy for when a majority of members have permanently lost their data.
    package struct QuorumLoss: Hashable, Sendable {
        package enum Policy: String, CaseIterable, Hashable, Sendable {
            /// The operator rebuilds the cluster, unless the lost data may still exist.
            case automatic = "Automatic"
            /// It does so even then. See `StoredPolicies` for the form in a record.
            case acceptLoss = "AcceptLoss"
            /// The operator rebuilds the cluster only when a user requests it.
            case manual = "Manual"
            case never = "Never"

            /// The operator may act without a user.
            package var isAutomatic: Bool { self == .automatic || self == .acceptLoss }
        }

        package var policy = Policy.automatic
        /// How long the loss must last before automatic recovery starts.
        package var after = Duration.seconds(120)
    }

    package struct Maintenance: Hashable, Sendable {
        package var defragment = Defragment()
        /// How often the members' hashes are compared; zero for never.
        package var hashCheck = Duration.seconds(600)
    }

    /// The policy for changing the members' etcd version or network address.
    package struct Upgrade: Hashable, Sendable {
        package enum BackupFirst: String, CaseIterable, Hashable, Sendable {
            /// The rollout waits for a backup taken after the edit.
            case required = "Required"
            case never = "Never"
        }

        package var backupFirst = BackupFirst.required
    }

    /// When members are defragmented. Both thresholds must be exceeded, because defragmentation
    /// blocks the member and pays off only if it frees a lot of space.
    package struct Defragment: Hashable, Sendable {
        /// Nil for never.
        package var schedule: Schedule?
        /// The threshold for unused bytes in the database file.
        package var freeSpaceAbove = Quantity(bytes: 200 << 20)
        /// The threshold for the unused fraction of the file, from 0 to 1.
        package var ratioAbove = 0.45

        package init() {}
    }

    package enum ZoneSpread: String, CaseIterable, Hashable, Sendable {
        case preferred = "Preferred"
        case required = "Required"
    }

    /// What happens to the cluster when its spec is deleted.
    package enum DeletionPolicy: String, CaseIterable, Hashable, Sendable {
        /// Stop managing the cluster. Its members keep running and keep their data.
        case retain = "Retain"
        /// Stop the members and move their data to the trash, after a delay.
        case delete = "Delete"
    }
}
