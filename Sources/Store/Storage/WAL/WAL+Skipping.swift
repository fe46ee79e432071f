package import Raft

extension WAL {
    /// Bounds the memory for reading a long WAL. Old entries are still verified, but only counted.
    /// The last entry is never skipped, nor one that is not committed.
    package struct Skipping {
        /// Only entries before this index are skipped.
        let limit: LogIndex
        /// Entries are skipped each time that this much has been read.
        let bytes: Int
        /// Selects the entries for `Skipped.notable`.
        let isNotable: (Entry) -> Bool

        package init(
            before limit: LogIndex = LogIndex(rawValue: .max),
            bytes: Int = Skipping.defaultBytes,
            isNotable: @escaping (Entry) -> Bool = { _ in false }
        ) {
            self.limit = limit
            self.bytes = bytes
            self.isNotable = isNotable
        }

        package static let defaultBytes = 4 << 20
    }

    /// What remains of the entries that were skipped.
    package struct Skipped: Sendable {
        /// Consecutive entries of one term.
        package struct Piece: Sendable {
            package internal(set) var run: TermRun
            package internal(set) var count = 0
            /// The size of their data.
            package internal(set) var bytes = 0
        }

        package private(set) var pieces: [Piece] = []
        package private(set) var notable: [Entry] = []
        private(set) var firstIndex: LogIndex?

        mutating func add(_ entries: ArraySlice<Entry>, _ skipping: Skipping) {
            if firstIndex == nil { firstIndex = entries.first?.index }
            var term: Term?
            for entry in entries {
                if entry.term != term {
                    term = entry.term
                    pieces.append(Piece(run: TermRun(last: entry.index, term: entry.term)))
                }
                let last = pieces.count - 1
                pieces[last].run.last = entry.index
                pieces[last].count += 1
                pieces[last].bytes += entry.data.count
                if skipping.isNotable(entry) { notable.append(entry) }
            }
        }

        /// Drops what lies entirely at or before `index`.
        mutating func forget(to index: LogIndex) {
            pieces.removeAll { $0.run.last <= index }
            notable.removeAll { $0.index <= index }
            if pieces.isEmpty { firstIndex = nil }
        }
    }
}
