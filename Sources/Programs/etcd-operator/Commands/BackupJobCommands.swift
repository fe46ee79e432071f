import Adapters
import ArgumentParser
import BackupJobs
import ClusterAPI
import Machine
import MachinePorts
import Planning

// The subcommands of `backup` that the operator runs as jobs.

struct BackupPrepare: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "prepare",
        abstract: "Fetch the snapshot for a restore (internal).",
        shouldDisplay: false
    )

    @Argument var cluster: String
    @Option var restore: String
    @Flag var urlOfSpec = false
    @Option var memberBinary: String?
    @OptionGroup var namespace: NamespaceOptions
    @OptionGroup var state: StateOptions

    func run() async throws {
        guard var wanted = ClusterSpec.Restore(argument: restore) else {
            throw ValidationError("invalid --restore value; this command is for internal use")
        }
        let root = try state.open()
        let name = namespace.name(cluster)
        if urlOfSpec { wanted.url = try root.resource(name).spec.restore?.url }
        try await RestoreJob(of: name, in: root, memberBinary: memberBinary).run(wanted)
    }
}

struct BackupRewind: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "rewind",
        abstract: "Put the keys of an EtcdUser back (internal).",
        shouldDisplay: false
    )

    @Argument var cluster: String
    @Option var order: String
    @Option var memberBinary: String?
    @OptionGroup var namespace: NamespaceOptions
    @OptionGroup var state: StateOptions

    func run() async throws {
        let order = try JSON.decode(RewindJobRequest.self, from: Array(order.utf8))
        let directory = try state.open().cluster(namespace.name(cluster))
        try await RewindJob(of: directory, order, memberBinary: memberBinary).run()
    }
}

struct BackupCheckStore: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "look",
        abstract: "Check the backup store for missing backups (internal).",
        shouldDisplay: false
    )

    @Argument var cluster: String
    @Option var memberBinary: String?
    @OptionGroup var namespace: NamespaceOptions
    @OptionGroup var state: StateOptions

    func run() throws {
        let directory = try state.open().cluster(namespace.name(cluster))
        try BackupJob(of: directory, memberBinary: memberBinary) { _ in }.look(catchesUp: true)
    }
}

struct BackupFollow: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "follow",
        abstract: "Stream a cluster's changes to its delta log (internal).",
        shouldDisplay: false
    )

    @Argument var cluster: String
    @Option var memberBinary: String?
    @OptionGroup var namespace: NamespaceOptions
    @OptionGroup var state: StateOptions

    func run() async throws {
        let directory = try state.open()
        let own = directory.cluster(namespace.name(cluster))
        try await DeltaJob(of: own, in: directory, memberBinary: memberBinary).run()
    }
}

struct BackupAnnounce: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "announce",
        abstract: "Tell the backup stores of a stop or a start (internal).",
        shouldDisplay: false
    )

    @Argument var cluster: String
    @Option var order: String
    @Option var memberBinary: String?
    @OptionGroup var namespace: NamespaceOptions
    @OptionGroup var state: StateOptions

    func run() async throws {
        let order = try JSON.decode(StopJobRequest.self, from: Array(order.utf8))
        try await StopJob(of: try state.open().cluster(namespace.name(cluster)), order).run()
    }
}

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
        let order = try JSON.decode(StandbyFetchRequest.self, from: Array(order.utf8))
        let name = namespace.name(cluster)
        let restore = try RestoreJob(of: name, in: try state.open(), memberBinary: memberBinary)
        try await StandbyJob(order, using: restore).run()
    }
}
