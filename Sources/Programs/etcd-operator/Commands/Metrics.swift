import Adapters
import ArgumentParser
import ClusterAPI
import MachineOperator
import OperatorMetrics
import Verbs

struct Metrics: ParsableCommand {
    static let configuration = CommandConfiguration(
        abstract: "Print Prometheus metrics for all clusters.",
        discussion: """
            Prints the metrics that `run --metrics-address HOST:PORT` serves at /metrics. Does not \
            need a running operator, so the output can also feed the node exporter's textfile \
            collector.

            EXAMPLES
              # Print all metrics
              etcd-operator metrics

              # Check the backup lag
              etcd-operator metrics | grep backup_lag
            """
    )

    @OptionGroup var state: StateOptions

    func run() throws {
        let directory = try state.open()
        let presence = OperatorPresence(directory, asking: true)
        let text = ClusterMetrics.text(
            of: try directory.resources(presence),
            users: try UserResource.all(in: directory, presence) {
                CommandFailure($1).tell(about: $0)
            },
            rejectedFiles: presence.rejections.map { $0.file },
            at: wallNow(),
            isManaged: presence.state == .working
        )
        Terminal.standardOutput.write(text)
    }
}

extension MetricsAddress: ExpressibleByArgument {
    package init?(argument: String) { self.init(argument) }
}
