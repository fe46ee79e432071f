import ClusterAPI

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

    package init(_ code: Code, _ what: String, at place: String = "", remedy: String = "") {
        self.code = code
        self.what = what
        self.place = place
        self.remedy = remedy
    }

    package var description: String {
        var text = place.isEmpty ? what : "\(place): \(what)"
        if !remedy.isEmpty { text += "; \(remedy)" }
        return text.escapingControls()
    }
}
