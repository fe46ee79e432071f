import SeededRandom

package struct Report: Hashable, Sendable {
    package let seed: UInt64
    /// The hash of the event trace.
    package let digest: UInt64
    package let events: Int
    /// The simulated time, in microseconds.
    package let virtualMicros: Int
    package let operations: Int
    package let faults: FaultCounts
    package let occasions: Counts<CoverageCounter>
    package let violation: Violation?

    package init(_ stage: SimulationScheduler, operations: Int) {
        seed = stage.seed.value
        digest = stage.trace.digest
        events = stage.trace.count
        virtualMicros = stage.now
        self.operations = operations
        faults = stage.faultCounts
        occasions = stage.occasions
        violation = stage.violations.first
    }

    package init(
        seed: UInt64,
        digest: UInt64,
        events: Int,
        virtualMicros: Int,
        operations: Int,
        faults: FaultCounts,
        occasions: Counts<CoverageCounter>,
        violation: Violation?
    ) {
        self.seed = seed
        self.digest = digest
        self.events = events
        self.virtualMicros = virtualMicros
        self.operations = operations
        self.faults = faults
        self.occasions = occasions
        self.violation = violation
    }
}
