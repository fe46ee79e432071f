package import NIOCore

/// An HTTP/2 setting by which a client asks for one of the connections that a full `etcd-member`
/// keeps for the operator. Every other server ignores it, as RFC 9113 requires of unknown settings.
///
/// It is in the client's first frame, so the server can decide before it sends anything. It is no
/// credential, and grants nothing but the connection.
package enum ReserveClaim {
    /// Operators and members of different releases work together, so this never changes.
    static let setting: UInt16 = 0xF0ED

    private static let preface = Array("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n".utf8)
    private static let maxSettings = 32

    /// Whether a connection that begins with `bytes` makes the claim; nil if more are needed.
    package static func isMade(in bytes: ByteBuffer) -> Bool? {
        guard zip(bytes.readableBytesView, preface).allSatisfy({ $0 == $1 }) else { return false }
        let frame = bytes.readerIndex + preface.count
        // A frame begins with a length of 24 bits and a type. Type 4 is SETTINGS.
        guard let head = bytes.getInteger(at: frame, as: UInt32.self) else { return nil }
        let length = Int(head >> 8)
        guard head & 0xFF == 4, length <= 6 * maxSettings else { return false }
        guard let settings = bytes.getSlice(at: frame + 9, length: length) else { return nil }
        return stride(from: 0, to: length, by: 6).contains { offset in
            settings.getInteger(at: offset, as: UInt16.self) == setting
        }
    }
}
