internal import Encoding

/// The fields of an encoded `mvccpb.KeyValue`. Key and value are ranges within its bytes.
package struct RecordFields: Hashable, Sendable {
    package var key: Range<Int> = 0..<0
    package var createRevision: Int64 = 0
    package var modRevision: Int64 = 0
    package var version: Int64 = 0
    package var value: Range<Int> = 0..<0
    package var lease: Int64 = 0

    init() {}

    /// Reads the message; nil when the bytes are not one. Unknown fields are skipped.
    package init?(_ bytes: Span<UInt8>) {
        var reader = FieldScanner(bytes, 0..<bytes.count)
        while !reader.isAtEnd {
            guard let tag = reader.varint(bytes) else { return nil }
            switch tag {
            case 0x0A:
                guard let range = reader.lengthDelimited(bytes) else { return nil }
                key = range
            case 0x10:
                guard let number = reader.varint(bytes) else { return nil }
                createRevision = Int64(bitPattern: number)
            case 0x18:
                guard let number = reader.varint(bytes) else { return nil }
                modRevision = Int64(bitPattern: number)
            case 0x20:
                guard let number = reader.varint(bytes) else { return nil }
                version = Int64(bitPattern: number)
            case 0x2A:
                guard let range = reader.lengthDelimited(bytes) else { return nil }
                value = range
            case 0x30:
                guard let number = reader.varint(bytes) else { return nil }
                lease = Int64(bitPattern: number)
            default:
                guard reader.value(bytes, tag: tag) != nil else { return nil }
            }
        }
    }
}

/// Receives an encoded `mvccpb.KeyValue` as two consecutive parts, which it must copy to keep.
package typealias RecordParts = (Span<UInt8>, Span<UInt8>) -> Void

extension RecordFields {
    /// Passes the record to `body`, optionally without its value field.
    package func split(_ record: Span<UInt8>, omittingValue: Bool, _ body: RecordParts) {
        var omitted = record.count..<record.count
        if omittingValue, !value.isEmpty {
            omitted = (value.upperBound - fieldSize(length: value.count))..<value.upperBound
        }
        let before: Range<Int> = 0..<omitted.lowerBound
        let after: Range<Int> = omitted.upperBound..<record.count
        body(record.extracting(before), record.extracting(after))
    }
}

extension [UInt8] {
    /// Appends a varint field, or nothing for zero.
    mutating func appendField(_ number: UInt8, _ value: Int64) {
        if value != 0 { appendField(number, varint: UInt64(bitPattern: value)) }
    }

    /// Appends a bytes field, or nothing when it is empty.
    mutating func appendField(_ number: UInt8, _ value: some Collection<UInt8>) {
        if !value.isEmpty { appendField(number, bytes: value) }
    }
}
