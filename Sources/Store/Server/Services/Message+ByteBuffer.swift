import EtcdProto
package import NIOCore
package import SwiftProtobuf

extension SwiftProtobuf.Message {
    /// Decodes a client's message without copying the buffer.
    package init(clientRequest buffer: ByteBuffer) throws {
        try self.init(serializedBytes: ProtobufBuffer(buffer: buffer), options: .clientRequest)
    }

    /// Encodes the message straight into a buffer.
    package func serializedBuffer() throws -> ByteBuffer {
        let bytes: ProtobufBuffer = try serializedBytes()
        return bytes.buffer
    }
}

/// Lets SwiftProtobuf work on the readable bytes of a `ByteBuffer`.
private struct ProtobufBuffer: SwiftProtobufContiguousBytes {
    var buffer: ByteBuffer

    init(buffer: ByteBuffer) {
        self.buffer = buffer
    }

    init(repeating byte: UInt8, count: Int) {
        buffer = ByteBuffer(repeating: byte, count: count)
    }

    init<Bytes: Sequence>(_ bytes: Bytes) where Bytes.Element == UInt8 {
        buffer = ByteBuffer(bytes: bytes)
    }

    var count: Int { buffer.readableBytes }

    func withUnsafeBytes<Value>(
        _ body: (UnsafeRawBufferPointer) throws -> Value
    ) rethrows -> Value {
        try unsafe buffer.withUnsafeReadableBytes { try unsafe body($0) }
    }

    mutating func withUnsafeMutableBytes<Value>(
        _ body: (UnsafeMutableRawBufferPointer) throws -> Value
    ) rethrows -> Value {
        try unsafe buffer.withUnsafeMutableReadableBytes { try unsafe body($0) }
    }
}
