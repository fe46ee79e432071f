/// A request for a one-time backup, taken as soon as the cluster is available.
package struct EtcdBackup: Resource {
    package static let kind = "EtcdBackup"
    package static let plural = "etcdbackups"
    package static let singular = "etcdbackup"
    package static let shortNames = ["eb"]

    package struct Spec: Hashable, Sendable {
        /// The name of a cluster in the same namespace.
        package var cluster = ""
    }

    package struct Status: Hashable, Sendable, Codable {
        package enum Phase: String, CaseIterable, Hashable, Sendable, Codable {
            /// Not taken yet; `message` gives the reason.
            case pending = "Pending"
            case taken = "Taken"
        }

        package var phase: Phase
        package var message: String?
        /// The backup's name in the store.
        package var backup: String?
        package var time: Timestamp?
        package var revision: Int64?
        /// The size in the store, in bytes.
        package var size: Int64?
        /// Set while the backup is blocked by a problem that may need manual intervention.
        package var reason: String?
        /// This and `conditions` are set on Kubernetes, for tools that wait for the backup.
        package var observedGeneration: Int64?
        package var conditions: [Condition]?

        /// The phase stays `Taken`, so that the backup is not taken again.
        package static let expiredMessage = "the backup has expired or was deleted"

        package init(_ phase: Phase, message: String? = nil) {
            self.phase = phase
            self.message = message
        }
    }

    package var metadata: Metadata
    package var spec = Spec()
    package var status: Status?

    package init(metadata: Metadata) {
        self.metadata = metadata
    }

    package var cluster: ClusterName {
        ClusterName(namespace: metadata.namespace, name: spec.cluster)
    }

    /// The `generateName` of the requests of `backup create`, whose backups expire like any other.
    package static func generatedPrefix(for cluster: ClusterName) -> String { "\(cluster.name)-" }
}

extension EtcdBackup {
    package static let schema = Schema<EtcdBackup>(
        summary: "EtcdBackup requests a one-time backup of an etcd cluster.",
        groups: [
            FieldGroup("metadata", "Standard object metadata."),
            FieldGroup("spec", "The cluster to back up."),
        ],
        fields: metadataFields(
            name: 63,
            "Name of the request, such as before-the-migration. One backup is taken per name."
        ) + [
            .text(
                "spec.cluster",
                \.spec.cluster,
                .label(maxLength: 63),
                isRequired: true,
                "Name of an EtcdCluster in the same namespace. The backup is written to the store "
                    + "set in that cluster's spec.backup."
            )
        ],
        refusals: FieldRefusal.common,
        status: StatusField.status(statusFields, "Observed state of the backup."),
        columns: [
            PrinterColumn("Cluster", "string", "spec.cluster"),
            PrinterColumn("Status", "string", "status.phase"),
            PrinterColumn("Revision", "integer", "status.revision"),
            PrinterColumn("Size", "integer", "status.size"),
            PrinterColumn("Backup", "string", "status.backup"),
            PrinterColumn("Age", "date", "metadata.creationTimestamp"),
            PrinterColumn("Message", "string", "status.message"),
        ]
    )

    private static let statusFields: [StatusField] = [
        .text(
            "phase",
            "Phase of the backup. One of "
                + "\(Status.Phase.allCases.map(\.rawValue).joined(separator: ", "))."
        ),
        .text("message", "Why the backup is still pending, or that it has expired."),
        .text("backup", "Name of the backup in the backup store."),
        .time("time", "Time at which the backup started."),
        .integer("revision", "Last revision included in the backup."),
        .integer("size", "Size of the backup in the store, in bytes."),
        .text("reason", "Set while the backup cannot be taken."),
        .integer("observedGeneration", "Generation that this describes."),
        .list(
            "conditions",
            key: "type",
            EtcdCluster.conditionStatus,
            "Ready, and Stalled while there is a reason."
        ),
    ]
}
