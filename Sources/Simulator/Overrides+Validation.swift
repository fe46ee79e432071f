import Raft

extension Overrides {
    /// Why one of the overrides is invalid or would have no effect, in terms of the flags of
    /// `simulate`; nil if there is no such override.
    package var problem: String? { countProblem ?? bugProblem ?? faultProblem ?? checkerProblem }

    private var isOfOperators: Bool { kind == .operators }

    /// The worlds that the run can use, for messages.
    private var worlds: String {
        kind.map { "the \($0.rawValue) world" } ?? "the members and core worlds"
    }

    private var countProblem: String? {
        let mayRunMembers = kind == nil || kind == .members
        let counts: [(flag: String, value: Int?, isUsed: Bool)] = [
            ("--clients", clients, !isOfOperators),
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
        if let mistake, !isOfOperators {
            return noEffect("--bug \(mistake.rawValue)", outside: .operators)
        }
        for (name, bug) in PlantedBugs.all where bugs.contains(bug) {
            let isMissingInCore = kind == .core && !Self.coreBugs.contains(bug)
            if isOfOperators || isMissingInCore {
                return noEffect("--bug \(name)", outside: .members)
            }
        }
        return nil
    }

    private var faultProblem: String? {
        let injected = isOfOperators ? Fault.ofOperators : Fault.ofMembers
        guard let fault = without.first(where: { !injected.contains($0) }) else { return nil }
        let other: Options.Kind = isOfOperators ? .members : .operators
        return noEffect("--without \(fault.rawValue)", outside: other)
    }

    private var checkerProblem: String? {
        let known = isOfOperators ? OperatorChecker.allNames : Self.memberCheckers
        guard let name = ignored.first(where: { !known.contains($0) }) else { return nil }
        let list = known.sorted().map { "\n  \($0)" }.joined()
        return "unknown checker '\(name)' in \(worlds); pass one of these to --ignore:\(list)"
    }

    private func noEffect(_ option: String, outside world: Options.Kind) -> String {
        "\(option) has no effect in \(worlds); omit it, or use --world \(world.rawValue)"
    }

    /// The bugs that have a hook in Raft or in the core world.
    private static let coreBugs: PlantedBugs = [
        .ignoresAppendTerm, .commitsOldTerms, .countsLearners, .ignoresOutgoing, .forgetsVote,
        .answersBeforeSync, .forgetsConfState,
    ]

    /// The checkers of the members and core worlds.
    private static let memberCheckers: [String] = [
        AcknowledgedWritesChecker.name, AppliedOnceChecker.name, AppliedStateChecker.name,
        Chronicle.name, CommittedLogChecker.name, DurabilityChecker.name, LeaderChecker.name,
        LeaseChecker.earlyName, LeaseChecker.equalName, LeaseChecker.foundName,
        LeaseChecker.lateName, LeaseChecker.replacedName, LeaseChecker.wholeName,
        LinearizabilityChecker.name, LogMatchingChecker.name, MembershipChecker.name,
        QuorumChecker.name, RevisionChecker.name, WatchChecker.endName, WatchChecker.name,
        "a snapshot that was taken is there", "answers fit their requests", "convergence",
        "damaged logs are noticed", "members start again", "messages survive the wire",
        "no invariant breaks", "nodes start again", "progress after the faults",
    ]
}

extension OperatorChecker {
    fileprivate static let allNames: [String] = [
        loss, end, beginning, twins, quorum, single, used, needed, deletion, haste, consent,
        obedience, repetition, trial, timing, engine, admission, hibernation, pause, unasked,
        sharing, alarm, convergence, once, target, safety, revisions,
    ]
}
