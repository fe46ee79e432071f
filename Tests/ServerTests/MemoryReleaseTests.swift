import NIOCore
import Server
import Testing

@Suite struct MemoryReleaseTests {
    /// The seconds at which memory is released, given the CPU milliseconds used in each second.
    private func releases(_ usage: [Int64]) -> [Int] {
        var release = MemoryRelease()
        var total: Int64 = 0
        var seconds: [Int] = []
        for (index, used) in usage.enumerated() {
            total += used
            let now = NIODeadline.uptimeNanoseconds(UInt64(index + 1) * 1_000_000_000)
            let cpu = TimeAmount.milliseconds(total)
            if release.isDue(at: now, cpuTime: { cpu }) { seconds.append(index + 1) }
        }
        return seconds
    }

    @Test func `unused memory is released once, as soon as CPU use drops after a heavy load`() {
        #expect(releases([900, 900, 150, 5, 5, 5]) == [4])
    }

    @Test func `under a light load, unused memory is released periodically`() {
        #expect(releases([50, 50, 50, 50, 50, 50, 50, 50]) == [4, 8])
    }
}
