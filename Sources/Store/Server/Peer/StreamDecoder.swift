package import EtcdProto
package import NIOCore
package import Raft

/// Incrementally decodes what `StreamEncoder` writes.
///
/// Memory is never reserved based on a length or count from the network. It grows only with the
/// bytes received, up to `maxMessageBytes`.
package struct StreamDecoder {
    /// A decoding error. The connection is then closed and redialed.
    package enum Failure: Error, Hashable, Sendable {
        case tooLarge(UInt64)
        case unknownKind(UInt8)
        case malformed(WireError)
    }

    package let kind: StreamKind
    private let maxMessageBytes: Int
    private let local: NodeID
    private let remote: NodeID
    /// Messages are decoded in place, from `position` on.
    private var buffer: [UInt8] = []
    private var position = 0
    private var index = LogIndex.zero
    private var term = Term.zero
    /// The continued append whose entries are arriving, and how many are missing.
    private var partial: (message: Message, missing: UInt64, bytes: Int)?

    /// etcd reads messages of up to 512 MB.
    package static let maxMessageBytes = 512 << 20
    /// More entries than a leader ever puts into one append, whose size is about 1 MiB.
    private static let maxEntries: UInt64 = 1 << 20
    /// The most memory that is kept between messages.
    private static let keptBytes = 256 << 10

    /// `local` and `remote` are the recipient and the sender of continued appends.
    package init(
        _ kind: StreamKind,
        local: MemberID,
        remote: MemberID,
        maxMessageBytes: Int = StreamDecoder.maxMessageBytes
    ) {
        self.kind = kind
        self.local = NodeID(rawValue: local.rawValue)
        self.remote = NodeID(rawValue: remote.rawValue)
        self.maxMessageBytes = maxMessageBytes
    }

    package mutating func receive(_ bytes: inout ByteBuffer) {
        buffer.removeFirst(position)
        position = 0
        unsafe bytes.withUnsafeReadableBytes { unsafe buffer.append(contentsOf: $0) }
    }

    /// The next whole message, or nil when more bytes are needed.
    package mutating func next() throws(Failure) -> Message? {
        guard position < buffer.count else {
            if buffer.capacity > Self.keptBytes { (buffer, position) = ([], 0) }
            return nil
        }
        if partial != nil { return try continueAppend() }
        guard kind == .msgApp else { return try wholeMessage(skipping: 0) }
        let first = buffer[position]
        switch first {
        case 0:
            position += 1
            return .linkHeartbeat
        case 1:
            guard let count = number(at: position + 1) else { return nil }
            guard count <= Self.maxEntries else { throw .tooLarge(count) }
            position += 9
            let message = Message(
                kind: .append,
                to: local,
                from: remote,
                term: term,
                logTerm: term,
                index: index
            )
            partial = (message, count, 0)
            return try continueAppend()
        case 2:
            guard let message = try wholeMessage(skipping: 1) else { return nil }
            term = message.term
            index = message.entries.last?.index ?? message.index
            return message
        default:
            throw .unknownKind(first)
        }
    }

    private mutating func continueAppend() throws(Failure) -> Message? {
        while let missing = partial?.missing, missing > 0 {
            guard let bytes = try nextValue(skipping: 0) else { return nil }
            let total = (partial?.bytes ?? 0) + bytes.count
            guard total <= maxMessageBytes else { throw .tooLarge(UInt64(total)) }
            partial?.message.entries.append(try Self.decode(bytes))
            partial?.missing -= 1
            partial?.bytes = total
        }
        guard let commit = number(at: position), var message = partial?.message else { return nil }
        position += 8
        partial = nil
        // Wrapping addition, because the index came from the network; Raft rejects invalid values.
        index = LogIndex(rawValue: index.rawValue &+ UInt64(message.entries.count))
        message.commit = LogIndex(rawValue: commit)
        return message
    }

    private mutating func wholeMessage(skipping prefix: Int) throws(Failure) -> Message? {
        guard let bytes = try nextValue(skipping: prefix) else { return nil }
        return try Self.decode(bytes)
    }

    /// The length-prefixed bytes after `prefix` bytes, or nil until all have arrived.
    private mutating func nextValue(skipping prefix: Int) throws(Failure) -> ArraySlice<UInt8>? {
        guard let length = number(at: position + prefix) else { return nil }
        guard length <= UInt64(maxMessageBytes) else { throw .tooLarge(length) }
        let start = position + prefix + 8
        guard start + Int(length) <= buffer.count else { return nil }
        position = start + Int(length)
        return buffer[start..<position]
    }

    /// Nil until its eight bytes have arrived.
    private func number(at start: Int) -> UInt64? {
        guard start + 8 <= buffer.count else { return nil }
        return (start..<start + 8).reduce(0) { $0 << 8 | UInt64(buffer[$1]) }
    }

    private static func decode<Value: WireCodable>(_ bytes: ArraySlice<UInt8>) throws(Failure)
        -> Value
    {
        do throws(WireError) {
            return try Value(decoding: bytes)
        } catch {
            throw .malformed(error)
        }
    }
}
