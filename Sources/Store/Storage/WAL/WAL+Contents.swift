package import Raft

extension WAL {
    /// A WAL's contents, from a marker on.
    package struct Contents: Sendable {
        package let metadata: [UInt8]
        /// The last hard state; empty if none was written.
        package let hardState: HardState
        /// The marker that the reading started from.
        package let marker: Marker
        /// The entries between the marker and `entries`. Empty unless the reader asked to skip.
        package let skipped: Skipped
        /// All other entries after the marker.
        package let entries: [Entry]
        /// Every marker in the files read, in write order. Those above the commit index are from an
        /// interrupted installation and are not valid.
        package let snapshots: [Marker]
        /// The write that a power loss tore, if one was found.
        package let tornTail: TornTail?

        /// The index of the last entry, or of the marker when nothing follows it.
        package var lastIndex: LogIndex { entries.last?.index ?? marker.index }
    }

    /// Where a torn write begins.
    package struct TornTail: Hashable, Sendable {
        package let file: String
        package let offset: Int64
    }
}
