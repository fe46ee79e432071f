/// What the operator reports of an EtcdUser.
package struct UserStatus: Hashable, Sendable, Codable {
    /// The current keys and values that the user may write.
    package struct Usage: Hashable, Sendable, Codable {
        package struct Range: Hashable, Sendable, Codable {
            /// `Permission.label`.
            package let range: String
            package var keys: Int64 = 0
            package var bytes: Int64 = 0

            package init(_ range: String) {
                self.range = range
            }
        }

        package let time: Timestamp
        package var keys: Int64 = 0
        package var bytes: Int64 = 0
        package var ranges: [Range] = []

        package init(at time: Timestamp) {
            self.time = time
        }
    }

    package var observedGeneration: Int64 = 0
    package var conditions: [Condition] = []
    /// Nil outside Kubernetes, and until the Secret is written.
    package var secretName: String?
    package var usage: Usage?
    package var restore: RewindStatus?

    package init() {}

    package var ready: Condition? { conditions.first { $0.type == .ready } }

    package mutating func setReady(
        _ isReady: Bool,
        reason: String,
        _ message: String,
        at now: Timestamp
    ) {
        let status: Condition.Status = isReady ? .true : .false
        conditions = [
            Condition(
                type: .ready,
                status: status,
                reason: reason,
                message: message,
                lastTransitionTime: ready.flatMap {
                    $0.status == status ? $0.lastTransitionTime : nil
                } ?? now,
                observedGeneration: observedGeneration
            )
        ]
    }

    static let fields: [StatusField] =
        [
            StatusField("status", .object, "Observed state of the user."),
            StatusField("status.observedGeneration", .integer, "Generation that this describes."),
            StatusField("status.conditions", .list(key: "type"), "The condition Ready."),
        ] + EtcdCluster.conditions.dropFirst() + [
            StatusField("status.secretName", .text, "Secret that holds the credentials."),
            StatusField("status.usage", .object, "Current keys that the user may write."),
            StatusField("status.usage.time", .time, "When they were measured."),
            StatusField("status.usage.keys", .integer, "Number of keys."),
            StatusField(
                "status.usage.bytes",
                .integer,
                "Size of keys and values, without history."
            ),
            StatusField(
                "status.usage.ranges",
                .list(key: "range"),
                "The same for each permission."
            ),
            StatusField("status.usage.ranges.range", .text, isRequired: true, "Its keys."),
            StatusField("status.usage.ranges.keys", .integer, "Number of keys."),
            StatusField("status.usage.ranges.bytes", .integer, "Size of keys and values."),
            StatusField("status.restore", .object, "The latest rewind."),
            StatusField("status.restore.id", .text, "Its spec.restore.id."),
            StatusField(
                "status.restore.phase",
                .choice(RewindStatus.Phase.allCases.map(\.rawValue)),
                "Pending until it has ended. The other phases are final."
            ),
            StatusField("status.restore.message", .text, "What it changed, or why it has not."),
            StatusField("status.restore.safetyBackup", .text, "Backup of the state before it."),
        ]
}

/// One rewind of a user's keys.
package struct RewindStatus: Hashable, Sendable, Codable {
    package enum Phase: String, CaseIterable, Hashable, Sendable, Codable {
        case pending = "Pending"
        case done = "Done"
        case failed = "Failed"
        case skipped = "Skipped"
    }

    package let id: String
    package var phase: Phase
    package var message: String
    package var safetyBackup: String?

    package init(id: String, _ phase: Phase, _ message: String, safetyBackup: String? = nil) {
        self.id = id
        self.phase = phase
        self.message = message
        self.safetyBackup = safetyBackup
    }
}
