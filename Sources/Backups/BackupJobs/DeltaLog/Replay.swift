import Adapters
import Backup
import ClusterAPI
import Controller
import DiskIO
import EtcdProto
import ProcessesAndFiles
import SwiftProtobuf

/// Applies delta log segments to a snapshot file, which it replaces.
struct Replay {
    let path: String
    /// A directory for temporary files, which is removed afterwards.
    let work: String
    let disk: any Disk
    let snapshots: any SnapshotTools

    /// Continues a snapshot with the logs of the timelines that began with its data.
    ///
    /// - Parameter revision: The snapshot's revision.
    func apply(
        _ legs: [RebuildPlan.ReplayStep],
        after revision: Int64,
        _ series: BackupSeries,
        _ spec: ClusterSpec.Backup,
        tell: (String) -> Void
    ) async throws(OperatorError) {
        var reached = revision
        for leg in legs {
            guard reached <= leg.start else {
                let what = "a timeline began at revision \(leg.start) with data of \(reached)"
                throw OperatorError(.damaged, what, at: series.place)
            }
            if leg.revokesLeases {
                tell("revoking the leases from before revision \(leg.start)")
                try await revokeLeases(raisingTo: leg.start)
                reached = leg.start
            }
            if leg.segments.isEmpty { continue }
            // A segment without changes stands for the revisions that the restore skipped.
            var jump = Delta()
            (jump.first, jump.last) = (reached + 1, leg.start)
            try await apply(leg.segments, to: leg.revision, after: jump, series, spec, tell: tell)
            reached = leg.revision
        }
    }

    func apply(
        _ segments: [DeltaObject],
        to revision: Int64,
        after jump: Delta? = nil,
        users: Delta? = nil,
        _ series: BackupSeries,
        _ spec: ClusterSpec.Backup,
        tell: (String) -> Void
    ) async throws(OperatorError) {
        let folder = try fetch(segments, after: jump, users: users, series, spec, tell: tell)
        tell("replaying the delta log to revision \(revision)")
        try await snapshots.rewind(path, folder, to: revision, as: work + "/past.db")
        try replaceSnapshot()
    }

    /// Returns the directory that has the segments.
    func fetch(
        _ segments: [DeltaObject],
        after jump: Delta? = nil,
        users: Delta?,
        _ series: BackupSeries,
        _ spec: ClusterSpec.Backup,
        tell: (String) -> Void
    ) throws(OperatorError) -> String {
        let ring = try spec.keyRing()
        // Pass the segments in a directory, because they may not fit on a command line.
        let folder = work + "/deltas"
        var size = try onDisk { () throws(DiskError) in
            try disk.removeAll(work)
            try disk.createDirectory(work)
            try disk.createDirectory(folder)
            return try disk.status(path)?.size ?? 0
        }
        func add(_ content: [UInt8], as name: String) throws(OperatorError) {
            size += Int64(content.count)
            // Space for this segment, and then for a second database with all segments applied.
            let needed = Int64(content.count) + size
            try onDisk { () throws(DiskError) in
                try disk.checkRoom(for: needed, to: "replay the delta log in", folder)
                try disk.replace("\(folder)/\(name)", with: content, isDurable: false)
            }
        }
        if let jump { try add(try jump.encoded(), as: DeltaObject.prefix(startingAt: 0)) }
        var batch: SegmentBatch?
        func flush() throws(OperatorError) {
            if let full = batch.take() { try add(try full.encoded(), as: full.fileName) }
        }
        let (reader, pace) = (series.readingAhead(segments), ProgressLimiter())
        for (index, segment) in segments.enumerated() {
            if let text = pace.text("fetching", at: index, of: segments) { tell(text) }
            let content = try storing { () throws(StoreError) in try reader.fetch(segment, ring) }
            if batch?.add(segment, content) != true {
                try flush()
                batch = SegmentBatch(segment, content)
            }
            // A large segment must not stay in memory beside the next one.
            if batch?.isFull == true { try flush() }
        }
        try flush()
        // The name sorts after those of segments.
        if let users { try add(try users.encoded(), as: "users") }
        return folder
    }

    private func revokeLeases(raisingTo revision: Int64) async throws(OperatorError) {
        try onDisk { () throws(DiskError) in
            try disk.removeAll(work)
            try disk.createDirectory(work)
            let size = try disk.status(path)?.size ?? 0
            try disk.checkRoom(for: size, to: "rewrite the snapshot in", work)
        }
        try await snapshots.revokeLeases(in: path, raisingTo: revision, as: work + "/past.db")
        try replaceSnapshot()
    }

    private func replaceSnapshot() throws(OperatorError) {
        try onDisk { () throws(DiskError) in
            try disk.rename(work + "/past.db", to: path)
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
