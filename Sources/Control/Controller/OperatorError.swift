package import ClusterAPI
package import ClusterModel

/// Why the operator cannot do something: what happened, where, and what to do about it.
package struct OperatorError: Error, Hashable, Sendable, Codable, CustomStringConvertible {
    package enum Code: String, Hashable, Sendable, Codable {
        /// An invalid path or argument.
        case usage
        /// The state directory, or a file in it, cannot be used.
        case state
        /// Another operator, or another process doing the same job, holds the lock.
        case locked
        case binaryMissing
        case portInUse
        /// Data or a process that is not the cluster's own.
        case foreign
        case process
        /// A tool has read data and found it damaged.
        case damaged
        /// A request to a member failed, or its outcome is unknown.
        case member
        /// A request to the backup store failed.
        case store
        case notFound
        /// The operation would be unsafe.
        case refused
        /// No operator runs on the state directory.
        case notRunning
        case control
    }

    package let code: Code
    /// What happened, as a sentence without a full stop.
    package let what: String
    /// A path, an address, a cluster; empty if `what` is enough.
    package let place: String
    /// What to do; empty when nothing helps.
    package let remedy: String
    /// True if this process's own disk has too little free space, and otherwise nil.
    package var lacksSpace: Bool?
    /// Nil if `code` says all that is known.
    package var cause: ProblemKind?

    package init(_ code: Code, _ what: String, at place: String = "", remedy: String = "") {
        self.code = code
        self.what = what
        self.place = place
        self.remedy = remedy
    }

    package func caused(by cause: ProblemKind?) -> OperatorError {
        var error = self
        error.cause = cause
        return error
    }

    /// The error as a job or an agent reports it.
    package var problem: Problem {
        let kind: ProblemKind = cause ?? (code == .damaged ? .damaged : .failed)
        let text: String = remedy.isEmpty ? what : "\(what); \(remedy)"
        return Problem(kind, text.escapingControls(), of: place.escapingControls())
    }

    package var description: String { problem.description }
}
