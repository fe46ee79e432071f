package import Backup
import ClusterAPI
package import ClusterModel

/// Follows the heartbeats of a standby's source in one store. Times are
/// `StandbyFetchRequest.uptime`.
package struct HeartbeatReader: Codable {
    /// After a longer pause, the next heartbeat may have been pruned.
    private static let maxPause: Int64 = 60_000
    private static let maxSegments = 1000
    private static let maxWords = 100

    /// The number of the last heartbeat that was read.
    private var number = 0
    private var polled: Int64?
    private var listed: Int64?
    /// The last heartbeat of any state.
    private(set) var last: Heartbeat?
    /// The last heartbeat that says what to expect next; nil for a source of an earlier release.
    private(set) var promise: Heartbeat?
    /// When `promise` was written.
    private(set) var heard: Int64 = 0
    /// The last word that the standby has all of, and the later ones.
    private(set) var words: [SourceWord] = []
    /// Whether a heartbeat has arrived while this reader was polling, which shows that the source
    /// still writes them.
    private(set) var hasHeardLive = false
    /// The file names of the segments that heartbeats have named.
    var segments: [String] = []
    /// Whether a heartbeat has named another backup or timeline or other users, or was final.
    var hasNews = false

    package mutating func poll(
        _ series: BackupSeries,
        for order: StandbyFetchRequest,
        of uid: String
    ) throws(StoreError) {
        let now = order.now
        let isExpected = promise?.nextSeconds != nil && !isOverdue(at: now)
        let listInterval = isOverdue(at: now) ? Self.maxPause : 10 * Self.maxPause
        if order.isFinal || polled.map({ now - $0 > Self.maxPause }) ?? true
            || !isExpected && now - (listed ?? 0) > listInterval
        {
            try findLast(in: series, order, uid)
        }
        var next = number + 1
        for _ in 0..<BackupSeries.keptHeartbeats {
            defer { next += 1 }
            do throws(StoreError) {
                guard let heartbeat = try series.heartbeat(next, of: uid) else { break }
                take(heartbeat, next, order)
                hasHeardLive = hasHeardLive || heartbeat.state != .saved
            } catch {
                // It may still be being written, so it is read again unless another follows.
                guard error.kind == .damaged else { throw error }
                if promise?.isFinal == true { promise?.expectNext() }
            }
        }
        polled = now
        let held = order.staged.flatMap { point in words.lastIndex { $0.isHeld(by: point) } }
        words.removeFirst(held ?? 0)
        if words.count > Self.maxWords { words.removeSubrange(1...words.count - Self.maxWords) }
    }

    private mutating func findLast(
        in series: BackupSeries,
        _ order: StandbyFetchRequest,
        _ uid: String
    ) throws(StoreError) {
        var numbers = try series.heartbeatNumbers(of: uid, after: max(0, number - 1))
        if numbers.isEmpty, number > 0 {
            // The store has lost the heartbeats, or was replaced by an old copy. The source
            // restarts its numbering.
            numbers = try series.heartbeatNumbers(of: uid)
            (number, polled, hasNews) = (0, nil, true)
            if promise?.isFinal == true { promise?.expectNext() }
        }
        var found: [(Int, Heartbeat)] = []
        for candidate in numbers.suffix(BackupSeries.keptHeartbeats).reversed()
        where candidate > number && found.last?.1.state ?? .saved == .saved {
            do throws(StoreError) {
                if let own = try series.heartbeat(candidate, of: uid) {
                    found.append((candidate, own))
                }
            } catch {
                guard error.kind == .damaged else { throw error }
            }
        }
        for (candidate, heartbeat) in found.reversed() { take(heartbeat, candidate, order) }
        listed = order.now
    }

    private mutating func take(_ heartbeat: Heartbeat, _ number: Int, _ order: StandbyFetchRequest)
    {
        var brief = heartbeat
        (brief.segments, brief.backup) = (nil, heartbeat.backup ?? last?.backup)
        (brief.users, brief.ledger) = (brief.users ?? last?.users, brief.ledger ?? last?.ledger)
        if brief.users != last?.users || brief.ledger != last?.ledger { hasNews = true }
        if heartbeat.timeline != last?.timeline { (segments, hasNews) = ([], true) }
        if brief.backup != last?.backup || heartbeat.isFinal { hasNews = true }
        segments = (segments + (heartbeat.segments ?? [])).suffix(Self.maxSegments)
        (self.number, last) = (number, brief)
        guard heartbeat.state != .saved else {
            // A backup may finish after the stop, but then contains nothing new.
            if let stop = promise, stop.isFinal,
                stop.timeline != heartbeat.timeline || stop.saved < heartbeat.saved
            {
                promise?.expectNext()
            }
            return
        }
        promise = brief
        heard = order.now - abs(order.asked.since(heartbeat.time).milliseconds)
        if let word = heartbeat.word, word != words.last?.check {
            words.append(SourceWord(heartbeat.timeline, word, order))
        }
    }

    func isOverdue(at now: Int64) -> Bool {
        guard let next = promise?.nextSeconds else { return false }
        return .milliseconds(now - heard) > .seconds(next) + SourceState.grace
    }
}

extension Heartbeat {
    /// Withdraws a stop that may no longer hold, so that missing heartbeats count again.
    fileprivate mutating func expectNext() {
        self = Heartbeat(.starting, of: timeline, saved: saved, at: time)
    }
}

extension StandbyFetchRequest {
    /// The current time in milliseconds. A request that an earlier release stored has no uptime.
    var now: Int64 { uptime ?? asked.milliseconds }

    func time(at uptime: Int64) -> Timestamp { asked.advanced(by: .milliseconds(uptime - now)) }
}
