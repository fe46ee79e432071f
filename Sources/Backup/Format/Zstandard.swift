// The only file that touches libzstd.
private import CZstd

/// Compresses bytes as they come, into one frame of RFC 8878 with a checksum.
@safe
final class Compressor {
    private let context: OpaquePointer

    init() {
        guard let context = unsafe ZSTD_createCCtx() else { fatalError("cannot initialize zstd") }
        unsafe self.context = context
        _ = unsafe ZSTD_CCtx_setParameter(context, ZSTD_c_checksumFlag, 1)
        // The default level saves little more space, and takes several times as long.
        _ = unsafe ZSTD_CCtx_setParameter(context, ZSTD_c_compressionLevel, 1)
    }

    deinit { unsafe ZSTD_freeCCtx(context) }

    func add(_ bytes: [UInt8]) -> [UInt8] { compress(bytes, ZSTD_e_continue) }

    /// What is left; nothing may follow.
    func finish() -> [UInt8] { compress([], ZSTD_e_end) }

    private func compress(_ bytes: [UInt8], _ directive: ZSTD_EndDirective) -> [UInt8] {
        var result: [UInt8] = []
        var room = [UInt8](repeating: 0, count: ZSTD_CStreamOutSize())
        return unsafe bytes.withUnsafeBytes { source in
            var input = unsafe ZSTD_inBuffer(src: source.baseAddress, size: source.count, pos: 0)
            while true {
                let left = unsafe room.withUnsafeMutableBytes { target in
                    var output = unsafe ZSTD_outBuffer(
                        dst: target.baseAddress,
                        size: target.count,
                        pos: 0
                    )
                    let left = unsafe ZSTD_compressStream2(context, &output, &input, directive)
                    unsafe result.append(contentsOf: target[..<output.pos])
                    return left
                }
                // Its memory is its own, so that only a mistake of ours is left.
                if ZSTD_isError(left) != 0 { fatalError("zstd: \(errorName(left))") }
                let isDone = unsafe directive == ZSTD_e_end ? left == 0 : input.pos == input.size
                if isDone { return result }
            }
        }
    }
}

/// The reverse, for bytes of anybody's.
@safe
final class Decompressor: PieceDecoder {
    private let context: OpaquePointer
    /// A frame has come to its end, and no other has begun.
    private(set) var isComplete = false

    /// - Parameter windowLog: Limits memory to this power of two. Our frames need at most 2 MiB.
    init(windowLog: Int32 = 24) {
        guard let context = unsafe ZSTD_createDCtx() else { fatalError("cannot initialize zstd") }
        unsafe self.context = context
        _ = unsafe ZSTD_DCtx_setParameter(context, ZSTD_d_windowLogMax, windowLog)
    }

    deinit { unsafe ZSTD_freeDCtx(context) }

    /// Hands over what the bytes hold, in pieces of at most 128 KiB.
    func add(_ bytes: [UInt8], _ emit: ([UInt8]) throws(StoreError) -> Void) throws(StoreError) {
        var position = 0
        var room = [UInt8](repeating: 0, count: ZSTD_DStreamOutSize())
        var isFull = false
        // A full room means that there may be more without any further bytes.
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
