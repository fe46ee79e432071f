import Raft

/// Reassembles a log from WAL records: later entries overwrite earlier ones, and the last hard
/// state wins.
///
/// etcd's checksum covers a record's data but not its type, so records are also checked against
/// each other. A sequence that no correct member can have written is corruption.
///
/// A marker that is ahead of the log, or whose term differs from the entry at its index, installs a
/// snapshot, as in `entry 10 | marker 500 | entry 501 | state commit 501`. The installation takes
/// effect once a hard state covers the marker. If a crash loses that state, the log still ends at
/// entry 10, and a later entry 11 invalidates marker 500.
struct LogCollector {
    /// Where to start; nil means the newest marker that the commit index covers.
    let start: WAL.Marker?
    private(set) var metadata: [UInt8]?
    private(set) var state = HardState()
    private(set) var markers: [WAL.Marker] = []
    /// The markers that no later entry has invalidated.
    private var validMarkers: [WAL.Marker] = []
    private var entries: [Entry] = []
    /// The entries after a marker that no hard state covers yet.
    private var installed: (marker: LogIndex, entries: [Entry])?

    private let skipping: WAL.Skipping?
    /// The entries that came before `entries`.
    private var skipped = WAL.Skipped()
    private var bytesSinceSkip = 0

    /// A log from a marker on.
    typealias Log = (marker: WAL.Marker, skipped: WAL.Skipped, entries: [Entry])

    init(start: WAL.Marker?, skipping: WAL.Skipping?) {
        self.start = start
        self.skipping = skipping
    }

    /// The index of the entry that would follow.
    var nextIndex: LogIndex {
        entries.last.map { $0.index + 1 } ?? (start ?? .zero).index + 1
    }

    struct Contradiction: Error {
        let reason: String
    }

    mutating func add(
        _ kind: Record.Kind,
        _ data: ArraySlice<UInt8>
    ) throws(Contradiction) {
        switch kind {
        case .crc: break
        case .metadata: try add(metadata: data)
        case .entry:
            try add(try decode(data, "an entry"))
            skipIfDue(after: data.count)
        case .state: try add(state: try decode(data, "a hard state"))
        case .snapshot:
            let bytes = Array(data)
            guard let marker = WAL.Marker(bytes, 0..<bytes.count) else {
                throw Contradiction(reason: "a snapshot marker cannot be read")
            }
            markers.append(marker)
            validMarkers.append(marker)
            if contradicts(marker) { installed = (marker.index, []) }
        }
    }

    /// The first entry that stays is committed too, so no later one can overwrite it.
    private mutating func skipIfDue(after bytes: Int) {
        bytesSinceSkip += bytes
        guard let skipping, bytesSinceSkip > skipping.bytes, let first = entries.first,
            let last = entries.last
        else { return }
        let end = min(skipping.limit, state.commit, last.index)
        guard end > first.index else { return }
        bytesSinceSkip = 0
        let count = Int(end.rawValue - first.index.rawValue)
        skipped.add(entries[..<count], skipping)
        entries.removeFirst(count)
    }

    /// Whether the log's entry at the marker's index has a different term. The snapshot then
    /// replaced the whole log, including the entries after that index.
    private func contradicts(_ marker: WAL.Marker) -> Bool {
        guard marker.index > state.commit, let first = entries.first, marker.index >= first.index,
            marker.index.rawValue - first.index.rawValue < UInt64(entries.count)
        else { return false }
        return entries[Int(marker.index.rawValue - first.index.rawValue)].term != marker.term
    }

    private func decode<Value: WireCodable>(
        _ data: ArraySlice<UInt8>,
        _ what: String
    ) throws(Contradiction) -> Value {
        do {
            return try Value(decoding: data)
        } catch {
            throw Contradiction(reason: "\(what) cannot be read: \(error)")
        }
    }

    private mutating func add(metadata data: ArraySlice<UInt8>) throws(Contradiction) {
        guard metadata == nil || metadata.map({ $0[...] == data }) == true else {
            throw Contradiction(reason: "the segments belong to different logs")
        }
        metadata = Array(data)
    }

    private mutating func add(state new: HardState) throws(Contradiction) {
        let mayVote = new.term > state.term || state.vote == .none || new.vote == state.vote
        guard new.term >= state.term, new.commit >= state.commit, mayVote else {
            throw Contradiction(reason: "hard state \(new) cannot follow \(state)")
        }
        state = new
        if let install = installed, install.marker <= new.commit {
            entries = install.entries
            skipped = WAL.Skipped()
            installed = nil
        }
    }

    private mutating func add(_ entry: Entry) throws(Contradiction) {
        guard entry.index > .zero, entry.term > .zero else {
            throw Contradiction(reason: "entry has no index or term")
        }
        guard entry.index > state.commit else {
            throw Contradiction(reason: "committed entry \(entry.index) is overwritten")
        }
        if let start, entry.index <= start.index {
            return
        }
        validMarkers.removeAll { $0.index >= entry.index }
        if let install = installed {
            if entry.index > install.marker { return try addInstalled(entry) }
            installed = nil
        }
        let isNext = entries.last.map { entry.index <= $0.index + 1 }
        // A gap is valid only if an installed snapshot covers it.
        let marker = isNext == true ? nil : validMarkers.last { $0.index + 1 >= entry.index }
        if let marker, marker.index > state.commit {
            installed = (marker.index, [entry])
        } else if marker != nil {
            entries = [entry]
            skipped = WAL.Skipped()
        } else if isNext == false {
            throw Contradiction(
                reason: "the entry \(entry.index) does not follow \(entries.last?.index ?? .zero)"
            )
        } else {
            try Self.put(entry, into: &entries)
        }
    }

    private mutating func addInstalled(_ entry: Entry) throws(Contradiction) {
        guard var install = installed else { return }
        installed = nil
        let last = install.entries.last?.index ?? install.marker
        if entry.index > last + 1 {
            // Another snapshot was installed before a hard state covered this one.
            guard let marker = validMarkers.last(where: { $0.index + 1 >= entry.index }) else {
                throw Contradiction(reason: "the entry \(entry.index) does not follow \(last)")
            }
            installed = (marker.index, [entry])
        } else {
            try Self.put(entry, into: &install.entries)
            installed = install
        }
    }

    /// Appends the entry, overwriting any entries from its index on.
    private static func put(_ entry: Entry, into entries: inout [Entry]) throws(Contradiction) {
        if let first = entries.first, let last = entries.last {
            if entry.index <= first.index {
                entries.removeAll()
            } else {
                entries.removeLast(Int(last.index.rawValue + 1 - entry.index.rawValue))
            }
        }
        if let last = entries.last, entry.term < last.term {
            throw Contradiction(
                reason: "the entry \(entry.index) has an older term than the one before it"
            )
        }
        entries.append(entry)
    }

    /// Returns the starting marker and the entries after it; nil if the marker or some of those
    /// entries are missing.
    func finish() throws(Contradiction) -> Log? {
        let found =
            if let start {
                markers.last { $0.index == start.index && $0.term == start.term }
            } else {
                validMarkers.filter { $0.index <= state.commit }.max { $0.index < $1.index }
            }
        guard let marker = found else { return nil }
        let kept = entries.drop { $0.index <= marker.index }
        var skipped = self.skipped
        skipped.forget(to: marker.index)
        if let first = skipped.firstIndex ?? kept.first?.index, first > marker.index + 1 {
            return nil
        }
        guard state.commit <= (kept.last?.index ?? marker.index) else {
            throw Contradiction(reason: "committed entries up to \(state.commit) are missing")
        }
        return (marker, skipped, Array(kept))
    }
}
