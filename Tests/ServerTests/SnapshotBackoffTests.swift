import NIOCore
import Server
import Testing

@Suite struct SnapshotBackoffTests {
    @Test
    func `a failed snapshot send is retried at once, then with a backoff of up to 30 seconds`() {
        var backoff = SnapshotBackoff()
        let delays: [Int64] = (0..<10).map { _ in backoff.failed().nanoseconds / 1_000_000 }
        #expect(delays == [0, 250, 500, 1000, 2000, 4000, 8000, 16_000, 30_000, 30_000])
    }
}
