import NIOCore
import NIOPosix

/// The threads that read the records of long ranges, and the queue for them. They are not those of
/// hashes and snapshots, which run for seconds.
final class RangeThreads {
    private static let count = min(max(System.coreCount - 1, 1), 8)

    /// What the member's loop reads of a range itself. Handing it over costs CPU time, which pays
    /// sooner where cores are spare.
    static let bytesOnLoop = System.coreCount > 2 ? 128 << 10 : 1 << 20

    static let pool = {
        let pool = NIOThreadPool(numberOfThreads: count)
        pool.start()
        return pool
    }()

    /// Two for each thread, so that none waits for the member's loop. The limits on connections
    /// bound the queue.
    private let slots = ViewSlots(count: 2 * count, longestLine: .max)

    /// Whether a job would start at once.
    var isIdle: Bool { slots.hasFreeSlot }

    /// Runs `job`, now or later; it must `release` in the end.
    func acquire(_ job: @escaping () -> Void) { _ = slots.take(job) }

    func release() { slots.release() }
}
