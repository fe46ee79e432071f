package import DiskIO
package import EtcdProto
package import Keyspace
package import Raft
package import Storage

/// A startup failure. Nothing on disk has changed, except that a WAL may have been created.
package enum StartError: Error, Hashable, Sendable, CustomStringConvertible {
    case log(WALError)
    case disk(DiskError)
    case backend(BackendError)
    case keyspace(KeyspaceError)
    /// The log's metadata record cannot be read or names no member.
    case badMetadata(directory: String)
    case noLog(directory: String)
    case logMissing(directory: String, applied: LogIndex)
    /// The log belongs to another member or cluster than the one asked for.
    case otherMember(found: MemberID, cluster: ClusterID)
    case logTooShort(last: LogIndex, applied: LogIndex)
    case logTooNew(marker: LogIndex, applied: LogIndex)
    case badRecord(bucket: String, key: String, reason: String)
    case versionTooLow(own: ServerVersion, cluster: ServerVersion)
    /// Raft refuses its configuration.
    case raft(String)
    case nothingToForce(directory: String)
    case removed(MemberID)
    /// `--force-new-cluster` was given, but this member is not in the cluster and another member
    /// has its peer URLs.
    case addressTaken(MemberID, peerURLs: [String])

    package var description: String {
        switch self {
        case .log(let error): error.description
        case .disk(let error): error.description
        case .backend(let error): error.description
        case .keyspace(let error): "\(error)"
        case .badMetadata(let directory):
            "the write-ahead log in \(directory) has no valid member ID in its metadata"
        case .noLog(let directory):
            "no write-ahead log in \(directory), and no initial cluster to bootstrap from"
        case .logMissing(let directory, let applied):
            """
            the backend has applied entries up to index \(applied), but there is no write-ahead \
            log in \(directory); starting without it could lose acknowledged writes. Put the log \
            back if you have it
            """
        case .otherMember(let found, let cluster):
            "the data directory belongs to member \(found) of cluster \(cluster)"
        case .logTooShort(let last, let applied):
            """
            the write-ahead log has lost entries: it ends at index \(last), but the backend has \
            applied entries up to index \(applied)
            """
        case .logTooNew(let marker, let applied):
            """
            entries are missing: the write-ahead log starts after index \(marker), but the backend \
            has applied entries only up to index \(applied)
            """
        case .badRecord(let bucket, let key, let reason):
            "cannot read record \(key) in bucket \(bucket): \(reason)"
        case .versionTooLow(let own, let cluster):
            """
            invalid downgrade; server version is lower than determined cluster version: \
            \(own), \(cluster)
            """
        case .raft(let reason):
            "cannot start Raft: \(reason)"
        case .nothingToForce(let directory):
            "cannot force a new cluster: the write-ahead log in \(directory) is empty"
        case .removed(let id):
            "cannot force a new cluster: member \(id) was removed from the cluster"
        case .addressTaken(let id, let peerURLs):
            """
            member \(id) is not in the cluster according to its write-ahead log, and another \
            member has its peer URLs \(peerURLs.joined(separator: ","))
            """
        }
    }
}
