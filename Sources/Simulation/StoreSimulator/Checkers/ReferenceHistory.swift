import EtcdProto
import FoundationEssentials
import Keyspace
import KeyspaceDoubles
import Raft
import SimulationKit
import SwiftProtobuf

/// The reference history: every key change in the committed log, in revision order.
///
/// The simulation applies each committed entry once, in order, to a separate keyspace that never
/// crashes, and keeps all changes. Watch events and lease behavior are checked against it.
struct ReferenceHistory {
    static let name = "changes are those of the log"

    /// One change of one key.
    struct Row {
        let revision: Revision
        let isTombstone: Bool
        let key: [UInt8]
        /// A tombstone's record has only the key.
        let record: [UInt8]
        /// The position in `rows` of the key's previous change.
        let previous: Int?
    }

    struct Step {
        let request: InternalRaftRequest
        let outcome: Outcome
    }

    private let keyspace: Keyspace
    private(set) var rows: [Row] = []
    private var newest: [[UInt8]: Int] = [:]
    /// The highest compaction revision in the log; -1 if there is none.
    private(set) var compacted: Int64 = -1

    init() throws {
        keyspace = try Keyspace(backend: MemoryBackend())
    }

    func follow(_ rules: LeaseSettings) {
        keyspace.leaseRules = rules
    }

    var revision: Int64 { keyspace.revision }

    /// Applies a newly committed entry. Returns nil if it is not a keyspace request.
    mutating func note(_ entry: Entry) -> Step? {
        guard entry.kind == .normal, !entry.data.isEmpty,
            let request = try? InternalRaftRequest(serializedBytes: entry.data),
            !request.isAboutMembers
        else {
            keyspace.skip(index: entry.index.rawValue, term: entry.term.rawValue)
            return nil
        }
        let outcome = keyspace.apply(
            request,
            index: entry.index.rawValue,
            term: entry.term.rawValue
        )
        for change in outcome.changes { note(change) }
        if request.hasCompaction, case .success = outcome.result {
            compacted = request.compaction.revision
        }
        return Step(request: request, outcome: outcome)
    }

    private mutating func note(_ change: Change) {
        let key = Record(change.record).map { Array($0.key) } ?? []
        rows.append(
            Row(
                revision: change.revision,
                isTombstone: change.isTombstone,
                key: key,
                record: change.record,
                previous: newest[key]
            )
        )
        newest[key] = rows.count - 1
    }

    /// The position of the first change at or after this revision.
    func position(of revision: Int64) -> Int {
        rows.partitionPoint { $0.revision.main < revision }
    }

    /// Compares the changes that a member reported with the reference history.
    func check(_ transactions: [[Change]], of name: String) -> Violation? {
        for changes in transactions {
            guard let main = changes.first?.revision.main else {
                return Violation(Self.name, "\(name) reported a transaction without changes")
            }
            let told = rows[position(of: main)...].prefix { $0.revision.main == main }
            let isSame = told.elementsEqual(changes) { row, change in
                row.revision == change.revision && row.isTombstone == change.isTombstone
                    && row.record == change.record
            }
            if !isSame {
                return Violation(
                    Self.name,
                    "\(name) reported changes at revision \(main) that differ from the log"
                )
            }
        }
        return nil
    }
}

extension InternalRaftRequest {
    fileprivate var isAboutMembers: Bool {
        hasV2 || hasClusterMemberAttrSet || hasClusterVersionSet || hasDowngradeInfoSet
    }
}
