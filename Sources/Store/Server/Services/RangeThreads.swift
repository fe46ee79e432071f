import Member
import NIOCore
import NIOPosix

/// The threads that read the records of long ranges, and the queue for them. They are not those of
/// hashes and snapshots, which run for seconds.
final class RangeThreads {
    /// The bytes of a range that the member's loop reads itself. Handing off costs CPU time, so the
    /// threshold is lower when there are spare cores.
    static let bytesOnLoop = System.coreCount > 2 ? 128 << 10 : 1 << 20

    static let computingPool = started(ThreadCounts.ranges)
    private static let waitingPool = started(ThreadCounts.coldReads)

    private let waitsForDisk: Bool
    private var freeSlots: Int
    /// The limits on connections bound it.
    private var queue = FairQueue<Authenticator.QueueTenant, () -> Void>()

    /// Threads that compute have two slots each, so that none waits for the member's loop.
    init(waitsForDisk: Bool) {
        self.waitsForDisk = waitsForDisk
        freeSlots = waitsForDisk ? ThreadCounts.coldReads : 2 * ThreadCounts.ranges
    }

    private static func started(_ count: Int) -> NIOThreadPool {
        let pool = NIOThreadPool(numberOfThreads: count)
        pool.start()
        return pool
    }

    var pool: NIOThreadPool { waitsForDisk ? Self.waitingPool : Self.computingPool }

    /// Whether a job would start at once.
    var isIdle: Bool { freeSlots > 0 }

    /// Runs `job` now or in the party's turn; the job must call `release`.
    func acquire(for party: Authenticator.QueueTenant, records: Int, _ job: @escaping () -> Void) {
        guard isIdle else { return queue.append(job, of: party, cost: records) }
        freeSlots -= 1
        job()
    }

    func release() {
        if let next = queue.popFirst() { next() } else { freeSlots += 1 }
    }
}
