import SeededRandom

extension Overrides {
    /// Why one of the overrides is invalid or would have no effect, in terms of the flags of
    /// `simulate`; nil if there is no such override.
    package func firstProblem(knownCheckers: [String]) -> String? {
        flagProblem ?? checkerProblem(knownCheckers)
    }

    /// The part of `firstProblem` that needs no knowledge of a world's checkers.
    var flagProblem: String? { storedProblem ?? countProblem ?? bugProblem ?? faultProblem }

    private var runsOperator: Bool { kind?.runsOperator == true }

    /// The worlds that the run can use, for messages.
    private var worlds: String {
        kind.map { "the \($0.rawValue) world" } ?? "the members and core worlds"
    }

    private var storedProblem: String? {
        guard let stored else { return nil }
        guard runsOperator else { return noEffect("--options", outside: .operators) }
        var options = Options.swarm(Seed(1), kind: kind)
        if let word = options.load(stored) {
            return "'\(word)' is no valid option of \(worlds); --seed N prints examples"
        }
        return options.duration > 0 ? nil : "--options needs a duration, such as duration=90000"
    }

    private var countProblem: String? {
        let mayRunMembers = kind == nil || kind == .members
        let counts: [(flag: String, value: Int?, isUsed: Bool)] = [
            ("--clients", clients, !runsOperator),
            ("--observers", observers, mayRunMembers),
            ("--holders", holders, mayRunMembers),
            ("--duration", duration, true),
        ]
        for count in counts {
            guard let value = count.value else { continue }
            if value < 0 { return "\(count.flag) must not be negative" }
            if !count.isUsed { return noEffect(count.flag, outside: .members) }
        }
        return nil
    }

    private var bugProblem: String? {
        if let kubernetesBug, kind != .kubernetes {
            return noEffect("--bug \(kubernetesBug.rawValue)", outside: .kubernetes)
        }
        if let siteBug, kind != .sites {
            return noEffect("--bug \(siteBug.rawValue)", outside: .sites)
        }
        if let mistake, kind != .operators {
            return noEffect("--bug \(mistake.rawValue)", outside: .operators)
        }
        for (name, bug) in InjectedBugs.all where bugs.contains(bug) {
            if Self.coreOnlyBugs.contains(bug) {
                if kind == nil || kind == .core { continue }
                return noEffect("--bug \(name)", outside: .core)
            }
            let isMissingInCore = kind == .core && !Self.coreBugs.contains(bug)
            if runsOperator || isMissingInCore {
                return noEffect("--bug \(name)", outside: .members)
            }
        }
        return nil
    }

    private var faultProblem: String? {
        let injected = (kind ?? .members).faults
        guard let fault = without.first(where: { !injected.contains($0) }) else { return nil }
        let other = Options.Kind.allCases.first { $0.faults.contains(fault) } ?? .members
        return noEffect("--without \(fault.rawValue)", outside: other)
    }

    private func checkerProblem(_ known: [String]) -> String? {
        guard let name = ignored.first(where: { !known.contains($0) }) else { return nil }
        let list = known.sorted().map { "\n  \($0)" }.joined()
        return "unknown checker '\(name)' in \(worlds); pass one of these to --ignore:\(list)"
    }

    private func noEffect(_ option: String, outside world: Options.Kind) -> String {
        "\(option) has no effect in \(worlds); omit it, or use --world \(world.rawValue)"
    }

    /// The bugs that need a leader's replication progress or log, which `Member` does not expose.
    private static let coreOnlyBugs: InjectedBugs = [
        .commitsOldTerms, .countsLearners, .ignoresOutgoing,
    ]

    /// The bugs that the core world injects as well as the members world.
    private static let coreBugs: InjectedBugs = [
        .ignoresAppendTerm, .forgetsVote, .answersBeforeSync, .forgetsConfState,
    ]
}
