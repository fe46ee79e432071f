package import FoundationEssentials

/// The keys that a request addresses: a single key, a half-open range, or all keys from a start
/// key.
package struct KeyRange: Sendable, Hashable {
    enum End: Sendable, Hashable {
        /// Only the first key.
        case single
        case below([UInt8])
        case unbounded
    }

    let from: [UInt8]
    let end: End

    init(from: [UInt8], end: End) {
        self.from = from
        self.end = end
    }

    /// A request's `key` and `range_end`: no end means one key, a zero byte means no bound.
    package init(key: Data, rangeEnd: Data) {
        self.init(key: key.span, rangeEnd: rangeEnd.span)
    }

    package init(key: Span<UInt8>, rangeEnd: Span<UInt8>) {
        from = [UInt8](copying: key)
        if rangeEnd.isEmpty {
            end = .single
        } else {
            end = rangeEnd.isUnboundedEnd ? .unbounded : .below([UInt8](copying: rangeEnd))
        }
    }

    package var isEmpty: Bool {
        guard case .below(let to) = end else { return false }
        return !from.precedes(to)
    }

    /// The part of the range above one of its keys; nil for a single key.
    func after(_ key: ArraySlice<UInt8>) -> KeyRange? {
        end == .single ? nil : KeyRange(from: Array(key) + [0], end: end)
    }

    package func contains(_ key: [UInt8]) -> Bool {
        switch end {
        case .single: key == from
        case .below(let to): !key.precedes(from) && key.precedes(to)
        case .unbounded: !key.precedes(from)
        }
    }
}

extension Span<UInt8> {
    /// Whether a request's `range_end` sets no bound.
    var isUnboundedEnd: Bool { count == 1 && self[0] == 0 }
}
