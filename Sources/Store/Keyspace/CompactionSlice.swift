/// One bounded walk of a compaction through the key index.
struct CompactionSlice {
    let revision: Int64
    let start: [UInt8]
    var budget: Int
    var size: IndexSize
    /// The key at which the next slice resumes; nil if this slice reached the end.
    private(set) var next: [UInt8]?

    mutating func run(_ page: IndexPage, isFirst: Bool, _ dead: inout SortedRows) {
        guard page.isLeaf else {
            let first = isFirst ? page.child(of: start.span) : 0
            var position = first
            while position < page.children.count, next == nil {
                run(page.children[position], isFirst: isFirst && position == first, &dead)
                position += 1
            }
            page.tidy(first..<position)
            return
        }
        let first = isFirst ? page.keys.search(start.span).position : 0
        var obsolete: [Int] = []
        for position in first..<page.count {
            guard budget > 0 else {
                next = Array(page.keys[position])
                break
            }
            if compact(&page.histories[position], &dead) { obsolete.append(position) }
        }
        for position in obsolete.reversed() {
            size.keys -= 1
            size.keyBytes -= page.keys[position].count
            page.keys.remove(at: position)
            page.histories.remove(at: position)
        }
    }

    /// Forgets the obsolete revisions of one key. True when none is left.
    private mutating func compact(_ history: inout KeyHistory, _ dead: inout SortedRows) -> Bool {
        budget -= 1
        let (number, count) = (history.deadCount(at: revision), history.count)
        guard number > 0 else { return false }
        budget -= history.removeFirst(number, to: &dead)
        size.olderRevisions -= min(number, count - 1)
        return number == count
    }
}
