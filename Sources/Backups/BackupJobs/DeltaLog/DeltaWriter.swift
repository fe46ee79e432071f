import Adapters
import Backup
import ClusterAPI
import ClusterModel
import Controller
import DiskIO
import EtcdProto
import ProcessesAndFiles
import SwiftProtobuf
import Synchronization

/// A linearizable read of a cluster's revision.
struct ClusterRead: Sendable {
    let moment: Moment
    /// The member's Raft term before the request. The leader that confirmed the read had this term
    /// or a later one.
    let term: UInt64
}

/// Uploads delta log segments in order. Segments that the store does not accept are queued locally,
/// as long as there is space.
final class DeltaWriter: Sendable {
    private let cluster: ClusterName
    let directory: LogDirectory
    private let spec: ClusterSpec.Backup
    private let timelineName: String
    let fence: Fence
    private let state: Mutex<State>
    /// Used only by `sendAll`, which may block indefinitely.
    private let series = Mutex<BackupSeries?>(nil)
    /// Replaces `sendAll` if there is a secondary store.
    private let pair: PairUploader?
    private let heartbeats: LogHeartbeats
    let users: LogUsers

    private struct State {
        var seen: LogObservation
        /// The hash of the last segment.
        var previous: String
        /// Reads whose revisions are not yet known to be in the store.
        var reads: [ClusterRead] = []
        var isSending = false
        /// The result of the last upload attempt.
        var sent = UploadStatus.done
    }

    /// The size limit of the upload queue. Further changes remain in the cluster until it compacts
    /// them.
    private static let maxQueuedBytes: Int64 = 1 << 30

    /// The revisions at which a watch may start: after the last saved one or, if that is too old,
    /// after the newest full backup.
    let starts: [Int64]
    /// The saved history at the time when the writer started.
    let history: SavedHistory
    /// Nil if every queued segment follows a comparison of the cluster with the store.
    private let queueCheck: QueueCheck?

    init(
        _ record: ClusterRecord,
        _ cluster: ClusterDirectory,
        _ directory: LogDirectory
    ) throws(OperatorError) {
        let spec = record.accepted.spec.backup
        let timelineName = record.timelineName
        let memory = cluster.backups.memory().forStores(of: spec)
        let contents = try DeltaWriter.contents(of: record, timelineName, memory)
        let fulls = (contents?.kept ?? memory.backups).filter { $0.timelineName == timelineName }
        guard let fence = memory.fence, fence.timelineName == timelineName,
            !fulls.isEmpty || record.origin?.isRebuild == true && !memory.hasBackedUp(timelineName),
            contents == nil || contents?.epochs[timelineName] == fence.epoch
        else {
            let why = "the delta log of \(cluster.name) needs a full backup to start from"
            // Otherwise the planner, which knows a backup that the store has lost, retries forever.
            var seen = directory.observation(of: record)
            (seen.needsFull, seen.need) = (why, host.random())
            try? directory.save(seen)
            throw OperatorError(.refused, why)
        }
        let waiting = try onDisk { () throws(DiskError) in
            try directory.make(timelineName)
            return try directory.waiting(of: timelineName)
        }
        history = SavedHistory(of: timelineName, in: contents, remembered: fulls, directory)
        let hasQueue = try onDisk { () throws(DiskError) in try !directory.waiting().isEmpty }
        let check: QueueCheck? = contents == nil || hasQueue ? QueueCheck(directory) : nil
        queueCheck = check
        let last = directory.observation()
        let start = LogStart(
            in: spec.place ?? "",
            after: fulls,
            origin: record.origin,
            stored: contents?.deltas.filter { $0.timelineName == timelineName },
            waiting: waiting,
            last: last?.incarnation == record.incarnation ? last : nil
        )
        starts = start.revisions
        var seen = start.seen
        // The log reaches further back than was listed. Store checks find the gaps in that part.
        if let listed = contents?.omitted[timelineName]?.before,
            contents?.segments(of: timelineName).firstAfterHole == listed
        {
            let isKnown = last?.incarnation == record.incarnation && last?.store == seen.store
            let first = isKnown ? last?.first : fulls.map(\.revision).min()
            seen.first = min(seen.first, first ?? seen.first)
        }
        seen.uploads = nil
        // Segments that are written again lack the reads that they had.
        let own = last?.incarnation == record.incarnation ? last?.sampled : nil
        let sampled = own ?? directory.pause(of: timelineName)?.sampled
        seen.sampled = sampled.flatMap { $0.last.revision < start.revisions[0] ? $0 : nil }
        state = Mutex(State(seen: seen, previous: start.previous))
        let isPair = spec.secondary.store.isThere
        users = LogUsers(record, cluster.backups, contents, last: seen.users)
        heartbeats = LogHeartbeats(record, cluster.backups, fence, users, saved: seen.revision)
        pair =
            isPair
            ? PairUploader(of: record.cluster, spec, directory, fence, heartbeats, check) : nil
        self.cluster = record.cluster
        self.directory = directory
        self.spec = spec
        self.timelineName = timelineName
        self.fence = fence
    }

    /// Lists the store. Returns nil if it is unreachable or lacks what was written to it, as with
    /// an unmounted disk. The local state must then suffice, because the cluster may compact
    /// changes that are not saved in the meantime.
    private static func contents(
        of record: ClusterRecord,
        _ timelineName: String,
        _ memory: CachedBackupState
    ) throws(OperatorError) -> BackupSeries.Contents? {
        let spec = record.accepted.spec.backup
        let isKnown = memory.store == spec.place && memory.fence?.timelineName == timelineName
        do throws(OperatorError) {
            // One of two stores that hangs must not delay the segments for the other.
            let series = try BackupSeries(of: record.cluster, spec, timeout: .seconds(10))
            let contents = try storing { () throws(StoreError) in
                try series.recentContents(known: memory.backups, of: record.uid)
            }
            // The unreachable one of two stores may have the end of the log.
            let isIncomplete = contents.epochs[timelineName] == nil || contents.outage != nil
            return isKnown && isIncomplete ? nil : contents
        } catch {
            guard isKnown, error.code == .store else { throw error }
            return nil
        }
    }

    /// Records a gap in the delta log before `revision`, which follows a full backup.
    ///
    /// - Parameter flaw: The cause of the gap.
    func begin(at revision: Int64, after flaw: DeltaBuilder.Discontinuity) {
        state.withLock { state in
            state.seen.first = revision - 1
            state.seen.gap = "\(flaw); the delta log resumes at revision \(revision)"
            state.seen.gapTime = host.clocks.wallNow()
            state.previous = DeltaObject.none
        }
    }

    /// The last clock sample before `revision`; nil if unknown.
    func sample(before revision: Int64) -> Moment? {
        guard let last = state.withLock({ $0.seen.sampled?.last }), last.revision == revision - 1
        else { return nil }
        return Moment(last)
    }

    /// The operator's samples from the pause before a watch's first read.
    func samples(from revision: Int64, before read: Moment) -> [Moment] {
        let found = directory.pause(of: timelineName)?.samples(
            from: revision - 1,
            before: .init(read)
        )
        let known = sample(before: revision)?.ended ?? 0
        return (found ?? []).map { Moment($0) }.filter { $0.ended > known }
    }

    /// Keeps a clock sample for the next watch, which starts without one.
    func remember(_ sample: Moment) {
        state.withLock { state in
            let saved = max(state.seen.saved ?? 0, state.seen.revision)
            guard sample.revision <= saved else { return }
            state.seen.sampled = SampledSpan(.init(sample), after: state.seen.sampled)
        }
    }

    /// Queues a segment for upload. It is durable when this returns.
    ///
    /// - Parameter isOnlyCopy: No member can send the changes again, so they may use the reserve of
    ///   disk space.
    func add(_ delta: Delta, isOnlyCopy: Bool = false) throws(OperatorError) {
        if !isOnlyCopy { try checkRoom() }
        try onDisk { () throws(DiskError) in try directory.extendTail(of: timelineName, with: delta)
        }
        let pieces = try delta.encodedPieces()
        let ring = try spec.keyRing()
        let part = DeltaObject(
            delta,
            pieces,
            after: state.withLock(\.previous),
            timelineName: timelineName,
            isSealed: ring.sealingKey != nil
        )
        let packed = part.pack(pieces: pieces, ring, of: cluster)
        try onDisk { () throws(DiskError) in try directory.add(part, packed) }
        state.withLock { state in
            (state.previous, state.seen.saved) = (part.hash, part.last)
            let size = Int64(delta.encodedEvents.byteCount) * host.weightOfLog
            state.seen.bytes = (state.seen.bytes ?? 0) + size
            if let key = ring.sealingKey {
                state.seen.keys = (state.seen.keys ?? [:]).merging([key: part.last]) { $1 }
            }
            for moment in delta.moments {
                state.seen.sampled = SampledSpan(.init(moment), after: state.seen.sampled)
            }
        }
    }

    /// Ignores the segment's own size, so that a job that starts can also make progress.
    private func checkRoom() throws(OperatorError) {
        try onDisk { () throws(DiskError) in
            let action = "queue the delta log in"
            try directory.disk.checkRoom(for: 0, to: action, directory.path, leaving: .backups)
        }
    }

    /// Throws if the disk is at its reserve, and half a minute of uploads does not change that.
    func waitForRoom() async throws(OperatorError) {
        for _ in 0..<30 where !Task.isCancelled {
            do throws(OperatorError) {
                return try checkRoom()
            } catch {
                let queue = try onDisk { () throws(DiskError) in try directory.waiting() }
                guard !queue.isEmpty, send() == .done else { throw error }
            }
            await host.sleep(.seconds(1), nil)
        }
        try checkRoom()
    }

    enum UploadStatus: Sendable {
        /// The queue is empty.
        case done
        /// The upload failed.
        case waits
        /// Another operator has taken over the store.
        case superseded
    }

    /// Starts uploading the queue, unless an upload is in progress. The store may be slow or hang,
    /// so the upload runs on its own thread and is not awaited.
    ///
    /// - Returns: The result of the previous attempt.
    func send() -> UploadStatus {
        if let pair {
            return pair.send { [self] uploads, stored throws(OperatorError) in
                try note(uploads, stored: stored)
            }
        }
        let (last, isFree) = state.withLock { state in
            let isFree = !state.isSending
            state.isSending = true
            return (state.sent, isFree)
        }
        if isFree {
            host.offload { [self] in
                let sent = sendAll()
                state.withLock { ($0.sent, $0.isSending) = (sent, false) }
            }
        }
        return last
    }

    /// Records the progress of the uploads to two stores.
    private func note(
        _ uploads: [LogObservation.Upload],
        stored: DeltaObject?
    ) throws(OperatorError) {
        let failures = uploads.compactMap(\.failure)
        let isNews = state.withLock { state in
            let before = state.seen
            state.seen.uploads = uploads
            state.seen.failure = failures.count == uploads.count ? failures.first : nil
            if let stored, stored.timelineName == timelineName {
                state.seen.revision = max(state.seen.revision, stored.last)
            }
            return state.seen != before
        }
        if isNews { try tell() }
    }

    /// The evidence of a revert, set once a store has contradicted the queue or the other store.
    var revert: String? { directory.revert(of: timelineName) }

    var hasFailingStore: Bool { pair?.hasFailingStore ?? false }

    /// Whether an upload is in progress or pending, and the last one has not failed.
    var isUploading: Bool {
        let (isSending, hasFailed) = state.withLock { ($0.isSending, $0.seen.failure != nil) }
        let isQueued = (try? directory.waiting(of: timelineName))?.isEmpty == false
        return !hasFailed && (isSending || isQueued || users.isUploadDue)
    }

    var isQueueFull: Bool {
        let waiting = (try? directory.waiting(of: timelineName)) ?? []
        return waiting.reduce(0) { $0 + $1.size } >= DeltaWriter.maxQueuedBytes
    }

    /// Uploads until the spool has space again or an upload fails. May block indefinitely.
    func makeRoom() -> UploadStatus {
        guard pair != nil else { return sendAll() }
        while isQueueFull {
            let sent = send()
            guard sent == .done else { return sent }
            host.block(.milliseconds(200))
        }
        return .done
    }

    /// Uploads all queued segments. May block indefinitely.
    private func sendAll() -> UploadStatus {
        do throws(OperatorError) {
            let waiting = try onDisk { () throws(DiskError) in try directory.waiting() }
            if !waiting.isEmpty || heartbeats.isDue(in: 0) {
                let isOurs = try series.withLock { known throws(OperatorError) in
                    // Reopen a directory store: its disk may have been unmounted.
                    if known == nil || spec.store.folder != nil {
                        known = try BackupSeries(of: cluster, spec)
                    }
                    guard let series = known else { return true }
                    return try send(waiting, to: series)
                }
                if !isOurs { return .superseded }
            }
            let isNews = state.withLock { state in
                defer { state.seen.failure = nil }
                return !waiting.isEmpty || state.seen.failure != nil
            }
            if isNews { try tell() }
            return .done
        } catch {
            let isBare = error.problem.kind == .full && error.remedy.isEmpty
            let failure = isBare ? "\(error); \(StoreUsage.advice)" : error.description
            state.withLock { $0.seen.failure = failure }
            return .waits
        }
    }

    /// Returns false if another operator has taken over (safety rule 29).
    private func send(
        _ waiting: [DeltaObject],
        to series: BackupSeries
    ) throws(OperatorError) -> Bool {
        let isOurs = try storing { () throws(StoreError) in try series.admits(fence) }
        if !isOurs { return false }
        let ring = try spec.keyRing()
        try queueCheck?.check(waiting, against: series, ring)
        try storing { () throws(StoreError) in try users.upload(to: series, 0, ring) }
        for part in waiting {
            let packed = try onDisk { () throws(DiskError) in try directory.packed(part) }
            let sealed = part.sealed(packed, ring, of: cluster)
            try storing { () throws(StoreError) in try series.add(sealed.part, sealed.packed) }
            try onDisk { () throws(DiskError) in try directory.remove(part) }
            guard part.timelineName == timelineName else { continue }
            state.withLock { $0.seen.revision = max($0.seen.revision, part.last) }
            heartbeats.note(uploaded: sealed.part, to: 0)
        }
        try storing { () throws(StoreError) in try heartbeats.write(to: series, 0) }
        return true
    }

    /// Records a read, which marks the log's progress once the store has its revision.
    func note(_ read: ClusterRead) {
        heartbeats.note(revision: read.moment.revision)
        state.withLock { state in
            // At the same revision, the later read supersedes the earlier one.
            let isSame = state.reads.last?.moment.revision == read.moment.revision
            if isSame { state.reads.removeLast() }
            state.reads.append(read)
        }
    }

    /// Persists the progress of the delta log.
    func tell() throws(OperatorError) {
        // Both the saving and the uploading task call this; the lock makes the newest state win.
        try state.withLock { state throws(OperatorError) in
            let revision = state.seen.revision
            // The cluster is always a little ahead of the store: what counts is the last read that
            // the store has caught up with.
            if let index = state.reads.lastIndex(where: { $0.moment.revision <= revision }) {
                let last = state.reads[index]
                state.seen.time = Timestamp(milliseconds: last.moment.begun)
                // The first read of a watch does not know the term yet.
                let term = max(last.term, state.seen.read?.term ?? 0)
                state.seen.read = .init(revision: last.moment.revision, term: term)
                state.reads.removeFirst(index + 1)
            }
            state.seen.timelinesChange = heartbeats.timelinesChange
            state.seen.users = users.lastSavedCheck
            state.seen.isSavingUsers = users.isCopyDue ? true : nil
            let seen = state.seen
            try onDisk { () throws(DiskError) in try directory.save(seen) }
        }
    }

    /// Records that the cluster has diverged from the log, which must not resume automatically.
    func recordDivergence() throws(OperatorError) {
        state.withLock { $0.seen.isAstray = true }
        try tell()
    }

    /// The substitute for an auth revision that could not be read: the maximum, since users may
    /// have changed, or 0 if the cluster never reports one, as before etcd 3.5.
    var unknownAuthRevision: UInt64 {
        state.withLock { $0.seen.authRevision == nil ? 0 : .max }
    }

    var lastAuthRevision: UInt64 { state.withLock { $0.seen.authRevision ?? 0 } }

    /// Records the auth revision, which was requested after this read. It is 0 before etcd 3.5.
    func note(authRevision: UInt64, after read: Moment?) {
        if authRevision > 0 {
            state.withLock { $0.seen.authRevision = max($0.seen.authRevision ?? 0, authRevision) }
        }
        guard let read else { return }
        let time = Timestamp(milliseconds: read.begun)
        heartbeats.note(.init(time: time, revision: read.revision, authRevision: authRevision))
        guard authRevision > 0 else { return }
        users.note(.init(authRevision: authRevision, revision: read.revision, time: time))
    }

    func noteFlush(for stop: PlannedStop?) throws(OperatorError) {
        state.withLock { $0.seen.flushedFor = stop?.began }
        try tell()
    }

    /// Whether the timeline has no full backup yet, or the log has requested one that is still
    /// pending.
    func awaitsFullBackup(of cluster: ClusterDirectory) -> Bool {
        let memory = cluster.backups.memory().forStores(of: spec)
        let seen = state.withLock(\.seen)
        return !memory.hasBackedUp(timelineName)
            || seen.needsFull != nil && seen.need != memory.answered
    }

    /// Requests a full backup, which the delta log needs in order to continue.
    func ask(forFull reason: String) throws(OperatorError) {
        let need = host.random()
        state.withLock { ($0.seen.needsFull, $0.seen.need) = (reason, need) }
        try tell()
    }
}

extension Moment {
    fileprivate init(_ sample: SampledSpan.Sample) {
        self.init()
        revision = sample.revision
        (begun, ended) = (sample.time.milliseconds, sample.time.milliseconds)
    }
}
