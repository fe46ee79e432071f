// The only file that touches libzstd.
private import CZstd

/// Compresses a stream of bytes into one RFC 8878 frame with a checksum.
@safe
final class Compressor {
    private let context: OpaquePointer

    /// - Parameter workers: Threads that compress beside the caller. Each costs a few MiB.
    init(workers: Int32 = 0) {
        guard let context = unsafe ZSTD_createCCtx() else { fatalError("cannot initialize zstd") }
        unsafe self.context = context
        _ = unsafe ZSTD_CCtx_setParameter(context, ZSTD_c_checksumFlag, 1)
        // The default level saves little more space, and takes several times as long.
        _ = unsafe ZSTD_CCtx_setParameter(context, ZSTD_c_compressionLevel, 1)
        // A libzstd without threads rejects these two, and compresses on the caller's thread.
        _ = unsafe ZSTD_CCtx_setParameter(context, ZSTD_c_nbWorkers, workers)
        _ = unsafe ZSTD_CCtx_setParameter(context, ZSTD_c_jobSize, 1 << 19)
    }

    deinit { unsafe ZSTD_freeCCtx(context) }

    /// Emits what is ready, in pieces of about 128 KiB.
    ///
    /// - Parameter isLast: Ends the frame; nothing may follow.
    func add<Failure: Error>(
        _ bytes: [UInt8],
        isLast: Bool,
        _ emit: ([UInt8]) throws(Failure) -> Void
    ) throws(Failure) {
        let directive = isLast ? ZSTD_e_end : ZSTD_e_continue
        var position = 0
        var room = [UInt8](repeating: 0, count: ZSTD_CStreamOutSize())
        while true {
            var count = 0
            let left = unsafe bytes.withUnsafeBytes { source in
                unsafe room.withUnsafeMutableBytes { target in
                    var input = unsafe ZSTD_inBuffer(
                        src: source.baseAddress,
                        size: source.count,
                        pos: position
                    )
                    var output = unsafe ZSTD_outBuffer(
                        dst: target.baseAddress,
                        size: target.count,
                        pos: 0
                    )
                    let left = unsafe ZSTD_compressStream2(context, &output, &input, directive)
                    unsafe position = input.pos
                    unsafe count = output.pos
                    return left
                }
            }
            // No input can cause an error: only a lack of memory or threads, or a bug.
            if ZSTD_isError(left) != 0 { fatalError("zstd: \(errorName(left))") }
            if count > 0 { try emit(Array(room[..<count])) }
            let isDone = isLast ? left == 0 : position == bytes.count
            if isDone { return }
        }
    }
}

/// Decompresses a zstd stream, which may be untrusted.
@safe
final class Decompressor: PieceDecoder {
    private let context: OpaquePointer
    /// Whether the input so far ends at the end of a frame.
    private(set) var isComplete = false

    /// - Parameter windowLog: Limits memory to this power of two. Our frames need at most 2 MiB.
    init(windowLog: Int32 = 24) {
        guard let context = unsafe ZSTD_createDCtx() else { fatalError("cannot initialize zstd") }
        unsafe self.context = context
        _ = unsafe ZSTD_DCtx_setParameter(context, ZSTD_d_windowLogMax, windowLog)
    }

    deinit { unsafe ZSTD_freeDCtx(context) }

    /// Emits the decompressed data in pieces of at most 128 KiB.
    func add(_ bytes: [UInt8], _ emit: ([UInt8]) throws(StoreError) -> Void) throws(StoreError) {
        var position = 0
        var room = [UInt8](repeating: 0, count: ZSTD_DStreamOutSize())
        var isFull = false
        // After a full buffer there may be more output without any further input.
        while position < bytes.count || isFull {
            var count = 0
            let left = unsafe bytes.withUnsafeBytes { source in
                unsafe room.withUnsafeMutableBytes { target in
                    var input = unsafe ZSTD_inBuffer(
                        src: source.baseAddress,
                        size: source.count,
                        pos: position
                    )
                    var output = unsafe ZSTD_outBuffer(
                        dst: target.baseAddress,
                        size: target.count,
                        pos: 0
                    )
                    let left = unsafe ZSTD_decompressStream(context, &output, &input)
                    unsafe position = input.pos
                    unsafe count = output.pos
                    return left
                }
            }
            guard ZSTD_isError(left) == 0 else {
                throw StoreError(.damaged, "the compressed data is damaged: \(errorName(left))")
            }
            if count > 0 { try emit(Array(room[..<count])) }
            isComplete = left == 0
            isFull = count == room.count && !isComplete
        }
    }
}

private func errorName(_ code: Int) -> String {
    unsafe String(cString: ZSTD_getErrorName(code))
}
