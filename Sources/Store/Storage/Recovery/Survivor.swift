package import DiskIO
import Encoding
import Raft

/// The WAL state of a stopped member, read from an etcd-member or etcd data directory. Used to
/// choose the member from which to rebuild a cluster that has lost quorum.
///
/// Survivors are ordered as in an election: by the last entry's term, then its index. The greatest
/// may hold acknowledged entries that the others lack. The hard state's term is ignored, since a
/// partitioned candidate keeps raising it.
///
/// Fields are plain integers, because the callers do not depend on the Raft module.
package struct Survivor: Sendable {
    /// The term and index of a log's last entry.
    package struct Position: Hashable, Comparable, Sendable, CustomStringConvertible {
        package let term: UInt64
        package let index: UInt64

        package init(term: UInt64, index: UInt64) {
            self.term = term
            self.index = index
        }

        package static func < (left: Position, right: Position) -> Bool {
            (left.term, left.index) < (right.term, right.index)
        }

        package var description: String { "index \(index) of term \(term)" }
    }

    /// The program that wrote the data directory.
    package enum Engine: String, Hashable, Sendable {
        /// `etcd-member`: LMDB in `member/store`.
        case embedded
        /// A real etcd: bbolt in `member/snap/db`.
        case etcd
    }

    package let engine: Engine
    package let memberID: UInt64
    package let clusterID: UInt64
    /// From the hard state. Entries covered by a snapshot marker are committed regardless of
    /// `commit`.
    package let term: UInt64
    package let vote: UInt64
    package let commit: UInt64
    /// The last entry, or the log's snapshot if no entry follows it.
    package let last: Position
    /// A write at the end that a power loss tore, if any. It is harmless, as it was never
    /// acknowledged.
    package let tornTail: WAL.TornTail?

    /// The number of trailing entries not known to be committed. Any of them may have been
    /// acknowledged.
    package var undecidedEntries: UInt64 { last.index - min(commit, last.index) }
}

extension Survivor: Comparable {
    package static func == (left: Survivor, right: Survivor) -> Bool {
        left.rank == right.rank
    }

    package static func < (left: Survivor, right: Survivor) -> Bool {
        left.rank < right.rank
    }

    /// The member ID only breaks ties deterministically.
    private var rank: (Position, UInt64) { (last, memberID) }
}

extension Survivor {
    /// Reads a data directory's WAL without changing it. The member must be stopped.
    ///
    /// Throws `.corrupt` or `.noMarker` if the WAL is damaged, `.absent` if there is none, and
    /// `.disk` if its state is unknown.
    package static func read(
        dataDirectory path: String,
        on disk: any Disk
    ) throws(WALError) -> Survivor {
        let member = Path.join(Path.withoutTrailingSlash(path), "member")
        let contents = try WAL.read(
            on: disk,
            directory: Path.join(member, "wal"),
            skipping: WAL.Skipping()
        )
        guard let (memberID, clusterID) = owner(in: contents.metadata) else {
            throw .corrupt(
                file: Path.join(member, "wal"),
                offset: 0,
                index: .zero,
                reason: "metadata has no member ID"
            )
        }
        return Survivor(
            engine: try engine(member, on: disk),
            memberID: memberID,
            clusterID: clusterID,
            term: contents.hardState.term.rawValue,
            vote: contents.hardState.vote.rawValue,
            commit: contents.hardState.commit.rawValue,
            last: Position(
                term: (contents.entries.last?.term ?? contents.marker.term).rawValue,
                index: contents.lastIndex.rawValue
            ),
            tornTail: contents.tornTail
        )
    }

    /// A real etcd makes the directory `snap` at its first start; `etcd-member` makes a file.
    private static func engine(
        _ member: String,
        on disk: any Disk
    ) throws(WALError) -> Engine {
        do {
            let snap = try disk.status(Path.join(member, "snap"))
            return snap?.isDirectory == true ? .etcd : .embedded
        } catch {
            throw .disk(error)
        }
    }

    /// Reads the WAL's owner from the start of one segment; nil if that is unreadable.
    package static func owner(
        ofSegment path: String,
        on disk: any Disk
    ) throws(DiskError) -> (member: UInt64, cluster: UInt64)? {
        let file = try disk.open(path, .read)
        defer { file.close() }
        let bytes = try file.read(at: 0, count: 4096)
        var reader = SegmentReader(path: path, bytes: bytes, isLast: true, crc: nil)
        while case .record(let kind, let data)? = try? reader.next(index: LogIndex(rawValue: 0)) {
            if kind == .metadata { return owner(in: Array(bytes[data])) }
        }
        return nil
    }

    /// `etcdserverpb.Metadata`: 1 member, 2 cluster.
    private static func owner(in metadata: [UInt8]) -> (member: UInt64, cluster: UInt64)? {
        var member: UInt64 = 0
        var cluster: UInt64 = 0
        var scanner = FieldScanner(metadata.span, 0..<metadata.count)
        while !scanner.isAtEnd {
            guard let field = scanner.next(metadata.span) else { return nil }
            switch (field.number, field.value) {
            case (1, .varint(let value)): member = value
            case (2, .varint(let value)): cluster = value
            default: break
            }
        }
        return member == 0 || cluster == 0 ? nil : (member, cluster)
    }
}
