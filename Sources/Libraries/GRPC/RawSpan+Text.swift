private import CNGHTTP2

/// Compares and copies header fields in place, without creating a String.
extension RawSpan {
    func equals(_ text: StaticString) -> Bool {
        let count = text.utf8CodeUnitCount
        guard byteCount == count else { return false }
        return unsafe withUnsafeBytes { mine in
            guard let start = mine.baseAddress else { return true }
            return unsafe memcmp(start, text.utf8Start, count) == 0
        }
    }

    func equals(_ other: [UInt8]) -> Bool {
        guard byteCount == other.count else { return false }
        return unsafe withUnsafeBytes { mine in
            guard let start = mine.baseAddress else { return true }
            return unsafe memcmp(start, other, mine.count) == 0
        }
    }

    func begins(with text: StaticString) -> Bool {
        let count = text.utf8CodeUnitCount
        return byteCount >= count && extracting(first: count).equals(text)
    }

    /// The byte at `offset`, which must be in bounds.
    func octet(_ offset: Int) -> UInt8 {
        unsafe unsafeLoad(fromByteOffset: offset, as: UInt8.self)
    }

    /// Decodes as UTF-8, replacing invalid sequences.
    var text: String {
        unsafe withUnsafeBytes { unsafe String(decoding: $0, as: UTF8.self) }
    }

    var array: [UInt8] {
        unsafe withUnsafeBytes { unsafe Array($0) }
    }
}

extension [UInt8] {
    mutating func append(_ span: RawSpan) {
        unsafe span.withUnsafeBytes { octets in
            unsafe octets.withMemoryRebound(to: UInt8.self) { unsafe append(contentsOf: $0) }
        }
    }
}
