import DiskIO

/// Decodes data piece by piece, in bounded memory.
protocol PieceDecoder: AnyObject {
    /// Whether the input so far ends at the end of a compressed stream.
    var isComplete: Bool { get }

    func add(_ bytes: [UInt8], _ emit: ([UInt8]) throws(StoreError) -> Void) throws(StoreError)
}

private final class PlainDecoder: PieceDecoder {
    let isComplete = true

    func add(_ bytes: [UInt8], _ emit: ([UInt8]) throws(StoreError) -> Void) throws(StoreError) {
        try emit(bytes)
    }
}

/// A part of a file that may be compressed.
struct EncodedRange {
    enum Encoding {
        case plain, gzipOrZlib, deflate, zstd
    }

    static let truncated = StoreError(
        .damaged,
        "the compressed file is truncated or damaged",
        remedy: "copy or download it again"
    )

    let file: any DiskFile
    let range: Range<Int64>
    let encoding: Encoding
    /// The CRC-32 of a zip entry's content. The other formats carry their own checksums.
    var checksum: UInt32?

    private func makeDecoder() -> any PieceDecoder {
        switch encoding {
        case .plain: return PlainDecoder()
        case .gzipOrZlib: return Inflater(isRaw: false)
        case .deflate: return Inflater(isRaw: true)
        // The 128 MiB that `zstd -d` allows, which `--long` and `--ultra` need.
        case .zstd: return Decompressor(windowLog: 27)
        }
    }

    /// At least the first `count` decoded bytes, or all if there are fewer.
    func prefix(_ count: Int) throws(StoreError) -> [UInt8] {
        var start: [UInt8] = []
        try decode(stoppingAfter: Int64(count)) { bytes throws(StoreError) in
            if start.count < count { start += bytes }
        }
        return start
    }

    /// Emits the decoded bytes. Unless it stops early, it also verifies that they are intact.
    func decode(
        stoppingAfter limit: Int64 = .max,
        _ emit: ([UInt8]) throws(StoreError) -> Void
    ) throws(StoreError) {
        let decoder = makeDecoder()
        var offset = range.lowerBound
        var decoded: Int64 = 0
        var sum: UInt32 = 0
        while offset < range.upperBound {
            let piece = try file.bytes(at: offset, count: min(1 << 18, range.upperBound - offset))
            offset += Int64(piece.count)
            try decoder.add(piece) { bytes throws(StoreError) in
                decoded += Int64(bytes.count)
                if checksum != nil { sum = zipChecksum(sum, adding: bytes) }
                try emit(bytes)
            }
            if decoded >= limit { return }
        }
        guard decoder.isComplete else { throw Self.truncated }
        if let checksum, checksum != sum {
            throw StoreError(.damaged, "the zip entry is damaged: it does not match its checksum")
        }
    }
}

extension DiskFile {
    /// Exactly `count` bytes, where the position comes from untrusted data.
    func bytes(at offset: Int64, count: Int64) throws(StoreError) -> [UInt8] {
        guard offset >= 0, count >= 0, count <= 1 << 24 else { throw EncodedRange.truncated }
        let found: [UInt8]
        do throws(DiskError) {
            found = try read(at: offset, count: Int(count))
        } catch {
            throw StoreError(error)
        }
        guard found.count == Int(count) else { throw EncodedRange.truncated }
        return found
    }
}
