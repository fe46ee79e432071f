import EtcdProto
import Glibc
import Keyspace
import Raft

/// The local proposals that wait for their entry to be applied.
struct Waiters {
    enum Applied {
        case response(ApplyResponse)
        case members([MemberInfo])
    }

    struct Waiter {
        /// The proposal's bytes. An entry with the same ID but other bytes is a different proposal:
        /// after the clock is set back, IDs can repeat those of an earlier run that are still in
        /// the log.
        let data: [UInt8]
        /// The proposal before it was encoded, so that it need not be decoded to be applied.
        let request: LogRequest?
        let since: Tick
        /// Whether the proposal is valid only while this member leads.
        var isLeaders = false
        let reply: (Result<Applied, EtcdError>) -> Void

        var byteCount: Int { data.count + ProposalQueue.overheadBytes }
    }

    private var waiters: [UInt64: Waiter] = [:]
    private var deadlines: [Tick: [UInt64]] = [:]
    private(set) var byteCount = 0

    var count: Int {
        waiters.count
    }

    mutating func add(_ waiter: Waiter, id: UInt64, until deadline: Tick) {
        invariant(waiters[id] == nil, "request id \(id) is in use")
        waiters[id] = waiter
        byteCount += waiter.byteCount
        deadlines[deadline, default: []].append(id)
    }

    /// Removes and returns the waiter that proposed `data` under `id`.
    mutating func take(_ id: UInt64, data: [UInt8]) -> Waiter? {
        guard let waiter = waiters[id], waiter.data.count == data.count else { return nil }
        // `==` compares byte by byte unless the arrays share storage, as they do only on a leader.
        guard unsafe memcmp(waiter.data, data, data.count) == 0 else { return nil }
        return remove(id)
    }

    mutating func takeAll() -> [Waiter] {
        let all = waiters.keys.sorted().compactMap { waiters[$0] }
        waiters = [:]
        deadlines = [:]
        byteCount = 0
        return all
    }

    /// Removes and returns the waiters of leader-only proposals. Call when leadership is lost.
    mutating func takeLeaderOnly() -> [Waiter] {
        let ids = waiters.keys.sorted().filter { waiters[$0]?.isLeaders == true }
        return ids.compactMap { remove($0) }
    }

    /// Sorted, so that the order of replies is deterministic.
    var ids: [UInt64] {
        waiters.keys.sorted()
    }

    mutating func remove(_ id: UInt64) -> Waiter? {
        guard let waiter = waiters.removeValue(forKey: id) else { return nil }
        byteCount -= waiter.byteCount
        return waiter
    }

    func contains(_ id: UInt64) -> Bool {
        waiters[id] != nil
    }

    /// Removes and returns the waiters whose deadline is exactly `tick`. Call at every tick.
    mutating func takeExpired(at tick: Tick) -> [Waiter] {
        (deadlines.removeValue(forKey: tick) ?? []).compactMap { remove($0) }
    }
}

/// A point in time, as the number of ticks since the member started.
typealias Tick = Int
