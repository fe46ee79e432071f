import EtcdProto
import Keyspace
import Logging

extension Member {
    /// Proposes an automatic compaction if one is due and this member leads.
    func runAutoCompaction() {
        guard
            let revision = autoCompaction?.revisionToCompact(
                at: now,
                current: keyspace.revision,
                isLeader: isLeader
            )
        else { return }
        var request = InternalRaftRequest()
        request.compaction.revision = revision
        propose(request) { [weak self] result in
            guard let self else { return }
            var succeeded = true
            if case .failure(let error) = result, error != .compacted {
                succeeded = false
                logger.warning(
                    "failed auto compaction; will retry",
                    metadata: ["revision": "\(revision)", "why": "\(error)"]
                )
            }
            autoCompaction?.finished(revision, succeeded: succeeded, at: now)
            if succeeded {
                logger.info("completed auto compaction", metadata: ["revision": "\(revision)"])
            }
        }
    }
}
