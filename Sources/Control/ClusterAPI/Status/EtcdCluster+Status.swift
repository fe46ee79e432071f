extension EtcdCluster {
    /// What the operator reports of a cluster, group by group.
    static let statusFields: [StatusField] = [
        overview, conditions, members, work, DataLossStatus.fields, TLSStatus.fields,
        AuthStatus.fields, ReplacementStatus.fields, AdoptionStatus.fields, StandbyStatus.fields,
        restore(StatusField("status.restore", .object, "Status of the most recent spec.restore.")),
        restore(
            StatusField(
                "status.restores",
                .list(key: "id"),
                "The last ten restores that were started, newest first."
            )
        ),
    ].flatMap(\.self)

    private static let work = [
        StatusField("status.plan", .object, "The operator's next action."),
        StatusField("status.plan.next", .text, "The next step, if any."),
        StatusField("status.plan.reason", .text, "Reason for the current plan."),
        StatusField(
            "status.plan.waitingFor",
            .text,
            "What the operator is waiting for before it continues."
        ),
        StatusField(
            "status.plan.blockedBy",
            .text,
            "One-word reason why the operator is blocked. See the conditions for details."
        ),
        StatusField("status.plan.jobs", .texts, "Backup jobs that are due, if any."),
        StatusField("status.plan.objects", .texts, "Pending changes to Pods and PVCs, if any."),
        StatusField("status.backup", .object, "Status of the cluster's backups, if any."),
        StatusField("status.backup.store", .text, "Location of the backup store."),
        StatusField("status.backup.count", .integer, "Number of backups in the store."),
        StatusField("status.backup.last", .text, "Name of the latest backup."),
        StatusField("status.backup.time", .time, "Time at which the latest backup started."),
        StatusField(
            "status.backup.revision",
            .integer,
            "Last revision included in the latest backup."
        ),
        StatusField(
            "status.backup.size",
            .integer,
            "Size of the latest backup in the store, in bytes."
        ),
        StatusField("status.backup.next", .time, "Time of the next scheduled backup."),
        StatusField("status.backup.underWay", .text, "Backup operation in progress, if any."),
        StatusField("status.backup.message", .text, "Why the last backup attempt failed."),
        StatusField("status.backup.secondary", .object, "Status of the secondary backup store."),
        StatusField("status.backup.secondary.store", .text, "Location of the secondary store."),
        StatusField(
            "status.backup.secondary.count",
            .integer,
            "Number of backups in the secondary store."
        ),
        StatusField(
            "status.backup.secondary.last",
            .text,
            "Name of the latest backup in the secondary store."
        ),
        StatusField(
            "status.backup.secondary.time",
            .time,
            "Time at which the latest backup in the secondary store started."
        ),
        StatusField(
            "status.backup.secondary.behindSince",
            .time,
            "Time of the oldest backup or delta log segment that the secondary store still has "
                + "to receive. Absent when it is up to date."
        ),
        StatusField(
            "status.backup.secondary.message",
            .text,
            "Why the secondary store cannot be read or written."
        ),
        StatusField(
            "status.backup.log",
            .object,
            "Status of the delta log written by continuous backup."
        ),
        StatusField(
            "status.backup.log.first",
            .integer,
            "First revision that can be restored from the delta log."
        ),
        StatusField(
            "status.backup.log.revision",
            .integer,
            "Last revision that can be restored from the delta log."
        ),
        StatusField("status.backup.log.time", .time, "Time up to which all changes are saved."),
        StatusField(
            "status.backup.log.message",
            .text,
            "Why newer changes are not being saved. For one day after a gap in the delta log, "
                + "gives the cause of the gap."
        ),
        StatusField(
            "status.backup.recoverable",
            .object,
            "Range of points in time that can be restored."
        ),
        StatusField("status.backup.recoverable.from", .object, "Earliest restorable point."),
        StatusField(
            "status.backup.recoverable.from.revision",
            .integer,
            "Earliest restorable revision."
        ),
        StatusField(
            "status.backup.recoverable.from.time",
            .time,
            "Time at which the earliest restorable revision was saved."
        ),
        StatusField("status.backup.recoverable.to", .object, "Latest restorable point."),
        StatusField(
            "status.backup.recoverable.to.revision",
            .integer,
            "Latest restorable revision."
        ),
        StatusField(
            "status.backup.recoverable.to.time",
            .time,
            "Time up to which all changes are saved."
        ),
        StatusField(
            "status.backup.drill",
            .object,
            "Result of the last restore drill."
        ),
        StatusField("status.backup.drill.time", .time, "Time at which the drill started."),
        StatusField(
            "status.backup.drill.message",
            .text,
            "What the drill restored, or why it failed."
        ),
        StatusField(
            "status.backup.drill.seconds",
            .integer,
            "Seconds until a temporary member served the restored data. Set only if the drill "
                + "passed."
        ),
    ]

    /// A restore, or a list of them, with its fields.
    private static func restore(_ group: StatusField) -> [StatusField] {
        func field(_ name: String, _ kind: StatusField.Kind, _ summary: String) -> StatusField {
            StatusField("\(group.path).\(name)", kind, isRequired: name == "id", summary)
        }
        return [
            group,
            field("id", .text, "ID of the restore."),
            field(
                "phase",
                .text,
                words("Phase of the restore", RestoreStatus.Phase.allCases.map(\.rawValue))
            ),
            field("message", .text, "Source of the restore, its progress, or why it failed."),
            field("time", .time, "Time at which the restore entered this phase."),
            field(
                "revision",
                .integer,
                "Revision that was restored, before the revision was bumped."
            ),
            field(
                "authAsOf",
                .time,
                "Point in time that the restored users, roles and passwords date from."
            ),
            field("seconds", .integer, "Seconds until the cluster was available again."),
        ]
    }

    private static let overview = [
        StatusField("status", .object, "Most recently observed state of the cluster."),
        StatusField(
            "status.phase",
            .text,
            "One-word summary for display, such as Running. Automation should use the conditions "
                + "instead."
        ),
        StatusField(
            "status.observedGeneration",
            .integer,
            "The metadata.generation that this status reflects."
        ),
        StatusField("status.updated", .time, "Time at which the status last changed."),
        StatusField("status.clusterID", .text, "etcd cluster ID, in hexadecimal."),
        StatusField(
            "status.incarnation",
            .integer,
            "Starts at 1 and increases each time the cluster is restored from a backup or "
                + "recovered from a surviving member."
        ),
        StatusField("status.leader", .text, "Name of the current leader."),
        StatusField("status.revision", .integer, "Latest revision of the key-value store."),
        StatusField("status.dbSize", .integer, "Size of the largest member database, in bytes."),
        StatusField(
            "status.version",
            .text,
            "Lowest etcd version reported by any member."
        ),
        StatusField("status.replicas", .integer, "Number of members."),
        StatusField("status.readyReplicas", .integer, "Number of healthy voting members."),
        StatusField("status.selector", .text, "Label selector of the member Pods on Kubernetes."),
        StatusField("status.serviceURL", .text, "URL of the Service for clients on Kubernetes."),
        StatusField("status.dbSizeText", .text, "dbSize with a unit, for `kubectl get`."),
        StatusField(
            "status.endpoints",
            .texts,
            "Client URLs, in member order."
        ),
        StatusField(
            "status.warnings",
            .texts,
            "Warnings about the spec, such as fields that have no effect, and about volumes that "
                + "are too small."
        ),
    ]

    static let conditions = [
        StatusField(
            "status.conditions",
            .list(key: "type"),
            "Current conditions of the cluster. Types: "
                + Condition.Kind.allCases.map(\.rawValue).joined(separator: ", ") + "."
        ),
        StatusField("status.conditions.type", .text, isRequired: true, "Type of the condition."),
        StatusField(
            "status.conditions.status",
            .choice(Condition.Status.allCases.map(\.rawValue)),
            isRequired: true,
            "Status of the condition: True, False or Unknown."
        ),
        StatusField(
            "status.conditions.reason",
            .text,
            isRequired: true,
            "Machine-readable CamelCase reason for the status."
        ),
        StatusField(
            "status.conditions.message",
            .text,
            isRequired: true,
            "Human-readable explanation of the status."
        ),
        StatusField(
            "status.conditions.lastTransitionTime",
            .time,
            isRequired: true,
            "Last time the condition changed from one status to another."
        ),
        StatusField(
            "status.conditions.observedGeneration",
            .integer,
            "The metadata.generation that the condition was evaluated for."
        ),
    ]

    private static let members = [
        StatusField(
            "status.members",
            .list(key: "name"),
            "Status of each member, ordered by member number."
        ),
        StatusField(
            "status.members.name",
            .text,
            isRequired: true,
            "Name of the member, <cluster>-<number>. Numbers are never reused."
        ),
        StatusField("status.members.id", .text, "etcd member ID, in hexadecimal."),
        StatusField(
            "status.members.role",
            .text,
            words("Raft role of the member", MemberStatus.Role.allCases.map(\.rawValue))
        ),
        StatusField(
            "status.members.health",
            .text,
            words("Health of the member", MemberStatus.Health.allCases.map(\.rawValue))
        ),
        StatusField("status.members.message", .text, "Explanation of the member's health."),
        StatusField(
            "status.members.since",
            .time,
            "Time at which the member's health last changed."
        ),
        StatusField("status.members.version", .text, "etcd version reported by the member."),
        StatusField("status.members.dbSize", .integer, "Size of the member's database, in bytes."),
        StatusField("status.members.revision", .integer, "Latest revision on the member."),
        StatusField(
            "status.members.revisionTime",
            .time,
            "Time at which the member was last found healthy at a new revision."
        ),
        StatusField(
            "status.members.slot",
            .integer,
            "Index of the member's port pair in the cluster's port block, starting at 0."
        ),
        StatusField(
            "status.members.restarts",
            .integer,
            "Number of times the member has been restarted."
        ),
        StatusField(
            "status.members.processID",
            .integer,
            "Process ID of the member, while it is running."
        ),
        StatusField("status.members.clientURL", .text, "URL on which the member serves clients."),
        StatusField("status.members.peerURL", .text, "URL on which the member serves its peers."),
    ]

    /// The members that serve and those that are wanted are two columns.
    static let columns = [
        PrinterColumn("Ready", "integer", "status.readyReplicas"),
        PrinterColumn("Wanted", "integer", "spec.replicas"),
        PrinterColumn("Status", "string", "status.phase"),
        PrinterColumn("Leader", "string", "status.leader"),
        PrinterColumn("Revision", "integer", "status.revision"),
        PrinterColumn("DB Size", "string", "status.dbSizeText"),
        PrinterColumn("Version", "string", "status.version"),
        PrinterColumn("Engine", "string", "spec.engine.type", isWide: true),
        PrinterColumn("Cluster ID", "string", "status.clusterID", isWide: true),
        PrinterColumn("Service", "string", "status.serviceURL", isWide: true),
        PrinterColumn("Age", "date", "metadata.creationTimestamp"),
    ]

    /// The words a text may be. No `enum`: an operator that has learnt a new word must be able to
    /// write it where the definition is still the old one.
    private static func words(_ subject: String, _ words: [String]) -> String {
        "\(subject). One of \(words.joined(separator: ", "))."
    }
}
