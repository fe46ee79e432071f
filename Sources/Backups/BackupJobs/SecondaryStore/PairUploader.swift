import Adapters
import Backup
import ClusterAPI
import ClusterModel
import Controller
import DiskIO
import Synchronization

/// Uploads spooled segments to two stores. Each store has its own thread and backoff, so that one
/// which hangs does not delay the other.
final class PairUploader: Sendable {
    /// Receives the state of both stores, and any segment that a store has just accepted.
    typealias Observer =
        @Sendable ([LogObservation.Upload], _ stored: DeltaObject?) throws(OperatorError) -> Void

    private final class PerStoreState: Sendable {

        let series = Mutex<BackupSeries?>(nil)
    }

    private struct Schedule {
        var isBusy = false
        var notBefore = Duration.zero
        var backoff = Duration.seconds(1)
    }

    private struct State {
        var ledger = SegmentLedger()
        var schedules = [Schedule(), Schedule()]
        var isSuperseded = false
    }

    private let cluster: ClusterName
    private let spec: ClusterSpec.Backup
    private let directory: LogDirectory
    private let fence: Fence
    private let queueCheck: QueueCheck?
    private let heartbeats: LogHeartbeats
    private let lanes = [PerStoreState(), PerStoreState()]
    private let state = Mutex(State())

    private static let maxBackoff = Duration.seconds(15)

    init(
        of cluster: ClusterName,
        _ spec: ClusterSpec.Backup,
        _ log: LogDirectory,
        _ fence: Fence,
        _ heartbeats: LogHeartbeats,
        _ queueCheck: QueueCheck?
    ) {
        self.heartbeats = heartbeats
        self.cluster = cluster
        self.spec = spec
        directory = log
        self.fence = fence
        self.queueCheck = queueCheck
    }

    /// Whether a store has failed several times in a row.
    var hasFailingStore: Bool {
        state.withLock { $0.schedules.contains { $0.backoff >= Self.maxBackoff } }
    }

    /// Starts an upload to each idle store, and returns the outcome of the earlier ones.
    func send(_ observer: @escaping Observer) -> DeltaWriter.UploadStatus {
        state.withLock { state in
            if state.isSuperseded { return .superseded }
            for (index, schedule) in state.schedules.enumerated()
            where !schedule.isBusy && schedule.notBefore <= host.clocks.monotonicNow() {
                state.schedules[index].isBusy = true
                host.offload { [self] in run(index, observer) }
            }
            return state.ledger.uploads.allSatisfy { $0.failure != nil } ? .waits : .done
        }
    }

    private func run(_ index: Int, _ observer: Observer) {
        var failure: String?
        do throws(OperatorError) {
            try upload(to: index, observer)
            try update(observer) { $0.report(nil, of: index, at: host.clocks.wallNow()) }
        } catch {
            failure = error.description
            // If this cannot be saved either, the session's next save fails and ends the job.
            try? update(observer) { $0.report(failure, of: index, at: host.clocks.wallNow()) }
        }
        state.withLock { [failure] state in
            var next = Schedule()
            if failure != nil {
                next.notBefore = host.clocks.monotonicNow() + state.schedules[index].backoff
                next.backoff = min(state.schedules[index].backoff * 2, Self.maxBackoff)
            }
            state.schedules[index] = next
        }
    }

    private func upload(to index: Int, _ observer: Observer) throws(OperatorError) {
        // Under the lock, so that a segment is either still spooled and recorded, or neither.
        let (waiting, isFailing) = try state.withLock { state throws(OperatorError) in
            let spooled = try onDisk { () throws(DiskError) in try directory.waiting() }
            let waiting = spooled.filter { !state.ledger.has($0, in: index) }
            return (waiting, state.ledger.uploads[index].failure != nil)
        }
        // A failing store is tried even without a segment, to notice when it recovers.
        guard !waiting.isEmpty || isFailing || heartbeats.isDue(in: index) else { return }
        try lanes[index].series.withLock { known throws(OperatorError) in
            let store = spec.stores[index]
            // The volume of a directory may have been unmounted since.
            if known == nil || store.folder != nil {
                let opened = try store.open(for: cluster, in: spec.slots[index])
                known = BackupSeries(of: cluster, in: opened, now: host.clocks.wallNow)
            }
            guard let series = known else { return }
            try upload(waiting, to: series, index, observer)
        }
    }

    private func upload(
        _ waiting: [DeltaObject],
        to series: BackupSeries,
        _ index: Int,
        _ observer: Observer
    ) throws(OperatorError) {
        let isAdmitted = try storing { () throws(StoreError) in try series.admitsAsOneOfTwo(fence) }
        if !isAdmitted { state.withLock { $0.isSuperseded = true } }
        let ring = try spec.keyRing()
        if isAdmitted { try queueCheck?.check(waiting, against: series, ring) }
        if !state.withLock({ $0.isSuperseded }) {
            try storing { () throws(StoreError) in
                try heartbeats.users.upload(to: series, index, ring)
            }
        }
        for segment in waiting {
            // A higher epoch in either store stops the uploads to both (safety rule 29).
            if state.withLock({ $0.isSuperseded }) { return }
            let packed = try onDisk { () throws(DiskError) -> [UInt8]? in
                do throws(DiskError) {
                    return try directory.packed(segment)
                } catch {
                    // The other store has the segment, so it has left the queue without waiting for
                    // this one.
                    guard error.kind == .notFound else { throw error }
                    return nil
                }
            }
            guard let packed else { continue }
            let sealed = segment.sealed(packed, ring, of: cluster)
            try storing { () throws(StoreError) in try series.add(sealed.part, sealed.packed) }
            try update(observer, stored: segment) { ledger in
                ledger.record(segment, in: index, at: host.clocks.monotonicNow())
            }
            heartbeats.note(uploaded: sealed.part, to: index)
        }
        if state.withLock({ $0.isSuperseded }) { return }
        try storing { () throws(StoreError) in try heartbeats.write(to: series, index) }
    }

    /// Changes the ledger, removes the segments that it releases, and informs the observer.
    private func update(
        _ observer: Observer,
        stored: DeltaObject? = nil,
        _ change: (inout SegmentLedger) -> Void
    ) throws(OperatorError) {
        try state.withLock { state throws(OperatorError) in
            // A segment that was released during its upload must not be tracked again.
            let isSpooled = try onDisk { () throws(DiskError) -> Bool in
                guard let stored else { return true }
                return try directory.contains(stored)
            }
            if isSpooled { change(&state.ledger) }
            for segment in state.ledger.release(
                at: host.clocks.monotonicNow(),
                host.clocks.wallNow()
            ) {
                try onDisk { () throws(DiskError) in try directory.remove(segment) }
            }
            try observer(state.ledger.uploads, stored)
        }
    }
}
