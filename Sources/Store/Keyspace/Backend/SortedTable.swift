/// A small ordered byte map: two parallel arrays with binary search.
package struct SortedTable: Sendable {
    package private(set) var keys: [[UInt8]] = []
    package private(set) var values: [[UInt8]] = []

    package init() {}

    package var count: Int { keys.count }

    /// The position of the first key that is not below the given one.
    package func lowerBound(_ key: [UInt8]) -> Int {
        keys.partitionPoint { $0.precedes(key) }
    }

    package subscript(key: [UInt8]) -> [UInt8]? {
        get {
            let position = lowerBound(key)
            return position < keys.count && keys[position] == key ? values[position] : nil
        }
        set {
            let position = lowerBound(key)
            let isPresent = position < keys.count && keys[position] == key
            switch (newValue, isPresent) {
            case (let value?, true): values[position] = value
            case (let value?, false):
                keys.insert(key, at: position)
                values.insert(value, at: position)
            case (nil, true):
                keys.remove(at: position)
                values.remove(at: position)
            case (nil, false): break
            }
        }
    }

    /// Removes all of the given keys, which are in ascending order.
    package mutating func remove(ascending obsolete: [[UInt8]]) {
        guard let first = obsolete.first else { return }
        var kept = lowerBound(first)
        var next = 0
        for position in kept..<keys.count {
            while next < obsolete.count, obsolete[next].precedes(keys[position]) { next += 1 }
            if next < obsolete.count, obsolete[next] == keys[position] { continue }
            keys.swapAt(kept, position)
            values.swapAt(kept, position)
            kept += 1
        }
        keys.removeLast(keys.count - kept)
        values.removeLast(values.count - kept)
    }
}

extension Array {
    /// The number of leading elements that satisfy `holds`, by binary search. No later element may
    /// satisfy it.
    @inline(__always)
    func partitionPoint(_ holds: (Element) -> Bool) -> Int {
        var low = 0
        var high = count
        while low < high {
            let middle = (low + high) / 2
            if holds(self[middle]) { low = middle + 1 } else { high = middle }
        }
        return low
    }
}

extension [UInt8] {
    /// Lexicographic byte order.
    package func precedes(_ other: [UInt8]) -> Bool { span.precedes(other.span) }
}

extension ArraySlice<UInt8> {
    func precedes(_ other: ArraySlice<UInt8>) -> Bool { span.precedes(other.span) }
}

extension Span<UInt8> {
    func precedes(_ other: Span<UInt8>) -> Bool {
        let common = Swift.min(count, other.count)
        for position in 0..<common where self[position] != other[position] {
            return self[position] < other[position]
        }
        return count < other.count
    }

    package func isEqual(to other: Span<UInt8>) -> Bool {
        guard count == other.count else { return false }
        for position in 0..<count where self[position] != other[position] { return false }
        return true
    }
}
