import Keyspace

/// Refuses to propose what would get the member killed. An entry is applied whatever it takes, and
/// again after each kill, so that is too late.
extension Member {
    /// Twice what a deletion takes for each key, because it cannot use all that a compaction frees.
    private static let bytesPerDeletedKey = 800

    func lackOfMemory(for request: LogRequest) -> EtcdError? {
        guard case .keys(let keys) = request.content else { return nil }
        if isIndexFull, Quota.cost(of: request) > 0 { return .indexFull }
        if case .txn = keys, keyspace.mostBytes(keptBy: keys) > rewritableBytes {
            return .rewriteTooLarge
        }
        let count = keyspace.mostKeysInRanges(deletedBy: keys)
        return count > 0 && count > deletableKeys ? .deletionTooLarge : nil
    }

    /// A compaction keeps the deletions of its own revision. If that is the last, a put must pass,
    /// or no later compaction could free them.
    private var isIndexFull: Bool {
        keyspace.indexBytes >= configuration.limits.indexBytes
            && (keyspace.compactRevision < keyspace.revision || keyspace.indexHistoryBytes == 0)
    }

    private var rewritableBytes: Int {
        max(configuration.limits.waitingBytes, configuration.maxRequestBytes)
    }

    /// Deletions may exceed the limit by an eighth, so that they can relieve a full index.
    private var deletableKeys: Int {
        let limit = configuration.limits.indexBytes
        return (limit - keyspace.indexBytes) / Self.bytesPerDeletedKey
            + limit / 8 / Self.bytesPerDeletedKey
    }
}
