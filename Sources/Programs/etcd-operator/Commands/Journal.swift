import ArgumentParser
import ClusterAPI
import Controller
import Machine

struct Journal: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        abstract: "List the changes that the operator made to a cluster.",
        discussion: """
            Prints one line for each step, oldest first, with its result (`done`, `begun` or the \
            error) and its reason. -o wide adds the state before and after the step. Repeated \
            identical failures share one line. Does not need a running operator.

            In scripts, use -o json and match on the stable fields `kind` (the type of step, such \
            as AddLearner) and `target` (the member's name; its ID for RemoveMember; \
            comma-separated names for StopMembers). Steps on the whole cluster have no `target`, \
            and lines written by older releases have neither field. The wording of `step` and \
            `reason` may change.

            EXAMPLES
              # List all changes
              etcd-operator journal quickstart

              # List the last hour's changes, with the state before and after
              etcd-operator journal quickstart -o wide --since 1h

              # Watch the kind and target of each step
              etcd-operator journal quickstart --watch -o json | jq -c '{kind, target}'
            """
    )

    @Argument(help: optionalClusterHelp, completion: .clusterNames)
    var words: [String] = []

    @OptionGroup var since: SinceOption
    @OptionGroup var watching: WatchOptions
    @OptionGroup var output: OutputOptions
    @OptionGroup var namespace: NamespaceOptions
    @OptionGroup var state: StateOptions

    func validate() throws {
        if !words.isEmpty { _ = try ResourceKind.name(in: words) }
    }

    func run() async throws {
        let directory = try state.open()
        let name = try directory.cluster(named: words, namespace)
        _ = try directory.resource(name)
        let start = try since.start
        var follower = directory.cluster(name).followJournal()
        guard watching.watch else {
            let lines = try lines(from: &follower, of: name, start)
            if lines.isEmpty, output.format.isTable {
                Terminal.standardError.write("No journal entries for \(name.argument)\n")
                return
            }
            Terminal.standardOutput.write(output.text(of: lines, asList: true))
            return
        }
        let changes = try StateWatch()
        var stream = PrintStream<JournalLine>(output.format, noHeaders: output.noHeaders)
        var presence = PresenceNote()
        try await untilInterrupted(changes) {
            changes.add(try directory.watchedFolders { $0 == name })
            if output.format.isTable { presence.tell(directory) }
            let lines = try lines(from: &follower, of: name, start)
            return Terminal.standardOutput.write(stream.text(of: lines))
        }
    }

    private func lines(
        from follower: inout LineFollower<JournalEntry>,
        of name: ClusterName,
        _ start: Timestamp?
    ) throws -> [JournalLine] {
        try follower.next().filter { entry in start.map { entry.time >= $0 } ?? true }
            .map { JournalLine(cluster: name, entry: $0) }
    }
}
