import DiskIO

/// Writes pages sequentially after the two meta pages, buffered into large writes.
struct BoltPages {
    private static let bufferBytes = 1 << 19

    let pageSize: Int
    /// Pages are only counted, which is enough for the meta pages.
    let isTrial: Bool
    private let output: BoltWriter.Output
    private var buffer: [UInt8] = []
    /// The page with which the buffer begins.
    private var bufferStart: UInt64 = 2
    /// The page that is added next: also the high-water mark.
    private(set) var next: UInt64 = 2

    init(_ output: @escaping BoltWriter.Output, pageSize: Int, isTrial: Bool) {
        self.isTrial = isTrial
        self.output = output
        self.pageSize = pageSize
    }

    /// Adds a page, with pages for its overflow, and returns its number.
    mutating func add(_ page: borrowing BoltPageBuilder) throws(BoltError) -> UInt64 {
        let id = next
        let pageCount = (page.byteCount + pageSize - 1) / pageSize
        next += UInt64(pageCount)
        if isTrial { return id }
        page.write(id: id, overflow: UInt32(pageCount - 1), to: &buffer)
        buffer.append(zeros: Int(next - bufferStart) * pageSize - buffer.count)
        if buffer.count >= Self.bufferBytes { try flush() }
        return id
    }

    /// Adds an empty freelist and writes the meta pages, which makes the file valid. Returns its
    /// size.
    mutating func finish(root: UInt64) throws(BoltError) -> Int64 {
        let freelist = try add(BoltPageBuilder(.freelist))
        if !isTrial { try flush() }
        var metas: [UInt8] = []
        // As in bbolt, page 0 holds the even transaction ID.
        for (id, transaction) in [(UInt64(0), UInt64(2)), (1, 1)] {
            metas.append(littleEndian: id)
            metas.append(littleEndian: BoltFormat.PageKind.meta.rawValue)
            metas.append(littleEndian: UInt16(0))
            metas.append(littleEndian: UInt32(0))
            let body = metas.count
            metas.append(littleEndian: BoltFormat.magic)
            metas.append(littleEndian: BoltFormat.version)
            metas.append(littleEndian: UInt32(pageSize))
            metas.append(littleEndian: UInt32(0))
            for number in [root, 0, freelist, next, transaction] {
                metas.append(littleEndian: number)
            }
            metas.append(littleEndian: BoltFormat.checksum(metas[body...]))
            let end = Int(id + 1) * pageSize
            metas.append(zeros: end - metas.count)
        }
        do throws(DiskError) {
            try output(metas, 0)
        } catch {
            throw .disk(error)
        }
        return Int64(next) * Int64(pageSize)
    }

    private mutating func flush() throws(BoltError) {
        do throws(DiskError) {
            try output(buffer, Int64(bufferStart) * Int64(pageSize))
        } catch {
            throw .disk(error)
        }
        bufferStart = next
        // Do not keep a buffer that one large value inflated.
        buffer.removeAll(keepingCapacity: buffer.count <= 2 * Self.bufferBytes)
    }
}
