import NIOCore

/// How many views of the backend are open at a time for one kind of job. Each holds on to the space
/// of what is deleted meanwhile, and LMDB allows 126 readers. Further jobs wait in line.
final class ViewSlots {
    private var free: Int
    private var line = CircularBuffer<() -> Void>()
    private let longestLine: Int

    init(count: Int = 4, longestLine: Int = 1_000) {
        free = count
        self.longestLine = longestLine
    }

    var hasFreeSlot: Bool { free > 0 }

    /// Runs `job`, now or later; it must `release` in the end. False when the line is too long.
    func take(_ job: @escaping () -> Void) -> Bool {
        guard free == 0 else {
            free -= 1
            job()
            return true
        }
        guard line.count < longestLine else { return false }
        line.append(job)
        return true
    }

    func release() {
        if let next = line.popFirst() { next() } else { free += 1 }
    }
}
