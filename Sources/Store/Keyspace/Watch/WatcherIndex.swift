/// All watchers, indexed by key or range. A lookup is linear in the matching watchers and
/// logarithmic in the rest.
struct WatcherIndex {
    private var keys: [[UInt8]: WatcherSet] = [:]
    private var ranges = RangeTree()

    /// The watcher set for exactly this range, created if needed.
    mutating func set(for range: KeyRange) -> WatcherSet {
        guard range.end == .single else { return ranges.set(for: range) }
        if let set = keys[range.from] { return set }
        let set = WatcherSet(range)
        keys[range.from] = set
        return set
    }

    /// Forgets a set without watchers.
    mutating func remove(_ set: WatcherSet) {
        if set.range.end == .single {
            keys[set.range.from] = nil
        } else {
            ranges.remove(set.range)
        }
    }

    func visit(_ key: Span<UInt8>, _ body: (WatcherSet) -> Void) {
        if !keys.isEmpty, let set = keys[[UInt8](copying: key)] { body(set) }
        ranges.visit(key, body)
    }
}
