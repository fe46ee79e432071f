import Encoding

/// One record of the log (`walpb.Record`): 1 type, 2 crc, 3 data. The checksum rolls over the data
/// of all records so far, not over the type.
struct Record: Hashable {
    enum Kind: UInt64 {
        case metadata = 1
        case entry = 2
        case state = 3
        case crc = 4
        case snapshot = 5
    }

    var kind: UInt64 = 0
    var crc: UInt32 = 0
    /// Where the data lies in the bytes parsed from; empty when the field is absent.
    var data: Range<Int>

    /// Parses `range` of `bytes`; nil when it is not a record.
    init?(_ bytes: [UInt8], _ range: Range<Int>) {
        var scanner = FieldScanner(bytes.span, range)
        data = range.lowerBound..<range.lowerBound
        while !scanner.isAtEnd {
            guard let field = scanner.next(bytes.span) else { return nil }
            switch (field.number, field.value) {
            case (1, .varint(let value)): kind = value
            case (2, .varint(let value)):
                guard let value = UInt32(exactly: value) else { return nil }
                crc = value
            case (3, .bytes(let range)): data = range
            case (1...3, _): return nil
            default: break
            }
        }
    }

    /// Whether a record's header matches the length in its frame.
    enum HeaderMatch {
        /// The lengths match, so the record was written with that length.
        case agrees
        case disagrees
        /// The available bytes end inside the header.
        case cutOff
    }

    /// Compares the head of the record that begins `range` with the length its frame claims,
    /// without needing the data.
    static func head(_ bytes: [UInt8], _ range: Range<Int>, claimed: Int) -> HeaderMatch {
        let shown = range.lowerBound..<min(range.upperBound, range.lowerBound + headBytesMax)
        var scanner = FieldScanner(bytes.span, shown)
        for number: UInt64 in 1...2 {
            guard let field = scanner.next(bytes.span), field.number == number,
                case .varint = field.value
            else { return scanner.isTruncated ? .cutOff : .disagrees }
        }
        if scanner.position - range.lowerBound == claimed { return .agrees }
        guard let tag = scanner.varint(bytes.span), tag & 7 == 2,
            let count = scanner.varint(bytes.span), count < 1 << 48, tag >> 3 == 3
        else { return scanner.isTruncated ? .cutOff : .disagrees }
        return scanner.position - range.lowerBound + Int(count) == claimed ? .agrees : .disagrees
    }

    /// Type, checksum, and tag and length of the data.
    static let headBytesMax = 2 + 6 + 1 + 10
}
