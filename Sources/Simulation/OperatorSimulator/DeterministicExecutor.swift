package import SimulationKit

/// A deterministic task executor. It runs a world's async jobs in FIFO order on the thread that
/// drives the simulation.
package final class DeterministicExecutor: TaskExecutor, @unchecked Sendable {  // single-threaded
    private var jobs: [UnownedJob] = []
    /// The sleeping tasks, by the order in which they began to sleep.
    private var sleeping: [Int: CheckedContinuation<Void, Never>] = [:]
    private var sleepCount = 0
    private var isClosed = false

    package init() {}

    package func enqueue(_ job: consuming ExecutorJob) {
        jobs.append(UnownedJob(job))
    }

    /// Runs jobs until every task is suspended.
    package func drain() {
        while !jobs.isEmpty {
            let job = jobs.removeFirst()
            unsafe job.runSynchronously(on: asUnownedTaskExecutor())
        }
    }

    package func sleep(_ micros: Int, on stage: SimulationScheduler) async {
        if isClosed { return }
        sleepCount += 1
        let number = sleepCount
        await withCheckedContinuation { (continuation: CheckedContinuation<Void, Never>) in
            sleeping[number] = continuation
            stage.plan(in: micros) { [unowned self] in wake(number) }
        }
    }

    /// Wakes all current and future sleeps, so that the tasks can finish.
    package func close() {
        isClosed = true
        for number in sleeping.keys.sorted() { wake(number) }
        drain()
    }

    private func wake(_ number: Int) {
        sleeping.removeValue(forKey: number)?.resume()
    }
}
