import EtcdProto
import FoundationEssentials
import SwiftProtobuf

/// The key layout of a lock or an election, shared with etcd's `clientv3/concurrency`: each
/// candidate has the key `NAME/LEASE`, and the key with the lowest create revision is the owner's.
struct KeyQueue {
    let name: Data

    var keyPrefix: Data { name + Data("/".utf8) }
    /// `0` is the character after `/`.
    var prefixEnd: Data { name + Data("0".utf8) }

    func key(lease: Int64) -> Data { keyPrefix + Data(String(lease, radix: 16).utf8) }

    /// Reads the owner's key.
    var owner: RangeRequest {
        var request = RangeRequest()
        request.key = keyPrefix
        request.rangeEnd = prefixEnd
        request.sortTarget = .create
        request.sortOrder = .ascend
        request.limit = 1
        return request
    }

    /// Reads the key that was created last before a revision.
    func predecessor(of revision: Int64) -> RangeRequest {
        var request = owner
        request.sortOrder = .descend
        request.maxCreateRevision = revision - 1
        return request
    }
}

/// One candidate's key. Its transactions do nothing if the key was deleted or created again.
struct QueueEntry {
    var key = Data()
    /// The key's create revision; 0 while the key does not exist.
    var revision: Int64 = 0
    var lease: Int64 = 0

    var read: RangeRequest {
        var request = RangeRequest()
        request.key = key
        return request
    }

    func writing(_ value: Data) -> TxnRequest {
        var operation = RequestOp()
        operation.requestPut.key = key
        operation.requestPut.value = value
        operation.requestPut.lease = lease
        return guarded(operation)
    }

    var deleting: TxnRequest {
        var operation = RequestOp()
        operation.requestDeleteRange.key = key
        return guarded(operation)
    }

    private func guarded(_ operation: RequestOp) -> TxnRequest {
        var comparison = Compare()
        comparison.key = key
        comparison.target = .create
        comparison.createRevision = revision
        var request = TxnRequest()
        request.compare = [comparison]
        request.success = [operation]
        return request
    }
}
