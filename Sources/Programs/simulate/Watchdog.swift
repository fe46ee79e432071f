import Glibc

/// Distinguishes a stuck process from one that a busy machine slows down.
package struct Watchdog {
    private let pid: Int32
    private let cpuLimit: Duration
    private let wallLimit: Duration
    private let cpuAtStart: Duration
    private let start = ContinuousClock.now

    /// Both limits count from now. `cpuLimit` catches an endless loop, and `wallLimit` a deadlock.
    package init(
        pid: Int32,
        cpuLimit: Duration = .seconds(120),
        wallLimit: Duration = .seconds(600)
    ) {
        self.pid = pid
        self.cpuLimit = cpuLimit
        self.wallLimit = wallLimit
        cpuAtStart = Self.cpuTime(of: pid) ?? .zero
    }

    /// Names the limit that the process has exceeded, if any.
    package var timeout: String? {
        if let used = Self.cpuTime(of: pid), used - cpuAtStart > cpuLimit {
            return "timed out after \(cpuLimit.components.seconds)s of CPU time"
        }
        guard ContinuousClock.now - start > wallLimit else { return nil }
        return "timed out after \(wallLimit.components.seconds)s"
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
