internal import CLMDB
internal import Glibc
internal import Synchronization

/// Whether readers have lately waited for pages of one memory map. The kernel reads only the page
/// that is touched (`MDB_NORDAHEAD`), so while they do, they ask for the others that they need.
final class PageCache: Sendable {
    /// 0 once that time has passed, which saves reading the clock.
    private let coldUntil = Atomic<Int>(0)

    private static let coldMilliseconds = 10_000
    static let pageSize = Int(getpagesize())

    var isCold: Bool {
        let end = coldUntil.load(ordering: .relaxed)
        guard end != 0 else { return false }
        guard clmdb_coarse_milliseconds() >= end else { return true }
        _ = coldUntil.compareExchange(expected: end, desired: 0, ordering: .relaxed)
        return false
    }

    /// Notices the page faults of one thread.
    struct Reader {
        private let cache: PageCache
        private var checkedAt = clmdb_coarse_milliseconds()
        private var faults = clmdb_major_faults()

        init(_ cache: PageCache) { self.cache = cache }

        /// Call after touching the map. It makes a system call only every few milliseconds.
        mutating func isCold() -> Bool {
            let now = clmdb_coarse_milliseconds()
            if now != checkedAt {
                let before = faults
                (checkedAt, faults) = (now, clmdb_major_faults())
                if faults > before {
                    cache.coldUntil.store(now + PageCache.coldMilliseconds, ordering: .relaxed)
                }
            }
            return cache.isCold
        }

        /// Brings a value into memory, with one request to the disk for all pages after its first.
        mutating func load(_ value: UnsafeRawBufferPointer) {
            unsafe PageCache.touch(value, at: 0)
            guard isCold(), value.count > PageCache.pageSize / 2 else { return }
            PageCache.advise(MADV_WILLNEED, Int(bitPattern: value.baseAddress), value.count)
            for offset in stride(from: value.count - 1, to: 0, by: -PageCache.pageSize) {
                unsafe PageCache.touch(value, at: offset)
            }
        }
    }

    /// Only a hint, so a failure changes no result.
    static func advise(_ advice: Int32, _ address: Int, _ count: Int) {
        let start = address & ~(pageSize - 1)
        let size = address + count - start
        _ = unsafe madvise(UnsafeMutableRawPointer(bitPattern: start), size, advice)
    }

    /// Asks for a value and the bytes after it, for a reader that goes through a file in order.
    static func requestAfter(_ value: UnsafeRawBufferPointer) {
        let (address, chunk) = (Int(bitPattern: value.baseAddress), 256 << 10)
        guard address / chunk != (address + value.count) / chunk else { return }
        advise(MADV_WILLNEED, address, value.count + 2 * chunk)
    }

    private static func touch(_ value: UnsafeRawBufferPointer, at offset: Int) {
        guard offset < value.count, let base = value.baseAddress else { return }
        unsafe clmdb_touch(base + offset)
    }
}

/// Reads ahead for a scan while the cache is cold, in the rows and in the value files.
struct ScanAhead {
    private var pages: PageCache.Reader
    private var rows: ReadAhead?
    private var values: ReadAhead?

    init(_ cache: PageCache) { pages = PageCache.Reader(cache) }

    mutating func pass(row: UnsafeRawBufferPointer) {
        guard pages.isCold() else { return }
        if rows == nil { (rows, values) = (ReadAhead(), ReadAhead()) }
        rows?.pass(Int(bitPattern: row.baseAddress), count: row.count)
    }

    mutating func pass(value: UnsafeRawBufferPointer) {
        values?.pass(Int(bitPattern: value.baseAddress), count: value.count)
    }
}

/// Asks for the parts of the file around the rows that a scan passes. Rows that were written
/// together are neighbors there, and in a file that was filled or defragmented at once, all are.
private struct ReadAhead {
    /// The chunks that were asked for lately, each at its number modulo the count.
    private var asked = [Int](repeating: 0, count: 64)
    private var last = 0

    /// The kernel cuts a larger request to what the device takes at once.
    private static let chunkBytes = 256 << 10
    private static let chunksAhead = 8

    mutating func pass(_ address: Int, count: Int) {
        let (first, end) = (address / Self.chunkBytes, (address + count) / Self.chunkBytes)
        guard first != last || end != last else { return }
        let isSequential = first == last || first == last + 1
        last = end
        for chunk in first...(isSequential ? end + Self.chunksAhead : end)
        where asked[chunk % asked.count] != chunk {
            asked[chunk % asked.count] = chunk
            PageCache.advise(MADV_WILLNEED, chunk * Self.chunkBytes, Self.chunkBytes)
        }
    }
}
