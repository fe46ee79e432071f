package import SimulationKit

/// The wait between two reconciles, in virtual time.
package final class Sleeper: @unchecked Sendable {  // because one thread drives the world
    private var waiter: CheckedContinuation<Void, Never>?
    private var isRung = false
    private var count = 0

    package init() {}

    /// Ends the current sleep, or the next one if none is in progress.
    package func ring() {
        guard let waiter else {
            isRung = true
            return
        }
        self.waiter = nil
        waiter.resume()
    }

    package func sleep(_ micros: Int, on stage: SimulationScheduler) async {
        if isRung {
            isRung = false
            return
        }
        count += 1
        let number = count
        await withCheckedContinuation { (continuation: CheckedContinuation<Void, Never>) in
            waiter = continuation
            stage.plan(in: micros) { [weak self] in
                if let self, self.count == number { self.ring() }
            }
        }
        isRung = false
    }
}
