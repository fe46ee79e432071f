package import ClusterAPI

/// What a job, a store or an agent reports. Decisions read `kind`, and never the words.
package struct Problem: Hashable, Sendable, CustomStringConvertible {
    package let kind: ProblemKind
    /// A path, an address or a backup; empty if `what` is enough.
    package let subject: String
    /// What happened. Text from outside is in it as a `Quotation`.
    package let what: String
    package let remedy: Remedy

    package init(
        _ kind: ProblemKind,
        _ what: String,
        of subject: String = "",
        remedy: Remedy = .asStated
    ) {
        self.kind = kind
        self.what = what
        self.subject = subject
        self.remedy = remedy
    }

    /// Without the advice of `remedy`, which depends on the runtime.
    package var description: String { subject.isEmpty ? what : "\(subject): \(what)" }

    package func message(for cluster: ClusterName, on runtime: RuntimeKind) -> String {
        remedy.appended(to: description, for: cluster, onKubernetes: runtime == .kubernetes)
    }
}

/// A job's result, which is stored and sent with its problem's words beside the kind.
package protocol JobOutcome {
    /// For display. Setting it clears `failureKind`.
    var failure: String? { get set }
    var failureKind: ProblemKind? { get set }
}

extension JobOutcome {
    /// Nil if the job has not failed. Its remedy is part of its words.
    package var problem: Problem? {
        get {
            guard let failure else { return nil }
            return Problem(failureKind ?? .unknown, failure)
        }
        set {
            failure = newValue?.description
            failureKind = newValue?.kind
        }
    }
}
