package import NIOCore

/// Splits a stream's data into messages. Each has a five-byte prefix:
///
/// ```
/// 00          0 plain, 1 compressed
/// 00 00 01 2c length, big-endian
/// ```
/// A message within a single chunk is usually not copied. For other messages, the buffer
/// grows with the bytes received, not with the declared length.
package struct MessageReader {
    private let limit: Int
    private var prefix: UInt64 = 0
    private var prefixCount = 0
    private var partial = ByteBuffer()
    /// The peer's `grpc-encoding`, which applies to messages marked as compressed.
    package var encoding: String?

    package init(limit: Int) { self.limit = limit }

    /// The bytes buffered for an incomplete message.
    package var heldBytes: Int { partial.readableBytes }

    /// True between messages, where a stream may validly end.
    package var isAtBoundary: Bool { prefixCount == 0 }

    /// Consumes bytes from `chunk` and returns the next message, or nil if more bytes are needed.
    /// Throws ResourceExhausted if the message exceeds the limit, before or after decompression,
    /// and Unimplemented or Internal if it cannot be decompressed. The reader is unusable after an
    /// error.
    package mutating func next(_ chunk: inout ByteBuffer) throws(GRPCStatus) -> ByteBuffer? {
        while prefixCount < 5 {
            guard let octet = chunk.readInteger(as: UInt8.self) else { return nil }
            prefix = prefix << 8 | UInt64(octet)
            prefixCount += 1
            if prefixCount == 5 { try checkPrefix() }
        }
        let missing = Int(prefix & 0xffff_ffff) - partial.readableBytes
        guard chunk.readableBytes >= missing else {
            partial.writeBuffer(&chunk)
            return nil
        }
        let isCompressed = prefix >> 32 == 1
        prefixCount = 0
        prefix = 0
        guard let message = complete(from: &chunk, missing) else { return nil }
        guard isCompressed else { return message }
        return try Gzip.decompress(message, limit: limit)
    }

    /// Completes the message with the first `missing` bytes of `chunk`.
    private mutating func complete(from chunk: inout ByteBuffer, _ missing: Int) -> ByteBuffer? {
        guard partial.readableBytes > 0 else { return slice(&chunk, missing) }
        if var rest = chunk.readSlice(length: missing) { partial.writeBuffer(&rest) }
        let whole = partial
        partial = ByteBuffer()
        return whole
    }

    /// Slices the chunk. A small slice is copied, so that it does not keep a large buffer alive.
    private func slice(_ chunk: inout ByteBuffer, _ length: Int) -> ByteBuffer? {
        guard let part = chunk.readSlice(length: length) else { return nil }
        return length * 16 < part.storageCapacity ? ByteBuffer(bytes: part.readableBytesView) : part
    }

    private func checkPrefix() throws(GRPCStatus) {
        let flag = prefix >> 32
        let length = Int(prefix & 0xffff_ffff)
        if flag == 1, encoding != Gzip.name {
            if let encoding, encoding != "identity" {
                let text = "grpc: Decompressor is not installed for grpc-encoding \"\(encoding)\""
                throw GRPCStatus(.unimplemented, text)
            }
            let text = "grpc: compressed flag set with identity or empty encoding"
            throw GRPCStatus(.internalError, text)
        }
        if flag > 1 {
            throw GRPCStatus(.internalError, "grpc: received unexpected payload format \(flag)")
        }
        if length > limit {
            let text = "grpc: received message larger than max (\(length) vs. \(limit))"
            throw GRPCStatus(.resourceExhausted, text)
        }
    }
}
