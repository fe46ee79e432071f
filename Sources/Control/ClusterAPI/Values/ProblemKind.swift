/// What has gone wrong, as far as a decision or a remedy depends on it.
package enum ProblemKind: String, Hashable, Sendable, Codable {
    /// Only the words are known, as of every problem that 0.5.0 has stored or sent. Nothing may be
    /// deleted or given up because of it.
    case unknown
    /// A failure on whose cause nothing depends.
    case failed
    /// Stored data was found to be wrong or missing.
    case damaged
    /// A stored object may be intact, but cannot be read.
    case unreadable
    /// A file's owner or mode keeps the process out.
    case fileAccess
    /// A store has refused the credentials, or none were found.
    case credentials
    /// A store has no room.
    case full

    /// A later release's kind is `unknown`.
    package init(from decoder: any Decoder) throws {
        let name = try decoder.singleValueContainer().decode(String.self)
        self = ProblemKind(rawValue: name) ?? .unknown
    }

    /// One command of a user ends the problem, and should take effect soon.
    package var isRetriedSoon: Bool { self == .fileAccess || self == .unreadable }
}
