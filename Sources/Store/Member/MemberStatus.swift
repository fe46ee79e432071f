package import EtcdProto
import Keyspace
package import Raft

/// A member as it sees itself, for Maintenance.Status, health checks and headers.
package struct MemberStatus: Hashable, Sendable {
    package let memberID: MemberID
    package let clusterID: ClusterID
    /// `.none` when no leader is known.
    package let leader: MemberID
    package let term: Term
    package let role: Role
    package let isLearner: Bool
    package let committedIndex: LogIndex
    package let appliedIndex: LogIndex
    package let revision: Int64
    package let backendBytes: Int64
    package let backendBytesInUse: Int64
    package let quotaBytes: Int64?
    package let index: IndexMemory
    /// The backend's schema version; nil while the backend is empty.
    package let storageVersion: ServerVersion?
    /// What etcd's `Status.errors` would list.
    package let errors: [String]
}

/// See `Keyspace.indexBytes`.
package struct IndexMemory: Hashable, Sendable {
    package let bytes: Int
    package let historyBytes: Int
    package let limit: Int
}

extension Member {
    package var status: MemberStatus {
        let raft = raftStatus
        return MemberStatus(
            memberID: configuration.memberID,
            clusterID: configuration.clusterID,
            leader: raft.leader.member,
            term: raft.term,
            role: raft.role,
            // A joining member is not in the membership until it catches up, and cannot vote yet.
            isLearner: isLearner || membership.member(configuration.memberID) == nil,
            committedIndex: raft.commit,
            appliedIndex: appliedIndex,
            revision: keyspace.revision,
            backendBytes: backend.sizeOnDisk,
            backendBytesInUse: backend.sizeInUse,
            quotaBytes: quota.limitBytes,
            index: IndexMemory(
                bytes: keyspace.indexBytes,
                historyBytes: keyspace.indexHistoryBytes,
                limit: configuration.limits.indexBytes
            ),
            storageVersion: storageVersion,
            errors: (raft.leader == .none ? ["etcdserver: no leader"] : [])
                + (diskStall.map { ["etcdserver: \($0)"] } ?? [])
        )
    }

    /// The stored schema version. A backend without that record is 3.5 if it stores the last
    /// entry's term, which 3.5 introduced.
    package var storageVersion: ServerVersion? {
        if let record = keyspace.bucketValue(.meta, MetaKey.storageVersion) {
            return ServerVersion(String(decoding: record, as: UTF8.self))
        }
        return keyspace.term > 0 ? ServerVersion(major: 3, minor: 5) : nil
    }

    package var memberID: MemberID { configuration.memberID }
    package var clusterID: ClusterID { configuration.clusterID }

    /// Calling the node's getter directly would copy the whole node, and retain all its arrays.
    var raftStatus: BasicStatus { Self.status(of: &raft) }

    @inline(never)
    private static func status(of raft: inout RaftNode) -> BasicStatus { raft.basicStatus }

    package var leader: MemberID { raftStatus.leader.member }
    package var hasLeader: Bool { raftStatus.leader != .none }
    package var isLeader: Bool { raftStatus.role == .leader }
    package var term: Term { raftStatus.term }
    package var committedIndex: LogIndex { raftStatus.commit }

    /// The applied entries after `index`, for checkers; empty if they have left memory.
    package func appliedEntries(after index: LogIndex) -> [Entry] {
        (try? log.entries(from: index + 1, to: appliedIndex + 1)) ?? []
    }

    /// The last index of the Raft log, durable or not.
    package var lastLogIndex: LogIndex { log.lastIndex }

    package func logTerm(at index: LogIndex) -> Term? {
        try? log.term(at: index)
    }

    package var isLearner: Bool {
        membership.member(configuration.memberID)?.isLearner ?? false
    }
}
