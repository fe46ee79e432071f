import HeapModule
package import Keyspace

/// Tracks lease deadlines on the leader, in ticks.
///
/// The lessor is primary while its member leads; otherwise it holds no deadlines and no lease
/// expires. It only reports due revocations and checkpoints. The member proposes them and passes
/// back the applied results.
///
/// A lease never expires early. One tick is added because a tick may follow right after a grant.
/// Overdue ticks, which are delivered after the requests that queued up meanwhile, are counted in
/// advance. A new primary restarts each lease at its full (or checkpointed) TTL plus an election
/// timeout, to cover the time without a leader.
///
/// Renewal is by far the most frequent operation, so it only records the new deadline. The heap
/// keeps the old one, and the lease is reinserted when that is reached.
///
/// Revocations come in batches. Expired leases are queued fairly by client, so that one client's
/// flood does not keep another's lock held.
package struct Lessor {
    package struct Rules: Hashable, Sendable {
        package var tickMilliseconds: Int
        /// The interval between checkpoints of a lease. Nil disables checkpoints.
        package var checkpointSeconds: Int64?
        /// The rate at one batch per tick.
        package var revokesPerSecond = 1_000
        /// The delay before retrying the revocation of an expired lease.
        package var retryMilliseconds = 3_000
        package var checkpointsPerBatch = 1_000

        package init(tickMilliseconds: Int, checkpointSeconds: Int64? = nil) {
            self.tickMilliseconds = tickMilliseconds
            self.checkpointSeconds = checkpointSeconds
        }
    }

    /// The best guess at a lease's client. Users are not stored with leases, so a new primary can
    /// tell clients apart only by their TTLs.
    private struct Group: Hashable {
        var user = ""
        let ttl: Int64
    }

    private struct Entry {
        let group: Group
        var deadline: Int
        /// The tick of the lease's valid item in `due`; nil while the lease is queued in `expired`.
        var dueAt: Int?
        /// The tick of the lease's valid item in `checkpoints`, if it has one.
        var checkpointAt: Int?
        /// When its last checkpoint was proposed, unless a renewal has cleared that.
        var pendingCheckpoint: Int?

        var ttl: Int64 { group.ttl }
    }

    /// Ties are broken by lease ID, so the order does not depend on insertion order.
    private struct Timer: Comparable {
        let tick: Tick
        let lease: LeaseID

        static func < (left: Timer, right: Timer) -> Bool {
            (left.tick, left.lease) < (right.tick, right.lease)
        }
    }

    private let rules: Rules
    private var now: Int = 0
    /// Overdue ticks that `advance` has not received yet.
    private var late: Int = 0
    private var entries: [LeaseID: Entry] = [:]
    private var due = Heap<Timer>()
    private var expired = FairQueue<Group, LeaseID>()
    private var checkpoints = Heap<Timer>()
    package private(set) var isPrimary = false

    package init(_ rules: Rules) {
        self.rules = rules
    }

    package mutating func advance(by ticks: Int) {
        now += ticks
        late = 0
    }

    /// Records that up to `ticks` ticks are overdue and will be delivered later.
    package mutating func noticeLateness(ticks: Int) {
        late = max(late, ticks)
    }

    /// An upper bound on the current tick.
    private var present: Int { now + late }

    // MARK: Leadership

    /// Call when the member leads and has applied all entries of earlier terms.
    package mutating func promote(_ leases: [Lease], electionTicks: Int) {
        demote()
        isPrimary = true
        var deadlines = leases.map { lease in
            let left = lease.remainingTTL > 0 ? lease.remainingTTL : lease.grantedTTL
            return (lease: lease, at: present + electionTicks + ticks(left))
        }
        deadlines.sort {
            ($0.lease.grantedTTL, $0.at, $0.lease.id) < ($1.lease.grantedTTL, $1.at, $1.lease.id)
        }
        spread(&deadlines)
        for (lease, deadline) in deadlines {
            let group = Group(ttl: lease.grantedTTL)
            entries[lease.id] = Entry(group: group, deadline: deadline, dueAt: deadline)
            due.insert(Timer(tick: deadline, lease: lease.id))
            scheduleCheckpoint(of: lease)
        }
    }

    /// Postpones deadlines that would exceed the revocation rate, since leases granted at different
    /// times all expire together after a promotion. They stay renewable until they can be revoked.
    /// Only leases with the same TTL delay each other.
    private func spread(_ deadlines: inout [(lease: Lease, at: Int)]) {
        let most = max(1, perTick * 3 / 4)
        var tick = 0
        var count = 0
        for position in deadlines.indices {
            let ttl = deadlines[position].lease.grantedTTL
            let isFirst = position == 0 || deadlines[position - 1].lease.grantedTTL != ttl
            if isFirst || deadlines[position].at > tick {
                tick = deadlines[position].at
                count = 0
            } else if count == most {
                tick += 1
                count = 0
            }
            deadlines[position].at = tick
            count += 1
        }
    }

    package mutating func demote() {
        isPrimary = false
        entries = [:]
        due = Heap<Timer>()
        expired = FairQueue()
        checkpoints = Heap<Timer>()
    }

    // MARK: Applied entries

    package mutating func granted(_ lease: Lease, to user: String = "") {
        guard isPrimary else { return }
        let deadline = present + ticks(lease.grantedTTL)
        let group = Group(user: user, ttl: lease.grantedTTL)
        entries[lease.id] = Entry(group: group, deadline: deadline, dueAt: deadline)
        due.insert(Timer(tick: deadline, lease: lease.id))
        scheduleCheckpoint(of: lease)
    }

    package mutating func revoked(_ id: LeaseID) {
        entries[id] = nil
        // Keep stale heap items from outnumbering the live ones.
        if due.count > 2 * entries.count + 64 {
            due = Heap(due.unordered.filter { entries[$0.lease]?.dueAt == $0.tick })
        }
        if checkpoints.count > 2 * entries.count + 64 {
            let live = checkpoints.unordered.filter { entries[$0.lease]?.checkpointAt == $0.tick }
            checkpoints = Heap(live)
        }
    }

    package mutating func checkpointed(_ lease: Lease) {
        scheduleCheckpoint(of: lease)
    }

    /// Records that an entry proposed after `checkpoint` has cleared it. A later checkpoint may
    /// still be in flight.
    package mutating func cleared(_ id: LeaseID, ofCheckpoint checkpoint: Int) {
        if entries[id]?.pendingCheckpoint == checkpoint { entries[id]?.pendingCheckpoint = nil }
    }

    // MARK: Clients

    /// Resets a lease to its full TTL.
    package mutating func renew(_ id: LeaseID) {
        guard var entry = entries[id] else { return }
        entry.deadline = present + ticks(entry.ttl)
        if entry.deadline < entry.dueAt ?? .max {
            // The old deadline was later because a promotion extended it.
            entry.dueAt = entry.deadline
            due.insert(Timer(tick: entry.deadline, lease: id))
        }
        entries[id] = entry
    }

    /// Whether the lease's deadline has passed. It may not be revoked yet.
    package func isExpired(_ id: LeaseID) -> Bool {
        entries[id].map { $0.deadline <= now } ?? false
    }

    /// The tick of a proposed checkpoint that a renewal must clear, or it would shorten the lease.
    package func pendingCheckpoint(of id: LeaseID) -> Int? {
        entries[id]?.pendingCheckpoint
    }

    /// The remaining TTL in seconds, rounded down; nil if the lease is unknown or this is not
    /// primary.
    package func remainingSeconds(_ id: LeaseID) -> Int64? {
        guard let entry = entries[id] else { return nil }
        let milliseconds = Int64(entry.deadline - present - 1) * Int64(rules.tickMilliseconds) - 1
        return max(0, milliseconds / 1_000)
    }

    package var idsByDeadline: [LeaseID] {
        entries.sorted { ($0.value.deadline, $0.key) < ($1.value.deadline, $1.key) }.map(\.key)
    }

    /// The number of scheduled items, including stale ones.
    package var scheduledCount: Int { due.count + expired.count + checkpoints.count }

    // MARK: Expiry and checkpoints

    /// Returns up to `limit` expired leases, and at most one batch. A lease that is not
    /// revoked is returned again after `retryMilliseconds`.
    package mutating func takeExpired(atMost limit: Int) -> [LeaseID] {
        while let item = due.min, item.tick <= now {
            due.removeMin()
            guard let entry = entries[item.lease], entry.dueAt == item.tick else { continue }
            if entry.deadline <= now {
                entries[item.lease]?.dueAt = nil
                expired.append(item.lease, of: entry.group)
            } else {
                schedule(item.lease, at: entry.deadline)
            }
        }
        var taken: [LeaseID] = []
        while taken.count < min(limit, perTick), let id = expired.popFirst() {
            guard let entry = entries[id], entry.dueAt == nil else { continue }
            taken.append(id)
            schedule(id, at: now + max(1, rules.retryMilliseconds / rules.tickMilliseconds))
        }
        return taken
    }

    private mutating func schedule(_ id: LeaseID, at tick: Int) {
        entries[id]?.dueAt = tick
        due.insert(Timer(tick: tick, lease: id))
    }

    /// Returns one batch of leases that are due for a checkpoint, with their remaining TTLs in
    /// seconds, rounded up.
    package mutating func takeCheckpoints() -> [(lease: LeaseID, remaining: Int64)] {
        var points: [(lease: LeaseID, remaining: Int64)] = []
        guard let interval = rules.checkpointSeconds else { return points }
        while points.count < rules.checkpointsPerBatch, let item = checkpoints.min,
            item.tick <= now
        {
            checkpoints.removeMin()
            guard var entry = entries[item.lease], entry.checkpointAt == item.tick else { continue }
            entry.checkpointAt = nil
            if entry.deadline > now {
                let milliseconds = Int64(entry.deadline - now) * Int64(rules.tickMilliseconds)
                let remaining = (milliseconds + 999) / 1_000
                if remaining < entry.ttl {
                    points.append((item.lease, remaining))
                    entry.pendingCheckpoint = now
                }
                if remaining > interval {
                    let next = now + ticks(interval)
                    entry.checkpointAt = next
                    checkpoints.insert(Timer(tick: next, lease: item.lease))
                }
            }
            entries[item.lease] = entry
        }
        return points
    }

    private mutating func scheduleCheckpoint(of lease: Lease) {
        guard let interval = rules.checkpointSeconds, var entry = entries[lease.id] else { return }
        let left = lease.remainingTTL > 0 ? lease.remainingTTL : lease.grantedTTL
        guard left > interval else { return }
        let next = now + ticks(interval)
        guard entry.checkpointAt != next else { return }
        entry.checkpointAt = next
        checkpoints.insert(Timer(tick: next, lease: lease.id))
        entries[lease.id] = entry
    }

    // MARK: Ticks

    /// The number of ticks after which at least `seconds` have passed.
    private func ticks(_ seconds: Int64) -> Int {
        let bounded = min(max(seconds, 0), LeaseSettings.maximumTTL)
        let length = Int64(rules.tickMilliseconds)
        return Int((bounded * 1_000 + length - 1) / length) + 1
    }

    private var perTick: Int {
        max(1, rules.revokesPerSecond * rules.tickMilliseconds / 1_000)
    }
}
