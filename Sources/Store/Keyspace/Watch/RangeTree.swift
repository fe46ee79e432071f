/// An interval tree that finds the watched ranges containing a key.
///
/// It is an AVL tree ordered by range start, then range end. Each node stores the furthest end in
/// its subtree, so a search skips subtrees that end before the key:
/// ```
///              [c,f) furthest: no bound
///             /                        \
///   [a,b) furthest b            [e, no bound) furthest: no bound
/// ```
/// A search for `d` checks `[c,f)` and `[e, ...)`, but only the furthest end of `[a,b)`.
struct RangeTree {
    private final class Node {
        var set: WatcherSet
        var left: Node?
        var right: Node?
        var height = 1
        var furthest: KeyRange.End

        init(_ set: WatcherSet) {
            self.set = set
            furthest = set.range.end
        }

        var balance: Int { (left?.height ?? 0) - (right?.height ?? 0) }

        /// Recomputes `height` and `furthest` after a child has changed.
        func update() {
            height = max(left?.height ?? 0, right?.height ?? 0) + 1
            furthest = set.range.end
            if let left, furthest.precedes(left.furthest) { furthest = left.furthest }
            if let right, furthest.precedes(right.furthest) { furthest = right.furthest }
        }
    }

    private var root: Node?

    /// The watcher set for exactly this range, created if needed.
    mutating func set(for range: KeyRange) -> WatcherSet {
        var node = root
        while let here = node {
            if range == here.set.range { return here.set }
            node = range.precedes(here.set.range) ? here.left : here.right
        }
        let set = WatcherSet(range)
        root = RangeTree.insert(set, root)
        return set
    }

    mutating func remove(_ range: KeyRange) {
        root = RangeTree.remove(range, root)
    }

    /// Calls `body` with the watcher set of each range that contains the key, in range order.
    func visit(_ key: Span<UInt8>, _ body: (WatcherSet) -> Void) {
        RangeTree.visit(root, key, body)
    }

    private static func visit(_ node: Node?, _ key: Span<UInt8>, _ body: (WatcherSet) -> Void) {
        guard let node, node.furthest.isBeyond(key) else { return }
        visit(node.left, key, body)
        let from = node.set.range.from
        guard !key.precedes(from.span) else { return }
        if node.set.range.end.isBeyond(key) { body(node.set) }
        visit(node.right, key, body)
    }

    private static func insert(_ set: WatcherSet, _ node: Node?) -> Node {
        guard let node else { return Node(set) }
        if set.range.precedes(node.set.range) {
            node.left = insert(set, node.left)
        } else {
            node.right = insert(set, node.right)
        }
        return balanced(node)
    }

    private static func remove(_ range: KeyRange, _ node: Node?) -> Node? {
        guard let node else { fatalError("a watched range is not in the tree") }
        if range == node.set.range {
            guard let left = node.left else { return node.right }
            guard let right = node.right else { return left }
            // Replace the node with its in-order successor.
            var next = right
            while let earlier = next.left { next = earlier }
            node.set = next.set
            node.right = remove(next.set.range, right)
        } else if range.precedes(node.set.range) {
            node.left = remove(range, node.left)
        } else {
            node.right = remove(range, node.right)
        }
        return balanced(node)
    }

    private static func balanced(_ node: Node) -> Node {
        node.update()
        if node.balance > 1, let left = node.left {
            if left.balance < 0 { node.left = rotateLeft(left) }
            return rotateRight(node)
        }
        if node.balance < -1, let right = node.right {
            if right.balance > 0 { node.right = rotateRight(right) }
            return rotateLeft(node)
        }
        return node
    }

    private static func rotateRight(_ node: Node) -> Node {
        guard let top = node.left else { fatalError("cannot rotate a tree node without a child") }
        node.left = top.right
        top.right = node
        node.update()
        top.update()
        return top
    }

    private static func rotateLeft(_ node: Node) -> Node {
        guard let top = node.right else { fatalError("cannot rotate a tree node without a child") }
        node.right = top.left
        top.left = node
        node.update()
        top.update()
        return top
    }
}

extension KeyRange {
    fileprivate func precedes(_ other: KeyRange) -> Bool {
        from == other.from ? end.precedes(other.end) : from.precedes(other.from)
    }
}

extension KeyRange.End {
    fileprivate func precedes(_ other: KeyRange.End) -> Bool {
        switch (self, other) {
        case (.unbounded, _): false
        case (_, .unbounded): true
        case (.below(let left), .below(let right)): left.precedes(right)
        case (.single, _), (_, .single): fatalError("single key in the range tree")
        }
    }

    fileprivate func isBeyond(_ key: Span<UInt8>) -> Bool {
        switch self {
        case .unbounded: true
        case .below(let end): key.precedes(end.span)
        case .single: fatalError("single key in the range tree")
        }
    }
}
