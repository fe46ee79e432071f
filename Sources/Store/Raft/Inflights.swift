/// The in-flight appends to one follower, each with its last index and size. A ring buffer that
/// grows on demand, limited in both messages and bytes.
package struct Inflights: Sendable {
    private struct InflightAppend {
        var last: LogIndex
        var bytes: Int
    }

    private let maxMessages: Int
    private let maxBytes: Int
    private var ring: [InflightAppend] = []
    private var start = 0
    package private(set) var count = 0
    private(set) var bytes = 0

    /// `maxMessages` must be positive.
    package init(maxMessages: Int, maxBytes: Int) {
        invariant(maxMessages > 0 && maxBytes > 0, "inflight limits must be positive")
        self.maxMessages = maxMessages
        self.maxBytes = maxBytes
    }

    /// No more entries may be sent until some have been acknowledged. The last message may go over
    /// the limit of bytes.
    package var isFull: Bool {
        count == maxMessages || bytes >= maxBytes
    }

    /// Records a message that ends at `last`, which must not be below that of an earlier one.
    package mutating func add(last: LogIndex, bytes size: Int) {
        invariant(!isFull, "cannot add to a full inflight window")
        if count == ring.count { grow() }
        let slot = start + count
        ring[slot < ring.count ? slot : slot - ring.count] = InflightAppend(
            last: last,
            bytes: size
        )
        count += 1
        bytes += size
    }

    /// Releases the messages that the follower has acknowledged, up to `index`.
    package mutating func free(upTo index: LogIndex) {
        while count > 0, ring[start].last <= index {
            bytes -= ring[start].bytes
            start = start + 1 == ring.count ? 0 : start + 1
            count -= 1
        }
        if count == 0 { start = 0 }
    }

    package mutating func reset() {
        start = 0
        count = 0
        bytes = 0
    }

    /// Enlarges the ring and moves the oldest message to the front.
    private mutating func grow() {
        let size = min(max(4, ring.count * 2), maxMessages)
        var larger = Array(ring[start...] + ring[..<start])
        larger.reserveCapacity(size)
        while larger.count < size { larger.append(InflightAppend(last: .zero, bytes: 0)) }
        ring = larger
        start = 0
    }
}
