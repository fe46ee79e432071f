package import ArgumentParser

package protocol PlanSource: Backend {
    /// - Parameter format: Nil for a text report.
    func showPlans(as format: OutputFormat?) async throws
}

package struct PlanCommand<Source: PlanSource>: AsyncParsableCommand {
    package static var configuration: CommandConfiguration {
        let preview = Source.kind == .local ? ", or preview a spec edit" : ""
        return Source.kind.command(
            "plan",
            "Show the operator's next step\(preview).",
            """
            Shows the next step and its reason, what the operator is waiting for or blocked by, \
            abnormal conditions, and unhealthy members. If no operator is running, shows the last \
            recorded plan.

            [local]
            --watch prints the plan again whenever it changes.

            [local]
            With --filename, previews a spec file without applying it: each changed field, how the \
            change is applied, and the steps that the operator would take, in order. The times \
            assume that every step succeeds immediately; starting members and copying data take \
            extra time. Exits with 4 if the edit would be refused.

            EXAMPLES
              # Show the next step for a cluster
              etcd-operator plan quickstart

            [local]
              # Preview an edited spec file
              etcd-operator plan -f edited.yaml

            [local]
              # Show one row for each cluster in all namespaces
              etcd-operator plan -A -o table

              # Show what blocks the next step
              etcd-operator plan quickstart -o json | jq .plan.blockedBy
            """
        )
    }

    @OptionGroup var source: Source

    @Option(
        name: [.customShort("o"), .customLong("output")],
        help: "Output format. Default: a text report."
    )
    var format: OutputFormat?

    package init() {}

    package func run() async throws { try await source.showPlans(as: format) }
}

extension [PlanReport] {
    package var text: String {
        let layout = Layout(width: Terminal.standardOutput.columns)
        return map { $0.text(layout) }.joined(separator: "\n\n")
    }
}
