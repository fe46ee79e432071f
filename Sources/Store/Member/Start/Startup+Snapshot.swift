package import DiskIO
package import Keyspace
import Raft
import Storage

/// Completes or discards a snapshot installation at startup, depending on the WAL's marker:
///
/// - At or below the consistent index: any prepared rows are leftovers and are discarded.
/// - At the prepared rows' index: the snapshot was installed, and they become the keyspace.
/// - Otherwise entries are missing, and the member does not start.
extension Startup {
    /// Opens the log and the keyspace that goes with it. See `openLog` for the parameters.
    package static func open(
        _ store: StoreDirectories,
        on disk: any Disk,
        directory: String,
        first: FirstStartMode?,
        memoryBytes: Int = WAL.Skipping.defaultBytes,
        segmentSize: Int64 = WAL.defaultSegmentSize
    ) throws(StartError) -> (backend: any Backend, keyspace: Keyspace, log: OpenLog) {
        var backend = try store.open()
        do throws(StartError) {
            let applied = try backend.consistentIndex()
            let log = try openLog(
                on: disk,
                directory: directory,
                first: first,
                applied: applied,
                memoryBytes: memoryBytes,
                segmentSize: segmentSize
            )
            let marker = log.contents.marker.index
            if marker > applied {
                guard try store.prepared() == marker else {
                    throw .logTooNew(marker: marker, applied: applied)
                }
                backend.close()
                try store.adopt()
                backend = try store.open()
            } else {
                try store.discard()
            }
            return (backend, try keyspace(on: backend), log)
        } catch {
            backend.close()
            throw error
        }
    }

    static func keyspace(on backend: any Backend) throws(StartError) -> Keyspace {
        do {
            return try Keyspace(backend: backend)
        } catch {
            throw .keyspace(error)
        }
    }
}
