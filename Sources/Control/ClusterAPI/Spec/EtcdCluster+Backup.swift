extension EtcdCluster {
    package static let restoreSecretPath = "spec.restore.from.urlSecretRef"
    package static let schedulePath = "spec.backup.schedule"
    package static let continuousPath = "spec.backup.continuous.enabled"
    static let logWindowPath = "spec.backup.continuous.window"

    static let backupGroups = [
        FieldGroup("spec.backup", "Backup schedule, store and retention."),
        FieldGroup(
            "spec.backup.store",
            "Where backups are stored. Set one of file, s3, pvc, azure and gcs. A first store "
                + "turns on hourly and continuous backups."
        ),
        FieldGroup(
            "spec.backup.retention",
            "Which backups to keep. The most recent backups are always kept."
        ),
        FieldGroup("spec.backup.encryption", "Encryption of backups."),
        FieldGroup(
            "spec.backup.objectives",
            "Recovery objectives that the BackupHealthy condition is evaluated against."
        ),
        FieldGroup(
            "spec.backup.continuous",
            "Continuous backup, which saves every change to a delta log for point-in-time restore."
        ),
        FieldGroup(
            "spec.backup.verify",
            "Restore drills, which check that backups can be restored without changing the "
                + "cluster."
        ),
        FieldGroup(
            "spec.restore",
            isAlternative: true,
            isAtomic: true,
            "Restores the cluster from a backup, once per id. The operator builds a member from "
                + "the backup, switches the cluster to it with a new cluster ID, and saves the old "
                + "data. A cluster that does not exist yet is bootstrapped from the backup."
        ),
        FieldGroup(
            "spec.restore.from",
            isAlternative: true,
            "Source of the restore. Set exactly one of backup, file, url and urlSecretRef."
        ),
        FieldGroup.secret(restoreSecretPath, replacing: "url"),
        FieldGroup(
            "spec.restore.to",
            isAlternative: true,
            "Point in time or revision to restore to. Requires that spec.backup.continuous was "
                + "enabled at that point."
        ),
    ]

    static let backupFields: [SchemaField<EtcdCluster>] = [
        scheduleFields, StoreSchema(slot: .primary).fields, retentionFields(isSecondary: false),
        backupOptionFields,
    ].flatMap(\.self)

    private static let scheduleFields: [SchemaField<EtcdCluster>] = [
        .schedule(
            schedulePath,
            \.spec.backup.schedule,
            "When to take full backups, as a cron expression (minute, hour, day of month, month, "
                + "day of week). The first backup is taken as soon as the cluster is available. "
                + "After missed runs, one backup is taken as soon as possible. If empty, take "
                + "backups with `etcd-operator backup create`. If unset, a cluster with a store "
                + "gets @hourly, except that a clone gets none. A cluster keeps the default that "
                + "it got with its first store."
        ).defaultedByOperator,
        .text(
            "spec.backup.timeZone",
            \.spec.backup.timeZone,
            .timeZone,
            "IANA time zone of the backup and drill schedules, unless they start with CRON_TZ=ZONE "
                + "or TZ=ZONE. A run in the hour skipped by daylight saving time happens right "
                + "after that hour. A run in the repeated hour happens once, unless the schedule "
                + "covers every hour."
        ),
    ]

    private static let backupOptionFields: [SchemaField<EtcdCluster>] = [
        .text(
            "spec.backup.encryption.keyFile",
            optional: \.spec.backup.keyFile,
            .path,
            "Path to a file of encryption keys, one per line, each 32 random bytes in Base64 "
                + "(`openssl rand -base64 32`). The first key encrypts new backups, and all keys "
                + "are used to decrypt. To rotate, add a new key as the first line. Backups cannot "
                + "be restored without their key."
        ),
        .duration(
            "spec.backup.objectives.rpo",
            \.spec.backup.objectives.rpo,
            in: .seconds(10)...(.seconds(365 * 86_400)),
            orZero: true,
            "Recovery point objective. BackupHealthy is False while the latest backup is older "
                + "than this. Regardless of this value, it is also False once a second scheduled "
                + "backup is due since the latest; 0 applies only that check. With "
                + "spec.backup.continuous, set it to more than twice flushInterval."
        ),
        .duration(
            "spec.backup.objectives.rto",
            \.spec.backup.objectives.rto,
            in: .seconds(1)...(.seconds(365 * 86_400)),
            orZero: true,
            "Recovery time objective. BackupHealthy is False if the last restore took longer than "
                + "this, measured from its start until the cluster was available. 0 means no "
                + "limit."
        ),
    ]

    static let continuousFields: [SchemaField<EtcdCluster>] = [
        .boolean(
            continuousPath,
            \.spec.backup.continuous.isEnabled,
            "If true, every change between full backups is saved to the delta log. Requires a "
                + "backup store. The delta log starts from a full backup, which is taken "
                + "immediately. If unset, it is true with a store, except that a clone gets false. "
                + "A cluster keeps the default that it got with its first store."
        ).defaultedByOperator,
        .duration(
            logWindowPath,
            \.spec.backup.continuous.window,
            in: ClusterSpec.Backup.Continuous.shortestWindow...(.seconds(3650 * 86_400)),
            "How long to keep the delta log. It is cut at a full backup, and never after the "
                + "second newest. It also ends with the oldest backup that spec.backup.retention "
                + "keeps. If unset, it is the retention's window if that is set, or else 2d. A "
                + "cluster keeps the default that it got with its first store."
        ).absentByDefault,
        .duration(
            "spec.backup.continuous.flushInterval",
            \.spec.backup.continuous.flushInterval,
            in: .seconds(1)...(.seconds(3600)),
            "How often buffered changes are written to the backup store. Changes made since the "
                + "last flush can be lost."
        ),
        .quantity(
            "spec.backup.continuous.flushSize",
            \.spec.backup.continuous.flushSize,
            in: Quantity(bytes: 64 << 10)...Quantity(bytes: 64 << 20),
            "Size of buffered keys and values that triggers a flush before flushInterval has "
                + "elapsed."
        ),
        .schedule(
            "spec.backup.verify.schedule",
            \.spec.backup.drillSchedule,
            "When to run restore drills, as a cron expression. A drill restores the latest backup "
                + "and one other restorable point in time into a temporary member, and compares "
                + "the result with what was saved. The first drill runs as soon as a backup "
                + "exists. If empty, run drills with `etcd-operator backup verify --restore`."
        ),
    ]

    static let restoreFields: [SchemaField<EtcdCluster>] = [
        .text(
            "spec.restore.id",
            optional: \.spec.restore[or: .init()].id.orNil,
            .label(maxLength: 63),
            "Name of this restore, such as today's date. Each id is restored only once; change it "
                + "to request another restore."
        ),
        .text(
            "spec.restore.from.backup",
            optional: \.spec.restore[or: .init()].backup,
            .label(maxLength: 63),
            "Name of a backup as shown by `etcd-operator backup list`, or latest for the most "
                + "recent reachable backup plus all changes that spec.backup.continuous has saved "
                + "since. Defaults to latest if spec.restore.to is set."
        ),
        .text(
            "spec.restore.from.cluster",
            optional: \.spec.restore[or: .init()].cluster,
            .clusterName,
            "Cluster that the backup belongs to, as NAME or NAMESPACE/NAME. Defaults to this "
                + "cluster. If this operator manages that cluster, the backup is read from that "
                + "cluster's backup store; otherwise, and always on Kubernetes, from this "
                + "cluster's."
        ),
        .text(
            "spec.restore.from.timeline",
            optional: \.spec.restore[or: .init()].timeline,
            .label(maxLength: 63),
            "The timeline that latest refers to, as shown by `backup list`. Defaults to the "
                + "cluster's own, or else to the one that no other has replaced."
        ),
        .text(
            "spec.restore.from.file",
            optional: \.spec.restore[or: .init()].file,
            .path,
            "Path to a snapshot file written by `etcdctl snapshot save` or `etcd-operator backup "
                + "export`, or to the data directory of a stopped member. On Kubernetes, a file "
                + "that `kubectl etcd-operator restore` has put on the work Pod's volume."
        ),
        .text(
            "spec.restore.from.url",
            optional: \.spec.restore[or: .init()].url,
            .url,
            "URL to download a snapshot file from, such as a presigned object store URL. Every "
                + "reader of the spec sees it, so on Kubernetes prefer urlSecretRef."
        ),
        .text(
            "spec.restore.from.urlSecretRef.name",
            optional: \.spec.restore[or: .init()].urlSecretRef[or: .init()].name.orNil,
            .objectName,
            secretSummary
        ),
        .text(
            "spec.restore.from.urlSecretRef.key",
            optional: \.spec.restore[or: .init()].urlSecretRef[or: .init()].key,
            .secretKey,
            "Key that holds the URL of a snapshot file."
        ),
        .time(
            "spec.restore.to.time",
            optional: \.spec.restore[or: .init()].time,
            "Point in time to restore to. The cluster is restored to the last revision known to "
                + "have existed at that time."
        ),
        .integer(
            "spec.restore.to.revision",
            optional: \.spec.restore[or: .init()].revision,
            in: 1...Int64.max,
            "Revision to restore to."
        ),
        .boolean(
            "spec.restore.allowOldUsers",
            optional: \.spec.restore[or: .init()].allowsOldUsers,
            "A restore past a change of users or roles that the store lacks is rejected by "
                + "default. If true, it proceeds with the last users and roles that were saved."
        ),
    ]

    private static let restoreNeeds =
        "needs an id, and either to or exactly one of from.backup, from.file, from.url and "
        + "from.urlSecretRef"

    /// CEL for whether a restore names a time or a revision.
    private static func hasPoint(_ restore: String) -> String {
        "(has(\(restore).to) && (has(\(restore).to.time) || has(\(restore).to.revision)))"
    }

    static let restoreRules: [SpecRule<EtcdCluster>] = [
        requires(["name", "key"], in: restoreSecretPath),
        .error(
            "spec.restore.id",
            cel: CELRule(
                at: "spec.restore",
                "!has(self.id) || (self.id != 'former-life' && !self.id.startsWith('data-loss-'))",
                says: "id must not be former-life or start with data-loss-, which are reserved for "
                    + "the operator"
            )
        ) { subject in
            let id = subject.cluster.spec.restore?.id ?? ""
            return id == "former-life" || id.hasPrefix("data-loss-")
                ? "\(id) is reserved for the operator's own restores; choose another id" : nil
        },
        .error(
            "spec.restore",
            and: "spec.restore.id",
            "spec.restore.from.backup",
            "spec.restore.from.file",
            "spec.restore.from.url",
            restoreSecretPath,
            "spec.restore.to.time",
            "spec.restore.to.revision",
            cel: CELRule(
                at: "spec.restore",
                "has(self.id) && (\(hasPoint("self")) || has(self.from) && [has(self.from.backup), "
                    + "has(self.from.file), has(self.from.url), has(self.from.urlSecretRef)]"
                    + ".filter(given, given).size() == 1)",
                says: restoreNeeds
            )
        ) { subject in
            guard subject.has("spec.restore") else { return nil }
            let restore = subject.cluster.spec.restore
            let texts: [String?] = [restore?.backup, restore?.file, restore?.url]
            let secrets = subject.has(EtcdCluster.restoreSecretPath) ? 1 : 0
            let sources = texts.count(where: { $0 != nil }) + secrets
            return subject.has("spec.restore.id") && sources == 1 ? nil : restoreNeeds
        },
        .error(
            "spec.restore.from.cluster",
            and: "spec.restore.from.backup",
            cel: CELRule(
                at: "spec.restore",
                "!has(self.from) || !has(self.from.cluster) || has(self.from.backup) || "
                    + hasPoint("self"),
                says: "from.cluster requires from.backup or to"
            )
        ) { subject in
            subject.has("spec.restore.from.cluster") && subject.cluster.spec.restore?.backup == nil
                ? "requires spec.restore.from.backup or spec.restore.to" : nil
        },
        .error(
            "spec.restore.from.timeline",
            and: "spec.restore.from.backup",
            cel: CELRule(
                at: "spec.restore",
                "!has(self.from) || !has(self.from.timeline) || (has(self.from.backup) "
                    + "? self.from.backup == 'latest' : \(hasPoint("self")))",
                says: "from.timeline requires from.backup: latest"
            )
        ) { subject in
            let restore = subject.cluster.spec.restore
            return restore?.timeline != nil && restore?.backup != "latest"
                ? "requires spec.restore.from.backup to be latest" : nil
        },
        .error(
            "spec.restore.from.backup",
            and: "spec.backup.store",
            cel: CELRule(
                at: "spec",
                "!has(self.restore) || !(\(hasPoint("self.restore")) || has(self.restore.from) "
                    + "&& has(self.restore.from.backup)) "
                    + "|| (has(self.restore.from) && has(self.restore.from.cluster)) "
                    + "|| (has(self.backup) && \(StoreSchema.isSet(in: "self.backup")))",
                says: "a restore from a backup requires backup.store or restore.from.cluster"
            )
        ) { subject in
            subject.cluster.spec.restore?.backup != nil && !subject.has("spec.restore.from.cluster")
                && !subject.cluster.spec.backup.store.isThere
                ? "requires a backup store; set spec.backup.store to the store that holds the "
                    + "backup" : nil
        },
    ]

    static let targetRules: [SpecRule<EtcdCluster>] = [
        .error(
            "spec.restore.to",
            and: "spec.restore.to.time",
            "spec.restore.to.revision",
            "spec.restore.from.backup",
            cel: CELRule(
                at: "spec.restore",
                "!\(hasPoint("self")) || (has(self.to.time) != has(self.to.revision) "
                    + "&& !(has(self.from) && (has(self.from.file) || has(self.from.url) "
                    + "|| has(self.from.urlSecretRef))))",
                says: "to takes either time or revision, and none of from.file, from.url and "
                    + "from.urlSecretRef"
            )
        ) { subject in
            let targets = ["time", "revision"].filter { subject.has("spec.restore.to.\($0)") }
            // Editing the spec for a different restore can leave an empty `to: {}` behind.
            if targets.isEmpty { return nil }
            if targets.count != 1 { return "set either time or revision, not both" }
            return subject.cluster.spec.restore?.backup != nil
                ? nil
                : "does not apply to from.file, from.url or from.urlSecretRef; remove one of them"
        },
        requiresStore(
            "continuous.enabled",
            unless: "!has(self.continuous) || !has(self.continuous.enabled) "
                + "|| !self.continuous.enabled"
        ) { $0.continuous.isEnabled },
    ]

    static let backupRules: [SpecRule<EtcdCluster>] = [
        backupStoreRules, StoreSchema.all.flatMap(\.rules), storeObjectRules, secondStoreRules,
        standbyRules,
    ].flatMap(\.self)

    /// - Parameters:
    ///   - field: A path below `spec.backup`.
    ///   - isOff: The negation of `isOn`, in CEL.
    private static func requiresStore(
        _ field: String,
        unless isOff: String,
        isOn: @escaping @Sendable (ClusterSpec.Backup) -> Bool
    ) -> SpecRule<EtcdCluster> {
        let expression = "\(isOff) || \(StoreSchema.isSet(in: "self"))"
        let cel = CELRule(at: "spec.backup", expression, says: "\(field) requires a store")
        return .error("spec.backup.\(field)", and: "spec.backup.store", cel: cel) { subject in
            let backup = subject.cluster.spec.backup
            guard isOn(backup), !backup.store.isThere else { return nil }
            return "requires a backup store; set one of file, s3, pvc, azure and gcs in "
                + "spec.backup.store"
        }
    }

    private static let backupStoreRules: [SpecRule<EtcdCluster>] = [
        requiresStore(
            "verify.schedule",
            unless: "!has(self.verify) || self.verify.schedule == ''"
        ) { $0.drillSchedule != nil },
        requiresStore("schedule", unless: "!has(self.schedule) || self.schedule == ''") {
            $0.schedule != nil
        },
        .warning("spec.backup.timeZone", and: "spec.backup.schedule", "spec.backup.verify.schedule")
        { subject in
            let backup = subject.cluster.spec.backup
            let schedules: [Schedule] = [backup.schedule, backup.drillSchedule].compactMap { $0 }
            let zones: [String] = schedules.map { $0.timeZone ?? backup.timeZone }
            guard backup.timeZone != "UTC", let zone = zones.first, !zones.contains(backup.timeZone)
            else { return nil }
            return "has no effect, because the schedule's prefix selects \(zone); remove this "
                + "field or the prefix"
        },
    ]
}

extension Optional where Wrapped: Hashable {
    /// The wrapped value or a default, so that setting a group's first field creates the group.
    subscript(or new: Wrapped) -> Wrapped {
        get { self ?? new }
        set { self = newValue }
    }
}

extension String {
    /// Presents the empty string as nil, for a required field that is not set yet.
    var orNil: String? {
        get { isEmpty ? nil : self }
        set { self = newValue ?? "" }
    }
}
