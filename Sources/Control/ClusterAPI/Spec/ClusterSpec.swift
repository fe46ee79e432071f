/// The wanted state of a cluster: every field of `spec` that this version acts on.
///
/// The defaults are those of the schema (`EtcdCluster.schema`); a test holds the two together.
package struct ClusterSpec: Hashable, Sendable {
    /// Voting members wanted, 0 to 9; 0 keeps the data and runs nothing.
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
    /// The members' image; nil for the operator's, as of their creation or last restart.
    package var image: String?
    /// Nil for `cluster.local`.
    package var clusterDomain: String?
    /// Of every object that the operator creates for the cluster.
    package var commonLabels: [String: String] = [:]
    package var commonAnnotations: [String: String] = [:]
    @Shared package var backup = Backup()
    /// What the cluster is to be put back to, once; nil: nothing.
    @Shared package var restore: Restore?
    @Shared package var standby: Standby?
    /// True: the operator observes and reports, and changes nothing.
    package var paused = false
    /// The client URL of a member of a cluster that runs already, and becomes this one.
    package var adopt: String?
    /// The other fields of `spec.adopt`.
    package var adoption = Adoption()
    /// Any text; another one asks for a restart of every member.
    package var restartedAt: String?
    package var deletionPolicy = DeletionPolicy.retain

    package init() {}

    /// What runs as a member.
    package enum Engine: Hashable, Sendable {
        /// The `etcd-member` of this package, announcing itself as this minor version of etcd.
        /// Nil leaves that to the operator, which fills it in when it accepts the spec.
        case embedded(compatibility: String?)
        /// An upstream etcd at this absolute path, or of this name in PATH. It must be of
        /// `version`, `3.5.1` or any of `3.5`, if that is not nil. On Kubernetes it comes from
        /// `image`, and `binary` is empty.
        case etcd(version: String?, binary: String, image: String? = nil)
    }

    package struct Storage: Hashable, Sendable {
        /// How large a member's database may grow before it accepts no more writes.
        package var quota = Quantity(bytes: 8 << 30)
        /// Absolute paths of folders that members are spread over; none: the state directory.
        package var paths: [String] = []
        /// The size of each PersistentVolumeClaim; nil to leave it to the operator.
        package var size: Quantity?
        /// The size up to which the operator expands a PersistentVolumeClaim by itself.
        package var maxSize: Quantity?
        /// Data is kept in an emptyDir, and so ends with its Pod.
        package var isEphemeral = false
        /// The StorageClass of a new PersistentVolumeClaim; nil: the default class.
        package var storageClassName: String?

        package init() {}
    }

    /// How members behave; each becomes a flag of the member.
    package struct Settings: Hashable, Sendable {
        package var heartbeatInterval = Duration.milliseconds(100)
        package var electionTimeout = Duration.milliseconds(1000)
        /// Heartbeats that fit into an election timeout at least.
        package static let leastBeats = 5
        /// Applied entries between two snapshots of the log.
        package var snapshotCount: Int64 = 10_000
        package var maxRequestBytes = Quantity(bytes: 1_572_864)
        package var autoCompaction = AutoCompaction()
        /// The prefixes whose writes members log; "" stands for all keys.
        package var writeLogPrefixes: [String] = []
        /// Further flags, by name without dashes, sorted by name.
        package var extraArgs: [Argument] = []

        package init() {}
    }

    /// When members drop old history without anybody asking for it.
    package struct AutoCompaction: Hashable, Sendable {
        package enum Mode: String, CaseIterable, Hashable, Sendable {
            case disabled = "Disabled"
            /// What is older than `retention` is dropped.
            case periodic = "Periodic"
            /// All but the last `revisions` are dropped.
            case revision = "Revision"
        }

        package var mode = Mode.disabled
        package var retention = Duration.seconds(3600)
        package var revisions: Int64 = 10_000

        package init() {}
    }

    package struct Argument: Hashable, Sendable {
        package let name: String
        package let value: String

        package init(name: String, value: String) {
            self.name = name
            self.value = value
        }
    }

    /// Where members listen.
    package struct Network: Hashable, Sendable {
        /// An IP address or host name of this machine, as `NetworkAddress` spells it.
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
        /// A file with the name and password of a user who may do everything; nil: it is nobody.
        package var credentialsFile: String?
        /// On Kubernetes, in place of `credentialsFile`.
        package var credentialsSecretRef: Backup.SecretRef?
        /// True: restored data that has authentication enabled may be served without it.
        package var allowsUnauthenticated: Bool?

        package init() {}

        /// The spec names the user that the operator logs in as.
        package var hasCredentials: Bool { credentialsFile != nil || credentialsSecretRef != nil }
    }

    /// When the operator does something about a member that does not serve.
    package struct Healing: Hashable, Sendable {
        /// How long a member must fail its health checks before it is reported as unhealthy, and
        /// restarted once while the others serve.
        package var unhealthyAfter = Duration.seconds(60)
        /// How long a member must have failed before another takes its place.
        package var replaceAfter = Duration.seconds(300)
        /// How long a learner may take to catch up before it is given up.
        package var learnerTimeout = Duration.seconds(600)
        /// How long a Pod may wait for a node, or for its volume to leave another one.
        package var nodeTimeout = Duration.seconds(600)
        package var quorumLoss = QuorumLoss()
        /// The same for the data of all members, in whose place the newest backup is put.
        package var dataLoss = QuorumLoss()
        /// Nil for the default that the cluster was created with.
        package var leases: LeasePolicy?

        package init() {}
    }

    /// What a restore, recovery or promotion does with the leases in its data.
    package enum LeasePolicy: String, CaseIterable, Hashable, Sendable, Codable {
        case revoke = "Revoke"
        case keep = "Keep"
    }

    /// What happens when the data of a majority is lost for good.
    package struct QuorumLoss: Hashable, Sendable {
        package enum Policy: String, CaseIterable, Hashable, Sendable {
            /// The cluster is built anew from the survivor with the newest data.
            case automatic = "Automatic"
            /// The same, when a user says so.
            case manual = "Manual"
            case never = "Never"
        }

        package var policy = Policy.automatic
        /// How long the majority must have been lost before.
        package var after = Duration.seconds(120)

        package init() {}
    }

    /// What is done now and then, though nothing has failed.
    package struct Maintenance: Hashable, Sendable {
        package var defragment = Defragment()
        /// How often the members' hashes are compared; zero for never.
        package var hashCheck = Duration.seconds(600)

        package init() {}
    }

    /// How members get another version of etcd, or another place on the network.
    package struct Upgrade: Hashable, Sendable {
        package enum BackupFirst: String, CaseIterable, Hashable, Sendable {
            /// Nothing begins before there is a backup that was taken after the edit.
            case required = "Required"
            case never = "Never"
        }

        package var backupFirst = BackupFirst.required

        package init() {}
    }

    /// When a member's database is written anew without its holes. Both thresholds must be
    /// exceeded: each write costs the member a moment, and pays only if it frees much.
    package struct Defragment: Hashable, Sendable {
        /// Nil for never.
        package var schedule: Schedule?
        /// Bytes of the file that hold nothing.
        package var freeSpaceAbove = Quantity(bytes: 200 << 20)
        /// Their share of the file, from 0 to 1.
        package var ratioAbove = 0.45

        package init() {}
    }

    package enum ZoneSpread: String, CaseIterable, Hashable, Sendable {
        case preferred = "Preferred"
        case required = "Required"
    }

    /// What the disappearance of the spec means.
    package enum DeletionPolicy: String, CaseIterable, Hashable, Sendable {
        /// Stop managing; members run on and their data stays.
        case retain = "Retain"
        /// Stop the members and move their data to the trash, after a delay.
        case delete = "Delete"
    }
}
