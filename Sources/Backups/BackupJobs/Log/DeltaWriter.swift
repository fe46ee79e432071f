import Backup
import ClusterAPI
import Controller
import DiskIO
import EtcdProto
import Machine
import Planning
import StateFiles
import SwiftProtobuf
import Synchronization

/// A linearizable read of a cluster's revision.
struct ClusterRead: Sendable {
    let moment: Moment
    /// Raft's term that the member was in before it was asked: the leader that has confirmed the
    /// read was of this one or a later.
    let term: UInt64
}

/// Brings deltas into the store, in their order; what the store does not take waits on this
/// machine, as long as there is room.
final class DeltaWriter: Sendable {
    private let cluster: ClusterName
    private let directory: LogDirectory
    private let spec: ClusterSpec.Backup
    private let lineage: String
    /// By which it may write.
    let fence: Fence
    private let state: Mutex<State>
    /// Nobody but `sendAll` uses it, which may take any time.
    private let series = Mutex<BackupSeries?>(nil)
    /// Does the uploads instead if there is a secondary store.
    private let pair: PairUploader?

    private struct State {
        var seen: LogObservation
        /// The hash of the last part.
        var previous: String
        /// Reads of revisions of which it was not known yet that the store has them.
        var reads: [ClusterRead] = []
        /// The last look at which all that there was had been written down.
        var look: Moment?
        var isSending = false
        /// What came of it the last time.
        var sent = Sent.done
    }

    /// Bytes that may wait for the store. What comes on top waits in the cluster, until that has
    /// compacted it.
    private static let mostWaiting: Int64 = 1 << 30

    /// Where a watch may begin: after what is saved already, or if that is too long ago, after the
    /// newest full backup.
    let starts: [Int64]

    init(
        _ record: ClusterRecord,
        _ cluster: ClusterDirectory,
        _ directory: LogDirectory
    ) throws(OperatorError) {
        let spec = record.accepted.spec.backup
        let lineage = record.lineage
        let memory = cluster.backups.memory().forStores(of: spec)
        let contents = try DeltaWriter.contents(of: record, lineage, memory)
        let fulls = (contents?.kept ?? memory.backups).filter { $0.lineage == lineage }
        guard let fence = memory.fence, fence.lineage == lineage, !fulls.isEmpty,
            contents == nil || contents?.epochs[lineage] == fence.epoch
        else {
            let why = "the delta log of \(cluster.name) needs a full backup to start from"
            // The planner knows one that the store has lost since, and would try this for ever.
            var seen = directory.observation(of: record)
            (seen.needsFull, seen.need) = (why, host.random())
            try? directory.save(seen)
            throw OperatorError(.refused, why)
        }
        let waiting = try onDisk { () throws(DiskError) in
            try directory.make(lineage)
            return try directory.waiting(of: lineage)
        }
        let last = directory.observation()
        let start = LogStart(
            in: spec.place ?? "",
            after: fulls,
            stored: contents?.deltas.filter { $0.lineage == lineage },
            waiting: waiting,
            last: last?.incarnation == record.incarnation ? last : nil
        )
        starts = start.revisions
        var seen = start.seen
        seen.uploads = nil
        state = Mutex(State(seen: seen, previous: start.previous))
        let isPair = spec.secondary.store.isThere
        pair = isPair ? PairUploader(of: record.cluster, spec, directory, fence) : nil
        self.cluster = record.cluster
        self.directory = directory
        self.spec = spec
        self.lineage = lineage
        self.fence = fence
    }

    /// What the store has. Nil: it does not answer, or has nothing that was written there, as where
    /// a disk is not mounted. What is known of it here has to do then: the cluster may compact what
    /// nobody saves meanwhile.
    private static func contents(
        of record: ClusterRecord,
        _ lineage: String,
        _ memory: BackupMemory
    ) throws(OperatorError) -> BackupSeries.Contents? {
        let spec = record.accepted.spec.backup
        let isKnown = memory.store == spec.place && memory.fence?.lineage == lineage
        do throws(OperatorError) {
            // One of two stores that hangs must not delay the segments for the other.
            let series = try BackupSeries(of: record.cluster, spec, timeout: .seconds(10))
            let contents = try storing { () throws(StoreError) in
                try series.contents(known: memory.backups, of: record.uid)
            }
            // The unreachable one of two stores may have the end of the log.
            let isIncomplete = contents.epochs[lineage] == nil || contents.outage != nil
            return isKnown && isIncomplete ? nil : contents
        } catch {
            guard isKnown, error.code == .store else { throw error }
            return nil
        }
    }

    /// The log has a hole before this revision, which follows a full backup.
    ///
    /// - Parameter flaw: Why.
    func begin(at revision: Int64, after flaw: DeltaBuilder.Flaw) {
        state.withLock { state in
            state.seen.first = revision - 1
            state.seen.gap = "\(flaw); the delta log resumes at revision \(revision)"
            state.seen.gapTime = host.clocks.wallNow()
            state.previous = DeltaObject.none
        }
    }

    /// The last look at the cluster's clock before this revision; nil where it is not known.
    func look(before revision: Int64) -> Moment? {
        state.withLock(\.look).flatMap { $0.revision == revision - 1 ? $0 : nil }
    }

    /// Keeps a look for the next watch, which has made none.
    func remember(_ look: Moment) {
        state.withLock { state in
            let saved = max(state.seen.saved ?? 0, state.seen.revision)
            if look.revision <= saved { state.look = look }
        }
    }

    /// Has a delta wait for the store. It is durable when this returns.
    func add(_ delta: Delta) throws(OperatorError) {
        let content: [UInt8]
        do {
            content = try delta.serializedBytes()
        } catch {
            throw OperatorError(.process, "cannot encode a delta log segment: \(error)")
        }
        let ring = try spec.keyRing()
        let part = DeltaObject(
            delta,
            content: content,
            after: state.withLock(\.previous),
            lineage: lineage,
            isSealed: ring.sealingKey != nil
        )
        let packed = part.pack(content, ring, of: cluster)
        try onDisk { () throws(DiskError) in try directory.add(part, packed) }
        state.withLock { ($0.previous, $0.seen.saved) = (part.hash, part.last) }
    }

    enum Sent: Sendable {
        /// Nothing waits any more.
        case done
        /// The store did not take it.
        case waits
        /// Another operator writes there.
        case superseded
    }

    /// Has the store given what waits for it, unless that is under way. It may be slow or hang, so
    /// it gets a thread of its own, and nobody waits for that.
    ///
    /// - Returns: What came of the last time.
    func send() -> Sent {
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
            if let stored, stored.lineage == lineage {
                state.seen.revision = max(state.seen.revision, stored.last)
            }
            return state.seen != before
        }
        if isNews { try tell() }
    }

    /// One of two stores keeps failing.
    var hasFailingStore: Bool { pair?.hasFailingStore ?? false }

    /// More waits than there is room for.
    var isCrowded: Bool {
        let waiting = (try? directory.waiting(of: lineage)) ?? []
        return waiting.reduce(0) { $0 + $1.size } >= DeltaWriter.mostWaiting
    }

    /// Uploads until the spool has space again, or that fails. It may take any time.
    func makeRoom() -> Sent {
        guard pair != nil else { return sendAll() }
        while isCrowded {
            let sent = send()
            guard sent == .done else { return sent }
            host.block(.milliseconds(200))
        }
        return .done
    }

    /// Gives the store all that waits; it may take any time.
    private func sendAll() -> Sent {
        do throws(OperatorError) {
            let waiting = try onDisk { () throws(DiskError) in try directory.waiting() }
            if !waiting.isEmpty {
                let isOurs = try series.withLock { known throws(OperatorError) in
                    // The disk of a folder may be gone since.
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
            state.withLock { $0.seen.failure = error.description }
            return .waits
        }
    }

    /// False: another operator has taken over (safety rule 29).
    private func send(
        _ waiting: [DeltaObject],
        to series: BackupSeries
    ) throws(OperatorError) -> Bool {
        let isOurs = try storing { () throws(StoreError) in try series.admits(fence) }
        if !isOurs { return false }
        let ring = try spec.keyRing()
        for part in waiting {
            let packed = try onDisk { () throws(DiskError) in try directory.packed(part) }
            let sealed = part.sealed(packed, ring, of: cluster)
            try storing { () throws(StoreError) in try series.add(sealed.part, sealed.packed) }
            try onDisk { () throws(DiskError) in try directory.remove(part) }
            guard part.lineage == lineage else { continue }
            state.withLock { $0.seen.revision = max($0.seen.revision, part.last) }
        }
        return true
    }

    /// Keeps a read of the cluster: once the store has its revision it tells how far the log is.
    func note(_ read: ClusterRead) {
        state.withLock { state in
            // Where nothing has changed since, the later one says more.
            let isSame = state.reads.last?.moment.revision == read.moment.revision
            if isSame { state.reads.removeLast() }
            state.reads.append(read)
        }
    }

    /// Writes down how far the log is.
    func tell() throws(OperatorError) {
        // Who saves does so as well as who sends, and what was found out last has to stay.
        try state.withLock { state throws(OperatorError) in
            let revision = state.seen.revision
            // The cluster is always a little ahead of the store: what counts is the last read that
            // the store has caught up with.
            if let index = state.reads.lastIndex(where: { $0.moment.revision <= revision }) {
                let last = state.reads[index]
                state.seen.time = Timestamp(milliseconds: last.moment.begun)
                // Whoever has just begun to ask does not know the term yet.
                let term = max(last.term, state.seen.read?.term ?? 0)
                state.seen.read = .init(revision: last.moment.revision, term: term)
                state.reads.removeFirst(index + 1)
            }
            let seen = state.seen
            try onDisk { () throws(DiskError) in try directory.save(seen) }
        }
    }

    /// The cluster does not have the log's history any more: nothing may go on from that unasked.
    func noteAstray() throws(OperatorError) {
        state.withLock { $0.seen.isAstray = true }
        try tell()
    }

    /// What stands for an answer that did not come: more than any, since users may have changed; 0
    /// where nobody ever tells, as before etcd 3.5.
    var unknownAuthRevision: UInt64 {
        state.withLock { $0.seen.authRevision == nil ? 0 : .max }
    }

    /// Takes note of how often users and roles have changed, which no watch tells: a full backup
    /// has to follow (safety rule 25).
    func note(authRevision revision: UInt64) throws(OperatorError) {
        let isNews = state.withLock { state in
            // One member may be behind another.
            let known = state.seen.authRevision ?? revision
            state.seen.authRevision = max(known, revision)
            return revision > known
        }
        if isNews { try ask(forFull: "users or roles have changed") }
    }

    /// Nothing can be saved before there is another full backup.
    func ask(forFull reason: String) throws(OperatorError) {
        let need = host.random()
        state.withLock { ($0.seen.needsFull, $0.seen.need) = (reason, need) }
        try tell()
    }
}
