import ArgumentParser
import ClusterAPI
import MachineOperator
import Verbs

struct Up: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        abstract: "Start a cluster that was stopped with `down`.",
        discussion: """
            The operator starts the members with their existing data. If no operator is running, \
            they start when one does.

            EXAMPLES
              # Start one cluster
              etcd-operator up quickstart

              # Start all clusters in the namespace
              etcd-operator up --all
            """
    )

    @OptionGroup var selection: ClusterSelection
    @OptionGroup var state: StateOptions

    func run() async throws {
        let directory = try state.open()
        try await selection.forEach(in: directory) { name in
            try await ControlClient(directory, waiting: Terminal.reportWaiting).up(name)
            let isRun = OperatorPresence(directory).processID != nil
            let who = isRun ? "the operator will" : "no operator is running; the next one will"
            print("\(name.argument) is marked as up: \(who) start its members")
        }
    }
}
