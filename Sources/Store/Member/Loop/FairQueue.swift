import HeapModule

/// A queue in which owners take turns, each getting an equal share of the work.
///
/// This is weighted fair queueing. Jobs are ordered by when they would finish if all waiting
/// owners were served at once. So a small job passes large ones, and no job waits forever.
package struct FairQueue<Owner: Hashable, Job> {
    private struct Item: Comparable {
        let end: Double
        let number: Int
        let cost: Double
        let owner: Owner
        let job: Job

        static func < (left: Item, right: Item) -> Bool {
            (left.end, left.number) < (right.end, right.number)
        }

        static func == (left: Item, right: Item) -> Bool { left.number == right.number }
    }

    private var items = Heap<Item>()
    /// Holds only the owners that have a queued job.
    private var owners: [Owner: (jobs: Int, end: Double)] = [:]
    /// Virtual time: the service that a continuously queued owner has received.
    private var now = 0.0
    private var nextNumber = 0

    package init() {}

    package var count: Int { items.count }

    /// - Parameter cost: In any unit, but the same for all jobs.
    package mutating func append(_ job: Job, of owner: Owner, cost: Int = 1) {
        let (jobs, last) = owners[owner] ?? (0, now)
        let cost = Double(max(1, cost))
        let end = max(last, now) + cost
        owners[owner] = (jobs + 1, end)
        items.insert(Item(end: end, number: nextNumber, cost: cost, owner: owner, job: job))
        nextNumber += 1
    }

    package mutating func popFirst() -> Job? {
        guard let item = items.popMin() else { return nil }
        now = max(now, min(now + item.cost / Double(owners.count), item.end))
        forget(item)
        return item.job
    }

    /// Removes the newest job of the owner with the largest backlog.
    package mutating func popLast() -> Job? {
        guard let item = items.popMax() else { return nil }
        owners[item.owner]?.end -= item.cost
        forget(item)
        return item.job
    }

    private mutating func forget(_ item: Item) {
        owners[item.owner]?.jobs -= 1
        if owners[item.owner]?.jobs == 0 { owners[item.owner] = nil }
    }
}
