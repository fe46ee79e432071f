private import CZlib
import NIOCore

/// The message encoding `gzip`.
enum Gzip {
    static let name = "gzip"

    /// Compression runs on the event loop, so it is limited to what takes milliseconds.
    private static let compressedSizes = 64...(1 << 20)
    /// zlib's code for the largest window with a gzip header.
    private static let windowBits: Int32 = 31

    /// Nil if the message should be sent uncompressed, which gRPC allows per message.
    static func compress(_ message: ByteBuffer) -> ByteBuffer? {
        let count = message.readableBytes
        guard compressedSizes.contains(count) else { return nil }
        let input = Array(message.readableBytesView)
        var output = [UInt8](repeating: 0, count: count)
        let size = unsafe czlib_gzip(input, count, &output, count)
        return size > 0 ? ByteBuffer(bytes: output[..<size]) : nil
    }

    /// Stops as soon as the result exceeds `limit`. Error messages use grpc-go's prefixes.
    static func decompress(_ message: ByteBuffer, limit: Int) throws(GRPCStatus) -> ByteBuffer {
        guard let stream = unsafe czlib_open(windowBits) else {
            throw GRPCStatus(.internalError, "grpc: cannot initialize zlib")
        }
        defer { unsafe czlib_close(stream) }
        let input = Array(message.readableBytesView)
        let capacity = 16 << 10
        var output = [UInt8](repeating: 0, count: capacity)
        var result = ByteBuffer()
        var position = 0
        while true {
            let step = unsafe czlib_inflate(stream, input, position, input.count, &output, capacity)
            guard !step.failed else {
                let reason = unsafe String(cString: czlib_message(stream))
                throw GRPCStatus(
                    .internalError,
                    "grpc: failed to decompress the message: \(reason)"
                )
            }
            guard result.readableBytes + step.produced <= limit else {
                let text = "grpc: received message after decompression larger than max \(limit)"
                throw GRPCStatus(.resourceExhausted, text)
            }
            result.writeBytes(output[..<step.produced])
            position = step.position
            if position < input.count { continue }
            if step.ended { return result }
            // After a full buffer there may be more output without any further input.
            guard step.produced == capacity else {
                let text = "grpc: failed to read decompressed data: unexpected EOF"
                throw GRPCStatus(.internalError, text)
            }
        }
    }
}
