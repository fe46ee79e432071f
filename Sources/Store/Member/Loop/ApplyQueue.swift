import Raft

/// Committed entries waiting to be applied, in the batches (portions) that Raft handed over. Each
/// batch's responses tell Raft that it has been applied.
struct ApplyQueue {
    private var portions: [Message] = []
    private var position = 0
    private(set) var entryCount = 0

    mutating func append(_ message: Message) {
        portions.append(message)
        entryCount += message.entries.count
    }

    var isEmpty: Bool {
        portions.isEmpty
    }

    var first: Entry? {
        portions.first.flatMap { position < $0.entries.count ? $0.entries[position] : nil }
    }

    /// The entries that `next` will return.
    var upcoming: some Sequence<Entry> {
        portions.lazy.flatMap(\.entries).dropFirst(position)
    }

    /// Returns the next entry, or nil at the end of a batch.
    mutating func next() -> Entry? {
        guard let portion = portions.first, position < portion.entries.count else { return nil }
        defer { position += 1 }
        entryCount -= 1
        return portion.entries[position]
    }

    var isAtEndOfPortion: Bool {
        portions.first.map { position == $0.entries.count } ?? false
    }

    /// Removes the first batch, whose entries must all have been taken, and returns its responses.
    mutating func finishPortion() -> [Message] {
        invariant(isAtEndOfPortion, "apply batch finished with entries left")
        position = 0
        return portions.removeFirst().responses
    }
}
