extension EtcdCluster {
    /// How many members should be healthy. For an external etcd, those that the operator has found.
    package var expectedMembers: Int { spec.isExternal ? status?.replicas ?? 0 : spec.replicas }

    /// The fields of `ClusterStatus`.
    static let statusFields = StatusField.status(
        clusterStatus,
        "Most recently observed state of the cluster."
    )

    private static let clusterStatus: [StatusField] = [
        .text(
            "phase",
            "One-word summary for display, such as Running. Automation should use the conditions "
                + "instead."
        ),
        .integer("observedGeneration", "The metadata.generation that this status reflects."),
        .time("updated", "Time at which the status last changed."),
        .text("clusterID", "etcd cluster ID, in hexadecimal."),
        .integer(
            "incarnation",
            "Starts at 1 and increases each time the cluster is restored from a backup or "
                + "recovered from a surviving member."
        ),
        .text("leader", "Name of the current leader."),
        .integer("revision", "Latest revision of the key-value store."),
        .integer("dbSize", "Size of the largest member database, in bytes."),
        .text("version", "Lowest etcd version reported by any member."),
        .integer("replicas", "Number of members."),
        .integer("readyReplicas", "Number of healthy voting members."),
        .text("selector", "Label selector of the member Pods on Kubernetes."),
        .text("serviceURL", "URL of the Service for clients on Kubernetes."),
        .text("dbSizeText", "dbSize with a unit, for `kubectl get`."),
        .text(
            "backupText",
            "Reason of BackupHealthy, or BackupFailing from the third failed backup in a row, for "
                + "`kubectl get`."
        ),
        .text("engine", "spec.engine.type, or external, for `kubectl get`."),
        .texts("endpoints", "Client URLs, in member order."),
        .texts(
            "warnings",
            "Warnings about the spec, such as fields that have no effect, about volumes that "
                + "are too small, and about undeclared users that came with a promotion."
        ),
        .list(
            "conditions",
            key: "type",
            conditionStatus,
            "Current conditions of the cluster. Types: "
                + Condition.Kind.allCases.map(\.rawValue).joined(separator: ", ") + "."
        ),
        .list(
            "members",
            key: "name",
            memberStatus,
            "Status of each member, ordered by member number."
        ),
        .object("plan", planStatus, "The operator's next action."),
        .object("backup", backupStatus, "Status of the cluster's backups, if any."),
        .object(
            "lastDataLoss",
            DataLossStatus.fields,
            "Writes lost in the last recovery from a lost majority or restore after a total loss."
        ),
        .object("tls", TLSStatus.fields, "State of the certificates, while any are in use."),
        .object(
            "auth",
            AuthStatus.fields,
            "State of authentication, once it is known. Absent for a cluster that uses neither "
                + "authentication nor TLS."
        ),
        .object(
            "replacement",
            ReplacementStatus.fields,
            "The current request to replace a member."
        ),
        .object("adoption", AdoptionStatus.fields, "Progress of spec.adopt on Kubernetes."),
        .object("standby", StandbyStatus.fields, "Progress of spec.standby, until the promotion."),
        .object("restore", restoreStatus, "Status of the most recent spec.restore."),
        .list(
            "restores",
            key: "id",
            restoreStatus,
            "The last ten restores that were started, newest first."
        ),
    ]

    static let conditionStatus: [StatusField] = [
        .text("type", isRequired: true, "Type of the condition."),
        .choice(
            "status",
            Condition.Status.allCases.map(\.rawValue),
            isRequired: true,
            "Status of the condition: True, False or Unknown."
        ),
        .text("reason", isRequired: true, "Machine-readable CamelCase reason for the status."),
        .text("message", isRequired: true, "Human-readable explanation of the status."),
        .time(
            "lastTransitionTime",
            isRequired: true,
            "Last time the condition changed from one status to another."
        ),
        .integer(
            "observedGeneration",
            "The metadata.generation that the condition was evaluated for."
        ),
    ]

    private static let memberStatus: [StatusField] = [
        .text(
            "name",
            isRequired: true,
            "Name of the member, <cluster>-<number>. Numbers are never reused. A member of an "
                + "external etcd keeps its own name."
        ),
        .text("id", "etcd member ID, in hexadecimal."),
        .text("role", words("Raft role of the member", MemberStatus.Role.allCases.map(\.rawValue))),
        .text(
            "health",
            words("Health of the member", MemberStatus.Health.allCases.map(\.rawValue))
        ),
        .text("message", "Explanation of the member's health."),
        .time("since", "Time at which the member's health last changed."),
        .text("version", "etcd version reported by the member."),
        .text(
            "release",
            "Release of etcd-operator that the member's binary or agent is from, or a bound such "
                + "as <0.6.0 if it does not report one."
        ),
        .integer("dbSize", "Size of the member's database, in bytes."),
        .integer("revision", "Latest revision on the member."),
        .time("revisionTime", "Time at which the member was last found healthy at a new revision."),
        .integer(
            "slot",
            "Index of the member's peer port in the cluster's port block, starting at 0."
        ),
        .integer("restarts", "Number of times the member has been restarted."),
        .text("zone", "Zone of the member's node. Kubernetes only."),
        .integer("processID", "Process ID of the member, while it is running."),
        .text("clientURL", "URL on which the member serves clients."),
        .text("peerURL", "URL on which the member serves its peers."),
        .text("metricsURL", "URL of the member's separate metrics port, if it has one."),
    ]

    private static let planStatus: [StatusField] = [
        .text("next", "The next step, if any."),
        .text("reason", "Reason for the current plan."),
        .text("waitingFor", "What the operator is waiting for before it continues."),
        .text(
            "blockedBy",
            "One-word reason why the operator is blocked. See the conditions for details."
        ),
        .text("restoreCaveat", "What a restore would wait for, or give up, if requested now."),
        .texts("jobs", "Backup jobs that are due, if any."),
        .texts("objects", "Pending changes to Pods and PVCs, if any."),
    ]

    private static let backupStatus: [StatusField] = [
        .text("store", "Location of the backup store."),
        .text("timeline", "Timeline that the cluster writes, as shown by `backup list`."),
        .integer("count", "Number of backups in the store."),
        .text("last", "Name of the latest backup."),
        .time("time", "Time at which the latest backup started."),
        .integer("revision", "Last revision included in the latest backup."),
        .integer("size", "Size of the latest backup in the store, in bytes."),
        .time("next", "Time of the next scheduled backup."),
        .integer("failures", "Number of backups in a row that have failed, manual ones included."),
        .text("underWay", "Backup operation in progress, if any."),
        .text("message", "Why the last backup attempt failed."),
        .object("secondary", secondaryStatus, "Status of the secondary backup store."),
        .object("log", logStatus, "Status of the delta log written by continuous backup."),
        .object(
            "recoverable",
            recoverableStatus,
            "Newest range in which every time and revision can be restored. Without continuous "
                + "backup, it is the latest backup. Older backups can be restored too."
        ),
        .object("drill", drillStatus, "Result of the last restore drill."),
    ]

    private static let secondaryStatus: [StatusField] = [
        .text("store", "Location of the secondary store."),
        .integer("count", "Number of backups in the secondary store."),
        .text("last", "Name of the latest backup in the secondary store."),
        .time("time", "Time at which the latest backup in the secondary store started."),
        .time(
            "behindSince",
            "Time of the oldest backup or delta log segment that the secondary store still has "
                + "to receive. Absent when it is up to date."
        ),
        .text("message", "Why the secondary store cannot be read or written."),
    ]

    private static let logStatus: [StatusField] = [
        .integer("first", "First revision that can be restored from the delta log."),
        .integer("revision", "Last revision that can be restored from the delta log."),
        .time("time", "Time up to which all changes are saved."),
        .text(
            "message",
            "Why newer changes are not being saved. For one day after a gap in the delta log, "
                + "gives the cause of the gap."
        ),
    ]

    private static let recoverableStatus: [StatusField] = [
        .object("from", earliestPointStatus, "Start of the range."),
        .object("to", latestPointStatus, "End of the range."),
    ]

    private static let earliestPointStatus: [StatusField] = [
        .integer("revision", "First revision of the range."),
        .time("time", "First time of the range."),
    ]

    private static let latestPointStatus: [StatusField] = [
        .integer("revision", "Latest restorable revision."),
        .time("time", "Time up to which all changes are saved."),
    ]

    private static let drillStatus: [StatusField] = [
        .time("time", "Time at which the drill started."),
        .text("message", "What the drill restored, or why it failed."),
        .integer(
            "seconds",
            "Seconds until a temporary member served the restored data. Set only if the drill "
                + "passed."
        ),
    ]

    private static let restoreStatus: [StatusField] = [
        .text("id", isRequired: true, "ID of the restore."),
        .text("phase", words("Phase of the restore", RestoreStatus.Phase.allCases.map(\.rawValue))),
        .text("message", "Source of the restore, its progress, or why it failed."),
        .time("time", "Time at which the restore entered this phase."),
        .integer("revision", "Revision that was restored, before the revision was bumped."),
        .time("authAsOf", "Point in time that the restored users, roles and passwords date from."),
        .integer("revokedLeases", "Number of leases that were revoked. Unset if they were kept."),
        .integer("seconds", "Seconds until the cluster was available again."),
    ]

    /// Ready and desired replicas are separate columns, because a column shows only one field.
    static let columns = [
        PrinterColumn("Ready", "integer", "status.readyReplicas"),
        PrinterColumn("Wanted", "integer", "spec.replicas"),
        PrinterColumn("Status", "string", "status.phase"),
        PrinterColumn("Leader", "string", "status.leader"),
        PrinterColumn("Revision", "integer", "status.revision"),
        PrinterColumn("DB Size", "string", "status.dbSizeText"),
        PrinterColumn("Version", "string", "status.version"),
        PrinterColumn("Engine", "string", "status.engine"),
        PrinterColumn("Cluster ID", "string", "status.clusterID", isWide: true),
        PrinterColumn("Service", "string", "status.serviceURL", isWide: true),
        PrinterColumn("Age", "date", "metadata.creationTimestamp"),
        // After the age, so that scripts find the other columns in their places.
        PrinterColumn("Backup", "string", "status.backupText"),
        PrinterColumn("Backup Age", "date", "status.backup.time", isWide: true),
    ]

    /// Lists the possible values in a description. A CRD `enum` would keep a newer operator from
    /// writing a new value while the old CRD is installed.
    private static func words(_ subject: String, _ words: [String]) -> String {
        "\(subject). One of \(words.joined(separator: ", "))."
    }
}
