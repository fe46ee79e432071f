import CLinux
import Dispatch
import Glibc
package import NIOCore
import NIOPosix

/// Decides when freed memory goes back to the system: in the first quiet second after some work.
/// Under load, the same pages would be faulted in again at once.
package struct MemoryRelease {
    /// The loops that serve client connections, if the member has any.
    var clientLoops: (any EventLoopGroup)?
    private var sampledAt = NIODeadline.uptimeNanoseconds(0)
    private var cpuAtSample = TimeAmount.zero
    private var cpuAtRelease = TimeAmount.zero

    private static let interval = TimeAmount.seconds(1)
    /// CPU time between two releases, which bounds their share of the CPU under a light load.
    private static let minimumWork = TimeAmount.milliseconds(200)

    package init() {}

    /// - Parameter cpuTime: The process's CPU time so far; read at most once a second.
    package mutating func isDue(at now: NIODeadline, cpuTime: () -> TimeAmount) -> Bool {
        let elapsed: TimeAmount = now - sampledAt
        guard elapsed >= Self.interval else { return false }
        let cpu = cpuTime()
        let used: TimeAmount = cpu - cpuAtSample
        sampledAt = now
        cpuAtSample = cpu
        let isQuiet = used.nanoseconds < elapsed.nanoseconds / 10
        guard isQuiet, cpu - cpuAtRelease >= Self.minimumWork else { return false }
        cpuAtRelease = cpu
        return true
    }

    /// Call on the event loop. Only a thread itself can shrink its arena, so each one is asked.
    mutating func releaseIfDue(at now: NIODeadline, backend: BackendThread) {
        guard isDue(at: now, cpuTime: { .microseconds(Int64(Glibc.clock())) }) else { return }
        clinux_release_free_memory()
        backend.releaseFreeMemory()
        if let clientLoops {
            for loop in clientLoops.makeIterator() { loop.execute { clinux_trim_own_arena() } }
        }
        Self.trimArenas(of: RangeThreads.computingPool, threads: ThreadCounts.ranges)
        Self.trimArenas(of: .singleton, threads: ThreadCounts.blocking)
    }

    /// The jobs wait briefly for each other, so that no thread takes two. A thread that is busy
    /// with other work is trimmed at a later release.
    private static func trimArenas(of pool: NIOThreadPool, threads: Int) {
        let started = DispatchGroup()
        let deadline = DispatchTime.now() + .milliseconds(50)
        for _ in 0..<threads { started.enter() }
        for _ in 0..<threads {
            pool.submit { _ in
                started.leave()
                clinux_trim_own_arena()
                _ = started.wait(timeout: deadline)
            }
        }
    }
}
