package import DiskIO
package import Raft

/// Why the log cannot be read or written.
package enum WALError: Error, Hashable, Sendable, CustomStringConvertible {
    /// A disk error. After a failed write or sync, the WAL rejects all further writes.
    case disk(DiskError)
    case absent(directory: String)
    case exists(directory: String)
    /// A record that was completely written is damaged. `index` is the next expected entry.
    case corrupt(file: String, offset: Int64, index: LogIndex, reason: String)
    /// The requested marker, or some of the entries after it, are missing.
    case noMarker(directory: String, index: LogIndex, term: Term)
    /// An earlier write failed with the error `first`.
    case poisoned(first: String)
    case stopped

    package var description: String {
        switch self {
        case .disk(let error):
            error.description
        case .absent(let directory):
            "no write-ahead log in \(directory)"
        case .exists(let directory):
            "a write-ahead log already exists in \(directory)"
        case .corrupt(let file, let offset, let index, let reason):
            """
            the write-ahead log is damaged: \(file) at byte \(offset), at or before entry \
            \(index): \(reason). This is not a torn write. Replace this member, or restore it from \
            a backup; do not edit the file
            """
        case .noMarker(let directory, let index, let term):
            """
            the write-ahead log in \(directory) is missing files: it lacks the snapshot marker \
            with index \(index) and term \(term), or entries after it. Replace this member, or \
            restore it from a backup
            """
        case .poisoned(let first):
            """
            the write-ahead log rejects writes after an earlier failure (\(first)): its state on \
            disk is unknown until it is reopened. Restart this member
            """
        case .stopped:
            "the WAL writer was stopped"
        }
    }
}
