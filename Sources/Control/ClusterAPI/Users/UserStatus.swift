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

    /// The copy of the Secret in one of `spec.secretNamespaces`.
    package struct Copy: Hashable, Sendable, Codable {
        package let namespace: String
        package let upToDate: Bool
        /// Nil if it is up to date.
        package let message: String?

        package init(in namespace: String, waitingFor message: String?) {
            self.namespace = namespace
            upToDate = message == nil
            self.message = message
        }
    }

    package var observedGeneration: Int64 = 0
    package var conditions: [Condition] = []
    /// Nil outside Kubernetes, and until the Secret is written.
    package var secretName: String?
    /// Nil if the Secret has no copies.
    package var copies: [Copy]?
    package var usage: Usage?
    package var restore: RewindStatus?

    package init() {}

    package var ready: Condition? { conditions.first { $0.type == .ready } }

    package mutating func setReady(
        _ isReady: Bool,
        reason: String,
        _ message: String,
        isStalled: Bool = false,
        at now: Timestamp
    ) {
        func condition(_ type: Condition.Kind, _ status: Condition.Status) -> Condition {
            let same = conditions.first { $0.type == type && $0.status == status }
            return Condition(
                type: type,
                status: status,
                reason: reason,
                message: message,
                lastTransitionTime: same?.lastTransitionTime ?? now,
                observedGeneration: observedGeneration
            )
        }
        let stalled = isStalled ? [condition(.stalled, .true)] : []
        let ready = condition(.ready, isReady ? .true : .false)
        conditions = [ready] + stalled
    }

    static let fields = StatusField.status(userFields, "Observed state of the user.")

    private static let userFields: [StatusField] = [
        .integer("observedGeneration", "Generation that this describes."),
        .list(
            "conditions",
            key: "type",
            EtcdCluster.conditionStatus,
            "Ready, and Stalled while only a person can help."
        ),
        .text("secretName", "Secret that holds the credentials."),
        .list("copies", key: "namespace", copyFields, "Its copies in spec.secretNamespaces."),
        .object("usage", usageFields, "Current keys that the user may write."),
        .object("restore", rewindFields, "The latest rewind."),
    ]

    private static let copyFields: [StatusField] = [
        .text("namespace", isRequired: true, "Namespace of the copy."),
        .boolean("upToDate", "Whether it had the Secret's data when it was last checked."),
        .text("message", "What it is waiting for."),
    ]

    private static let usageFields: [StatusField] = [
        .time("time", "When they were measured."),
        .integer("keys", "Number of keys."),
        .integer("bytes", "Size of keys and values, without history."),
        .list("ranges", key: "range", rangeFields, "The same for each permission."),
    ]

    private static let rangeFields: [StatusField] = [
        .text("range", isRequired: true, "Its keys."),
        .integer("keys", "Number of keys."),
        .integer("bytes", "Size of keys and values."),
    ]

    private static let rewindFields: [StatusField] = [
        .text("id", "Its spec.restore.id."),
        .choice(
            "phase",
            RewindStatus.Phase.allCases.map(\.rawValue),
            "Pending until it has ended. The other phases are final."
        ),
        .text("message", "What it changed, or why it has not."),
        .text("safetyBackup", "Backup of the state before it."),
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
