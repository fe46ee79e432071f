extension EtcdCluster {
    package static let schema = Schema<EtcdCluster>(
        summary: "EtcdCluster describes the desired and observed state of an etcd cluster.",
        groups: allGroups,
        fields: allFields,
        refusals: refusals,
        rules: rules,
        synonyms: synonyms,
        status: statusFields,
        convergences: convergences,
        transitions: transitions,
        columns: columns
    )

    package mutating func inferDefaults(isSet: (_ path: String) -> Bool) {
        inferRetentionPolicy(isSet: isSet)
        inferBackups(isSet: isSet)
        // Only a backup store can provide a point in time.
        if ["time", "revision"].contains(where: { isSet("spec.restore.to.\($0)") }),
            !["backup", "file", "url"].contains(where: { isSet("spec.restore.from.\($0)") }),
            spec.restore?.urlSecretRef == nil
        {
            spec.restore?.backup = "latest"
        }
    }

    private static let allGroups: [FieldGroup] = [
        groups, securityGroups, serviceGroups, backupGroups, StoreSchema(slot: .primary).groups,
        storeObjectGroups, secondStoreGroups, standbyGroups, externalGroups,
    ].flatMap(\.self)

    static let allFields: [SchemaField<EtcdCluster>] = [
        metadataFields(
            name: maxNameLength,
            "Name of the cluster, unique within its namespace. Members are named <name>-<number>."
        ),
        specFields, adoptionFields, volumeFields, securityFields, objectFields, podFields,
        workPodFields, serviceFields, backupFields, continuousFields, storeObjectFields,
        secondStoreFields, restoreFields, standbyFields, externalFields,
    ].flatMap(\.self)

    private static let groups = [
        FieldGroup("metadata", "Standard object metadata."),
        FieldGroup("spec", "Desired state of the cluster. Every field has a default."),
        FieldGroup("spec.engine", "The etcd implementation that members run."),
        FieldGroup(
            "spec.engine.embedded",
            isAlternative: true,
            "Options for type embedded, which runs the etcd-member binary shipped with the "
                + "operator."
        ),
        FieldGroup(
            "spec.engine.etcd",
            isAlternative: true,
            "Options for type etcd, which runs an upstream etcd binary."
        ),
        adoptionGroup,
        FieldGroup("spec.storage", "Location and size limit of each member's data."),
        FieldGroup("spec.settings", "etcd settings applied to every member."),
        FieldGroup(
            "spec.settings.autoCompaction",
            "Automatic compaction of the key history. Without compaction, the history of a "
                + "write-heavy cluster eventually fills the storage quota."
        ),
        FieldGroup("spec.settings.writeLog", "A log of who changes which keys."),
        FieldGroup("spec.network", "Address and ports that members listen on."),
        FieldGroup("spec.auth", "etcd authentication, and the operator's credentials."),
        FieldGroup("spec.healing", "Failure detection and automatic repair."),
        FieldGroup(
            "spec.healing.quorumLoss",
            "Recovery after a majority of the members have permanently lost their data."
        ),
        FieldGroup(
            "spec.healing.dataLoss",
            "Restore from backup after all members have permanently lost their data."
        ),
        FieldGroup(
            "spec.maintenance",
            "Periodic maintenance: defragmentation and consistency checks."
        ),
        FieldGroup(
            "spec.maintenance.defragment",
            "Scheduled defragmentation, which reclaims free space in the database file, one member "
                + "at a time. A member is defragmented only if both thresholds are exceeded."
        ),
        FieldGroup(
            "spec.upgrade",
            "Precautions taken before members are upgraded to another etcd version."
        ),
        FieldGroup("spec.pod", "Settings of the member Pods. Kubernetes only.").only(
            on: .kubernetes
        ),
        workPodGroup,
    ]

    private static let refusals =
        FieldRefusal.common
        + FieldRefusal.later("spec.storage.medium", "spec.upgrade.maxUnavailable")
        + [
            FieldRefusal(
                "spec.maintenance.window",
                "maintenance windows are not supported; use spec.maintenance.defragment.schedule "
                    + "to schedule defragmentation (spec changes are always rolled out "
                    + "immediately)"
            ),
            FieldRefusal(
                "spec.storage.walPath",
                "a separate WAL directory is not supported; use spec.storage.paths to put the "
                    + "whole data directory on the faster disk"
            ),
        ]

    /// The longest name for which `<name>-<ordinal>` fits in a DNS label.
    private static let maxNameLength = 52

    private static let specFields: [SchemaField<EtcdCluster>] = [
        .integer(
            "spec.replicas",
            \.spec.replicas,
            in: 0...9,
            "Desired number of voting members. Use an odd number: 3 members tolerate one failure, "
                + "5 tolerate two. 0 stops all members and keeps their data."
        ),
        .choice(
            "spec.engine.type",
            optional: \.spec.engineType,
            ["embedded", "etcd"],
            "Engine type. embedded runs the etcd-compatible etcd-member binary shipped with the "
                + "operator. etcd runs an upstream etcd binary."
        ),
        .choice(
            "spec.engine.embedded.compatibility",
            optional: \.spec.embeddedCompatibility,
            EtcdVersion.embedded.map(\.line),
            "The etcd minor version that members implement and report. Change it by one minor "
                + "version at a time. If omitted, an existing or adopted cluster keeps its "
                + "version, and a new one gets the newest, or 3.5 if spec.image names another "
                + "image than the operator's."
        ),
        .text(
            "spec.engine.etcd.version",
            optional: \.spec.etcdVersion,
            .version,
            "Version that the binary must report: an exact release such as 3.5.1, or 3.5 for any "
                + "patch release. Change it after installing another version at the same path."
        ),
        .text(
            "spec.engine.etcd.binary",
            optional: \.spec.etcdBinary,
            .path,
            "Path to the etcd binary, such as /usr/bin/etcd. A relative path is resolved against "
                + "the directory of the spec file. A name such as etcd that is not a file in that "
                + "directory is searched in the operator's PATH. Not on Kubernetes."
        ),
        .text(
            "spec.engine.etcd.image",
            optional: \.spec.etcdImage,
            .any,
            "Container image that has a statically linked etcd at /usr/local/bin/etcd, as "
                + "upstream's does. Requires spec.engine.etcd.version. Kubernetes only."
        ),
        .text(
            "spec.adopt.endpoint",
            optional: \.spec.adopt,
            .endpoint,
            "Client URL of any member of the cluster to adopt. The other members are discovered "
                + "through it. An https URL requires spec.tls.mode Provided."
        ),
        .quantity(
            "spec.storage.quota",
            \.spec.storage.quota,
            in: Quantity(bytes: 16 << 20)...Quantity(bytes: 128 << 30),
            "Maximum size of a member's database. The cluster rejects writes once it is exceeded."
        ),
        .list(
            "spec.storage.paths",
            \.spec.storage.paths,
            of: FieldType.paths,
            atMost: 9,
            .path,
            "Directories on separate disks to spread the members across, so that a disk failure "
                + "affects as few members as possible. They must already exist; prefer a "
                + "subdirectory of a mount point to the mount point itself. Defaults to the state "
                + "directory. Members that share a disk have no disk redundancy."
        ).only(on: .machine, otherwise: "use spec.storage.storageClassName"),
        .duration(
            "spec.settings.heartbeatInterval",
            \.spec.settings.heartbeatInterval,
            in: .milliseconds(5)...(.seconds(10)),
            step: .milliseconds(1),
            "Interval between leader heartbeats. Set it to about the round-trip time between "
                + "members."
        ),
        .duration(
            "spec.settings.electionTimeout",
            \.spec.settings.electionTimeout,
            in: .milliseconds(50)...(.seconds(50)),
            step: .milliseconds(1),
            "How long a follower waits without hearing from the leader before it starts an "
                + "election. Must be at least five times heartbeatInterval."
        ),
        .integer(
            "spec.settings.snapshotCount",
            \.spec.settings.snapshotCount,
            in: 1...1_000_000_000,
            "Number of applied Raft log entries between snapshots."
        ),
        .quantity(
            "spec.settings.maxRequestBytes",
            \.spec.settings.maxRequestBytes,
            in: Quantity(bytes: 4 << 10)...Quantity(bytes: 64 << 20),
            "Maximum size of a client request."
        ),
        .choice(
            "spec.settings.autoCompaction.mode",
            \.spec.settings.autoCompaction.mode,
            "Compaction mode. Disabled leaves compaction to clients, such as the Kubernetes API "
                + "server. Periodic discards history older than retention. Revision keeps only the "
                + "number of revisions set in revisions."
        ),
        .duration(
            "spec.settings.autoCompaction.retention",
            \.spec.settings.autoCompaction.retention,
            in: .seconds(1)...(.seconds(365 * 86_400)),
            "How long history is kept in mode Periodic."
        ),
        .integer(
            "spec.settings.autoCompaction.revisions",
            \.spec.settings.autoCompaction.revisions,
            in: 1...1_000_000_000_000,
            "Number of revisions kept in mode Revision."
        ),
        .list(
            "spec.settings.writeLog.prefixes",
            \.spec.settings.writeLogPrefixes,
            of: FieldType.prefixes,
            atMost: 64,
            .any,
            "Key prefixes for which members log who puts or deletes a key, as JSON lines without "
                + "values. The empty prefix covers all keys. Needs the embedded engine."
        ),
        .boolean(
            "spec.settings.separateMetricsPort",
            optional: \.spec.settings.separateMetricsPort,
            "If true, each member also serves its metrics and health checks on a port without TLS "
                + "that serves no keys: 2384 on Kubernetes, and status.members[].metricsURL on one "
                + "machine. Defaults to true for a new cluster. An existing one keeps what it has."
        ),
        .texts(
            "spec.settings.extraArgs",
            \.spec.settings.extraArgs,
            keys: .flagName,
            values: .any,
            "Additional member flags, keyed by name without the leading dashes, such as "
                + "{max-txn-ops: \"256\"}. Flags that the operator manages are rejected.",
            encode: { $0.map { ($0.name, $0.value) } },
            decode: { $0.map { ClusterSpec.Argument(name: $0.key, value: $0.value) } },
            refusal: ManagedFlags.rule
        ),
        .address(
            "spec.network.address",
            \.spec.network.address,
            "Address that members listen on and advertise for client and peer traffic. A host name "
                + "is resolved whenever a member starts."
        ).only(on: .machine, otherwise: "remove it, and connect to the cluster's Service"),
        .integer(
            "spec.network.basePort",
            \.spec.network.basePort,
            in: 0...65_500,
            "First port of the block of 20 ports reserved for the cluster. Each member uses two. "
                + "If 0, the operator picks a free block once and keeps it."
        ).only(on: .machine, otherwise: "use spec.service.port, which is 2379 by default"),
        .text(
            "spec.auth.credentialsFile",
            optional: \.spec.auth.credentialsFile,
            .path,
            "Path to a file with one line, NAME:PASSWORD, for an etcd user with the root role. "
                + "Only the file's owner may have read access. The operator logs in as this user. "
                + "If spec.auth.enabled is true, it also creates the user and sets this password; "
                + "otherwise, update the file immediately after changing the password."
        ),
        .boolean(
            "spec.auth.allowUnauthenticated",
            optional: \.spec.auth.allowsUnauthenticated,
            "If true, a restore into embedded members turns off the authentication in the restored "
                + "data, unless other fields of spec.auth provide a login. Any client can then "
                + "read and write every key. With none of these fields, such a restore is "
                + "refused, even an automatic one."
        ),
        .duration(
            "spec.healing.unhealthyAfter",
            \.spec.healing.unhealthyAfter,
            in: .seconds(1)...(.seconds(3600)),
            "How long a member must fail health checks before it is considered unhealthy. It is "
                + "then restarted once, provided that a majority is healthy without it."
        ),
        .duration(
            "spec.healing.replaceAfter",
            \.spec.healing.replaceAfter,
            in: .seconds(1)...(.seconds(86_400)),
            "How long a member must be unavailable before it is replaced. A member whose data is "
                + "lost or corrupt is replaced immediately."
        ),
        .duration(
            "spec.healing.learnerTimeout",
            \.spec.healing.learnerTimeout,
            in: .seconds(10)...(.seconds(86_400)),
            "How long a new member may make no progress before it is removed and another one is "
                + "added instead."
        ),
        SchemaField.duration(
            "spec.healing.nodeTimeout",
            \.spec.healing.nodeTimeout,
            in: .seconds(15)...(.seconds(86_400)),
            "How long a rollout or restore waits for an autoscaler to add a node, and a member for "
                + "its volume to be attached. Lower it where no node will come. Defaults to 10m. "
                + "Kubernetes only."
        ).absentByDefault.only(on: .kubernetes),
        .choice(
            "spec.healing.leases",
            \.spec.healing.leases,
            "What a restore, recovery or promotion does with leases. Revoke deletes them and their "
                + "keys, so that lock holders learn that history changed. Keep restarts them."
        ),
        .choice(
            "spec.healing.quorumLoss.policy",
            \.spec.healing.quorumLoss.policy,
            "Recovery policy. Automatic rebuilds the cluster from the most up-to-date surviving "
                + "member, but waits for you if the lost data may still exist, as on a retained "
                + "volume or in a moved directory. AcceptLoss does not wait for such data. Manual "
                + "always waits until you run `recover`, or set the annotation "
                + "etcd-operator.dev/recover-cluster to the cluster ID. Never disables recovery."
        ),
        .duration(
            "spec.healing.quorumLoss.after",
            \.spec.healing.quorumLoss.after,
            in: .seconds(1)...(.seconds(86_400)),
            "How long the majority must have been lost before recovery begins."
        ),
        .choice(
            "spec.healing.dataLoss.policy",
            \.spec.healing.dataLoss.policy,
            "Restore policy. Automatic restores the latest backup, but waits for you if the data "
                + "may still exist, as that of an earlier cluster that did not stop cleanly. "
                + "AcceptLoss does not wait for such data. Manual restores only when you set "
                + "spec.restore. Never does not restore, and a new cluster starts empty."
        ),
        .duration(
            "spec.healing.dataLoss.after",
            \.spec.healing.dataLoss.after,
            in: .seconds(1)...(.seconds(86_400)),
            "How long all data must have been lost before the restore begins."
        ),
        .schedule(
            "spec.maintenance.defragment.schedule",
            \.spec.maintenance.defragment.schedule,
            "When to check the members against the thresholds, as a cron expression in UTC "
                + "(minute, hour, day of month, month, day of week), or in the zone of a "
                + "CRON_TZ=ZONE prefix. @every counts its intervals from 1970. If empty, scheduled "
                + "defragmentation is disabled."
        ),
        .quantity(
            "spec.maintenance.defragment.freeSpaceAbove",
            \.spec.maintenance.defragment.freeSpaceAbove,
            in: Quantity(bytes: 0)...Quantity(bytes: 128 << 30),
            "Defragment only if the free space in the database file exceeds this size."
        ),
        .number(
            "spec.maintenance.defragment.ratioAbove",
            \.spec.maintenance.defragment.ratioAbove,
            in: 0...1,
            "Defragment only if the free space exceeds this fraction of the database file, from 0 "
                + "to 1."
        ),
        .duration(
            "spec.maintenance.hashCheck",
            \.spec.maintenance.hashCheck,
            in: .seconds(10)...(.seconds(86_400)),
            orZero: true,
            "Interval between consistency checks, which read every record and compare the "
                + "members' data hashes. 0 disables them, as well as the checks after a restart "
                + "and before a membership change."
        ),
        .choice(
            "spec.upgrade.backupFirst",
            \.spec.upgrade.backupFirst,
            "Whether to take a backup before rolling out a change to spec.engine, spec.image, "
                + "spec.network, spec.tls.mode or spec.restartedAt. Required waits for a backup "
                + "taken after the change, if a backup store is configured. Never skips the "
                + "backup; use it when the backup store is failing and the change cannot wait."
        ),
        .boolean(
            "spec.paused",
            \.spec.paused,
            "If true, the operator keeps reporting status but makes no changes to the cluster."
        ),
        .text(
            "spec.restartedAt",
            optional: \.spec.restartedAt,
            .any,
            "Arbitrary string, usually a timestamp. Changing it restarts all members with the "
                + "currently installed engine binary. Set by `etcd-operator rollout restart`."
        ),
        .choice(
            "spec.deletionPolicy",
            \.spec.deletionPolicy,
            "What happens to the cluster when its spec is removed. Retain leaves the members "
                + "running and keeps their data. Delete stops the members after a grace period and "
                + "moves their data to the trash. On Kubernetes the members always stop, and "
                + "Delete deletes their PVCs after the grace period."
        ),
    ]
}

/// Exposes the engine enum as separate fields. The other engine's fields read as nil and ignore
/// writes; the `spec.engine` rules reject them. `type` comes first in the schema, so the right case
/// is selected before its fields are written.
extension ClusterSpec {
    fileprivate var engineType: String? {
        get {
            switch engine {
            case .embedded: "embedded"
            case .etcd: "etcd"
            }
        }
        set {
            // Keep the existing defaults if the type is unchanged.
            guard newValue != engineType else { return }
            engine = newValue == "etcd" ? .etcd(version: nil, binary: "") : ClusterSpec().engine
        }
    }

    fileprivate var embeddedCompatibility: String? {
        get { if case .embedded(let compatibility) = engine { compatibility } else { nil } }
        set {
            if case .embedded = engine, let newValue {
                engine = .embedded(compatibility: newValue)
            }
        }
    }

    fileprivate var etcdVersion: String? {
        get { if case .etcd(let version, _, _) = engine { version } else { nil } }
        set {
            if case .etcd(_, let binary, let image) = engine {
                engine = .etcd(version: newValue, binary: binary, image: image)
            }
        }
    }

    fileprivate var etcdBinary: String? {
        get { if case .etcd(_, let binary, _) = engine, !binary.isEmpty { binary } else { nil } }
        set {
            if case .etcd(let version, _, let image) = engine {
                engine = .etcd(version: version, binary: newValue ?? "", image: image)
            }
        }
    }

    fileprivate var etcdImage: String? {
        get { if case .etcd(_, _, let image) = engine { image } else { nil } }
        set {
            if case .etcd(let version, let binary, _) = engine {
                engine = .etcd(version: version, binary: binary, image: newValue)
            }
        }
    }
}
