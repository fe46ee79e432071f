package import ClusterAPI
import Prometheus

/// Renders the clusters' statuses as Prometheus metrics.
package enum ClusterMetrics {
    /// A metric family with zero or more samples per cluster.
    private struct Metric: Sendable {
        let name: String
        let help: String
        let samples: @Sendable (ObservedCluster) -> [Sample]

        init(
            _ name: String,
            _ help: String,
            _ samples: @escaping @Sendable (ObservedCluster) -> [Sample]
        ) {
            (self.name, self.help, self.samples) = (name, help, samples)
        }
    }

    private struct ObservedCluster {
        let cluster: EtcdCluster
        let status: ClusterStatus
        let now: Timestamp

        var isExternal: Bool { cluster.spec.isExternal }
    }

    private struct Sample {
        var labels: Exposition.Labels = []
        let value: Int64
    }

    /// - Parameter rejectedFiles: Paths of rejected spec files; duplicates are ignored.
    /// - Parameter now: The time against which ages are computed.
    /// - Parameter isManaged: Whether an operator is running.
    package static func text(
        of clusters: [EtcdCluster],
        users: [UserResource] = [],
        rejectedFiles: [String] = [],
        at now: Timestamp,
        isManaged: Bool
    ) -> String {
        var out = Exposition()
        out.flag(
            "etcd_operator_up",
            isManaged,
            "Whether an operator is managing the clusters (1) or not (0)."
        )
        out.begin(
            "etcd_operator_spec_file_rejected",
            .gauge,
            "Present while the operator rejects the spec file; always 1."
        )
        for file in Set(rejectedFiles).sorted() { out.add(1, [("file", visible(file))]) }
        for metric in all {
            let name = "etcd_operator_\(metric.name)"
            out.begin(name, name.hasSuffix("_total") ? .counter : .gauge, metric.help)
            for cluster in clusters {
                guard let status = cluster.status else { continue }
                let owner = [("namespace", cluster.name.namespace), ("cluster", cluster.name.name)]
                for sample in metric.samples(
                    ObservedCluster(cluster: cluster, status: status, now: now)
                ) {
                    out.add(sample.value, owner + sample.labels)
                }
            }
        }
        UserMetrics.write(users, to: &out)
        return out.text
    }

    /// The exposition format has no escapes for control characters other than line feeds.
    static func visible(_ label: String) -> String {
        label.escapingControls(keepingLayout: true)
    }

    private static let all = overview + plans + backups + losses + drills

    private static let overview = [
        Metric("desired_members", "Number of voting members requested by the spec.") {
            $0.isExternal ? [] : one(Int64($0.cluster.spec.replicas))
        },
        Metric("external", "Present for an etcd that the operator only backs up; always 1.") {
            $0.isExternal ? one(1) : []
        },
        Metric("members", "Number of members in the cluster record.") {
            one(Int64($0.status.replicas))
        },
        Metric("ready_members", "Number of healthy voting members.") {
            one(Int64($0.status.readyReplicas))
        },
        Metric("has_quorum", "Whether a majority of the voters is healthy (1) or not (0).") {
            one($0.status.condition(.quorumHealthy)?.status == .true ? 1 : 0)
        },
        Metric("has_leader", "Whether the cluster has a leader (1) or not (0).") {
            one($0.status.leader == nil ? 0 : 1)
        },
        Metric("condition", "Current status of each condition, as labels; always 1.") {
            $0.status.conditions.map { condition in
                let status = condition.status.rawValue
                return Sample(
                    labels: [("type", condition.type.rawValue), ("status", status)],
                    value: 1
                )
            }
        },
        Metric("member_healthy", "Whether the member is healthy (1) or not (0).") {
            $0.status.members.map { member in
                let isHealthy = member.health == .healthy
                return Sample(
                    labels: [("member", visible(member.name))],
                    value: isHealthy ? 1 : 0
                )
            }
        },
        Metric("member_restarts_total", "Number of times the member was restarted.") {
            ($0.isExternal ? [] : $0.status.members).map {
                Sample(labels: [("member", visible($0.name))], value: Int64($0.restarts))
            }
        },
        Metric("revision", "Latest revision of the key-value store.") { one($0.status.revision) },
        Metric("standby_lag_seconds", "Age of the last word of its source that a standby has.") {
            one($0.status.standby?.lagSeconds)
        },
        Metric("db_size_bytes", "Size of the largest member database.") {
            one($0.status.dbSize)
        },
        Metric("certificate_expiry_timestamp_seconds", "Earliest expiry of a certificate in use.") {
            one($0.status.tls?.expiresAt?.seconds)
        },
        Metric("outdated_clients", "Clients that must load a new certificate.") { seen in
            one(seen.status.tls.map { Int64($0.clients?.count ?? 0) })
        },
        Metric("client_restart_timestamp_seconds", "When clients with old files are cut off.") {
            one($0.status.tls?.restartClientsBy?.seconds)
        },
    ]

    private static let plans: [Metric] = [
        Metric("phase", "Current phase, as a label; always 1.") { seen in
            [Sample(labels: [("phase", visible(seen.status.phase))], value: 1)]
        },
        Metric("blocked", "Present while the plan is blocked, with the reason; always 1.") { seen in
            guard let reason = seen.status.plan?.blockedBy else { return [] }
            return [Sample(labels: [("reason", visible(reason))], value: 1)]
        },
    ]

    private static let backups = [
        Metric("backups", "Number of full backups in the backup store.") {
            one($0.status.backup.map { Int64($0.count) })
        },
        Metric("backup_last_success_timestamp_seconds", "Start time of the latest full backup.") {
            one($0.status.backup?.time?.seconds)
        },
        Metric("backup_size_bytes", "Stored size of the latest full backup.") {
            one($0.status.backup?.size)
        },
        Metric("backup_lag_seconds", "Age of the latest backed-up state (potential data loss).") {
            seen in
            let backup = seen.status.backup
            let saved = [backup?.time, backup?.log?.time].compactMap(\.self).max()
            return one(saved.map { max(0, seen.now.seconds - $0.seconds) })
        },
        Metric(
            "backup_secondary_healthy",
            "1 if the secondary backup store is neither failing nor behind."
        ) { seen in
            guard let secondary = seen.status.backup?.secondary else { return [] }
            return one(secondary.message == nil && secondary.behindSince == nil ? 1 : 0)
        },
        Metric(
            "backup_secondary_last_success_timestamp_seconds",
            "Start time of the latest full backup in the secondary backup store."
        ) {
            one($0.status.backup?.secondary?.time?.seconds)
        },
        Metric("recoverable_from_revision", "First revision of the restorable range.") {
            one($0.status.backup?.recoverable?.from.revision)
        },
        Metric("recoverable_to_revision", "Latest revision that can be restored.") {
            one($0.status.backup?.recoverable?.to.revision)
        },
    ]

    private static let losses = [
        Metric("data_loss_timestamp_seconds", "Time of the last recovery from lost data.") {
            one($0.status.lastDataLoss?.time.seconds)
        },
        Metric("data_loss_highest_revision", "Highest revision observed before that recovery.") {
            one($0.status.lastDataLoss?.highestRevision)
        },
        Metric("data_loss_recovered_revision", "Revision that was recovered.") {
            one($0.status.lastDataLoss?.recoveredRevision)
        },
        Metric("data_loss_window_seconds", "Time from the recovered to the highest revision.") {
            one($0.status.lastDataLoss?.seconds)
        },
    ]

    private static let drills = [
        Metric("restore_drill_passed", "Whether the last restore drill passed (1) or not (0).") {
            one($0.status.backup?.drill.map { $0.seconds == nil ? 0 : 1 })
        },
        Metric("restore_drill_timestamp_seconds", "Start time of the last restore drill.") {
            one($0.status.backup?.drill?.time.seconds)
        },
        Metric(
            "restore_drill_duration_seconds",
            "Duration of the last restore drill, if it passed."
        ) {
            one($0.status.backup?.drill?.seconds)
        },
    ]

    /// One sample, or none if the value is unknown.
    private static func one(_ value: Int64?) -> [Sample] {
        value.map { [Sample(value: $0)] } ?? []
    }
}
