import Glibc
import TestKit
import Testing
import simulate

@Suite struct WatchdogTests {
    @Test
    func `a process in an endless loop is reported as exceeding its CPU time limit`() async throws {
        let loop = try Program("/bin/sh", ["-c", "while :; do :; done"])
        defer { loop.signal(SIGKILL) }
        let watchdog = Watchdog(pid: loop.pid, cpuLimit: .milliseconds(10))
        try await eventually("it times out", within: .seconds(120)) { watchdog.timeout != nil }
        #expect(watchdog.timeout?.hasSuffix("of CPU time") == true)
    }

    @Test
    func `a sleeping process is reported as exceeding its wall clock limit, not its CPU limit`()
        async throws
    {
        let sleeper = try Program("/bin/sleep", ["600"])
        defer { sleeper.signal(SIGKILL) }
        let watchdog = Watchdog(pid: sleeper.pid, cpuLimit: .seconds(1), wallLimit: .seconds(2))
        try await eventually("it times out", within: .seconds(120)) { watchdog.timeout != nil }
        #expect(watchdog.timeout == "timed out after 2s")
    }
}
