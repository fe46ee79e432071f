import DiskIO

struct ZipEntry {
    let name: String
    let content: EncodedRange

    /// The value of a 32-bit field whose real value is in the entry's Zip64 extension.
    private static let inExtension: Int64 = 0xFFFF_FFFF

    /// Reads the central directory. Streaming writers, such as Go's, leave the sizes and checksums
    /// out of the entries' own headers.
    static func all(in file: any DiskFile, size: Int64) throws(StoreError) -> [ZipEntry] {
        let directory = try centralDirectory(of: file, size: size)
        var entries: [ZipEntry] = []
        var rest = directory[...]
        while !rest.isEmpty {
            guard rest.count >= 46, rest.number(0, 4) == 0x0201_4B50 else {
                throw EncodedRange.truncated
            }
            let nameLength = Int(rest.number(28, 2))
            let extraLength = Int(rest.number(30, 2))
            let commentLength = Int(rest.number(32, 2))
            let name = String(decoding: rest.dropFirst(46).prefix(nameLength), as: UTF8.self)
            let extra = rest.dropFirst(46 + nameLength).prefix(extraLength)
            if !name.hasSuffix("/") {
                let content = try locate(rest, extra: extra, in: file)
                entries.append(ZipEntry(name: name, content: content))
            }
            rest = rest.dropFirst(46 + nameLength).dropFirst(extraLength + commentLength)
        }
        return entries
    }

    private static func centralDirectory(
        of file: any DiskFile,
        size: Int64
    ) throws(StoreError) -> [UInt8] {
        // The end record may be followed by a comment of up to 64 KiB.
        let count: Int64 = min(size, 66_000)
        let tail = try file.bytes(at: size - count, count: count)[...]
        guard let end = tail.indices.last(where: { tail.number($0, 4) == 0x0605_4B50 }),
            tail.count - end >= 22
        else { throw EncodedRange.truncated }
        guard tail.number(end - 20, 4) == 0x0706_4B50 else {
            return try file.bytes(at: tail.number(end + 16, 4), count: tail.number(end + 12, 4))
        }
        let zip64 = try file.bytes(at: tail.number(end - 12, 8), count: 56)[...]
        return try file.bytes(at: zip64.number(48, 8), count: zip64.number(40, 8))
    }

    private static func locate(
        _ record: ArraySlice<UInt8>,
        extra: ArraySlice<UInt8>,
        in file: any DiskFile
    ) throws(StoreError) -> EncodedRange {
        let method = record.number(10, 2)
        let isEncrypted = !record.number(8, 2).isMultiple(of: 2)
        guard !isEncrypted, method == 0 || method == 8 else {
            let what = isEncrypted ? "is encrypted" : "uses an unsupported compression method"
            throw StoreError(.damaged, "the zip file \(what)", remedy: "extract it first")
        }
        var zip64 = extra
        while zip64.count >= 4, zip64.number(0, 2) != 1 {
            zip64 = zip64.dropFirst(4 + Int(zip64.number(2, 2)))
        }
        zip64 = zip64.dropFirst(4)
        // The size, the compressed size and the header's position, in the extension's order.
        var fields = [record.number(24, 4), record.number(20, 4), record.number(42, 4)]
        for index in 0..<3 where fields[index] == inExtension {
            fields[index] = zip64.number(0, 8)
            zip64 = zip64.dropFirst(8)
        }
        let header = try file.bytes(at: fields[2], count: 30)[...]
        guard header.number(0, 4) == 0x0403_4B50, fields[1] >= 0 else {
            throw EncodedRange.truncated
        }
        let variable = header.number(26, 2) + header.number(28, 2)
        let start: Int64 = fields[2] + 30 + variable
        let end: Int64 = start + fields[1]
        return EncodedRange(
            file: file,
            range: start..<end,
            encoding: method == 0 ? .plain : .deflate,
            checksum: UInt32(truncatingIfNeeded: record.number(16, 4))
        )
    }
}

extension ArraySlice<UInt8> {
    /// A little-endian number, or -1 if it lies outside the slice or is too large for a file size.
    fileprivate func number(_ offset: Int, _ width: Int) -> Int64 {
        guard offset >= 0, offset + width <= count else { return -1 }
        var value: UInt64 = 0
        for byte in dropFirst(offset).prefix(width).reversed() {
            value = (value << 8) | UInt64(byte)
        }
        return value >> 60 == 0 ? Int64(value) : -1
    }
}
