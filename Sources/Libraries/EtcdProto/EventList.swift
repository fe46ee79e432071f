import Encoding
internal import SwiftProtobuf

/// The events of a `Delta`, as they are stored. Decoded, a deletion takes ten times the memory.
package struct EventList: Sendable, Sequence {
    /// Each has whole fields of a `DeltaMessage`, and only events.
    private(set) var chunks: [ArraySlice<UInt8>] = []
    package private(set) var byteCount = 0

    static let field: UInt64 = 4
    /// A chunk stops growing here, so that no growth copies much.
    private static let chunkBytes = 256 << 10

    package init() {}

    package init(_ events: some Sequence<Event>) {
        for event in events { append(event) }
    }

    package var isEmpty: Bool { byteCount == 0 }

    package mutating func append(_ event: Event) {
        var message = DeltaMessage()
        message.events = [event]
        guard let bytes: [UInt8] = try? message.serializedBytes() else {
            fatalError("an event is larger than protobuf allows")
        }
        append(fields: bytes[...])
    }

    package mutating func append(contentsOf other: EventList) {
        for chunk in other.chunks { append(fields: chunk) }
    }

    /// A large slice is shared, not copied.
    mutating func append(fields: ArraySlice<UInt8>) {
        byteCount += fields.count
        guard let last = chunks.indices.last, chunks[last].count + fields.count <= Self.chunkBytes
        else { return chunks.append(fields) }
        chunks[last] += fields
    }

    /// Visits each event's encoded `KeyValue` until `body` returns false, and decodes nothing.
    package func forEachRecord<Failure>(
        _ body: (_ record: Span<UInt8>, _ isDeletion: Bool) throws(Failure) -> Bool
    ) throws(Failure) {
        for chunk in chunks {
            guard try Self.forEachRecord(in: chunk.span, body) else { return }
        }
    }

    /// The same for an encoded `DeltaMessage`. It ends at malformed bytes, without an error.
    ///
    /// - Returns: False if `body` has returned false.
    @discardableResult
    package static func forEachRecord<Failure>(
        in bytes: Span<UInt8>,
        _ body: (_ record: Span<UInt8>, _ isDeletion: Bool) throws(Failure) -> Bool
    ) throws(Failure) -> Bool {
        var message = FieldScanner(bytes, bytes.indices)
        while let (number, value) = message.next(bytes) {
            guard number == field, case .bytes(let range) = value else { continue }
            var (event, record, isDeletion) = (FieldScanner(bytes, range), 0..<0, false)
            while let (number, value) = event.next(bytes) {
                if number == 1, case .varint(let type) = value { isDeletion = type == 1 }
                if number == 2, case .bytes(let range) = value { record = range }
            }
            guard try body(bytes.extracting(record), isDeletion) else { return false }
        }
        return true
    }

    package func makeIterator() -> Iterator { Iterator(chunks: chunks[...]) }

    package struct Iterator: IteratorProtocol {
        fileprivate var chunks: ArraySlice<ArraySlice<UInt8>>
        private var chunk: ArraySlice<UInt8> = []

        fileprivate init(chunks: ArraySlice<ArraySlice<UInt8>>) { self.chunks = chunks }

        package mutating func next() -> Event? {
            while chunk.isEmpty {
                guard let next = chunks.popFirst() else { return nil }
                chunk = next
            }
            let rest = chunk
            let bytes = rest.span
            var scanner = FieldScanner(bytes, 0..<bytes.count)
            guard case .bytes(let range)? = scanner.next(bytes)?.value else {
                fatalError("a list of events has another field")
            }
            let encoded = Array(rest.prefix(range.upperBound).suffix(range.count))
            guard let event = try? Event(serializedBytes: encoded) else {
                fatalError("an event that was decoded before cannot be decoded")
            }
            chunk = rest.dropFirst(scanner.position)
            return event
        }
    }
}
