internal import DiskIO
internal import Keyspace
internal import Storage
internal import Synchronization

/// Gives unused space back to the file system, a step with each commit. It first moves the live
/// values out of files that are partly dead, and then copies `rows.mdb` if that is mostly empty.
///
/// All members but `shared` belong to the thread that commits.
final class Upkeep: @unchecked Sendable {
    /// What the backend's owner sees.
    let shared = Mutex((state: UpkeepState.idle, failure: BackendError?.none))

    private enum Job {
        case values(Reclaiming)
        case rows(CompactCopy)
    }

    private let folder: StoreFolder
    private let mapSize: Int
    private var job: Job?
    private var isDefragmenting = false
    /// After a failure, so many commits pass before the next attempt.
    private var pause = 0
    /// Below this many unused bytes, `rows.mdb` is not worth a copy.
    private var leastSlack = Upkeep.slackFloor

    private static let slackFloor = 16 << 20

    init(_ folder: StoreFolder, mapSize: Int) {
        self.folder = folder
        self.mapSize = mapSize
    }

    /// Commits the batch, with a step of the work that is due. The commit fails only if the batch
    /// cannot be written, or the database is damaged.
    func commit(_ batch: WriteBatch, with writer: Writer) throws(BackendError) {
        let wasAsked = shared.withLock { $0.state == .defragmenting }
        if wasAsked, !isDefragmenting {
            cancel()
            (isDefragmenting, pause) = (true, 0)
            job = Reclaiming(thoroughIn: writer.manifest).map(Job.values)
        }
        // Moving as much as the batch adds keeps up once half of the values are dead. More could
        // slow the commit, which would enlarge the next batch, and so on until writes stall.
        let budget = (isDefragmenting ? ValueFile.capacity : 4 << 20) + batch.byteCount
        if try attempt({ () throws(BackendError) in try prepare(batch, writer, budget) }) {
            try adoptCopy(writer)
        }
        try write(batch, with: writer, budget: budget)
        pause = max(0, pause - 1)
        let hasWork = job != nil || writer.holdsRetiredFiles || isDue(writer)
        shared.withLock {
            guard wasAsked ? !isDefragmenting : $0.state != .defragmenting else { return }
            $0.state = hasWork ? .due : .idle
        }
    }

    /// Removes an unfinished copy.
    func cancel() {
        // Whatever is left is removed by the next copy or start.
        if case .rows = job.take() { try? CompactCopy.discard(in: folder) }
    }

    /// Rewrites `rows.mdb` in one go, while commits wait.
    func copyRowsAtOnce(_ writer: Writer) throws(BackendError) {
        cancel()
        defer { cancel() }
        do {
            let copy = try CompactCopy(of: folder, mapSize: mapSize)
            job = .rows(copy)
            while try !copy.step(from: writer.environment, budget: ValueFile.capacity) {}
        }
        try adoptCopy(writer)
    }

    private func isDue(_ writer: Writer) -> Bool {
        pause == 0 && writer.isSyncing && (dueRound(writer) != nil || isSparse(writer))
    }

    private func dueRound(_ writer: Writer) -> Reclaiming? { Reclaiming(dueIn: writer.manifest) }

    private func slack(_ writer: Writer) -> Int {
        Int(writer.environment.fileSize) - writer.manifest.rowBytes
    }

    private func isSparse(_ writer: Writer) -> Bool {
        slack(writer) > max(writer.manifest.rowBytes, leastSlack)
    }

    /// Chooses the job, and takes the step of a copy. Returns true once that is complete.
    private func prepare(_ batch: WriteBatch, _ writer: Writer, _ budget: Int) throws(BackendError)
        -> Bool
    {
        guard job != nil || isDefragmenting || isDue(writer) else { return false }
        guard writer.environment.isInPlace else {
            throw failure(.notFound, "the directory was deleted or moved")
        }
        if job == nil, !isDefragmenting { job = dueRound(writer).map(Job.values) }
        // A copy would have to repeat the deletions of a compaction that is under way.
        if job == nil, isDefragmenting || batch.deletions.isEmpty {
            try checkRoom(for: writer.manifest.rowBytes)
            job = .rows(try CompactCopy(of: folder, mapSize: mapSize))
        }
        if job != nil { try checkRoom(for: budget) }
        guard case .rows(let copy) = job else { return false }
        return try copy.step(from: writer.environment, budget: budget)
    }

    /// The work needs room before it frees any. Unless it was asked for, it leaves enough for the
    /// next segment of the WAL.
    private func checkRoom(for bytes: Int) throws(BackendError) {
        let needed = Int64(bytes) + (isDefragmenting ? 0 : 128 << 20)
        let free = try folder.onDisk { () throws(DiskError) in
            try folder.disk.freeSpace(folder.path)
        }
        guard free < needed else { return }
        let detail = "it needs \(needed >> 20) MiB of free space, and there are \(free >> 20)"
        throw failure(.noSpace, detail)
    }

    private func failure(_ kind: BackendError.Kind, _ detail: String) -> BackendError {
        BackendError(kind: kind, operation: "free unused space", path: folder.path, detail: detail)
    }

    /// Any error but damage only ends the job.
    private func attempt(_ body: () throws(BackendError) -> Bool) throws(BackendError) -> Bool {
        do {
            return try body()
        } catch {
            cancel()
            if error.kind == .corrupted { throw error }
            (isDefragmenting, pause) = (false, 600)
            shared.withLock { $0.failure = error }
            return false
        }
    }

    private func adoptCopy(_ writer: Writer) throws(BackendError) {
        (job, isDefragmenting) = (nil, false)
        try CompactCopy.adopt(in: folder)
        writer.replaceEnvironment(with: try LMDBEnvironment(folder, mapSize: mapSize))
        // Some rows cannot fill their pages, and would be copied again and again.
        leastSlack = max(Self.slackFloor, 2 * slack(writer))
    }

    private func write(_ batch: WriteBatch, with writer: Writer, budget: Int) throws(BackendError) {
        switch job {
        case nil: _ = try writer.write(batch)
        case .values(let round):
            job = nil
            job = try writer.write(batch, moving: round, budget: budget).map(Job.values)
        case .rows(let copy):
            _ = try writer.write(batch)
            copy.noteDeletions(batch.deletions)
        }
    }
}
