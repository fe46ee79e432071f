import Adapters
import Backup
import BackupJobs
import ClusterAPI
import ClusterModel
import Controller
import DiskIO
import EtcdProto
import ProcessesAndFiles
import StorageDoubles
import SwiftProtobuf
import Testing

/// Every point that the status advertises can be restored, and so can those before a failover.
@Suite struct RecoverableRangeTests {
    enum Step: Sendable {
        /// Lasts this many seconds, with two writes and a read in each.
        case busy(Int)
        case idle(Int)
        /// The delta log's writer is down for this many seconds, while keys change.
        case pause(Int)
        case backup
        /// The store loses the newest segment.
        case loseSegment
        /// Retention removes all but the newest backup, and the segments before it.
        case prune
    }

    /// Plays steps into a store, as the backup job and the delta log's writer would.
    private final class Fixture {
        let stores: TwoStores
        private(set) var now = Timestamp(seconds: 1_700_000_000, nanoseconds: 400_000_000)
        private(set) var revision: Int64 = 10
        private var writes: [(revision: Int64, time: Timestamp)] = []
        private var log = LogObservation(incarnation: 1, first: 10, revision: 10)
        private var moments: [Moment] = []
        private var segments: [DeltaObject] = []
        private var backups: [Backup] = []

        init(_ steps: [Step]) throws {
            stores = try TwoStores()
            try play(.backup)
            for step in steps { try play(step) }
            log.store = stores.paths[0]
            let folder = stores.cluster.backups.path + "/log"
            try stores.disk.createDirectory(folder)
            try stores.disk.replace(folder + "/state.json", with: StateFile.encode(log))
        }

        private func play(_ step: Step) throws {
            switch step {
            case .busy(let seconds), .idle(let seconds):
                for second in 1...seconds {
                    pass(1000)
                    if case .busy = step { write() }
                    try read(flushes: second % 5 == 0 || second == seconds)
                }
            case .pause(let seconds):
                moments = Array(moments.suffix(1))
                pass(500 * seconds)
                write()
                pass(500 * seconds)
            case .backup:
                pass(100)
                var backup = try stores.addBackup(at: revision, to: [])
                (backup.time, backup.compactRevision) = (now, revision)
                let object = try stores.disk.open("/\(backup.name).object", .read)
                try stores.copies[0].add(backup, object, .none) { _ in }
                backups.append(backup)
            case .loseSegment: try remove(Array(segments.suffix(1)))
            case .prune:
                for backup in backups.dropLast() { try stores.copies[0].delete(backup) }
                let kept = backups.last?.revision ?? 0
                try remove(segments.filter { $0.last <= kept })
            }
        }

        private func pass(_ milliseconds: Int) {
            now = now.advanced(by: .milliseconds(milliseconds))
        }

        private func write() {
            revision += 2
            writes.append((revision, now))
        }

        private func remove(_ parts: [DeltaObject]) throws {
            for part in parts { try FileDisk().remove(stores.path(part.fileName, in: 0)) }
        }

        private func read(flushes: Bool) throws {
            var moment = Moment()
            moment.revision = revision
            (moment.begun, moment.ended) = (now.milliseconds, now.milliseconds + 3)
            moments.append(moment)
            log.sampled = SampledSpan(SampledSpan.Sample(moment), after: log.sampled)
            guard flushes else { return }
            log.time = now
            log.read = LogObservation.Read(revision: revision, term: 1)
            guard revision > log.revision else { return }
            var delta = Delta()
            (delta.first, delta.last, delta.moments) = (log.revision + 1, revision, moments)
            let content: [UInt8] = try delta.serializedBytes()
            let segment = DeltaObject(
                delta,
                content: content,
                after: segments.last?.hash ?? DeltaObject.none,
                timelineName: "u0-1",
                isSealed: false
            )
            try stores.copies[0].add(segment, segment.pack(content, .none, of: Sample.name))
            segments.append(segment)
            (log.revision, moments) = (revision, [moment])
        }

        func trueRevision(at time: Timestamp) -> Int64 {
            writes.last { $0.time <= time }?.revision ?? 10
        }

        func find(_ point: some CustomStringConvertible) throws -> TimelineOrigin.Parent {
            let past = try RestorePlan(
                at: PointInTime(point.description),
                of: Sample.name,
                stores.spec,
                uid: stores.record.uid,
                stores.cluster
            )
            return try #require(past.point)
        }
    }

    /// Each history, with the first revision that the status advertises after it.
    static let histories: [([Step], Int64)] = [
        ([], 10),
        ([.idle(20)], 10),
        ([.busy(12), .idle(90), .busy(3), .idle(90)], 12),
        ([.idle(90), .pause(20), .busy(6)], 10),
        ([.busy(5), .pause(90), .idle(2), .busy(6)], 22),
        ([.pause(300), .idle(2), .busy(6)], 12),
        ([.busy(10), .loseSegment, .busy(5)], 10),
        ([.busy(10), .loseSegment, .busy(5), .backup, .busy(7)], 40),
        ([.busy(5), .pause(2), .backup, .busy(7), .prune], 22),
        ([.busy(5), .backup, .idle(90), .pause(2), .busy(7), .prune], 20),
        ([.busy(5), .pause(90), .backup], 22),
    ]

    @Test(arguments: histories)
    func `every revision and time in the status's recoverable range can be restored`(
        steps: [Step],
        first: Int64
    ) throws {
        let fixture = try Fixture(steps)
        let seen = try fixture.stores.check(catchesUp: false)
        #expect(seen.recoverable(isContinuous: true)?.from.revision == first)
        for isContinuous in [true, false] {
            let range = try #require(seen.recoverable(isContinuous: isContinuous))
            for revision in range.from.revision...range.to.revision {
                #expect(try fixture.find(revision).revision == revision)
            }
            for end in [range.from, range.to] {
                #expect(try fixture.find(end.time).revision == end.revision)
            }
            let length = range.to.time.since(range.from.time)
            var times = (0...40).map { (step: Int) in
                range.from.time.advanced(by: length * step / 40)
            }
            times += [range.inWholeSeconds.from.time, range.inWholeSeconds.to.time]
            for time in Set(times) {
                let found = try fixture.find(time).revision
                let truth = fixture.trueRevision(at: time)
                #expect((truth - 2...truth).contains(found), "at \(time)")
            }
        }
    }

    @Test func `a restore to a time in a long delta log outage is refused, but earlier times work`()
        throws
    {
        let fixture = try Fixture([.busy(5), .idle(10), .pause(90), .idle(1)])
        let error = #expect(throws: OperatorError.self) {
            try fixture.find(fixture.now.advanced(by: .seconds(-20)))
        }
        #expect(error?.description.contains("has no timestamps between") == true)
        #expect(try fixture.find(fixture.now.advanced(by: .seconds(-95))).revision == 20)
    }

    @Test(arguments: [true, false])
    func `a promoted standby finds earlier restore points in its source cluster's backups`(
        sharesStore: Bool
    ) throws {
        let fixture = try Fixture([.busy(10), .idle(120)])
        let (stores, source) = (fixture.stores, TimelineID(uid: "u0", incarnation: 1))
        stores.record.uid = "u1"
        var origin = TimelineOrigin(stores.record.timeline, .promotion, began: fixture.now)
        origin.parent = .init(
            cluster: "default/orders",
            timeline: source,
            backup: "full-10",
            revision: 30
        )
        (origin.dataRevision, origin.firstRevision, origin.replaces) = (30, 1000, [source])
        stores.record.origins = [origin]
        var standby = ClusterSpec.Standby()
        (standby.cluster, standby.promote) = ("orders", true)
        standby.store.folder = stores.paths[0]
        stores.record.accepted.spec.standby = standby
        stores.record.accepted.spec.backup.secondary.store.folder = nil
        stores.record.accepted.spec.backup.store.folder = stores.paths[sharesStore ? 0 : 1]
        try stores.cluster.save(stores.record)
        try stores.disk.removeAll(stores.cluster.backups.path)

        #expect(try fixture.find(17).timeline == source)
        for age in [125_500, 10_000] {
            let time = fixture.now.advanced(by: .milliseconds(-age))
            let found = try fixture.find(time)
            #expect(found.timeline == source && found.revision == fixture.trueRevision(at: time))
        }
    }

    @Test func `restoring a user's keys from a missing backup stays pending while a store is down`()
        async throws
    {
        let stores = try TwoStores()
        try stores.addBackup(at: 10, to: [0])
        try stores.check()
        var wanted = ClusterSpec.Restore()
        (wanted.id, wanted.backup) = ("undo", "full-20")
        let order = RewindJobRequest(user: "shop", restore: wanted, spans: [])
        for isReachable in [false, true] {
            try stores.setReachable(0, isReachable)
            let job = RewindJob(of: stores.cluster, order, memberBinary: nil)
            await #expect(throws: OperatorError.self) { try await job.run() }
            let result = try #require(stores.cluster.observedBackups(stores.spec)?.rewinds?["shop"])
            #expect(result.phase == (isReachable ? .failed : .pending))
        }
    }
}
