import Glibc
import TestKit
import Testing
import simulate

@Suite struct WatchdogTests {
    @Test
    func `a process in an endless loop is reported as exceeding its CPU time limit`() async throws {
        let loop = try Program("/bin/sh", ["-c", "while :; do :; done"])
        defer { loop.signal(SIGKILL) }
        var watchdog = Watchdog(pid: loop.pid, cpuLimit: .milliseconds(10))
        try await eventually("it times out", within: .seconds(120)) {
            watchdog.check()?.hasSuffix("of CPU time") == true
        }
    }

    @Test func `a process that no longer runs is reported as making no progress`() async throws {
        let sleeper = try Program("/bin/sleep", ["600"])
        defer { sleeper.signal(SIGKILL) }
        var watchdog = Watchdog(pid: sleeper.pid, cpuLimit: .seconds(1), idleLimit: .seconds(2))
        try await eventually("it times out", within: .seconds(120)) {
            watchdog.check() == "timed out after 2s without progress"
        }
    }

    @Test func `a process that got a little CPU time in an hour is not reported`() {
        var watchdog = Watchdog(pid: getpid())
        #expect(watchdog.check(at: .now + .seconds(3600)) == nil)
    }
}
