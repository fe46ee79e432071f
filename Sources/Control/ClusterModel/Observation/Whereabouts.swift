/// What became of the data of a member whose directory is empty or gone (safety rule 5, proven
/// loss).
package enum Whereabouts: Hashable, Sendable, Codable {
    /// There is evidence of its destruction that any later operator finds too.
    case destroyed
    /// This process saw the files deleted, and not moved. The record must keep that.
    case seenDeleted
    /// It may still exist. The text says where to look.
    case absent(String)
}
