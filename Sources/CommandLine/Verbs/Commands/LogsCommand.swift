package import ArgumentParser

package protocol LogSource: Backend {
    func showLogs(_ shown: LogOptions) async throws
}

package struct LogsCommand<Source: LogSource>: AsyncParsableCommand {
    package static var configuration: CommandConfiguration {
        Source.kind.command(
            "logs",
            "Print the logs of a member or of a whole cluster.",
            """
            [local]
            Prints the log of the member's current run, or of its last run if it is stopped. For a \
            cluster, merges the logs of all members by time and prefixes each line with the \
            member's name. Does not need a running operator.

            [local]
            --since also searches earlier runs. It uses each line's own timestamp; a line without \
            one, such as a stack trace, belongs to the line before it.

            [kubectl]
            For a cluster, prints the logs of its members and its work Pod, and starts each line \
            with the Pod's name. --follow follows the Pods that exist now.

            EXAMPLES
              # Print one member's log
              etcd-operator logs quickstart-0

              # Follow all members, starting with the last 20 lines of each
              etcd-operator logs quickstart --follow --tail 20

              # Print the last ten minutes of one member's log
              etcd-operator logs quickstart/quickstart-2 --since 10m

              # See why a member last exited
              etcd-operator logs quickstart-1 --previous --tail 20
            """
        )
    }

    @OptionGroup var options: LogOptions
    @OptionGroup var source: Source

    package init() {}

    package func run() async throws { try await source.showLogs(options) }
}

/// Which lines `logs` prints.
package struct LogOptions: ParsableArguments {
    package init() {}

    @Flag(
        name: .shortAndLong,
        help: "Stream new lines until interrupted, across member restarts and log rotation."
    )
    package var follow = false

    @Option(
        parsing: .unconditional,
        help: ArgumentHelp(
            "Print only this many recent lines of each member; -1 prints all.",
            valueName: "lines"
        )
    )
    package var tail: Int?

    @OptionGroup package var since: SinceOption

    @Flag(
        name: .shortAndLong,
        help: """
            Print the previous log file: the previous run, or the earlier part of this run if its \
            log was rotated at 16 MiB. On Kubernetes, the log of the Pod's previous container.
            """
    )
    package var previous = false

    package func validate() throws {
        if let tail, tail < -1 {
            throw ValidationError("--tail: expected 0 or more, or -1 for all lines")
        }
        if follow, previous {
            throw ValidationError("--follow and --previous cannot be used together")
        }
    }
}
