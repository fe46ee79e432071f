import ArgumentParser
import Backup
import BackupJobs
import ClusterAPI
import ClusterModel
import MachineOperator
import ProcessesAndFiles
import Verbs

struct LocalBackupCreator: LocalBackend, BackupCreator {
    @Argument(help: clusterNameHelp, completion: .clusterNames)
    var cluster: String

    @OptionGroup var namespace: NamespaceOptions

    @Flag(help: .hidden)
    var scheduled = false

    /// With --scheduled: the operator needs the backup outside the schedule.
    @Flag(help: .hidden)
    var automatic = false

    /// With --automatic; see `Backup.isExtra`.
    @Flag(help: .hidden)
    var extra = false

    /// The `EtcdBackup` that requested this backup.
    @Option(help: .hidden)
    var request: String?

    @Option(help: .hidden)
    var memberBinary: String?

    @OptionGroup var output: OutputOptions
    @OptionGroup var state: StateOptions

    func create(takingOver: Bool) async throws {
        let directory = try state.open()
        let name = try directory.resource(namespace.name(in: [cluster])).name
        let line = StatusLine()
        defer { line.end() }
        let job = try BackupJob(
            of: directory.cluster(name),
            memberBinary: memberBinary,
            report: { line.show($0) }
        )
        if takingOver, let record = try directory.cluster(name).record(), record.isMeantToStop,
            !record.isExternal
        {
            try await job.takeOverWithoutBackup()
            try await awaitRelease(of: name, in: directory)
            line.end()
            let outcome = "has taken over its name; it is stopped, so no backup was taken"
            Terminal.standardError.write("\(name.argument) \(outcome)\n")
            return
        }
        var order = BackupJob.BackupOptions()
        order.cause = scheduled && request == nil ? .scheduled : .manual
        (order.isAutomatic, order.isExtra) = (automatic, extra)
        order.request = request
        order.seizes = takingOver
        // The operator retries its own jobs.
        let backup = try await scheduled ? job.run(order) : job.runWhenFree(order)
        // The delta log resumes a moment after a takeover, and until then its failure advises one.
        for _ in 0..<50 where takingOver && directory.cluster(name).backups.isLogFailing {
            try await Task.sleep(for: .milliseconds(100))
        }
        // Without a response, the status shows the backup after the next periodic reconcile.
        if !scheduled { _ = directory.requestReport(afterReconciling: name) }
        line.end()
        for warning in directory.cluster(name).backups.warnings {
            let label = Terminal.standardError.paint("warning:", .yellow)
            Terminal.standardError.write("\(label) \(warning)\n")
        }
        Terminal.standardOutput.write(output.text(of: [backup], asList: false))
    }

    /// Gives the operator some time to end a held start, so that `rollout status` can follow.
    private func awaitRelease(of name: ClusterName, in directory: StateDirectory) async throws {
        _ = directory.requestReport(afterReconciling: name)
        for _ in 0..<150 {
            guard let stop = try directory.cluster(name).record()?.plannedStop,
                stop.startAsked != nil, stop.successor != nil
            else { return }
            try await Task.sleep(for: .milliseconds(100))
        }
    }
}
