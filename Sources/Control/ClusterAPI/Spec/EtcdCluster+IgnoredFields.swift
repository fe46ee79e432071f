extension EtcdCluster {
    /// Warnings for fields that are set but have no effect, given the rest of the spec.
    ///
    /// These are never errors, because such a spec runs. Nor does a field switch on the feature
    /// that it belongs to: that could make an existing cluster compact or delete more.
    static let ignoredFieldRules: [SpecRule<EtcdCluster>] = [
        settingsRules, healingRules, maintenanceRules, storeRules, backupOptionRules,
        retentionRules(isSecondary: false), retentionRules(isSecondary: true),
    ].flatMap(\.self)

    private typealias Rules = [SpecRule<EtcdCluster>]
    typealias Subject = SpecRule<EtcdCluster>.Subject

    private static let compactionMode = "spec.settings.autoCompaction.mode"
    private static let defragmentSchedule = "spec.maintenance.defragment.schedule"
    private static let retentionPolicy = "spec.backup.retention.policy"
    private static let storePaths = [
        "spec.backup.store", "spec.backup.store.file", "spec.backup.store.file.path",
        "spec.backup.store.s3", "spec.backup.store.s3.bucket", "spec.backup.store.pvc",
        "spec.backup.store.pvc.claimName", "spec.backup.store.azure", "spec.backup.store.gcs",
    ]

    private static let settingsRules: Rules = [
        ignored("spec.settings.autoCompaction.retention", dependingOn: [compactionMode]) {
            if $0.cluster.spec.settings.autoCompaction.mode == .periodic { return nil }
            return unless(compactionMode, is: "Periodic")
        },
        ignored("spec.settings.autoCompaction.revisions", dependingOn: [compactionMode]) {
            if $0.cluster.spec.settings.autoCompaction.mode == .revision { return nil }
            return unless(compactionMode, is: "Revision")
        },
        ignored("spec.settings.extraArgs", dependingOn: ["spec.engine.type"]) { subject in
            guard case .embedded = subject.cluster.spec.engine else { return nil }
            let names = subject.cluster.spec.settings.extraArgs.map(\.name)
            let unused = names.filter { EmbeddedFlags.ignored.contains($0) }
            if unused.isEmpty { return nil }
            let list = unused.joined(separator: ", ")
            let pronoun = unused.count == 1 ? "it" : "them"
            return "the embedded engine ignores \(list); remove \(pronoun), or set "
                + "spec.engine.type to etcd"
        },
        ignored(ManagedFlags.metricsField, dependingOn: ["spec.settings.extraArgs"]) { subject in
            let spec = subject.cluster.spec
            guard spec.settings.separateMetricsPort == true, !spec.usesMetricsPorts else {
                return nil
            }
            return "has no effect with \(ManagedFlags.metrics) in spec.settings.extraArgs; remove "
                + "one of them"
        },
    ]

    private static let healingRules: Rules = [
        ignored("spec.healing.quorumLoss.after", dependingOn: ["spec.healing.quorumLoss.policy"]) {
            if $0.cluster.spec.healing.quorumLoss.policy.isAutomatic { return nil }
            return unless("spec.healing.quorumLoss.policy", is: "Automatic or AcceptLoss")
        },
        ignored("spec.healing.dataLoss.after", dependingOn: ["spec.healing.dataLoss.policy"]) {
            if $0.cluster.spec.healing.dataLoss.policy.isAutomatic { return nil }
            return unless("spec.healing.dataLoss.policy", is: "Automatic or AcceptLoss")
        },
    ]

    private static let maintenanceRules: Rules = [
        needsDefragmentSchedule("spec.maintenance.defragment.freeSpaceAbove"),
        needsDefragmentSchedule("spec.maintenance.defragment.ratioAbove"),
        ignored(defragmentSchedule, dependingOn: ["spec.maintenance.defragment.ratioAbove"]) {
            let defragment = $0.cluster.spec.maintenance.defragment
            guard defragment.schedule != nil, defragment.ratioAbove >= 1 else { return nil }
            return "has no effect, because free space never exceeds the whole database file; set "
                + "spec.maintenance.defragment.ratioAbove below 1"
        },
        ignored(
            defragmentSchedule,
            dependingOn: ["spec.maintenance.defragment.freeSpaceAbove", "spec.storage.quota"]
        ) { subject in
            let defragment = subject.cluster.spec.maintenance.defragment
            let quota = subject.cluster.spec.storage.quota
            guard defragment.schedule != nil, defragment.freeSpaceAbove >= quota,
                !subject.cluster.spec.isExternal
            else { return nil }
            return "has no effect, because a database with a quota of \(quota) never has more than "
                + "\(defragment.freeSpaceAbove) free; lower "
                + "spec.maintenance.defragment.freeSpaceAbove"
        },
        ignored("spec.maintenance.hashCheck", dependingOn: ["spec.replicas"]) { subject in
            let spec = subject.cluster.spec
            guard spec.replicas == 1, !spec.isEmbedded, spec.maintenance.hashCheck > .zero else {
                return nil
            }
            return "has no effect on a single member of upstream etcd, which has no peer to "
                + "compare with; raise spec.replicas, or remove this field"
        },
    ]

    private static let storeRules: Rules = [
        needsStore(retentionPolicy),
        needsStore("spec.backup.retention.keepLast"),
        needsStore("spec.backup.retention.window"),
        needsStore(logWindowPath),
        keysNeedStore("spec.backup.encryption.keyFile"),
        keysNeedStore("spec.backup.encryption.keySecretRef"),
        needsStore("spec.backup.serviceAccountName") { $0.standby == nil },
        needsStore("spec.backup.objectives.rpo") { $0.backup.objectives.rpo > .zero },
        needsStore("spec.backup.objectives.rto") { $0.backup.objectives.rto > .zero },
        needsStore("spec.healing.dataLoss.policy") { $0.healing.dataLoss.policy.isAutomatic },
        needsStore("spec.healing.dataLoss.after"),
        needsStore("spec.upgrade.backupFirst") { $0.upgrade.backupFirst == .required },
    ]

    private static let backupOptionRules: Rules = [
        ignored(
            "spec.backup.timeZone",
            dependingOn: ["spec.backup.schedule", "spec.backup.verify.schedule"]
        ) { subject in
            let backup = subject.cluster.spec.backup
            guard backup.schedule == nil, backup.drillSchedule == nil else { return nil }
            return "has no effect without spec.backup.schedule or spec.backup.verify.schedule; set "
                + "one of them, or remove this field"
        },
        needsContinuousBackup("spec.backup.continuous.flushInterval"),
        needsContinuousBackup("spec.backup.continuous.flushSize"),
        ignored(
            "spec.restore.allowOldUsers",
            dependingOn: [
                "spec.restore", "spec.restore.from.backup", "spec.restore.to",
                "spec.restore.to.time", "spec.restore.to.revision",
            ]
        ) { subject in
            guard let restore = subject.cluster.spec.restore, restore.allowsOldUsers == true,
                restore.backup != "latest", restore.time == nil, restore.revision == nil
            else { return nil }
            return "has no effect unless the restore replays the delta log; set "
                + "spec.restore.from.backup to latest, or remove this field"
        },
    ]

    private static func needsDefragmentSchedule(_ path: String) -> SpecRule<EtcdCluster> {
        ignored(path, dependingOn: [defragmentSchedule]) { subject in
            guard subject.cluster.spec.maintenance.defragment.schedule == nil else { return nil }
            return "has no effect without \(defragmentSchedule); set that, or remove this field"
        }
    }

    private static func needsContinuousBackup(_ path: String) -> SpecRule<EtcdCluster> {
        ignored(path, dependingOn: ["spec.backup.continuous.enabled"]) { subject in
            if subject.cluster.spec.backup.continuous.isEnabled { return nil }
            return unless("spec.backup.continuous.enabled", is: "true")
        }
    }

    /// - Parameter isOn: False for a value that turns the feature off, which needs no store.
    private static func needsStore(
        _ path: String,
        isOn: @escaping @Sendable (ClusterSpec) -> Bool = { _ in true }
    ) -> SpecRule<EtcdCluster> {
        ignored(path, dependingOn: storePaths) { subject in
            let spec = subject.cluster.spec
            guard isOn(spec), !spec.backup.store.isThere else { return nil }
            return "has no effect without a backup store; set spec.backup.store, or remove this "
                + "field"
        }
    }

    /// Does not advise removing the field, because a store that is set later would get unencrypted
    /// backups.
    private static func keysNeedStore(_ path: String) -> SpecRule<EtcdCluster> {
        ignored(path, dependingOn: storePaths) { subject in
            let spec = subject.cluster.spec
            guard !spec.standbyUsesBackupKeys, !spec.backup.store.isThere else { return nil }
            return "has no effect without a backup store; set spec.backup.store, and keep the "
                + "keys, which earlier backups may need"
        }
    }

    static func unless(_ path: String, is value: String) -> String {
        "has no effect unless \(path) is \(value); set that, or remove this field"
    }

    /// A warning that applies only if the user wrote the field at `path`.
    ///
    /// - Parameter others: The fields that `problem` reads. An error in one suppresses the warning.
    static func ignored(
        _ path: String,
        dependingOn others: [String],
        problem: @escaping @Sendable (Subject) -> String?
    ) -> SpecRule<EtcdCluster> {
        let field = FieldPath(parsing: path)
        return SpecRule<EtcdCluster>(path, and: others, cel: nil) { subject in
            guard subject.has(path), let message = problem(subject) else { return nil }
            return isPrintedDefault(field, in: subject) ? nil : message
        }
    }

    /// Whether the field has its default value in a spec that spells out every field, as the
    /// output of `get -o yaml` does. In any other spec, a default value was written on purpose.
    private static func isPrintedDefault(_ path: FieldPath, in subject: Subject) -> Bool {
        let cluster = subject.cluster
        guard let field = schema.field(path), field.read(cluster) == field.defaultValue?.value
        else { return false }
        let spec = FieldPath(["spec"])
        // A cluster that is older than a field's default prints no value for it.
        let printed = schema.fields.filter { $0.path.isBelow(spec) && $0.defaultValue != nil }
        return printed.allSatisfy { $0.read(cluster) == nil || subject.present.contains($0.path) }
    }
}

extension EtcdBackup {
    /// A warning if this request is for `target` and would stay pending with its spec.
    package func warning(given target: EtcdCluster) -> SpecProblem? {
        guard target.name == cluster, !target.spec.backup.store.isThere else { return nil }
        return SpecProblem(
            severity: .warning,
            path: "spec.cluster",
            message: "backup \(metadata.name) cannot be taken, because \(cluster) has no backup "
                + "store; set spec.backup.store in that cluster's spec",
            mark: nil
        )
    }
}
