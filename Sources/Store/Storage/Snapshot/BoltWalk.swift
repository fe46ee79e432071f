import DiskIO

/// A walk over one bucket's tree in order of its keys.
struct BoltWalk {
    private let file: any DiskFile
    private let pageSize: Int
    private let pageCount: UInt64
    /// Pages used outside this bucket; nil if that was already checked.
    var taken: PageSet?
    /// Children whose rows are all below this key are skipped.
    var start: [UInt8] = []
    private(set) var seen: PageSet
    private var lastKey: [UInt8] = []
    /// Whether the last key came from a branch, in which case the next key may equal it.
    private var lastIsBound = true

    typealias Visit = (BoltPage.Element, BoltPage) throws(BoltError) -> Bool

    init(_ file: any DiskFile, pageSize: Int, pageCount: UInt64) {
        self.file = file
        self.pageSize = pageSize
        self.pageCount = pageCount
        seen = PageSet(count: Int(pageCount))
    }

    /// Walks over the tree until `visit` returns false.
    mutating func run(root: UInt64, depth: Int, _ visit: Visit) throws(BoltError) {
        _ = try run(root, depth: depth, isRoot: true, visit)
    }

    mutating func run(leaf: BoltPage, _ visit: Visit) throws(BoltError) {
        guard leaf.kind == BoltFormat.PageKind.leaf.rawValue else {
            throw leaf.damaged(.wrongKind(leaf.kind))
        }
        _ = try rows(of: leaf, visit)
    }

    private mutating func run(
        _ id: UInt64,
        depth: Int,
        isRoot: Bool,
        _ visit: Visit
    ) throws(BoltError) -> Bool {
        var page = try BoltPage(id, of: file, pageSize: pageSize, pageCount: pageCount)
        guard depth > 0 else { throw page.damaged(.tooDeep) }
        for part in id...id + page.overflow {
            guard taken?.contains(part) != true, seen.insert(part) else {
                throw page.damaged(.usedTwice)
            }
        }
        switch BoltFormat.PageKind(rawValue: page.kind) {
        case .leaf:
            guard isRoot || page.count > 0 else { throw page.damaged(.empty) }
            return try rows(of: page, visit)
        case .branch:
            guard page.count > 0 else { throw page.damaged(.empty) }
            for index in try firstChild(of: page)..<page.count {
                let element = try page.element(index)
                try follow(element, page, isBound: true)
                guard try run(element.tag, depth: depth - 1, isRoot: false, visit) else {
                    return false
                }
            }
            return true
        default:
            throw page.damaged(.wrongKind(page.kind))
        }
    }

    /// The first child that may hold a row at or after `start`.
    private func firstChild(of branch: BoltPage) throws(BoltError) -> Int {
        guard !start.isEmpty else { return 0 }
        var branch = branch
        for index in 1..<branch.count {
            let element = try branch.element(index)
            let (bytes, offset) = branch.rowBytes
            let range = element.key.lowerBound - offset..<element.key.upperBound - offset
            if start.span.precedes(bytes.span.extracting(range)) { return index - 1 }
        }
        return branch.count - 1
    }

    private mutating func rows(of leaf: BoltPage, _ visit: Visit) throws(BoltError) -> Bool {
        var leaf = leaf
        for index in 0..<leaf.count {
            let element = try leaf.element(index)
            try follow(element, leaf, isBound: false)
            guard try visit(element, leaf) else { return false }
        }
        return true
    }

    /// Checks that keys ascend. A child's first key may equal its key in the branch.
    private mutating func follow(
        _ element: BoltPage.Element,
        _ page: BoltPage,
        isBound: Bool
    ) throws(BoltError) {
        let (bytes, start) = page.rowBytes
        let range = element.key.lowerBound - start..<element.key.upperBound - start
        let key = bytes.span.extracting(range)
        let isInOrder =
            lastIsBound ? !key.precedes(lastKey.span) : lastKey.span.precedes(key)
        guard isInOrder else { throw page.damaged(.outOfOrder) }
        lastKey.replace(with: key)
        lastIsBound = isBound
    }
}
