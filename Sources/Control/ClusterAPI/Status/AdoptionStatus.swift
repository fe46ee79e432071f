/// The progress of a StatefulSet's adoption.
package struct AdoptionStatus: Hashable, Sendable, Codable {
    package enum Stage: String, CaseIterable, Hashable, Sendable, Codable {
        /// New members join, and the StatefulSet's objects are unchanged.
        case joining = "Joining"
        /// Clients' Services and DNS names move to the new members.
        case switching = "Switching"
        /// The original members are removed. The adoption can no longer be canceled.
        case retiring = "Retiring"
        case complete = "Complete"
        /// The Services move back, and the new members leave.
        case canceling = "Canceling"
        case canceled = "Canceled"
    }

    package var statefulSet: String
    package var stage: Stage
    /// True once the adoption has stopped for the action `Hold`, and otherwise nil.
    package var onHold: Bool?
    /// The remaining manual steps.
    package var nextSteps: [String]?

    package init(statefulSet: String, stage: Stage, onHold: Bool? = nil, nextSteps: [String]?) {
        self.statefulSet = statefulSet
        self.stage = stage
        self.onHold = onHold
        self.nextSteps = nextSteps
    }

    static let fields: [StatusField] = [
        .text("statefulSet", "StatefulSet that is being adopted."),
        .choice(
            "stage",
            Stage.allCases.map(\.rawValue),
            "Current stage. The adoption can be canceled until Retiring."
        ),
        .boolean("onHold", "True once the adoption has stopped for the action Hold."),
        .texts("nextSteps", "What is left for you to do."),
    ]
}
