package import DiskIO
import EtcdProto
import Raft
package import Storage
import SwiftProtobuf

/// A running simulated member: a real WAL on the simulated disk, and the state derived from it. Its
/// interaction with peers is in `MemberWorld+Consensus`.
package final class Replica {
    /// The state that results from applying a log.
    package struct AppliedState {
        package var roster = SimulatedMembership()
        package var store: [String: String] = [:]
        package var revision: Int64 = 1
        package var auth = AuthState()
        /// The IDs of the live leases. Each put under a user's prefix stands for a new session.
        var leases = 0..<0
        /// The minor version of the cluster, and the target of a downgrade.
        var version = 5
        var downgrade: Int?

        var hash: UInt32 {
            var hash: UInt32 = 1
            for key in store.keys.sorted() {
                for byte in (key + (store[key] ?? "")).utf8 {
                    hash = (hash ^ UInt32(byte)) &* 16_777_619
                }
            }
            return hash
        }

        mutating func apply(_ command: Command) {
            roster.apply(command)
            switch command {
            case .put(let key, let value):
                store[key] = value
                if key.hasPrefix("/") { leases = leases.lowerBound..<(leases.upperBound + 1) }
                revision += 1
            case .delete(let key):
                store[key] = nil
                revision += 1
            case .revokeLeases: leases = leases.upperBound..<leases.upperBound
            case .begin(let first): revision = first
            case .auth(let state): auth = state
            case .version(let minor, let target): (version, downgrade) = (minor, target)
            case .nothing, .add, .name, .promote, .remove: break
            }
        }
    }

    package let id: UInt64
    package let clusterID: UInt64
    package let data: String
    private let wal: WAL
    /// The Raft log, starting at index 1.
    private(set) var log: [Entry]
    private(set) var state: HardState
    package private(set) var applied = 0
    package private(set) var story = AppliedState()
    /// The leader's ID, which may be its own; 0 if it knows no leader.
    package var leader: UInt64 = 0
    /// When it last heard from the leader, in microseconds.
    package var heardAt = 0
    /// Consecutive rounds without responses from a quorum.
    var missed = 0
    /// Whether its database is corrupt, and so differs from its log.
    var isRotten = false
    /// Cached hashes by revision; applied entries never change.
    private var hashes: [Int64: UInt32] = [:]

    static let segmentSize: Int64 = 4 << 20

    package static func folder(_ data: String) -> String { data + "/member/wal" }

    /// Creates a member's WAL with these commands, all committed.
    static func create(
        _ data: String,
        id: UInt64,
        clusterID: UInt64,
        _ commands: [Command],
        on disk: any Disk
    ) throws(WALError) {
        var owner = ServerV2Metadata()
        owner.nodeID = id
        owner.clusterID = clusterID
        let metadata: [UInt8]
        do {
            metadata = try owner.serializedBytes()
        } catch {
            fatalError("metadata cannot be encoded: \(error)")
        }
        do {
            try disk.createDirectory(data + "/member")
        } catch {
            throw .disk(error)
        }
        let wal = try WAL.create(
            on: disk,
            directory: folder(data),
            metadata: metadata,
            segmentSize: segmentSize
        )
        defer { wal.close() }
        let entries = commands.enumerated().map { position, command in
            Entry(
                term: Term(rawValue: 1),
                index: LogIndex(rawValue: UInt64(position + 1)),
                data: command.bytes
            )
        }
        guard let last = entries.last else { return }
        try wal.append(entries, hardState: HardState(term: last.term, commit: last.index))
        try wal.sync()
    }

    /// Recovers a member from its data directory.
    package init(_ data: String, on disk: any Disk) throws(WALError) {
        let (wal, contents) = try WAL.open(
            on: disk,
            directory: Replica.folder(data),
            segmentSize: Replica.segmentSize
        )
        guard let owner = Replica.owner(contents.metadata) else {
            fatalError("cannot decode the WAL metadata in \(data)")
        }
        self.data = data
        self.wal = wal
        id = owner.member
        clusterID = owner.cluster
        log = contents.entries
        state = contents.hardState
        apply()
    }

    static func owner(_ metadata: [UInt8]) -> (member: UInt64, cluster: UInt64)? {
        guard let owner = try? ServerV2Metadata(serializedBytes: metadata) else { return nil }
        return (owner.nodeID, owner.clusterID)
    }

    /// A WAL read offline, with all entries treated as committed.
    package struct Log {
        package let memberID: UInt64
        package let clusterID: UInt64
        let lastTerm: Term
        let lastIndex: Int
        package private(set) var story = AppliedState()

        package init(_ data: String, on disk: any Disk) throws(WALError) {
            let contents = try WAL.read(on: disk, directory: Replica.folder(data))
            let owner = Replica.owner(contents.metadata)
            memberID = owner?.member ?? 0
            clusterID = owner?.cluster ?? 0
            lastTerm = contents.entries.last?.term ?? .zero
            lastIndex = contents.entries.count
            for entry in contents.entries { story.apply(Command(entry.data)) }
        }
    }

    package var lastIndex: Int { log.count }
    var lastTerm: Term { log.last?.term ?? .zero }
    var term: Term { state.term }
    package var commit: Int { Int(state.commit.rawValue) }
    package var roster: SimulatedMembership { story.roster }
    package var isLeader: Bool { leader == id }
    package var isLearner: Bool { roster.member(id)?.isLearner ?? true }
    /// The applied commands, after skipping the first few.
    func commands(after count: Int = 0) -> [Command] {
        log[..<applied].dropFirst(count).map { Command($0.data) }
    }

    /// Commands that are not committed yet.
    var pending: [Command] { log[commit...].map { Command($0.data) } }

    /// Persists a newer term and the vote in that term.
    func promise(_ term: Term, vote: UInt64 = 0) throws(WALError) {
        state.term = term
        state.vote = NodeID(rawValue: vote)
        try wal.append([], hardState: state)
        try wal.sync()
    }

    /// Persists the commit index, which stands for the last commit of the database.
    func flush() throws(WALError) { try promise(term, vote: state.vote.rawValue) }

    /// Appends entries, truncating any conflicting ones.
    ///
    /// - Parameter decided: The sender's commit index.
    func append(_ entries: [Entry], decided: Int = 0) throws(WALError) {
        guard let first = entries.first else { return }
        log.removeSubrange((Int(first.index.rawValue) - 1)...)
        log += entries
        state.commit = LogIndex(rawValue: UInt64(max(commit, min(decided, lastIndex))))
        try wal.append(entries, hardState: state)
        try wal.sync()
        apply()
    }

    func append(_ command: Command) throws(WALError) {
        let index = LogIndex(rawValue: UInt64(log.count + 1))
        try append([Entry(term: term, index: index, data: command.bytes)])
    }

    /// Advances the commit index. As in etcd, it is persisted with the next entry.
    func commit(to index: Int) {
        guard index > commit else { return }
        state.commit = LogIndex(rawValue: UInt64(index))
        apply()
    }

    private func apply() {
        while applied < commit {
            story.apply(Command(log[applied].data))
            applied += 1
        }
    }

    /// The hash of the keyspace at `revision`; nil if the member has not reached it.
    func hash(at revision: Int64) -> UInt32? {
        guard story.revision >= revision else { return nil }
        let hash = hashes[revision] ?? self.hash(ofAllUpTo: revision)
        hashes[revision] = hash
        return isRotten ? ~hash : hash
    }

    private func hash(ofAllUpTo revision: Int64) -> UInt32 {
        var past = AppliedState()
        for entry in log[..<applied] {
            if past.revision >= revision { break }
            past.apply(Command(entry.data))
        }
        return past.hash
    }

    package func close() { wal.close() }
}
