/// Whether a backend has unused space to give back. Each commit takes a step of that work, so the
/// owner goes on committing, even empty batches, until the state is `idle`.
package enum UpkeepState: Sendable {
    case idle
    case due
    /// A caller waits until all unused space is given back.
    case defragmenting
}

extension Backend {
    /// Defragments a backend that has no other commits.
    ///
    /// - Returns: What has kept it from finishing, such as a full disk. The backend is intact.
    package func defragment() throws(BackendError) -> BackendError? {
        beginDefragmentation()
        while upkeep == .defragmenting {
            try commit(WriteBatch(number: 0))
            try renewReader()
        }
        return takeUpkeepFailure()
    }

    /// How many bytes a long-lived view may keep from reuse; see `bytesPinned`. Beyond half of the
    /// unused space, each view would enlarge the files further.
    package var mostPinnedBytes: Int64 {
        max((sizeOnDisk - sizeInUse) / 2, sizeInUse / 32, 1 << 20)
    }
}
