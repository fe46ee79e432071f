internal import DiskIO
internal import Glibc
internal import Keyspace

/// Validates the pages of a file before LMDB opens it.
///
/// LMDB trusts its pages, so a damaged one makes it abort or read arbitrary memory. The process
/// would then crash-loop without ever reporting the corruption. This check visits each reachable
/// page once and validates its number, type and entry bounds. No page may be used twice, or be both
/// in use and free, and a search must lead to every row. The rows' contents are left to their
/// readers.
///
/// A page starts with its number (8 bytes), padding (2) and its type (2). Two offsets follow: the
/// end of the entry pointers and the start of the entries. An overflow page has its page count
/// there instead. Pages 0 and 1 are the meta pages ("heads"); the one with the higher transaction
/// ID is current. All numbers are little-endian.
struct LMDBCheck: ~Copyable {
    private enum Kind {
        static let branch = 0x01
        static let leaf = 0x02
        static let overflow = 0x04
        static let head = 0x08
        static let all = 0x6F
    }

    /// The flags of a leaf entry.
    enum Flag {
        static let overflow = 0x01
        static let table = 0x02
    }

    enum Content {
        /// Lists of pages that may be used again, by transaction.
        case freePages
        /// The tables by name.
        case tables
        case rows
    }

    /// The 48 bytes that describe a table.
    struct Table {
        let flags: Int
        let depth: Int
        /// How many branch, leaf and overflow pages it claims to have.
        let pageCounts: [UInt64]
        let root: UInt64

        /// The root of an empty table.
        static let none = UInt64.max
    }

    struct Entry {
        let offset: Int
        let keySize: Int
        let flags: Int
        /// The child page. Branch entries only.
        let child: UInt64
        /// Leaf entries only.
        let valueSize: Int

        var value: Int { offset + 8 + keySize }
    }

    private let directory: String
    private let descriptor: Int32
    private(set) var page: [UInt8] = []
    private var pageSize = 0
    /// The number of pages in the file.
    private var fileCount: UInt64 = 0
    /// The number of pages allocated. The last ones may never have been written.
    private var pageCount: UInt64 = 0
    /// A bit for each page of the file that is in use or free.
    private var taken: [UInt64] = []

    /// Throws `.corrupted` for damage that would crash LMDB. A store whose meta pages LMDB itself
    /// rejects is left to LMDB.
    static func run(on file: String) throws(BackendError) {
        var check = try LMDBCheck(file)
        _ = try check.run()
    }

    /// For a store that LMDB has rejected: whether it passes the check, or is one of LMDB 1.0.
    static func rulesOutDamage(in file: String) throws(BackendError) -> Bool {
        var check = try LMDBCheck(file)
        if try check.hasNewerHead() { return true }
        return try check.run()
    }

    init(_ file: String) throws(BackendError) {
        let (directory, descriptor) = (
            Path.parent(of: file), unsafe open(file, O_RDONLY | O_CLOEXEC)
        )
        guard descriptor >= 0 else { throw LMDBEnvironment.error(errno, "check", directory) }
        self.directory = directory
        self.descriptor = descriptor
    }

    deinit { close(descriptor) }

    /// Returns false if the meta pages are not those of LMDB 0.9.
    private mutating func run() throws(BackendError) -> Bool {
        guard let (free, tables) = try readHead() else { return false }
        _ = try walk(free, .freePages)
        for (_, table) in try walk(tables, .tables) { _ = try walk(table, .rows) }
        return true
    }

    // MARK: Meta pages

    private static let magic: UInt32 = 0xBEEF_C0DE

    /// Whether a file that begins with these bytes is one of LMDB 0.9.
    static func isHead(_ bytes: [UInt8]) -> Bool {
        bytes.count >= 20 && bytes.span.number(at: 16) == magic
    }

    /// In LMDB 1.0, a page's header is 8 bytes longer, and the format's version is 3.
    private mutating func hasNewerHead() throws(BackendError) -> Bool {
        guard try read(32, at: 0) else { return false }
        return number(UInt32.self, at: 24) == Self.magic && number(UInt32.self, at: 28) == 3
    }

    /// Returns the free list and the main table from the newer meta page.
    mutating func readHead() throws(BackendError) -> (free: Table, tables: Table)? {
        var info = stat()
        guard unsafe fstat(descriptor, &info) == 0 else {
            throw LMDBEnvironment.error(errno, "check", directory)
        }
        guard let first = try transaction(at: 0) else { return nil }
        pageSize = Int(number(UInt32.self, at: 40))
        guard (512...65_536).contains(pageSize), pageSize & (pageSize - 1) == 0 else {
            throw damage("invalid page size \(pageSize)")
        }
        guard let second = try transaction(at: pageSize) else { return nil }
        // LMDB uses the page size from the newer meta page.
        let other = Int(number(UInt32.self, at: 40))
        guard other == pageSize else {
            throw damage("meta pages disagree on the page size: \(pageSize) and \(other) bytes")
        }
        // LMDB selects the meta page by transaction ID parity: even IDs are in page 0.
        let isSecond = second > first
        guard (isSecond ? second : first) & 1 == (isSecond ? 1 : 0) else {
            throw damage("meta pages are swapped")
        }
        if !isSecond { _ = try transaction(at: 0) }
        fileCount = UInt64(info.st_size) / UInt64(pageSize)
        let (count, overflow) = number(UInt64.self, at: 136).addingReportingOverflow(1)
        // The last pages may have been allocated and freed without being written.
        guard !overflow, count >= 2, count <= fileCount + 65_536 else {
            throw damage("expected \(count) pages, but the file has \(fileCount)")
        }
        pageCount = count
        taken = [UInt64](repeating: 0, count: Int(fileCount / 64) + 1)
        taken[0] = 0b11
        return (table(at: 40), table(at: 88))
    }

    /// Reads a meta page and returns its transaction ID; nil if its magic or version is wrong.
    private mutating func transaction(at offset: Int) throws(BackendError) -> UInt64? {
        guard try read(152, at: offset), number(UInt16.self, at: 10) & UInt16(Kind.head) != 0,
            number(UInt32.self, at: 16) == Self.magic, number(UInt32.self, at: 20) == 1
        else { return nil }
        return number(UInt64.self, at: 144)
    }

    private func table(at offset: Int) -> Table {
        Table(
            flags: Int(number(UInt16.self, at: offset + 4)),
            depth: Int(number(UInt16.self, at: offset + 6)),
            pageCounts: [8, 16, 24].map { number(UInt64.self, at: offset + $0) },
            root: number(UInt64.self, at: offset + 40)
        )
    }

    // MARK: Trees

    /// Checks all pages of a table and returns the tables that it lists.
    mutating func walk(_ table: Table, _ content: Content) throws(BackendError)
        -> [(name: String, table: Table)]
    {
        try checkDescriptor(of: table, content)
        guard table.root != Table.none else { return [] }
        var named: [(name: String, table: Table)] = []
        // A page's keys are at least `low`, and below `high`.
        var open = [(page: table.root, depth: 1, low: [UInt8](), high: [UInt8]?.none)]
        while let (number, depth, low, high) = open.popLast() {
            let entries = try readEntries(of: number, isLeaf: depth == table.depth, content)
            if depth < table.depth {
                // The first child is read next: the kernel reads ahead, but never backwards.
                var end = high
                for (index, entry) in entries.enumerated().reversed() {
                    let start = index == 0 ? low : key(of: entry)
                    open.append((entry.child, depth + 1, start, end))
                    end = start
                }
                continue
            }
            if content != .freePages, let first = entries.first, let last = entries.last,
                key(of: first).precedes(low) || high.map(key(of: last).precedes) == false
            {
                throw damage("the keys of page \(number) do not match its parent's")
            }
            // Collect these first, since reading them overwrites the page buffer.
            let large = entries.filter { $0.flags == Flag.overflow }
                .map { (page: self.number(UInt64.self, at: $0.value), size: $0.valueSize) }
            switch content {
            case .rows: try check(entries, of: number, may: [0, Flag.overflow])
            case .tables:
                try check(entries, of: number, may: [Flag.table])
                guard entries.allSatisfy({ $0.valueSize == 48 }) else {
                    throw damage("page \(number) has an invalid table descriptor")
                }
                named += entries.map {
                    (String(decoding: key(of: $0), as: UTF8.self), self.table(at: $0.value))
                }
            case .freePages:
                try check(entries, of: number, may: [0, Flag.overflow])
                guard entries.allSatisfy({ $0.keySize == 8 }) else {
                    throw damage("page \(number) has an invalid free list key")
                }
                for entry in entries where entry.flags == 0 {
                    try takeList(at: entry.value, size: entry.valueSize, on: number)
                }
            }
            for value in large {
                try takeLarge(value.page, size: value.size)
                guard content == .freePages else { continue }
                try readExactly(16 + value.size, of: value.page)
                try takeList(at: 16, size: value.size, on: value.page)
            }
        }
        return named
    }

    mutating func readEntries(of number: UInt64, isLeaf: Bool, _ content: Content)
        throws(BackendError) -> [Entry]
    {
        guard try readPage(number) == (isLeaf ? Kind.leaf : Kind.branch) else {
            throw damage("page \(number) has the wrong type")
        }
        let entries = try entries(of: number, isLeaf: isLeaf)
        guard entries.count > (!isLeaf && content != .freePages ? 1 : 0) else {
            throw damage("page \(number) has too few entries (\(entries.count))")
        }
        return entries
    }

    private func key(of entry: Entry) -> [UInt8] { Array(page[entry.offset + 8..<entry.value]) }

    private func checkDescriptor(of table: Table, _ content: Content) throws(BackendError) {
        let isEmpty = table.root == Table.none
        // The free list has integer keys, and its flags also hold those of the environment.
        let flags = content == .freePages ? table.flags & 0x76 : table.flags
        guard flags == 0, isEmpty ? table.depth == 0 : (1...32).contains(table.depth),
            table.pageCounts.allSatisfy({ $0 <= pageCount })
        else {
            let name = isEmpty ? "an empty table" : "the table with root page \(table.root)"
            throw damage("invalid descriptor for \(name)")
        }
    }

    private func check(
        _ entries: [Entry],
        of page: UInt64,
        may flags: [Int]
    ) throws(BackendError) {
        guard entries.allSatisfy({ flags.contains($0.flags) }) else {
            throw damage("page \(page) has an entry of unknown type")
        }
    }

    /// Parses the entries of the current page and checks that they lie within it.
    private func entries(of page: UInt64, isLeaf: Bool) throws(BackendError) -> [Entry] {
        let (lower, upper) = (Int(number(UInt16.self, at: 12)), Int(number(UInt16.self, at: 14)))
        guard lower >= 16, lower % 2 == 0, lower <= upper, upper <= pageSize else {
            throw damage("page \(page) has invalid entry bounds \(lower) and \(upper)")
        }
        var entries: [Entry] = []
        entries.reserveCapacity((lower - 16) / 2)
        for pointer in stride(from: 16, to: lower, by: 2) {
            let offset = Int(number(UInt16.self, at: pointer))
            guard offset >= upper, offset % 2 == 0, offset + 8 <= pageSize else {
                throw damage("page \(page) has an entry at invalid offset \(offset)")
            }
            let size = Int(number(UInt32.self, at: offset))
            let flags = Int(number(UInt16.self, at: offset + 4))
            let keySize = Int(number(UInt16.self, at: offset + 6))
            let valueSize = !isLeaf ? 0 : flags & Flag.overflow != 0 ? 8 : size
            guard offset + 8 + keySize + valueSize <= pageSize else {
                throw damage("page \(page) has an entry that extends past its end")
            }
            entries.append(
                Entry(
                    offset: offset,
                    keySize: keySize,
                    flags: flags,
                    child: UInt64(size) | UInt64(flags) << 32,
                    valueSize: size
                )
            )
        }
        return entries
    }

    /// Checks the overflow pages of a large value and marks them as used.
    mutating func takeLarge(_ page: UInt64, size: Int) throws(BackendError) {
        try take(page)
        guard try read(16, at: Int(page) * pageSize), number(UInt64.self, at: 0) == page,
            Int(number(UInt16.self, at: 10)) & Kind.all == Kind.overflow
        else { throw damage("page \(page) is not the expected overflow page") }
        let count = UInt64(number(UInt32.self, at: 12))
        guard UInt64(16 + size) <= count * UInt64(pageSize), count <= fileCount - page else {
            throw damage("overflow page \(page) has an invalid length for a \(size)-byte value")
        }
        for other in page + 1..<page + count { try take(other) }
    }

    /// Checks and marks a list of free pages: a count, then the page numbers in descending order.
    private mutating func takeList(
        at offset: Int,
        size: Int,
        on page: UInt64
    ) throws(BackendError) {
        guard size >= 8 else {
            throw damage("page \(page) has a truncated free list (\(size) bytes)")
        }
        let count = number(UInt64.self, at: offset)
        guard count <= UInt64(size / 8 - 1) else {
            throw damage("page \(page) lists \(count) free pages in only \(size) bytes")
        }
        var last = pageCount
        for index in 0..<Int(count) {
            let free = number(UInt64.self, at: offset + 8 + 8 * index)
            guard free >= 2, free < last else {
                throw damage("page \(page) lists invalid free page \(free) after \(last)")
            }
            last = free
            // Pages past the end of the file cannot conflict.
            if free < fileCount { try take(free) }
        }
    }

    // MARK: Pages

    /// Reads a page that is in use; returns its kind.
    private mutating func readPage(_ page: UInt64) throws(BackendError) -> Int {
        try take(page)
        try readExactly(pageSize, of: page)
        guard number(UInt64.self, at: 0) == page else {
            throw damage("page \(page) has page number \(number(UInt64.self, at: 0)) in its header")
        }
        return Int(number(UInt16.self, at: 10)) & Kind.all
    }

    private mutating func take(_ page: UInt64) throws(BackendError) {
        guard page >= 2, page < min(pageCount, fileCount) else {
            throw damage("page \(page) does not exist")
        }
        let (word, bit) = (Int(page / 64), UInt64(1) << (page % 64))
        guard taken[word] & bit == 0 else { throw damage("page \(page) is referenced twice") }
        taken[word] |= bit
    }

    mutating func readExactly(_ count: Int, of page: UInt64) throws(BackendError) {
        guard try read(count, at: Int(page) * pageSize) else {
            throw damage("page \(page) is truncated")
        }
    }

    /// Returns false if the file is too short.
    private mutating func read(_ count: Int, at offset: Int) throws(BackendError) -> Bool {
        if page.count < count { page = [UInt8](repeating: 0, count: count) }
        while true {
            let done = unsafe page.withUnsafeMutableBytes { bytes in
                unsafe pread(descriptor, bytes.baseAddress, count, off_t(offset))
            }
            if done >= 0 { return done == count }
            guard errno == EINTR else { throw LMDBEnvironment.error(errno, "check", directory) }
        }
    }

    private func number<Number: FixedWidthInteger>(_: Number.Type, at offset: Int) -> Number {
        precondition(offset + MemoryLayout<Number>.size <= page.count)
        return unsafe page.withUnsafeBytes { bytes in
            Number(
                littleEndian: unsafe bytes.loadUnaligned(fromByteOffset: offset, as: Number.self)
            )
        }
    }

    func damage(_ what: String) -> BackendError {
        BackendError(kind: .corrupted, operation: "check", path: directory, detail: what)
    }
}
