/// A value in raftpb's encoding: proto2 as etcd's own generated code writes it. Every scalar is
/// written, also a zero, so that equal values have equal bytes on every member.
package protocol WireCodable {
    /// The number of bytes that `encode(into:)` appends.
    var encodedSize: Int { get }

    func encode(into bytes: inout [UInt8])

    /// Skips unknown fields. If a scalar field repeats, the last value wins.
    init(decoding bytes: ArraySlice<UInt8>) throws(WireError)
}

extension WireCodable {
    package init(decoding bytes: [UInt8]) throws(WireError) {
        try self.init(decoding: bytes[...])
    }

    package func encoded() -> [UInt8] {
        var bytes: [UInt8] = []
        bytes.reserveCapacity(encodedSize)
        encode(into: &bytes)
        return bytes
    }
}
