/// Why a data directory of etcd cannot be converted. etcd's own files are unchanged.
package enum ConversionError: Error, Sendable {
    case start(StartError)
    case snapshot(SnapshotError)
    /// The Raft snapshot that the WAL starts from is unusable.
    case badSnapFile(path: String, reason: String)
    /// There is a database, but no WAL in this directory.
    case noLog(directory: String)
    /// This file or WAL directory holds data of the v2 API.
    case v2Data(path: String)
    /// The directory holds both an etcd database and an etcd-member backend.
    case bothEngines(directory: String)
    /// The path at which the original is to be kept exists.
    case originalExists(path: String)
    case tooLittleSpace(needed: Int64, free: Int64)
}
