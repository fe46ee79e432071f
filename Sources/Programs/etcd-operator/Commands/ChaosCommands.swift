import ArgumentParser
import ClusterAPI
import MachineOperator
import Verbs

struct ChaosCommands: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "chaos",
        abstract: "Inject faults into a cluster and measure how it heals.",
        discussion: """
            Use these commands on game days to test how the operator, your alerts and your team \
            respond to a failure.
            """,
        subcommands: [ChaosRun.self, ChaosScenarios.self]
    )
}

struct ChaosScenarios: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "scenarios",
        abstract: "List the fault scenarios.",
        discussion: """
            The column STAYS WRITABLE is "no" for the scenarios that require --allow-downtime.
            """
    )

    func run() {
        var table = Table(["SCENARIO", "STAYS WRITABLE", "DESCRIPTION"])
        for scenario in ChaosScenario.allCases {
            table.add([
                scenario.rawValue, scenario.interruptsService ? "no" : "yes", scenario.summary,
            ])
        }
        Terminal.standardOutput.write(table.text(within: Terminal.standardOutput.columns))
    }
}

struct ChaosRun: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "run",
        abstract: "Inject a fault and measure the time until it is healed.",
        discussion: """
            Requires a running operator and a cluster that is ready, is not paused, and has the \
            annotation `etcd-operator.dev/chaos: allowed`. Scenarios that interrupt writes also \
            require --allow-downtime. Scenarios that remove data are refused within an hour of a \
            member replacement.

            Data is never deleted: it is moved to lost-TIME in the member's directory, and later \
            to the trash with that directory.

            DETECTED is the time from the fault to the operator's first event or step for the \
            affected members. HEALED is the time until all members are healthy. Exits with 1 if \
            the cluster does not heal within --timeout.

            EXAMPLES
              # Kill the leader five times
              etcd-operator chaos run quickstart --scenario kill-leader --rounds 5

              # Test recovery from quorum loss
              etcd-operator chaos run quickstart --scenario lose-majority --allow-downtime
            """
    )

    @Argument(help: clusterHelp, completion: .clusterNames)
    var words: [String] = []

    @Option(help: "The fault to inject; see `chaos scenarios`.")
    var scenario: ChaosScenario

    @Option(help: "The cluster, in place of the argument.", completion: .clusterNames)
    var cluster: String?

    @Option(help: "The number of times to inject the fault, waiting for healing each time.")
    var rounds = 1

    @Option(help: "How long to wait for healing in each round, such as 90s or 10m.")
    var timeout = "10m"

    @Flag(help: "Allow a scenario that interrupts writes.")
    var allowDowntime = false

    @OptionGroup var output: OutputOptions
    @OptionGroup var namespace: NamespaceOptions
    @OptionGroup var state: StateOptions

    func validate() throws {
        if words.isEmpty == (cluster == nil) {
            throw ValidationError("expected either NAME or --cluster")
        }
        if rounds < 1 { throw ValidationError("--rounds must be at least 1") }
        _ = try limit
    }

    private var limit: Duration { get throws { try duration(timeout, option: "--timeout") } }

    func run() async throws {
        let directory = try state.open()
        let name = try namespace.name(in: cluster.map { [$0] } ?? words)
        _ = try directory.resource(name)
        guard OperatorPresence(directory).processID != nil else {
            throw CommandFailure(
                .unsafe,
                "no operator is running to heal \(name.argument)",
                remedy: "start one with `etcd-operator run`"
            )
        }
        guard allowDowntime || !scenario.interruptsService else {
            throw CommandFailure(
                .unsafe,
                "scenario \(scenario.rawValue) interrupts writes to \(name.argument)",
                remedy: "pass --allow-downtime to run it anyway"
            )
        }
        let game = try ChaosRunner(directory, name)
        var reports: [ChaosResult] = []
        for round in 1...rounds {
            let report = try await game.play(scenario, within: try limit) { victims in
                let who = victims.joined(separator: ", ")
                Terminal.standardError.write("round \(round) of \(rounds): \(who)\n")
            }
            reports.append(ChaosResult(cluster: name, report: report))
            if report.healed == nil { break }
        }
        Terminal.standardOutput.write(output.text(of: reports, asList: true))
        guard reports.allSatisfy({ $0.report.healed != nil }) else {
            throw CommandFailure(
                .failed,
                "\(name.argument) did not heal within \(timeout)",
                remedy: "see `etcd-operator plan \(name.argument)`"
            )
        }
    }
}

extension ChaosScenario: ExpressibleByArgument {}

private struct ChaosResult: Printable {
    let cluster: ClusterName
    let report: ChaosRunner.Report

    static func headings(wide: Bool) -> [String] {
        ["SCENARIO", "MEMBERS", "DETECTED", "HEALED", "FIRST REACTION"]
    }

    func cells(wide: Bool) -> [String] {
        [
            report.scenario.rawValue, report.members.joined(separator: ","),
            report.detected?.text ?? "never", report.healed?.text ?? "never",
            report.reaction ?? "",
        ]
    }

    var namespace: String { cluster.namespace }

    var reference: String { "etcdcluster/\(cluster.name)" }

    private struct Document: Codable {
        let cluster: String
        let namespace: String
        let scenario: String
        let members: [String]
        let at: Timestamp
        let detectedMilliseconds: Int64?
        let reaction: String?
        let healedMilliseconds: Int64?
    }

    var tree: FieldTree {
        FieldTree(
            encoding: Document(
                cluster: cluster.name,
                namespace: cluster.namespace,
                scenario: report.scenario.rawValue,
                members: report.members,
                at: report.at,
                detectedMilliseconds: report.detected?.milliseconds,
                reaction: report.reaction,
                healedMilliseconds: report.healed?.milliseconds
            )
        )
    }
}
