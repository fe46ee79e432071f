import ArgumentParser
import Foundation
import SeededRandom
import SimulationKit
import Simulator

/// The simulator's command line. Seeds run in child processes, so that a crash is reported as a
/// violation instead of ending the whole run.
@main
struct Simulate: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "simulate",
        abstract: "Run deterministic simulations of members, Raft or the operator.",
        discussion: """
            The seed determines the cluster, workload, network, disks, clocks and faults, so a \
            seed replays identically on every machine. Exits with 1 if a checker reports a \
            violation, or over 5% of the linearizability checks reach no verdict. Ctrl-C stops \
            early and prints the summary of the completed seeds.

            EXAMPLES:
              simulate --seeds 1000 --jobs 4           run seeds 1 to 1000
              simulate --minutes 30 --first 5000000    run seeds for 30 minutes
              simulate --seed 42                       run one seed and print its options
              simulate --seed 42 --trace               run one seed and print every event
              simulate --seed 42 --members 3 --without partition --trace
              simulate --seeds 500 --bug forgetsVote   verify that an injected bug is found
            """
    )

    @Option(help: "Run only this seed.")
    var seed: UInt64?

    @Option(help: "Number of seeds to run. (default: 100, or as many as --minutes allows)")
    var seeds: UInt64?

    @Option(help: "First seed to run. (default: 1)")
    var first: UInt64?

    @Option(help: "Number of parallel worker processes.")
    var jobs = 1

    @Option(help: "Stop starting new seeds after this many minutes.")
    var minutes: Double?

    @Option(help: "Stop at the first seed that reaches this coverage counter; fail if none does.")
    var until: String?

    private var goal: CoverageCounter? { until.flatMap { CoverageCounter(rawValue: $0) } }

    @Flag(help: "Continue after a violation.")
    var keepGoing = false

    @Flag(help: "Report violations without searching for a smaller run that reproduces them.")
    var noShrink = false

    @Flag(help: "Print every simulated event. Requires --seed.")
    var trace = false

    @Option(name: .shortAndLong, help: "Summary format: table or json.")
    var output = Output.table

    enum Output: String, ExpressibleByArgument, CaseIterable {
        case table
        case json
    }

    private var json: Bool { output == .json }

    @OptionGroup(title: "Seed overrides")
    var changes: OverrideArguments

    @OptionGroup(visibility: .hidden)
    var role: Role

    struct Role: ParsableArguments {
        /// Run seeds as a worker, printing one report line for each.
        @Flag var worker = false
        /// As a worker, also print the abridged trace.
        @Flag var story = false
    }

    func validate() throws {
        if jobs < 1 { throw ValidationError("--jobs must be at least 1") }
        if trace && seed == nil { throw ValidationError("--trace requires --seed") }
        if trace && until != nil { throw ValidationError("--trace runs one seed; omit --until") }
        if trace && json { throw ValidationError("--trace prints text; omit --output json") }
        if seeds == 0 { throw ValidationError("--seeds must be at least 1") }
        if let minutes, !(minutes.isFinite && minutes > 0) {
            throw ValidationError("--minutes must be greater than 0")
        }
        if seed != nil && first != nil {
            throw ValidationError("--seed cannot be combined with --first; omit one of them")
        }
        if seed != nil && (seeds != nil || minutes != nil) {
            throw ValidationError(
                "--seed cannot be combined with --seeds or --minutes; use --first to run a range"
            )
        }
    }

    func run() throws {
        let overrides = try changes.overrides()
        let counters = (overrides.kind ?? .members).occasions
        if let until, !counters.contains(where: { $0 == goal }) {
            throw ValidationError("unknown counter '\(until)'; a run's summary lists the world's")
        }
        if role.worker {
            Interruption.leaveToParent()
            let worker = Worker(overrides: overrides, tellsStory: role.story)
            worker.run(first: first ?? 1, count: seeds ?? 1)
            return
        }
        if let seed, trace {
            let report = Simulation.run(
                Seed(seed),
                overrides,
                trace: Trace(.everything) { print($0) }
            )
            print(report.violation.map { "VIOLATION \($0)" } ?? "no violation")
            throw report.violation == nil ? ExitCode.success : ExitCode.failure
        }
        let plan = WorkerPool.Plan(
            first: seed ?? first ?? 1,
            count: seed == nil ? seeds ?? (minutes == nil ? 100 : .max) : 1,
            jobs: jobs,
            seconds: minutes.map { $0 * 60 },
            stopsAtViolation: !keepGoing,
            goal: goal
        )
        var summary = Summary(first: plan.first, overrides.kind)
        if seed != nil, !json {
            print("\(overrides.applied(to: Seed(plan.first)))")
        }
        Interruption.watch()
        let display = ProgressLine(total: plan.count, isShown: !json && seed == nil)
        var reachedBy: UInt64?
        WorkerPool(plan: plan, overrides: overrides).run { report in
            summary.add(report)
            if let goal, report.occasions[goal] > 0 { reachedBy = report.seed }
            if let violation = report.violation, keepGoing {
                display.tell("VIOLATION in seed \(report.seed): \(violation)")
            }
            display.show(summary)
        }
        display.clear()
        summary.end()
        for (index, report) in summary.violated.enumerated() {
            let isShown = index < 3
            let shrinks = isShown && !noShrink && Interruption.signal == nil
            let find = ShrunkViolation(report, overrides, shrinks: shrinks)
            summary.finds.append(find)
            if isShown, !json { print(find.text) }
        }
        print(json ? summary.json : summary.text)
        if !summary.violated.isEmpty { throw ExitCode.failure }
        if summary.undecided.areTooMany {
            display.tell("FAILED: \(summary.undecided)")
            throw ExitCode.failure
        }
        if let signal = Interruption.signal { throw ExitCode(128 + signal) }
        guard let until else { return }
        guard let reachedBy else {
            display.tell("FAILED: no seed reaches \(until)")
            throw ExitCode.failure
        }
        display.tell("seed \(reachedBy) reaches \(until)")
    }
}
