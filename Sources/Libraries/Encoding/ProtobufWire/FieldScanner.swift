/// Reads the fields of an encoded protobuf message without copying them.
///
/// The scanner holds only positions, so every call must be given the same bytes. Reads return nil
/// for truncated or malformed input, which includes groups.
@usableFromInline
package struct FieldScanner {
    @usableFromInline
    package enum Value {
        case varint(UInt64)
        /// The position of a length-delimited field's content.
        case bytes(Range<Int>)
        case fixed
    }

    @usableFromInline package var position: Int
    @usableFromInline package let end: Int
    /// Whether the last failed varint reached the end of the range.
    @usableFromInline package var isTruncated: Bool

    /// Scans the part of `range` that lies inside `bytes`.
    @inlinable
    package init(_ bytes: Span<UInt8>, _ range: Range<Int>) {
        position = range.lowerBound
        end = min(range.upperBound, bytes.count)
        isTruncated = false
    }

    @inlinable
    package var isAtEnd: Bool { position >= end }

    /// Reads a tag and its value. Field number 0 is malformed.
    @inlinable
    package mutating func next(_ bytes: Span<UInt8>) -> (number: UInt64, value: Value)? {
        guard let tag = varint(bytes), tag >> 3 != 0 else { return nil }
        guard let content = value(bytes, tag: tag) else { return nil }
        return (tag >> 3, content)
    }

    /// Reads the value that follows `tag`.
    @inlinable
    package mutating func value(_ bytes: Span<UInt8>, tag: UInt64) -> Value? {
        switch tag & 7 {
        case 0:
            guard let number = varint(bytes) else { return nil }
            return .varint(number)
        case 1, 5:
            let width = tag & 7 == 1 ? 8 : 4
            guard end - position >= width else { return nil }
            position += width
            return .fixed
        case 2:
            guard let range = lengthDelimited(bytes) else { return nil }
            return .bytes(range)
        default:
            return nil
        }
    }

    /// Reads a length and skips that many bytes. Returns their position.
    @inlinable
    package mutating func lengthDelimited(_ bytes: Span<UInt8>) -> Range<Int>? {
        guard let count = varint(bytes), count <= UInt64(end - position) else { return nil }
        let start = position
        position += Int(count)
        return start..<position
    }

    @inlinable
    package mutating func varint(_ bytes: Span<UInt8>) -> UInt64? {
        var number: UInt64 = 0
        var shift: UInt64 = 0
        while position < end, shift < 64 {
            let byte = bytes[position]
            position += 1
            number |= UInt64(byte & 0x7F) << shift
            if byte < 0x80 { return number }
            shift += 7
        }
        isTruncated = position >= end
        return nil
    }
}
