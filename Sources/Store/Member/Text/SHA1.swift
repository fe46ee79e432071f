import Cryptography

/// SHA-1, for ids only: etcd derives them from peer URLs and the token.
enum SHA1 {
    /// The digest's first 8 bytes as a big-endian number.
    static func id(of message: [UInt8]) -> UInt64 {
        Cryptography.SHA1.hash(data: message).prefix(8).reduce(0) { $0 << 8 | UInt64($1) }
    }
}

extension [UInt8] {
    /// Appends the number's 8 bytes, most significant first.
    mutating func append(bigEndian number: UInt64) {
        for shift in stride(from: 56, through: 0, by: -8) {
            append(UInt8(truncatingIfNeeded: number >> UInt64(shift)))
        }
    }
}
