import Adapters
import Backup
import ClusterAPI
import Controller
import DiskIO
import EtcdProto
import ProcessesAndFiles
import SwiftProtobuf

/// Applies delta log segments to a snapshot file, which it replaces.
///
/// Segments collect in a directory until `ReplayRound` says that they hold enough history. The
/// snapshot is then written again without any, so the room follows the database and not the log.
struct Replay {
    let path: String
    /// A directory for temporary files, which is removed afterwards.
    let work: String
    let disk: any Disk
    let snapshots: any SnapshotTools

    /// The snapshot keeps its history while it is no larger than this.
    var keptBytes: Int64 = 0
    /// False if the snapshot need not survive a crash.
    var isDurable = true
    /// Whether a damaged backup is marked in its store, so that `latest` skips it next time.
    var marksDamage = false
    var reserve = DiskReserve.members
    /// The room that the caller needs afterwards, beside a snapshot of the given size.
    var roomAfter: (Int64) -> Int64 = { _ in 0 }

    /// The revision of the snapshot together with the unapplied segments.
    private var revision: Int64 = 0
    /// The last revision at which history was dropped.
    private(set) var compacted: Int64 = 0
    /// Nil while nothing is unapplied.
    private var round: ReplayRound?

    init(path: String, work: String, disk: any Disk, snapshots: any SnapshotTools) {
        (self.path, self.work, self.disk, self.snapshots) = (path, work, disk, snapshots)
    }

    init(beside path: String) throws(OperatorError) {
        let work = RestorePlan.workPath(of: path)
        self.init(path: path, work: work, disk: host.disk, snapshots: try host.snapshots(nil))
    }

    /// The directory of the unapplied segments, which may not fit on a command line.
    var segments: String { work + "/deltas" }

    var hasUnapplied: Bool { round != nil }

    func checkRoom(for size: Int64, to action: String = "replay the delta log in")
        throws(OperatorError)
    {
        if size == 0 { return }
        try onDisk { () throws(DiskError) in
            try disk.checkRoom(for: size, to: action, path.parent, leaving: reserve)
        }
    }

    /// Fetches the logs that continue the snapshot, and applies all but their last round.
    mutating func add(_ legs: [RestorePlan.Leg], after start: Int64, tell: (String) -> Void)
        async throws(OperatorError)
    {
        revision = start
        for leg in legs {
            let step = leg.step
            // The last segment of the leg before may go beyond its revision.
            try await apply(tell: tell)
            guard revision <= step.start else {
                let what = "a timeline began at revision \(step.start) with data of \(revision)"
                throw OperatorError(.damaged, what, at: leg.store.series.place)
            }
            if step.revokesLeases {
                tell("revoking the leases from before revision \(step.start)")
                try await revokeLeases(raisingTo: step.start)
                if step.segments.isEmpty { continue }
            }
            try beginRound()
            if revision < step.start {
                // A segment without changes stands for the revisions that the restore skipped.
                var jump = Delta()
                (jump.first, jump.last) = (revision + 1, step.start)
                try save(try jump.encoded(), as: DeltaObject.prefix(startingAt: 0))
            }
            try await fetch(leg, tell: tell)
            revision = step.revision
        }
    }

    private mutating func fetch(_ leg: RestorePlan.Leg, tell: (String) -> Void)
        async throws(OperatorError)
    {
        let all = leg.step.segments
        let reader = try SegmentReader(all, from: leg.store)
        var batch: SegmentBatch?
        for (index, segment) in all.enumerated() {
            do {
                let content = try reader.read(index, "fetching", tell: tell)
                round?.add(content, weight: host.weightOfLog)
                if batch?.add(segment, content) != true {
                    try save(&batch)
                    batch = SegmentBatch(segment, content)
                }
            }
            let isFull = round?.isFull == true && segment.last < leg.step.revision
            // A large segment must not stay in memory beside the next one, or beside the tool.
            if isFull || batch?.isFull == true { try save(&batch) }
            guard isFull else { continue }
            revision = segment.last
            try await apply(tell: tell)
            try beginRound()
        }
        try save(&batch)
    }

    /// Makes these the snapshot's users and roles.
    mutating func add(users: Delta?) throws(OperatorError) {
        guard let users else { return }
        try beginRound()
        // The name sorts after those of segments.
        try save(try users.encoded(), as: "users")
    }

    /// Applies what is left, and checks the room for what the caller does with the result.
    mutating func finish(tell: (String) -> Void) async throws(OperatorError) {
        try await apply(tell: tell)
        try checkRoom(for: roomAfter(try size()))
    }

    /// Creates `segments`, unless it exists.
    mutating func beginRound() throws(OperatorError) {
        guard round == nil else { return }
        try emptyWork()
        try onDisk { [self] () throws(DiskError) in try disk.createDirectory(segments) }
        round = ReplayRound(snapshot: try size(), keptBytes: keptBytes)
    }

    private func save(_ batch: inout SegmentBatch?) throws(OperatorError) {
        if let full = batch.take() { try save(try full.encoded(), as: full.fileName) }
    }

    private func save(_ content: [UInt8], as name: String) throws(OperatorError) {
        guard let round else { fatalError("a segment needs a round") }
        // Room for this file, and then for a snapshot with all of the round's changes.
        try checkRoom(for: Int64(content.count) + round.bytes)
        try onDisk { () throws(DiskError) in
            try disk.replace("\(segments)/\(name)", with: content, isDurable: false)
        }
    }

    private mutating func apply(tell: (String) -> Void) async throws(OperatorError) {
        guard let compacts = round.take()?.compacts else { return }
        tell("replaying the delta log to revision \(revision)")
        try await snapshots.rewind(path, segments, to: revision, compacts: compacts, as: output)
        if compacts { compacted = revision }
        try replaceSnapshot()
    }

    private mutating func revokeLeases(raisingTo start: Int64) async throws(OperatorError) {
        try emptyWork()
        try checkRoom(for: try size())
        try await snapshots.revokeLeases(in: path, raisingTo: start, as: output)
        revision = start
        try replaceSnapshot()
    }

    /// Where the next snapshot is written, until `replaceSnapshot`.
    var output: String { work + "/past.db" }

    func emptyWork() throws(OperatorError) {
        try onDisk { () throws(DiskError) in
            try disk.removeAll(work)
            try disk.createDirectory(work)
        }
    }

    func size() throws(OperatorError) -> Int64 {
        try onDisk { () throws(DiskError) in try disk.status(path)?.size ?? 0 }
    }

    func replaceSnapshot() throws(OperatorError) {
        try onDisk { () throws(DiskError) in
            try disk.rename(output, to: path)
            try disk.removeAll(work)
            try disk.syncDirectory(path.parent)
        }
    }
}

extension Delta {
    func encoded() throws(OperatorError) -> [UInt8] { try encoding(by: serializedBytes) }

    func encodedPieces() throws(OperatorError) -> [ArraySlice<UInt8>] { try encoding(by: pieces) }

    private func encoding<Bytes>(by encode: () throws -> Bytes) throws(OperatorError) -> Bytes {
        do {
            return try encode()
        } catch {
            throw OperatorError(.process, "cannot encode a delta log segment: \(error)")
        }
    }
}
