import Adapters
import Backup
import ClusterAPI
package import Controller
import DiskIO
import EtcdProto
import ProcessesAndFiles

extension RestorePlan {
    /// Writes a snapshot from outside the stores to a path. Returns whether it has its checksum.
    typealias FetchOutside = (SnapshotSource, String) async throws(OperatorError) -> Bool

    /// What is known of a snapshot that was written.
    struct Written {
        /// Nil if a replay has changed the file since it was checked.
        fileprivate let known: SnapshotFacts?
        let hasHash: Bool

        func facts(of path: String, _ tools: any SnapshotTools) async throws(OperatorError)
            -> SnapshotFacts
        {
            if let known { known } else { try await tools.facts(of: path) }
        }
    }

    /// Carries out the plan: `replay.path` becomes a snapshot file that etcd's tools can read.
    @discardableResult
    func write(
        with start: Replay,
        outside: FetchOutside? = nil,
        tell: (String) -> Void
    ) async throws(OperatorError) -> Written {
        var replay = start
        let written = try await fetch(into: &replay, outside: outside, tell: tell)
        guard replays else { return written }
        do throws(OperatorError) {
            try replay.add(users: users?.replacement)
            try await replay.finish(tell: tell)
        } catch {
            throw withWholeNeed(error, of: replay, tell: tell)
        }
        return Written(known: nil, hasHash: true)
    }

    /// The first half of `write`. It leaves the last segments unapplied, for a tool that reads them
    /// beside the snapshot.
    @discardableResult
    func fetch(
        into replay: inout Replay,
        outside: FetchOutside? = nil,
        tell: (String) -> Void
    ) async throws(OperatorError) -> Written {
        do throws(OperatorError) {
            let (facts, hasHash): (SnapshotFacts, Bool)
            switch base {
            case .backup(let listed):
                let size = listed.backup.snapshot.size
                let after = max(replay.roomAfter(size), replays ? size : 0)
                try replay.checkRoom(for: size + after, to: "restore \(name) in")
                (facts, hasHash) = try await download(listed, replay, tell: tell)
            case .outside(let source):
                guard let outside else { fatalError("this job cannot read \(source.name)") }
                hasHash = try await outside(source, replay.path)
                tell("checking \(source.name)")
                facts = try await replay.snapshots.facts(of: replay.path)
                if let repeated { try check(facts.hashRevision, began: repeated) }
            }
            try await replay.add(legs, after: backup?.revision ?? facts.hashRevision, tell: tell)
            return Written(known: facts, hasHash: hasHash)
        } catch {
            throw withWholeNeed(error, of: replay, tell: tell)
        }
    }

    /// For a lack of room, an error that states what all of the plan needs, and not only the step
    /// that has failed. Only the segments can tell how large the database gets.
    private func withWholeNeed(_ failure: OperatorError, of replay: Replay, tell: (String) -> Void)
        -> OperatorError
    {
        guard failure.lacksSpace == true, !segments.isEmpty else { return failure }
        do throws(OperatorError) {
            let fetched = try replay.size()
            var room = ReplayRoom(snapshot: backup?.snapshot.size ?? fetched)
            try onDisk { () throws(DiskError) in
                for used in [replay.path, replay.work] { try replay.disk.removeAll(used) }
            }
            try forEachSegment("measuring", tell: tell) { room.add($0) }
            let final = room.database + replay.roomAfter(room.database)
            let whole = max(room.bytes(keeping: replay.keptBytes), final)
            try replay.checkRoom(for: whole, to: "restore \(name) in")
        } catch {
            // Any other error would hide the first.
            if error.lacksSpace == true { return error }
        }
        return failure
    }

    private func forEachSegment(_ action: String, tell: (String) -> Void, _ body: ([UInt8]) -> Void)
        throws(OperatorError)
    {
        for leg in legs {
            let all = leg.step.segments
            let reader = try SegmentReader(all, from: leg.store)
            for index in all.indices { body(try reader.read(index, action, tell: tell)) }
        }
    }

    private func download(_ listed: ListedBackup, _ replay: Replay, tell: (String) -> Void)
        async throws(OperatorError) -> (SnapshotFacts, hasHash: Bool)
    {
        let (backup, path, tools) = (listed.backup, replay.output, replay.snapshots)
        try replay.emptyWork()
        let (ring, pace) = (try listed.store.spec.keyRing(), ProgressLimiter())
        let file = try onDisk { () throws(DiskError) in try replay.disk.open(path, .create) }
        defer { file.close() }
        do throws(StoreError) {
            try listed.store.series.fetch(backup, ring, to: file) { done in
                let text = pace.text("fetching \(backup.name)", done, of: backup.object.size)
                if let text { tell(text) }
            }
        } catch {
            // The first error is the one to report.
            if error.kind == .damaged, replay.marksDamage { try? listed.verify(tell: tell) }
            throw OperatorError(store: error)
        }
        let hasHash = try SnapshotTrailer.isThere(in: file, isRight: true)
        tell("checking backup \(backup.name)")
        // A replay replaces the file with one that is synced.
        let syncs = replay.isDurable && !replays
        let (_, checked) = try await concurrently { () throws(OperatorError) in
            if syncs { try onDisk { () throws(DiskError) in try file.sync() } }
        } and: { () async -> Result<SnapshotFacts, OperatorError> in
            do throws(OperatorError) {
                return .success(try await tools.facts(of: path))
            } catch {
                return .failure(error)
            }
        }
        let facts = try checked.get()
        guard facts.hash == backup.hash else {
            let what = "backup \(backup.name) does not match the hash in its manifest"
            throw OperatorError(.damaged, what)
        }
        try replay.replaceSnapshot()
        return (facts, hasHash)
    }

    /// Writes the snapshot to a place that is not a job's own.
    ///
    /// - Parameters:
    ///   - path: Must not exist, and is removed on failure. The temporary directory `workPath` next
    ///     to it must not exist either.
    ///   - keptBytes: See `Replay.keptBytes`.
    package func write(to path: String, keptBytes: Int64 = 0, tell: (String) -> Void)
        async throws(OperatorError)
    {
        var replay = try Replay(beside: path)
        replay.keptBytes = keptBytes
        let (disk, work) = (replay.disk, replay.work)
        try onDisk { () throws(DiskError) in
            // Neither may be removed below if it is the user's.
            for taken in [work, path] where try disk.status(taken) != nil {
                throw DiskError(.alreadyExists, "create", taken, reason: "it already exists")
            }
        }
        do throws(OperatorError) {
            try await write(with: replay, tell: tell)
        } catch {
            // A partial file could be mistaken for a complete one.
            try? disk.remove(path)
            try? disk.removeAll(work)
            throw error
        }
    }

    package static func workPath(of path: String) -> String { path + ".work" }
}
