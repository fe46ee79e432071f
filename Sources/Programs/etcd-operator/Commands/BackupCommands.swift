import ArgumentParser
import Backup
import BackupJobs
import ClusterAPI
import DiskIO
import Machine
import MachineOperator
import MachinePorts
import Planning
import StateFiles

struct BackupCommands: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "backup",
        abstract: "Create, inspect, verify and delete backups.",
        discussion: """
            spec.backup sets a cluster's backup store, schedule and retention. These commands do \
            not need a running operator. All except `create` also work without the state \
            directory: pass the cluster's spec file with --filename.

            To restore a backup, use `etcd-operator restore`.

            EXAMPLES
              # Take a backup now, then list all backups
              etcd-operator backup create quickstart
              etcd-operator backup list quickstart

              # Save the latest backup as an etcd snapshot file
              etcd-operator backup export quickstart latest quickstart.db
            """,
        subcommands: [
            BackupCreate.self, BackupList.self, BackupDescribe.self, BackupVerify.self,
            BackupExport.self, BackupCat.self, BackupDiff.self, BackupDelete.self,
            BackupPrepare.self, BackupStandBy.self, BackupLook.self,
            BackupFollow.self, BackupRewind.self,
        ]
    )
}

/// The cluster whose backups a command is about.
struct BackupScope: ParsableArguments {
    @Argument(help: "The cluster: NAME or etcdcluster/NAME.", completion: .clusterNames)
    var cluster: String

    @OptionGroup var namespace: NamespaceOptions

    @Option(
        name: .shortAndLong,
        help: ArgumentHelp(
            "Read spec.backup from this spec file instead of the state directory.",
            valueName: "file"
        ),
        completion: .file()
    )
    var filename: String?

    @OptionGroup var state: StateOptions

    var name: ClusterName {
        get throws { namespace.name(try ResourceKind.name(in: [cluster])) }
    }

    /// As it is declared.
    var resource: EtcdCluster {
        get throws {
            let name = try name
            guard let filename else { return try state.open().resource(name) }
            let file = SpecFile(path: filename, bytes: try SpecSource(path: filename).read())
            guard file.errors.isEmpty else {
                throw CommandFailure(.failed, lines: file.errors.joined(separator: "\n"))
            }
            guard let found = file.clusters.first(where: { $0.name == name }) else {
                throw CommandFailure(.notFound, "\(filename) does not declare cluster \(name)")
            }
            return found
        }
    }

    /// What the spec says of backups.
    var spec: ClusterSpec.Backup { get throws { try resource.spec.backup } }

    /// Tells the cluster from others of its name; nil where nothing is known of it here.
    var uid: String? {
        get throws { filename == nil ? try state.open().cluster(try name).record()?.uid : nil }
    }

    func series() throws -> BackupSeries { try BackupSeries(of: try name, try spec) }

    /// The cluster's directory; nil with --filename.
    func directory() throws -> ClusterDirectory? {
        filename == nil ? try state.open().cluster(try name) : nil
    }

    /// Updates the operator's view of the backup store. If that fails here, the operator's next
    /// periodic check does it.
    func refreshStatus(memberBinary: String? = nil) {
        guard (try? spec.store.isThere) == true, let cluster = try? directory() else { return }
        try? BackupJob(of: cluster, memberBinary: memberBinary) { _ in }.look()
    }
}

/// One backup of a cluster's.
struct BackupChoice: ParsableArguments {
    @OptionGroup var scope: BackupScope

    @OptionGroup var name: BackupName

    var backup: String { name.backup }

    func find(in series: BackupSeries, _ contents: BackupSeries.Contents) throws -> Backup {
        try series.checkReadable(backup, in: contents, of: try scope.uid)
        return try series.backup(backup, in: contents, of: try scope.uid)
    }
}

struct BackupCreate: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "create",
        abstract: "Take a full backup now.",
        discussion: """
            Takes a snapshot from a follower, compares its hash with another member's, and writes \
            it to the backup store. The backup counts only after it has been read back and \
            verified. Older backups are then pruned according to spec.backup.retention.

            EXAMPLES
              # Take a backup
              etcd-operator backup create quickstart

              # Take a backup and print its name
              etcd-operator backup create quickstart -o json | jq -r .name
            """
    )

    @Argument(help: "The cluster: NAME or etcdcluster/NAME.", completion: .clusterNames)
    var cluster: String

    @OptionGroup var namespace: NamespaceOptions

    @OptionGroup var ownership: TakeOverOption

    @Flag(help: .hidden)
    var scheduled = false

    /// With --scheduled: the operator needs the backup outside the schedule.
    @Flag(help: .hidden)
    var automatic = false

    /// The `EtcdBackup` that asks for it.
    @Option(help: .hidden)
    var request: String?

    @Option(help: .hidden)
    var memberBinary: String?

    @OptionGroup var output: OutputOptions
    @OptionGroup var state: StateOptions

    func run() async throws {
        let directory = try state.open()
        let name = try directory.resource(namespace.name(try ResourceKind.name(in: [cluster]))).name
        let line = StatusLine()
        defer { line.end() }
        let job = try BackupJob(
            of: directory.cluster(name),
            memberBinary: memberBinary,
            report: { line.show($0) }
        )
        var order = BackupJob.Order()
        order.cause = scheduled && request == nil ? .scheduled : .manual
        order.isAutomatic = automatic
        order.request = request
        order.seizes = ownership.takeOver
        let backup = try await job.run(order)
        // Without a response, the status shows the backup after the next periodic reconcile.
        if !scheduled { _ = directory.requestReport(afterReconciling: name) }
        line.end()
        for warning in directory.cluster(name).backups.warnings {
            let label = Terminal.standardError.paint("warning:", .yellow)
            Terminal.standardError.write("\(label) \(warning)\n")
        }
        Terminal.standardOutput.write(output.text(of: [backup], asList: false))
    }
}

struct BackupList: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "list",
        abstract: "List a cluster's backups, oldest first.",
        discussion: """
            Lists the full backups in the cluster's backup stores. Gaps and unreadable segments \
            in the delta log are reported on standard error. So is the origin of each timeline, \
            once a restore, a recovery or a promotion has begun one.

            EXAMPLES
              # List backups
              etcd-operator backup list quickstart

              # List backups when only the spec file and the backup store are left
              etcd-operator backup list quickstart -f quickstart.yaml

              # Include deleted backups, as JSON
              etcd-operator backup list quickstart --deleted -o json
            """,
        aliases: ["ls"]
    )

    @OptionGroup var scope: BackupScope

    @OptionGroup var options: ListOptions

    func run() throws {
        let output = options.output
        let series = try scope.series()
        let uploaded = try scope.directory()?.lastUpload(to: try scope.spec)
        let check = try scope.directory()?.backups.segmentCheck ?? SegmentCheck(reads: true)
        let contents = try storing { () throws(StoreError) in try series.contents(checking: check) }
        warn(of: contents.outage)
        let label = Terminal.standardError.paint("warning:", .yellow)
        for (name, problem) in contents.problems.sorted(by: { $0.key < $1.key }) {
            Terminal.standardError.write("\(label) backup \(name) is unusable: \(problem)\n")
        }
        for (_, problem) in contents.unreadableDeltas.sorted(by: { $0.key < $1.key }) {
            Terminal.standardError.write("\(label) \(problem)\n")
        }
        try reportGaps(in: contents, uploaded: uploaded)
        let shown = options.deleted ? contents.backups : contents.kept
        if shown.isEmpty, output.format.isTable {
            Terminal.standardError.write(
                "No backups of \(series.cluster) in \(series.place)\n"
            )
            return try reportTimelines(in: contents)
        }
        Terminal.standardOutput.write(output.text(of: shown, asList: true))
        for backup in shown where output.format.isTable {
            guard let since = contents.deleted[backup.name] else { continue }
            let end = Timestamp(seconds: since.advanced(by: BackupSeries.grace).seconds)
            Terminal.standardError.write("\(backup.name) is deleted; recoverable until \(end)\n")
        }
        if output.format.isTable { try reportTimelines(in: contents) }
    }

    private func reportTimelines(in contents: BackupSeries.Contents) throws {
        let all = contents.timelines
        guard all.count > 1 || all.first?.origin?.isRepeatable == true else { return }
        let choice = TimelineChoice(try scope.uid.map { .cluster($0) } ?? .name, among: all)
        let lines = all.map { "  \($0)\($0 == choice.timeline ? ": latest" : "")\n" }
        let problem = choice.problem ?? TimelineChoice(.name, among: all).problem
        let label = Terminal.standardError.paint("warning:", .yellow)
        let warning = problem.map { "\(label) \($0)\n" } ?? ""
        Terminal.standardError.write("\nTimelines:\n" + lines.joined() + warning)
    }

    /// Warns of a gap that stops a restore of `latest`, and notes the others.
    private func reportGaps(in contents: BackupSeries.Contents, uploaded: StoredChange?) throws {
        let current = contents.backup("latest", of: try scope.uid)?.lineage
        for lineage in Set(contents.kept.map(\.lineage)).sorted() {
            for gap in contents.gaps(in: lineage, uploaded: uploaded?.lastRevision(in: lineage)) {
                if lineage == current, gap.closedBy == nil {
                    warn(of: gap)
                    scope.refreshStatus()
                } else {
                    Terminal.standardError.write("note: \(gap)\n")
                }
            }
        }
    }
}

struct BackupDescribe: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "describe",
        abstract: "Show the details of a backup.",
        discussion: """
            Shows the backup's revision, hash, size, source member and encryption key ID, and the \
            cluster's spec at the time of the backup.

            EXAMPLES
              # Describe the latest backup
              etcd-operator backup describe quickstart latest
            """
    )

    @OptionGroup var choice: BackupChoice

    func run() throws {
        let series = try choice.scope.series()
        let contents = try storing { () throws(StoreError) in try series.contents() }
        warn(of: contents.outage)
        let backup = try choice.find(in: series, contents)
        let stores = series.reachable(in: contents).filter { store in
            (store.contents.backups + store.contents.damaged).contains { $0.name == backup.name }
        }
        let layout = Layout(width: Terminal.standardOutput.columns)
        let compacted = backup.compactRevision < 0 ? "none" : "\(backup.compactRevision)"
        let facts = [
            layout.pair("Name", backup.name),
            layout.pair("Cluster", "\(series.cluster)"),
            layout.pair("Cluster ID", backup.clusterID),
            layout.pair("Incarnation", "\(backup.incarnation)"),
            layout.pair(
                "Timeline",
                backup.lineage + (backup.origin.map { " (\($0.summary))" } ?? "")
            ),
            layout.pair("Time", "\(Timestamp(seconds: backup.time.seconds))"),
            layout.pair("Cause", backup.causeText),
            layout.pair("Revision", "\(backup.revision)"),
            layout.pair("Compacted", compacted),
            layout.pair("HashKV", "\(backup.hash)"),
            layout.pair("Taken from", "\(backup.member), version \(backup.etcdVersion)"),
            layout.pair("Confirmed by", backup.confirmedBy ?? "no other member"),
            layout.pair("Snapshot", Quantity(bytes: backup.snapshot.size).rounded),
            layout.pair("Stored", Quantity(bytes: backup.object.size).rounded),
            layout.pair("Encryption", backup.keyID.map { "key \($0)" } ?? "none"),
            layout.pair("Store", stores.map(\.series.store.place).joined(separator: ", ")),
        ]
        let declared = backup.resource.map { layout.section("Cluster manifest", $0.yaml) } ?? ""
        Terminal.standardOutput.write(facts.joined() + declared)
    }
}

struct BackupDelete: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "delete",
        abstract: "Delete a backup.",
        discussion: """
            Use --undo within 24 hours to recover it. An unusable backup is removed immediately \
            and cannot be recovered. Deleting a backup that is missing from the backup store stops \
            the operator from reporting it.

            EXAMPLES
              # Delete a backup
              etcd-operator backup delete quickstart full-20261122-101500-1f2e3d4c

              # Recover it
              etcd-operator backup delete quickstart full-20261122-101500-1f2e3d4c --undo
            """
    )

    @OptionGroup var choice: BackupChoice

    @OptionGroup var options: DeleteOptions

    func validate() throws { try options.check(choice.backup) }

    func run() throws {
        let undo = options.undo
        let series = try choice.scope.series()
        let contents = try storing { () throws(StoreError) in try series.contents() }
        if !undo, contents.problems[choice.backup] != nil {
            try storing { () throws(StoreError) in
                for store in try series.holders(of: choice.backup, in: contents)
                where store.contents.problems[choice.backup] != nil {
                    try store.series.discard(choice.backup, of: store.contents)
                }
            }
            // While another backup is on its way this one may be missed, and is gone all the same.
            _ = try? isForgotten(choice.backup, isDiscarded: true)
            Terminal.standardOutput.write("\(choice.backup) permanently deleted\n")
            return
        }
        if !undo, try isForgotten(choice.backup) {
            Terminal.standardOutput.write("\(choice.backup) is no longer reported as missing\n")
            return
        }
        let backup = try choice.find(in: series, contents)
        try storing { () throws(StoreError) in
            for (copy, _) in try series.holders(of: backup.name, in: contents) {
                if undo { try copy.restoreDeleted(backup) } else { try copy.delete(backup) }
            }
        }
        let what = undo ? "recovered" : "deleted; use --undo within 24 hours to recover it"
        Terminal.standardOutput.write("\(backup.name) \(what)\n")
    }

    /// The store has lost it, and the operator has told that so far.
    private func isForgotten(_ backup: String, isDiscarded: Bool = false) throws -> Bool {
        guard choice.scope.filename == nil else { return false }
        let cluster = try choice.scope.state.open().cluster(try choice.scope.name)
        return try cluster.backups.forget(backup, isDiscarded: isDiscarded)
    }
}

/// What the operator begins a restore with; people need not know of it.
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
        let order = try JSON.decode(RewindOrder.self, from: Array(order.utf8))
        let directory = try state.open().cluster(namespace.name(cluster))
        try await RewindJob(of: directory, order, memberBinary: memberBinary).run()
    }
}

struct BackupLook: ParsableCommand {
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
        try await DeltaJob(of: directory.cluster(namespace.name(cluster)), in: directory).run()
    }
}
