import DiskIO
package import Raft

extension WAL {
    /// Removes the segments whose entries are all below `index`, oldest first. Never removes the
    /// current segment, or anything from the newest durable marker on, where the next read starts.
    ///
    /// The WAL stays usable after an error, and the next call retries the removal.
    package func release(before index: LogIndex) throws(WALError) {
        let limit = min(index, marker.index)
        guard failure == nil, segments.count > 1, segments[1].firstIndex <= limit else { return }
        do throws(DiskError) {
            while segments.count > 1, segments[1].firstIndex <= limit {
                try disk.remove(Path.join(directory, segments[0].description))
                segments.removeFirst()
            }
            try disk.syncDirectory(directory)
        } catch {
            throw .disk(error)
        }
    }
}
