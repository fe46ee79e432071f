import EtcdProto
import FoundationEssentials

/// A response that can hold any number of keys.
protocol KeysResponse {
    /// Subtracts about its encoded size from `bytes`, and stops counting below zero.
    func subtractSize(from bytes: inout Int)
}

extension KeysResponse {
    var isLarge: Bool {
        var bytes = LargeResponses.threshold
        subtractSize(from: &bytes)
        return bytes < 0
    }
}

extension [KeyValue] {
    fileprivate func subtractSize(from bytes: inout Int) {
        for record in self {
            guard bytes >= 0 else { return }
            bytes -= record.key.count + record.value.count + 16
        }
    }
}

extension PutResponse: KeysResponse {
    func subtractSize(from bytes: inout Int) { bytes -= prevKv.value.count }
}

extension DeleteRangeResponse: KeysResponse {
    func subtractSize(from bytes: inout Int) { prevKvs.subtractSize(from: &bytes) }
}

extension TxnResponse: KeysResponse {
    func subtractSize(from bytes: inout Int) {
        for operation in responses {
            switch operation.response {
            case .responseRange(let range): range.kvs.subtractSize(from: &bytes)
            case .responseDeleteRange(let deletion): deletion.subtractSize(from: &bytes)
            case .responseTxn(let txn): txn.subtractSize(from: &bytes)
            case .responsePut(let put): put.subtractSize(from: &bytes)
            case nil: break
            }
        }
    }
}
