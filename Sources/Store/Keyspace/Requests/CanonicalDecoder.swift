internal import Encoding
internal import EtcdProto
internal import FoundationEssentials

/// Decodes the log entry of a `KeyRequest` without copying its values.
///
/// It takes only what every kind of member reads alike: known fields, numbers in their shortest
/// form, no submessage in pieces, and no empty bytes. Before 3.7, etcd takes an empty `range_end`
/// that is present for one without a bound. So a client's bytes that pass can go into the log as
/// they are. Every function returns nil for anything else.
struct CanonicalDecoder {
    static let firstRequestField: UInt64 = 3
    static let headerField: UInt64 = 100

    let data: [UInt8]

    typealias Decoded = (request: KeyRequest, id: UInt64, identity: AuthIdentity)

    /// - Parameter depth: The most levels of transactions.
    func entry(depth: Int) -> Decoded? {
        var request: KeyRequest?
        var header: (id: UInt64, identity: AuthIdentity)?
        let isKnown = fields(data.indices) { number, value in
            guard case .bytes(let content) = value else { return false }
            if number == Self.headerField, header == nil {
                header = self.header(content)
                return header != nil
            }
            guard request == nil else { return false }
            request = self.request(number &- Self.firstRequestField, content, depth: depth)
            return request != nil
        }
        guard isKnown, let request else { return nil }
        return (request, header?.id ?? 0, header?.identity ?? .anonymous)
    }

    /// Whether all fields are in canonical form, and `take` accepts them.
    @inline(__always)
    private func fields(_ range: Range<Int>, _ take: (UInt64, FieldScanner.Value) -> Bool) -> Bool {
        let bytes = data.span
        var scanner = FieldScanner(bytes, range)
        while !scanner.isAtEnd {
            let start = scanner.position
            guard let (number, value) = scanner.next(bytes) else { return false }
            let size = scanner.position - start - (number < 16 ? 0 : 1)
            switch value {
            case .varint(let value):
                // The tenth byte has room for more bits than a number has.
                let fits = value >> 63 == 0 || bytes[scanner.position - 1] == 1
                guard size == fieldSize(varint: value), fits else { return false }
            case .bytes(let content):
                guard size == fieldSize(length: content.count) else { return false }
            case .fixed: return false
            }
            guard take(number, value) else { return false }
        }
        return true
    }

    private func header(_ range: Range<Int>) -> (id: UInt64, identity: AuthIdentity)? {
        var (id, name, revision) = (UInt64(0), "", UInt64(0))
        let isKnown = fields(range) { number, value in
            switch (number, value) {
            case (1, .varint(let value)): id = value
            case (2, .bytes(let text)):
                guard let valid = String(validating: data[text], as: UTF8.self) else {
                    return false
                }
                name = valid
            case (3, .varint(let value)): revision = value
            // The requester, which etcd 3.7 names.
            case (4, .varint): break
            default: return false
            }
            return true
        }
        return isKnown ? (id, AuthIdentity(name: name, revision: revision)) : nil
    }

    private func request(_ kind: UInt64, _ range: Range<Int>, depth: Int) -> KeyRequest? {
        switch KeyRequest.Kind(rawValue: kind) {
        case .range: self.range(range).map(KeyRequest.range)
        case .put: put(range).map(KeyRequest.put)
        case .delete: deletion(range).map(KeyRequest.delete)
        case .txn: txn(range, depth: depth).map(KeyRequest.txn)
        case nil: nil
        }
    }

    private func put(_ range: Range<Int>) -> KeyRequest.Put? {
        var put = KeyRequest.Put()
        let isKnown = fields(range) { number, value in
            switch (number, value) {
            case (1, .bytes(let key)) where !key.isEmpty: put.key = data[key]
            case (2, .bytes(let value)) where !value.isEmpty: put.value = data[value]
            case (3, .varint(let lease)): put.lease = Int64(bitPattern: lease)
            case (4, .varint(let flag)): put.prevKv = flag != 0
            case (5, .varint(let flag)): put.ignoreValue = flag != 0
            case (6, .varint(let flag)): put.ignoreLease = flag != 0
            default: return false
            }
            return true
        }
        return isKnown ? put : nil
    }

    private func deletion(_ range: Range<Int>) -> KeyRequest.Deletion? {
        var deletion = KeyRequest.Deletion()
        let isKnown = fields(range) { number, value in
            switch (number, value) {
            case (1, .bytes(let key)) where !key.isEmpty: deletion.key = data[key]
            case (2, .bytes(let end)) where !end.isEmpty: deletion.rangeEnd = data[end]
            case (3, .varint(let flag)): deletion.prevKv = flag != 0
            default: return false
            }
            return true
        }
        return isKnown ? deletion : nil
    }

    private func range(_ range: Range<Int>) -> RangeRequest? {
        var request = RangeRequest()
        let isKnown = fields(range) { number, value in
            switch (number, value) {
            case (1, .bytes(let key)) where !key.isEmpty:
                request.key = Data(copying: data[key].span)
            case (2, .bytes(let end)) where !end.isEmpty:
                request.rangeEnd = Data(copying: data[end].span)
            case (3, .varint(let limit)): request.limit = Int64(bitPattern: limit)
            case (4, .varint(let value)): request.revision = Int64(bitPattern: value)
            case (5, .varint(let order)): return Self.set(&request.sortOrder, to: order)
            case (6, .varint(let target)): return Self.set(&request.sortTarget, to: target)
            case (7, .varint(let flag)): request.serializable = flag != 0
            case (8, .varint(let flag)): request.keysOnly = flag != 0
            case (9, .varint(let flag)): request.countOnly = flag != 0
            case (10, .varint(let value)): request.minModRevision = Int64(bitPattern: value)
            case (11, .varint(let value)): request.maxModRevision = Int64(bitPattern: value)
            case (12, .varint(let value)): request.minCreateRevision = Int64(bitPattern: value)
            case (13, .varint(let value)): request.maxCreateRevision = Int64(bitPattern: value)
            default: return false
            }
            return true
        }
        return isKnown ? request : nil
    }

    private func comparison(_ range: Range<Int>) -> KeyRequest.Comparison? {
        var comparison = KeyRequest.Comparison()
        var operand: (field: UInt64, value: FieldScanner.Value)?
        let isKnown = fields(range) { number, value in
            switch (number, value) {
            case (1, .varint(let result)): return Self.set(&comparison.result, to: result)
            case (2, .varint(let target)): return Self.set(&comparison.target, to: target)
            case (3, .bytes(let key)) where !key.isEmpty: comparison.key = data[key]
            case (64, .bytes(let end)) where !end.isEmpty: comparison.rangeEnd = data[end]
            case (4...6, .varint), (7, .bytes), (8, .varint):
                return exchange(&operand, with: (number, value)) == nil
            default: return false
            }
            return true
        }
        // The operands' fields are in the order of the targets.
        if let operand, Int(operand.field) - 4 == comparison.target.rawValue {
            if case .varint(let number) = operand.value {
                comparison.number = Int64(bitPattern: number)
            }
            if case .bytes(let value) = operand.value { comparison.value = data[value] }
        }
        return isKnown ? comparison : nil
    }

    private func txn(_ range: Range<Int>, depth: Int) -> KeyRequest.Txn? {
        guard depth > 0 else { return nil }
        var txn = KeyRequest.Txn()
        let isKnown = fields(range) { number, value in
            guard case .bytes(let content) = value else { return false }
            if number == 1, let comparison = comparison(content) {
                txn.compare.append(comparison)
            } else if number == 2, let operation = operation(content, depth: depth - 1) {
                txn.success.append(operation)
            } else if number == 3, let operation = operation(content, depth: depth - 1) {
                txn.failure.append(operation)
            } else {
                return false
            }
            return true
        }
        return isKnown ? txn : nil
    }

    private func operation(_ range: Range<Int>, depth: Int) -> KeyRequest? {
        var operation: KeyRequest?
        let isKnown = fields(range) { number, value in
            guard operation == nil, case .bytes(let content) = value else { return false }
            operation = request(number - 1, content, depth: depth)
            return operation != nil
        }
        return isKnown ? operation ?? .empty : nil
    }

    /// An enum has 32 bits.
    private static func set<Value: RawRepresentable<Int>>(_ field: inout Value, to number: UInt64)
        -> Bool
    {
        guard let small = Int32(exactly: Int64(bitPattern: number)),
            let value = Value(rawValue: Int(small))
        else { return false }
        field = value
        return true
    }
}

extension Data {
    /// Avoids the generic initializer for sequences.
    fileprivate init(copying bytes: Span<UInt8>) {
        self = unsafe bytes.withUnsafeBufferPointer { unsafe Data(buffer: $0) }
    }
}
