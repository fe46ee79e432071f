import ArgumentParser
import ClusterAPI
import Controller

/// The command line when the program is named `kubectl-etcd_operator`.
struct Plugin: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "kubectl etcd-operator",
        abstract: "Use, inspect, repair, back up, restore and adopt etcd clusters on Kubernetes.",
        discussion: """
            Runs kubectl, with your kubeconfig and permissions. Shows the status that the operator \
            last wrote.

            EXIT CODES
              0  success
              1  failure, including any of kubectl
              2  invalid usage
              3  cluster, member, backup, file or command not found
              4  refused as unsafe, or a precondition does not hold
            """,
        version: Version.current,
        subcommands: [
            PluginPlan.self, PluginDescribe.self, PluginJournal.self, PluginLogs.self,
            PluginExec.self, PluginCredentials.self, PluginRollout.self, PluginReplace.self,
            PluginMoveLeader.self, PluginTop.self, PluginUsage.self, PluginBackup.self,
            PluginRestore.self, PluginAdopt.self, PluginReport.self,
        ]
    )

    static var isInvoked: Bool {
        let path = CommandLine.arguments.first ?? ""
        return path.split(separator: "/").last == "kubectl-etcd_operator"
    }

    /// Rejects an option that was given to an action that does not use it.
    static func reject(_ option: String, if isMisplaced: Bool, onlyFor action: String) throws {
        if isMisplaced { throw ValidationError("\(option) applies only to \(action)") }
    }
}

struct PluginPlan: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "plan",
        abstract: "Show the operator's next step."
    )

    @Argument(help: clusterHelp)
    var words: [String]

    @Option(name: .shortAndLong, help: "Output format. Default: a text report.")
    var output: OutputFormat?

    @OptionGroup var kubectl: Kubectl

    func run() throws {
        let cluster = try ServedCluster(words, kubectl).resource()
        let report = PlanReport(cluster: cluster, operatorID: nil, isLocal: false)
        let layout = Layout(width: Terminal.standardOutput.columns)
        let text: String = output?.text(of: [report], asList: false) ?? report.text(layout)
        Terminal.standardOutput.write(text)
    }
}

struct PluginDescribe: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "describe",
        abstract: "Show the details of a cluster."
    )

    @Argument(help: clusterHelp)
    var words: [String]

    @OptionGroup var kubectl: Kubectl

    func run() throws {
        let served = try ServedCluster(words, kubectl)
        let description = ClusterDescription(
            try served.resource(),
            events: try served.events(),
            watcher: nil,
            width: Terminal.standardOutput.columns
        )
        Terminal.standardOutput.write(description.text)
    }
}

struct PluginJournal: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "journal",
        abstract: "List the last 200 changes that the operator made to a cluster."
    )

    @Argument(help: clusterHelp)
    var words: [String]

    @OptionGroup var since: SinceOption
    @OptionGroup var output: OutputOptions
    @OptionGroup var kubectl: Kubectl

    func run() throws {
        let served = try ServedCluster(words, kubectl)
        var entries = try served.journal()
        if let start = try since.start { entries.removeAll { $0.time < start } }
        if entries.isEmpty, output.format.isTable {
            Terminal.standardError.write("No journal entries for \(served.name.argument)\n")
            return
        }
        let lines = entries.map { JournalLine(cluster: served.name, entry: $0) }
        Terminal.standardOutput.write(output.text(of: lines, asList: true))
    }
}
