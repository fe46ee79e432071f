package import NIOCore
package import Raft

/// Writes messages in the form of one stream.
///
/// `message`: each message as its length in eight bytes (all numbers are big-endian), then raftpb.
///
/// `msgApp` (etcd's "msgapp v2") begins each with a kind:
///
///     00                                            keeps the link alive
///     01 count | length entry | length entry | commit     continues the message before
///     02 length message                                   any append
///
/// An append continues the one before when its index and log term are where that one ended and no
/// term has passed; the receiver then knows everything but the entries and the commit index.
package struct StreamEncoder {
    package let kind: StreamKind
    private var index = LogIndex.zero
    private var term = Term.zero
    /// Reused for the bytes before each entry's data.
    private var prefix: [UInt8] = []

    package init(_ kind: StreamKind) {
        self.kind = kind
    }

    package mutating func encode(_ message: Message, into buffer: inout ByteBuffer) {
        guard kind == .msgApp else {
            Self.write(message, into: &buffer)
            return
        }
        if message.isLinkHeartbeat {
            buffer.writeInteger(UInt8(0))
        } else if message.index == index && message.logTerm == term && message.term == term {
            let entryBytes: Int = message.entries.reduce(0) { $0 + 8 + $1.encodedSize }
            // With the kind, the count and the commit index.
            buffer.reserveCapacity(minimumWritableBytes: entryBytes + 17)
            buffer.writeInteger(UInt8(1))
            buffer.writeInteger(UInt64(message.entries.count))
            for entry in message.entries { writeEntry(entry, into: &buffer) }
            buffer.writeInteger(message.commit.rawValue)
            index = index + UInt64(message.entries.count)
        } else {
            buffer.writeInteger(UInt8(2))
            Self.write(message, into: &buffer)
            term = message.term
            index = message.entries.last?.index ?? message.index
        }
    }

    private mutating func writeEntry(_ entry: Entry, into buffer: inout ByteBuffer) {
        prefix.removeAll(keepingCapacity: true)
        entry.encodePrefix(into: &prefix)
        buffer.writeInteger(UInt64(prefix.count + entry.data.count))
        buffer.writeBytes(prefix)
        buffer.writeBytes(entry.data)
    }

    private static func write(_ message: Message, into buffer: inout ByteBuffer) {
        let bytes = message.encoded()
        buffer.writeInteger(UInt64(bytes.count))
        buffer.writeBytes(bytes)
    }
}
