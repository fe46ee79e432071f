import Adapters
import ArgumentParser
import BackupJobs
import ClusterAPI
import ClusterModel
import HostAdapters
import Libc
import ProcessesAndFiles

// The subcommands of `backup` that the operator runs as jobs.

struct JobOptions: ParsableArguments {
    @Option var memberBinary: String?
    @OptionGroup var namespace: NamespaceOptions
    @OptionGroup var state: StateOptions

    func directory(of cluster: String) throws -> ClusterDirectory {
        try state.open().cluster(namespace.name(cluster))
    }
}

struct BackupPrepare: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "prepare",
        abstract: "Fetch the snapshot for a restore (internal).",
        shouldDisplay: false
    )

    @Argument var cluster: String
    @Option var restore: String
    @Flag var urlOfSpec = false
    @OptionGroup var job: JobOptions

    func run() async throws {
        guard var wanted = ClusterSpec.Restore(argument: restore) else {
            throw ValidationError("invalid --restore value; this command is for internal use")
        }
        let root = try job.state.open()
        let name = job.namespace.name(cluster)
        if urlOfSpec { wanted.url = try root.resource(name).spec.restore?.url }
        wanted.secretURL = environment(ClusterSpec.Restore.secretURLVariable)
        try await RestoreJob(of: name, in: root, memberBinary: job.memberBinary).run(wanted)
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
    @OptionGroup var job: JobOptions

    func run() async throws {
        let order = try JSON.decode(RewindJobRequest.self, from: Array(order.utf8))
        let directory = try job.directory(of: cluster)
        try await RewindJob(of: directory, order, memberBinary: job.memberBinary).run()
    }
}

struct BackupCheckStore: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "look",
        abstract: "Check the backup store for missing backups (internal).",
        shouldDisplay: false
    )

    @Argument var cluster: String
    @OptionGroup var job: JobOptions

    func run() async throws {
        let directory = try job.directory(of: cluster)
        try await BackupJob(of: directory, memberBinary: job.memberBinary) { _ in }.checkStores()
    }
}

struct BackupFollow: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "follow",
        abstract: "Stream a cluster's changes to its delta log (internal).",
        shouldDisplay: false
    )

    @Argument var cluster: String
    @OptionGroup var job: JobOptions

    func run() async throws {
        // Otherwise a large revision takes twice its size, and the job keeps much of that.
        returnLargeBuffersToSystem()
        let directory = try job.state.open()
        let own = directory.cluster(job.namespace.name(cluster))
        try await DeltaJob(of: own, in: directory, memberBinary: job.memberBinary).run()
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
    @OptionGroup var job: JobOptions

    func run() async throws {
        let order = try JSON.decode(StopJobRequest.self, from: Array(order.utf8))
        try await StopJob(of: try job.directory(of: cluster), order).run()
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
    @OptionGroup var job: JobOptions

    func run() async throws {
        let order = try JSON.decode(StandbyFetchRequest.self, from: Array(order.utf8))
        let name = job.namespace.name(cluster)
        let restore = try RestoreJob(
            of: name,
            in: try job.state.open(),
            memberBinary: job.memberBinary
        )
        try await StandbyJob(order, using: restore).run()
    }
}
