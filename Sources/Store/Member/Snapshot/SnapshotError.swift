package import Keyspace
package import Raft
package import Storage

/// Why a snapshot file cannot be written or loaded.
package enum SnapshotError: Error, Hashable, Sendable, CustomStringConvertible {
    case file(BoltError)
    case stream(String)
    case backend(BackendError)
    /// A row is not valid in a keyspace.
    case row(KeyspaceError)
    case missing(Bucket)
    /// A record of the `meta` bucket is duplicated or invalid.
    case badMeta(key: String, reason: String)
    case notEmpty(Bucket)
    /// The target backend cannot be opened.
    case store(StartError)
    case otherIndex(file: LogIndex, message: LogIndex)

    package var description: String {
        switch self {
        case .file(let error): error.description
        case .stream(let reason): "invalid snapshot: \(reason)"
        case .backend(let error): error.description
        case .row(let error): "invalid snapshot: \(error.description)"
        case .missing(let bucket): "the snapshot has no bucket \(bucket.rawValue)"
        case .badMeta(let key, let reason):
            "cannot read record \(key) in the snapshot's meta bucket: \(reason)"
        case .notEmpty(let bucket):
            "cannot load a snapshot into a non-empty backend: bucket \(bucket.rawValue) has records"
        case .store(let error): error.description
        case .otherIndex(let file, let message):
            "snapshot file is at index \(file), but its Raft message says index \(message)"
        }
    }
}
