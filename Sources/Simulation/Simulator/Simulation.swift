import KubernetesSimulator
import OperatorSimulator
package import SeededRandom
package import SimulationKit
import StoreSimulator

/// One run of one seed, from its options to the last check.
///
/// 1. Safety: clients work and faults are injected; nothing may be violated.
/// 2. Liveness: faults stop for a majority (the core), and the others are cut off or down for good;
///    a new write must be acknowledged in time.
/// 3. Convergence: everything heals; all members must come to the same state, and what clients saw
///    must have been linearizable.
package enum Simulation {
    package static func run(
        _ seed: Seed,
        _ overrides: Overrides = Overrides(),
        trace: Trace = Trace()
    ) -> Report {
        let options = overrides.applied(to: seed)
        switch options.kind {
        case .members: return MemberSimulation(seed, options, trace).run()
        case .core: return CoreSimulation(seed, options, trace).run()
        case .operators: return OperatorSimulation(seed, options, trace).run()
        case .kubernetes: return KubernetesSimulation(seed, options, trace).run()
        case .sites where options.sites.isExternal:
            return ExternalSimulation(seed, options, trace).run()
        case .sites: return SiteSimulation(seed, options, trace).run()
        }
    }
}

extension Overrides {
    /// Why `simulate` rejects these overrides; nil if it accepts them.
    package var problem: String? {
        let checkers: [String] =
            switch kind ?? .members {
            case .members, .core: MemberSimulation.checkerNames
            case .operators: OperatorSimulation.checkerNames
            case .kubernetes: KubernetesSimulation.checkerNames
            case .sites: SiteSimulation.checkerNames
            }
        return firstProblem(knownCheckers: checkers)
    }
}
