import EtcdProto
import Keyspace
import SwiftProtobuf

/// Passes generated messages to the keyspace, through the log entry that a member would make.
extension Keyspace {
    func check(_ request: PutRequest) throws {
        try check(Self.decoded(.with { $0.put = request }), maxOps: 0)
    }

    func check(_ request: DeleteRangeRequest) throws {
        try check(Self.decoded(.with { $0.deleteRange = request }), maxOps: 0)
    }

    func check(_ request: TxnRequest, maxOps: Int) throws {
        try check(.txn(KeyRequest.Txn(request)), maxOps: maxOps)
    }

    func read(_ request: TxnRequest) throws -> TxnResponse { try read(KeyRequest.Txn(request)) }

    fileprivate static func decoded(_ request: InternalRaftRequest) throws -> KeyRequest {
        guard case .keys(let keys) = try LogRequest(request).content else { return .empty }
        return keys
    }
}

extension KeyRequest.Txn {
    init(_ request: TxnRequest) throws {
        guard case .txn(let txn) = try Keyspace.decoded(.with { $0.txn = request }) else {
            fatalError("a transaction was decoded as another request")
        }
        self = txn
    }
}
