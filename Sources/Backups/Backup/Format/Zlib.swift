// The only file of this target that touches zlib.
private import CZlib

/// Decompresses deflate streams incrementally.
@safe
final class Inflater: PieceDecoder {
    private let stream: UnsafeMutableRawPointer
    private(set) var isComplete = false

    /// - Parameter isRaw: The data has no gzip or zlib header and checksum, as in a zip file.
    init(isRaw: Bool) {
        // zlib's codes for the largest window: negative is raw, and adding 32 detects the header.
        let windowBits: Int32 = isRaw ? -15 : 47
        guard let stream = unsafe czlib_open(windowBits) else {
            fatalError("cannot initialize zlib")
        }
        unsafe self.stream = stream
    }

    deinit { unsafe czlib_close(stream) }

    func add(_ bytes: [UInt8], _ emit: ([UInt8]) throws(StoreError) -> Void) throws(StoreError) {
        let capacity = 1 << 17
        var output = [UInt8](repeating: 0, count: capacity)
        var position = 0
        var isFull = false
        // After a full buffer there may be more output without any further input.
        while position < bytes.count || isFull {
            let step = unsafe czlib_inflate(stream, bytes, position, bytes.count, &output, capacity)
            guard !step.failed else {
                let reason = unsafe String(cString: czlib_message(stream))
                throw StoreError(.damaged, "the compressed data is damaged: \(reason)")
            }
            if step.produced > 0 { try emit(Array(output[..<step.produced])) }
            position = step.position
            isComplete = step.ended
            isFull = step.produced == capacity && !isComplete
        }
    }
}

/// Continues the CRC-32 that zip files use, which starts at 0.
func zipChecksum(_ checksum: UInt32, adding bytes: [UInt8]) -> UInt32 {
    let sum = unsafe crc32(UInt(checksum), bytes, UInt32(bytes.count))
    return UInt32(truncatingIfNeeded: sum)
}
