import ClusterAPI
import DiskIO
import ProcessesAndFiles
import StorageDoubles
import TestKit
import Testing

@Suite struct StateWatchTests {
    @Test(.timeLimit(.minutes(1)))
    func `waiting on the state directory returns when a file is replaced or a log grows`()
        async throws
    {
        let folder = try TemporaryDirectory("watch")
        defer { folder.remove() }
        let disk = FileDisk()
        let watch = try StateWatch()
        watch.add([folder.path], writes: true)
        let start = ContinuousClock.now
        try disk.replace(folder.path + "/status.json", with: [1])
        await watch.wait()
        let log = try disk.open(folder.path + "/log", .create)
        await watch.wait()
        for number in 0..<20 {
            try log.write([UInt8(number)], at: Int64(number))
            await watch.wait()
        }
        // Without notifications, each wait would take five seconds.
        #expect(ContinuousClock.now - start < .seconds(20))
    }

    @Test(.timeLimit(.minutes(1)))
    func `once a state directory watch is ended, current and later waits return at once`()
        async throws
    {
        let watch = try StateWatch()
        #expect(!watch.hasEnded)
        let start = ContinuousClock.now
        let waiting = Task { await watch.wait() }
        watch.end()
        await waiting.value
        for _ in 0..<10 { await watch.wait() }
        #expect(watch.hasEnded)
        #expect(ContinuousClock.now - start < .seconds(4))
    }
}

@Suite struct LogTimeTests {
    @Test(arguments: [
        "2026-11-22T10:15:00.125Z info ready to serve client requests",
        "{\"level\":\"info\",\"ts\":\"2026-11-22T10:15:00.125Z\",\"msg\":\"ready\"}",
        "{\"level\":\"info\",\"ts\":\"2026-11-22T11:15:00.125+0100\",\"caller\":\"x.go:1\"}",
        "{\"level\":\"info\",\"ts\":\"2026-11-22T04:45:00.125-05:30\"}",
    ])
    func `the timestamp of a log line is parsed in text and JSON formats`(line: String) {
        let time = Timestamp(logLine: Array(line.utf8))
        #expect(time?.description == "2026-11-22T10:15:00.125Z")
    }

    @Test func `a log timestamp without a time zone is read as local time`() throws {
        // Every zone's offset from UTC is a multiple of 15 minutes.
        let line = Array("2026-11-22 10:15:00.125103 I | etcdserver: ready".utf8)
        let time = try #require(Timestamp(logLine: line))
        let greenwich = try #require(Timestamp("2026-11-22T10:15:00.125103Z"))
        #expect(time.nanoseconds == greenwich.nanoseconds)
        #expect((time.seconds - greenwich.seconds).isMultiple(of: 900))
        #expect(abs(time.seconds - greenwich.seconds) <= 14 * 3600)
    }

    @Test(arguments: [
        "", "panic: no", "goroutine 1 [running]:", "{\"ts\":1606040100.5}",
        "2026-13-01T00:00:00Z x",
        "{\"ts\":\"", "2026-11-22", "2026-11-22T", "20261122 10:15:00",
    ])
    func `a log line without a valid timestamp has no time`(line: String) {
        #expect(Timestamp(logLine: Array(line.utf8)) == nil)
    }

    @Test func `parsing a log line's timestamp tolerates arbitrary bytes`() {
        var generator = Seed(7).generator()
        let sample = Array("{\"level\":\"info\",\"ts\":\"2026-11-22T11:15:00.125+0100\"".utf8)
        for _ in 0..<2000 {
            let line = Mutation().apply(to: sample, &generator)
            let time = Timestamp(logLine: line)
            #expect(time.map { $0.nanoseconds >= 0 } ?? true)
        }
    }
}
