package import SeededRandom

/// Injects faults at the given rates. Each type has its own generator, so that the shrinker can
/// omit one without changing the others.
package final class FaultSchedule {
    private unowned let stage: SimulationScheduler
    private let rates: FaultRates
    private var generators: [Generator]
    private let inject: (Fault, inout Generator) -> Bool
    package private(set) var isStopped = false

    /// - Parameter inject: Injects a fault; returns false if it does not apply now.
    package init(
        _ stage: SimulationScheduler,
        _ rates: FaultRates,
        _ inject: @escaping (Fault, inout Generator) -> Bool
    ) {
        self.stage = stage
        self.rates = rates
        self.inject = inject
        generators = Fault.allCases.indices.map { stage.seed.generator(for: 100 + UInt64($0)) }
    }

    package func start() {
        for fault in rates.active { plan(fault) }
    }

    package func stop() {
        isStopped = true
    }

    private func plan(_ fault: Fault) {
        let wait = generators[fault.position].within(1...(2 * rates[fault]))
        stage.plan(in: wait * 1_000) { [unowned self] in
            guard !isStopped else { return }
            var generator = generators[fault.position]
            if inject(fault, &generator) { stage.faultCounts[fault] += 1 }
            generators[fault.position] = generator
            plan(fault)
        }
    }
}
