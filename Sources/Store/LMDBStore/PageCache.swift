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

    private static func touch(_ value: UnsafeRawBufferPointer, at offset: Int) {
        guard offset < value.count, let base = value.baseAddress else { return }
        unsafe clmdb_touch(base + offset)
    }
}

/// Asks for the parts of the file around the rows that a scan passes. Rows that were written
/// together are neighbors there, and in a file that was filled or defragmented at once, all are.
struct ReadAhead {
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
