import ArgumentParser
import BackupJobs
import Planning
import StateFiles

struct BackupStandBy: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "stand-by",
        abstract: "Fetch what a standby lacks (internal).",
        shouldDisplay: false
    )

    @Argument var cluster: String
    @Option var order: String
    @Option var memberBinary: String?
    @OptionGroup var namespace: NamespaceOptions
    @OptionGroup var state: StateOptions

    func run() async throws {
        let order = try JSON.decode(StandbyOrder.self, from: Array(order.utf8))
        let name = namespace.name(cluster)
        let restore = try RestoreJob(of: name, in: try state.open(), memberBinary: memberBinary)
        try await StandbyJob(order, using: restore).run()
    }
}
