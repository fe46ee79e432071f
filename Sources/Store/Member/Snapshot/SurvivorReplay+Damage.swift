package import DiskIO
import EtcdProto
import Keyspace
package import Raft
import Storage

extension SurvivorReplay {
    /// Writes a new WAL that starts at the store's consistent index, with the `LogRemnant` of a
    /// damaged one. The damaged WAL is only read.
    ///
    /// - Parameter cut: Gets the entries, and returns those of them that are replayed.
    /// - Returns: The directory to replay. That is `damaged` if the store has applied nothing:
    ///   only an intact WAL shows whether it has the cluster's whole history.
    package static func rebuildLog(
        _ damaged: String,
        in directory: String,
        for store: StoreDirectories,
        on disk: any Disk,
        cut: ([Entry]) -> [Entry] = { $0 }
    ) throws(StartError) -> String {
        let (applied, term) = try position(of: store)
        guard applied > .zero else { return damaged }
        let remnant: LogRemnant
        do throws(DiskError) {
            remnant = try LogRemnant(in: damaged, on: disk, after: applied, term: term)
        } catch {
            throw .disk(error)
        }
        // A restore drops the members, and upstream etcd's records of them may not match its WAL.
        let entries = cut(
            remnant.entries.map { $0.kind == .normal ? $0 : Entry(term: $0.term, index: $0.index) }
        )
        let first: Term = max(remnant.appliedTerm, Term(rawValue: 1))
        let state = HardState(term: entries.last?.term ?? first, commit: applied)
        // The IDs do not affect the keyspace.
        let metadata: [UInt8] =
            remnant.metadata ?? Startup.metadata(MemberID(rawValue: 1), ClusterID(rawValue: 1))
        do throws(WALError) {
            let wal = try WAL.create(on: disk, directory: directory, metadata: metadata)
            defer { wal.close() }
            try wal.append(WAL.Marker(index: applied, term: first, confState: nil))
            try wal.append([], hardState: state)
            try wal.append(entries, hardState: nil)
            try wal.sync()
        } catch {
            throw .log(error)
        }
        return directory
    }

    private static func position(of store: StoreDirectories) throws(StartError) -> (LogIndex, Term)
    {
        let backend = try store.open()
        defer { backend.close() }
        let bytes: [UInt8]?
        do throws(BackendError) {
            bytes = try backend.get(.meta, MetaKey.term)
        } catch {
            throw .backend(error)
        }
        let term: UInt64 = (bytes ?? []).reduce(0) { $0 << 8 | UInt64($1) }
        return (try backend.consistentIndex(), Term(rawValue: term))
    }
}
