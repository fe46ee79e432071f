package import EtcdProto

/// The result of applying one command. It is identical on every member.
package struct Outcome: Sendable {
    package let result: Result<ApplyResponse, EtcdError>
    /// The changes in sub-revision order; empty after an error.
    package let changes: [Change]
    /// This member has left values out of the response, so no client may get it.
    package internal(set) var isResponseCut = false

    package init(_ result: Result<ApplyResponse, EtcdError>, changes: [Change] = []) {
        self.result = result
        self.changes = changes
    }

    package var response: ApplyResponse? {
        guard case .success(let response) = result else { return nil }
        return response
    }

    package var error: EtcdError? {
        guard case .failure(let error) = result else { return nil }
        return error
    }
}

/// The response to a command. Only the revision is set in its header.
package enum ApplyResponse: Sendable {
    case put(PutResponse)
    case range(RangeResponse)
    case deleteRange(DeleteRangeResponse)
    case txn(TxnResponse)
    case compaction(CompactionResponse)
    case alarm(AlarmResponse)
    case leaseGrant(LeaseGrantResponse)
    case leaseRevoke(LeaseRevokeResponse)
    case leaseCheckpoint(LeaseCheckpointResponse)
    case auth(AuthResponse)
    /// The entry held no command.
    case none
}

/// One new version of one key, or its deletion.
package struct Change: Sendable {
    package let revision: Revision
    package let isTombstone: Bool
    /// The bytes of the `mvccpb.KeyValue` that was written; a tombstone's holds only the key.
    package let record: [UInt8]
}
