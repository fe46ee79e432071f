import Encoding
internal import SwiftProtobuf

/// A `DeltaMessage` whose events stay encoded, since one revision may have millions.
@dynamicMemberLookup
package struct Delta: Sendable, Equatable {
    /// Without events.
    private var message = DeltaMessage()
    package var encodedEvents = EventList()

    package init() {}

    /// Checks every event, and keeps the bytes instead of copying them.
    package init(serializedBytes content: [UInt8]) throws {
        let bytes = content.span
        var scanner = FieldScanner(bytes, content.indices)
        var others: [UInt8] = []
        var runStart = 0
        while !scanner.isAtEnd {
            let start = scanner.position
            guard let field = scanner.next(bytes) else { throw BinaryDecodingError.truncated }
            if field.number == EventList.field, case .bytes(let event) = field.value {
                _ = try Event(serializedBytes: Array(content[event]))
                continue
            }
            if runStart < start { encodedEvents.append(fields: content[runStart..<start]) }
            runStart = scanner.position
            others += content[start..<runStart]
        }
        if runStart < content.count { encodedEvents.append(fields: content[runStart...]) }
        message = try DeltaMessage(serializedBytes: others)
    }

    package subscript<Value>(dynamicMember field: WritableKeyPath<DeltaMessage, Value>) -> Value {
        get { message[keyPath: field] }
        set { message[keyPath: field] = newValue }
    }

    /// All events at once, for a delta that is known to be small.
    package var events: [Event] {
        get { Array(encodedEvents) }
        set { encodedEvents = EventList(newValue) }
    }

    /// The encoding in pieces, which share the events' memory. The fields are in their order.
    package func pieces() throws -> [ArraySlice<UInt8>] {
        var (head, tail) = (DeltaMessage(), message)
        (head.clusterID, head.first, head.last) = (message.clusterID, message.first, message.last)
        (tail.clusterID, tail.first, tail.last) = (0, 0, 0)
        let before: [UInt8] = try head.serializedBytes()
        let after: [UInt8] = try tail.serializedBytes()
        return [before[...]] + encodedEvents.chunks + [after[...]]
    }

    package func serializedBytes() throws -> [UInt8] {
        let all = try pieces()
        var bytes: [UInt8] = []
        bytes.reserveCapacity(all.reduce(0) { $0 + $1.count })
        for piece in all { bytes += piece }
        return bytes
    }

    package static func == (left: Delta, right: Delta) -> Bool {
        left.message == right.message && left.encodedEvents.elementsEqual(right.encodedEvents)
    }
}
