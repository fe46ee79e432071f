import Cryptography

/// SHA-1, for ids only: etcd derives them from peer URLs and the token.
enum SHA1 {
    /// The digest's first 8 bytes as a big-endian number.
    static func id(of message: [UInt8]) -> UInt64 {
        Cryptography.SHA1.hash(data: message).prefix(8).reduce(0) { $0 << 8 | UInt64($1) }
    }
}

extension UInt64 {
    var bigEndianBytes: [UInt8] {
        stride(from: 56, through: 0, by: -8).map { UInt8(truncatingIfNeeded: self >> $0) }
    }
}
