package import Keyspace
import KeyspaceDoubles

/// The rows of one machine's backends, keyed by the commit numbers on its disk; see `RowFile`.
package final class RowArchive: @unchecked Sendable {  // runs are single-threaded
    private var states: [UInt64: MemoryBackend] = [:]
    private var count: UInt64 = 0
    /// Errors that the next commits throw instead of doing anything.
    package var failures: [BackendError.Kind] = []
    /// The bytes of deleted rows that each commit gives back.
    var reclaimsPerCommit = 0

    /// Keeps rows that no file refers to any more, for tests that revisit earlier disk states.
    private let keepsAll: Bool

    package init(keepsAll: Bool = false) {
        self.keepsAll = keepsAll
    }

    /// Stores a copy of a backend's committed rows and returns its number.
    func add(_ rows: MemoryBackend) -> UInt64 {
        count += 1
        states[count] = rows.copy()
        return count
    }

    /// A copy of the rows with this number; nil if there are none.
    func rows(_ number: UInt64) -> MemoryBackend? {
        states[number]?.copy()
    }

    /// Drops rows that no file will refer to again.
    func forget(_ number: UInt64) {
        if !keepsAll { states[number] = nil }
    }
}
