package import SeededRandom

/// Searches for a smaller run that fails the same checker: fewer fault types, members and clients,
/// and less time.
///
/// Each fault type has its own generator, so omitting one barely affects the others. The caller
/// decides how to execute a run, since a run may crash its process.
package struct Shrinker {
    private let checker: String
    private let run: (Overrides) -> Violation?
    private var runsLeft: Int

    /// - Parameters:
    ///   - violation: The violation to reproduce, matched by checker.
    ///   - runs: The maximum number of runs to try.
    ///   - run: Executes one run.
    package init(
        _ violation: Violation,
        runs: Int,
        run: @escaping (Overrides) -> Violation?
    ) {
        checker = violation.checker
        runsLeft = runs
        self.run = run
    }

    /// Returns the overrides of the smallest failing run found.
    package mutating func shrink(_ seed: Seed, _ overrides: Overrides) -> Overrides {
        var best = overrides
        var hasShrunk = true
        while hasShrunk, runsLeft > 0 {
            hasShrunk = false
            for candidate in candidates(seed, best) where runsLeft > 0 {
                runsLeft -= 1
                if run(candidate)?.checker == checker {
                    best = candidate
                    hasShrunk = true
                    break
                }
            }
        }
        return best
    }

    /// Smaller variants of a run, largest reduction first.
    private func candidates(_ seed: Seed, _ overrides: Overrides) -> [Overrides] {
        let options = overrides.applied(to: seed)
        var candidates: [Overrides] = []
        func add(_ change: (inout Overrides) -> Void) {
            var candidate = overrides
            change(&candidate)
            // `simulate` would reject an override that has no effect in this world.
            if candidate != overrides, candidate.flagProblem == nil { candidates.append(candidate) }
        }
        let active = options.faults.active
        if active.count > 2 {
            add { $0.without += active.prefix(active.count / 2) }
            add { $0.without += active.suffix(active.count / 2) }
        }
        for fault in active { add { $0.without.append(fault) } }
        for members in [1, 2, 3, 5] where members < options.world.members {
            add { $0.members = members }
        }
        for clients in [1, options.clients / 2] where clients > 0 && clients < options.clients {
            add { $0.clients = clients }
        }
        for observers in [0, 1] where observers < options.observers {
            add { $0.observers = observers }
        }
        for holders in [0, 1] where holders < options.holders { add { $0.holders = holders } }
        for part in [4, 2] { add { $0.duration = options.duration / part } }
        if options.duration > 1_000 { add { $0.duration = options.duration * 4 / 5 } }
        return candidates
    }
}
