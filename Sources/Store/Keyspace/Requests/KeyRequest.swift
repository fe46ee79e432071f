package import EtcdProto

/// A request that reads or writes keys, alone or in a transaction. The keys and values of writes
/// and comparisons are slices of its log entry.
package enum KeyRequest: Sendable {
    indirect case range(RangeRequest)
    case put(Put)
    case delete(Deletion)
    case txn(Txn)
    /// An operation of a transaction that names no request.
    case empty

    /// In the order of their fields, in a `RequestOp` and in an entry.
    package enum Kind: UInt64, Sendable {
        case range, put, delete, txn
    }

    package var kind: Kind? {
        switch self {
        case .range: .range
        case .put: .put
        case .delete: .delete
        case .txn: .txn
        case .empty: nil
        }
    }

    package struct Put: Sendable {
        package var key: ArraySlice<UInt8> = []
        package var value: ArraySlice<UInt8> = []
        package var lease: Int64 = 0
        package var prevKv = false
        package var ignoreValue = false
        package var ignoreLease = false

        var readsPrevious: Bool { ignoreValue || ignoreLease || prevKv }
    }

    package struct Deletion: Sendable {
        package var key: ArraySlice<UInt8> = []
        package var rangeEnd: ArraySlice<UInt8> = []
        package var prevKv = false
    }

    package struct Comparison: Sendable {
        package var result = Compare.CompareResult.equal
        package var target = Compare.CompareTarget.version
        package var key: ArraySlice<UInt8> = []
        package var rangeEnd: ArraySlice<UInt8> = []
        /// The operand of the target. One that was given for another target counts as zero.
        package var number: Int64 = 0
        package var value: ArraySlice<UInt8> = []
    }

    package struct Txn: Sendable {
        package var compare: [Comparison] = []
        package var success: [KeyRequest] = []
        package var failure: [KeyRequest] = []

        package func branch(_ succeeded: Bool) -> [KeyRequest] { succeeded ? success : failure }

        /// Whether both branches only read: then no entry is needed.
        package var isReadOnly: Bool { hasOnlyRanges { _ in true } }

        /// Whether both branches hold only serializable reads: then no quorum is needed.
        package var isSerializable: Bool { hasOnlyRanges(where: \.serializable) }

        package func hasOnlyRanges(where holds: (RangeRequest) -> Bool) -> Bool {
            func isMatch(_ operation: KeyRequest) -> Bool {
                if case .range(let range) = operation { holds(range) } else { false }
            }
            return success.allSatisfy(isMatch) && failure.allSatisfy(isMatch)
        }
    }
}
