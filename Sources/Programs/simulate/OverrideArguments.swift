import ArgumentParser
import SimulationKit
import Simulator

private let operatorBugNames: String = {
    let local = OperatorBug.allCases.map(\.rawValue).joined(separator: ", ")
    let kubernetes = KubernetesBug.allCases.map(\.rawValue).joined(separator: ", ")
    let world = "with --world kubernetes, which then injects only the faults that expose it"
    let sites = SiteBug.allCases.map(\.rawValue).joined(separator: ", ")
    return "\(local); \(world): \(kubernetes); with --world sites, likewise: \(sites)"
}()

/// The command-line options that override a seed's choices.
struct OverrideArguments: ParsableArguments {
    @Option(
        help: """
            What to simulate: members (full members), core (Raft only), operators (the operator \
            with simulated members), kubernetes (the operator and its agents in Pods) or sites \
            (operators with backup stores, standbys and users). By default each seed picks \
            members or core.
            """
    )
    var world: String?

    @Option(
        help: """
            Use these options instead of those that the seed draws, as --seed prints them. Only \
            for the worlds with an operator.
            """
    )
    var options: String?

    @Option(help: "Initial number of members, from 1 to 7.")
    var members: Int?

    @Option(help: "Number of key-value clients.")
    var clients: Int?

    @Option(help: "Number of watch clients.")
    var observers: Int?

    @Option(help: "Number of lease clients.")
    var holders: Int?

    @Option(help: "Maximum duration of fault injection, in simulated milliseconds.")
    var duration: Int?

    @Option(
        help: ArgumentHelp(
            "Disable a fault type (repeatable): "
                + Fault.allCases.map(\.rawValue).joined(separator: ", ") + "."
        )
    )
    var without: [String] = []

    @Option(
        help: ArgumentHelp(
            "Inject a bug to test the checkers: "
                + InjectedBugs.all.map(\.name).joined(separator: ", ")
                + "; with --world operators: "
                + operatorBugNames + "."
        )
    )
    var bug: [String] = []

    @Option(help: "Ignore a checker (repeatable). Each violation starts with its checker's name.")
    var ignore: [String] = []

    func overrides() throws -> Overrides {
        var overrides = Overrides()
        if let world {
            guard let kind = Options.Kind(rawValue: world) else {
                let known = "members, core, operators, kubernetes or sites"
                throw ValidationError("unknown world '\(world)'; use \(known)")
            }
            overrides.kind = kind
        }
        if let members, !(1...7).contains(members) {
            throw ValidationError("--members must be between 1 and 7")
        }
        overrides.stored = options
        overrides.members = members
        overrides.clients = clients
        overrides.observers = observers
        overrides.holders = holders
        overrides.duration = duration
        overrides.ignored = ignore
        for name in without {
            guard let fault = Fault(rawValue: name) else {
                throw ValidationError("unknown fault '\(name)'; see --help for the list")
            }
            overrides.without.append(fault)
        }
        for name in bug {
            if let bug = OperatorBug(rawValue: name) {
                try setOnce(&overrides.mistake, to: bug)
            } else if let bug = KubernetesBug(rawValue: name) {
                try setOnce(&overrides.kubernetesBug, to: bug)
            } else if let bug = SiteBug(rawValue: name) {
                try setOnce(&overrides.siteBug, to: bug)
            } else if let injected = InjectedBugs.all.first(where: { $0.name == name }) {
                overrides.bugs.insert(injected.bug)
            } else {
                throw ValidationError("unknown bug '\(name)'; see --help for the list")
            }
        }
        if let problem = overrides.problem { throw ValidationError(problem) }
        return overrides
    }

    private func setOnce<Bug: Equatable>(_ current: inout Bug?, to bug: Bug) throws {
        guard current == nil || current == bug else {
            throw ValidationError("only one operator bug can be injected; pass one --bug")
        }
        current = bug
    }
}
