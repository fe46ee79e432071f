import Encoding
import NIOCore

/// The prefixes that a client uses most, by the Misra-Gries algorithm: one with over a fifth of the
/// weight is always among them.
struct HotPrefixes {
    /// Candidate locations of the key in an encoded request, as paths of field numbers. The first
    /// match is used.
    typealias KeyPaths = [[UInt64]]

    private(set) var weights: [(prefix: [UInt8], weight: Int)] = []

    private static let maxCount = 4
    private static let maxLength = 64

    static func keyPaths(of method: Substring) -> KeyPaths {
        switch method {
        case "Range", "RangeStream", "Put", "DeleteRange", "Lock", "Unlock", "Campaign": [[1]]
        case "Watch": [[1, 1]]
        // A comparison, or else a put, range or deletion.
        case "Txn": [[1, 3], [2, 2, 1], [2, 1, 1], [2, 3, 1]]
        default: []
        }
    }

    mutating func note(_ request: ByteBuffer, _ paths: KeyPaths, weight: Int) {
        let bytes = request.readableBytesUInt8Span
        for path in paths {
            guard let key = Self.field(at: path, in: bytes) else { continue }
            return add(Self.prefix(of: key, in: bytes), in: bytes, weight: weight)
        }
    }

    private mutating func add(_ range: Range<Int>, in bytes: Span<UInt8>, weight: Int) {
        var least = weights.count < Self.maxCount ? 0 : weight
        for slot in weights.indices {
            if Self.isEqual(weights[slot].prefix, range, in: bytes) {
                weights[slot].weight += weight
                return
            }
            least = min(least, weights[slot].weight)
        }
        for slot in weights.indices { weights[slot].weight -= least }
        weights.removeAll { $0.weight == 0 }
        guard weight > least else { return }
        var prefix: [UInt8] = []
        prefix.reserveCapacity(range.count)
        for position in range { prefix.append(bytes[position]) }
        weights.append((prefix, weight - least))
    }

    private static func isEqual(_ prefix: [UInt8], _ range: Range<Int>, in bytes: Span<UInt8>)
        -> Bool
    {
        guard prefix.count == range.count else { return false }
        for offset in prefix.indices where prefix[offset] != bytes[range.lowerBound + offset] {
            return false
        }
        return true
    }

    /// Up to the slash after the key's first or second part, as in `/registry/pods/`. A key without
    /// one is its own prefix.
    private static func prefix(of key: Range<Int>, in bytes: Span<UInt8>) -> Range<Int> {
        let head = key.prefix(maxLength)
        var end: Int?
        for position in head.dropFirst() where bytes[position] == UInt8(ascii: "/") {
            if end != nil { return head.lowerBound..<position + 1 }
            end = position + 1
        }
        return head.lowerBound..<(end ?? head.upperBound)
    }

    private static func field(at path: [UInt64], in bytes: Span<UInt8>) -> Range<Int>? {
        var range = 0..<bytes.count
        for number in path {
            var scanner = FieldScanner(bytes, range)
            while true {
                guard let field = scanner.next(bytes) else { return nil }
                guard field.number == number, case .bytes(let content) = field.value else {
                    continue
                }
                range = content
                break
            }
        }
        return range
    }
}
