import Glibc

/// Distinguishes a stuck process from one that a busy machine slows down.
package struct Watchdog {
    private let pid: Int32
    private let cpuLimit: Duration
    private let idleLimit: Duration
    private let cpuAtStart: Duration
    /// The CPU time that was last seen, and when it was first seen.
    private var progress: (cpu: Duration, at: ContinuousClock.Instant)

    /// `cpuLimit` counts from now, and catches an endless loop. `idleLimit` is the longest time in
    /// which the process may not run at all, and catches a deadlock.
    package init(
        pid: Int32,
        cpuLimit: Duration = .seconds(120),
        idleLimit: Duration = .seconds(600)
    ) {
        self.pid = pid
        self.cpuLimit = cpuLimit
        self.idleLimit = idleLimit
        cpuAtStart = Self.cpuTime(of: pid) ?? .zero
        progress = (cpuAtStart, .now)
    }

    /// Names the limit that the process has exceeded, if any.
    package mutating func check(at now: ContinuousClock.Instant = .now) -> String? {
        if let used = Self.cpuTime(of: pid), used > progress.cpu { progress = (used, now) }
        if progress.cpu - cpuAtStart > cpuLimit {
            return "timed out after \(cpuLimit.components.seconds)s of CPU time"
        }
        guard now - progress.at > idleLimit else { return nil }
        return "timed out after \(idleLimit.components.seconds)s without progress"
    }

    /// Nil if the process has exited.
    private static func cpuTime(of pid: Int32) -> Duration? {
        var clock = clockid_t()
        var time = timespec()
        guard unsafe clock_getcpuclockid(pid, &clock) == 0, unsafe clock_gettime(clock, &time) == 0
        else { return nil }
        return .seconds(time.tv_sec) + .nanoseconds(time.tv_nsec)
    }
}
