import ClusterAPI
import SimulationKit

/// A site's wall clock may be wrong, so checkers use simulation time.
extension Site {
    func stepClock(by step: Duration) {
        machine.wallOffset += step
        clockSteps.append((machine.wallOffset, stage.now))
        if step < .seconds(-600), spec.isContinuous, leader != nil {
            count(.clockSetBackInOutage, if: buckets[0].downUntil > stage.now + 100_000_000)
        }
        if step != .zero { machine.note(.fault, "its clock is off by \(machine.wallOffset)") }
    }

    /// The offsets that the clock has had since a time, in microseconds.
    func offsets(since time: Int) -> [Int] {
        let first = clockSteps.lastIndex { $0.at <= time } ?? 0
        return clockSteps[first...].map { Int($0.offset / Duration.microseconds(1)) }
    }

    /// The simulation time at which this site's clock first showed `time`; 0 if it never did.
    func trueTime(of time: Timestamp) -> Int {
        let ends: [Int] = clockSteps.dropFirst().map(\.at) + [stage.now]
        let shown: Duration = time.since(.simulationStart)
        for (step, end) in zip(clockSteps, ends) {
            let micros = Int((shown - step.offset) / Duration.microseconds(1))
            // A stored timestamp may be rounded down.
            if micros > step.at - 1_000_000, micros <= end { return micros }
        }
        return 0
    }
}
