import ArgumentParser
import ClusterAPI
import KubernetesAPI
import SystemClock

struct PluginRestore: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "restore",
        abstract: "Restore a cluster from a backup or to a point in time.",
        discussion: """
            Checks the backup in the cluster's work Pod, sets spec.restore with a new ID, and \
            returns. The operator builds a member from the backup, switches the cluster to it, \
            and saves the old data. Wait for it with `rollout status`.
            """
    )

    @Argument(help: clusterHelp)
    var words: [String]

    @Option(help: "A backup name from `backup list`, or latest for the most recent saved state.")
    var to = "latest"

    @Option(help: "Restore to this RFC 3339 time. Requires spec.backup.continuous at that time.")
    var time: String?

    @Option(help: "Restore to this revision. Requires spec.backup.continuous at that revision.")
    var revision: Int64?

    @Flag(help: "Restore users and roles as of the preceding full backup, even if they changed.")
    var allowOldUsers = false

    @Flag(help: "Show what the restore would do, without changing anything.")
    var plan = false

    @Flag(help: "Print the patch instead of applying it.")
    var dryRun = false

    @OptionGroup var kubectl: Kubectl

    func validate() throws {
        guard TextRule.label(maxLength: 63).accepts(to) else {
            throw ValidationError("--to: expected a backup name or latest, found \"\(to)\"")
        }
        if let time, Timestamp(time) == nil {
            throw ValidationError("expected a time such as 2026-11-22T10:15:00Z, not \(time)")
        }
        if let revision, revision < 1 { throw ValidationError("--revision must be at least 1") }
        if time != nil, revision != nil {
            throw ValidationError("--time and --revision cannot be used together")
        }
        if plan, dryRun { throw ValidationError("--plan and --dry-run cannot be used together") }
    }

    func run() throws {
        let served = try ServedCluster(words, kubectl)
        try served.checkHasStore()
        let explanation = try preview(served)
        if plan { return print(explanation, terminator: "") }

        let digits: String = Timestamp(seconds: wallNow().seconds).description.filter(\.isNumber)
        // The nulls remove what an earlier restore left in the spec.
        let source: Object = ["backup": .string(to), "cluster": .null, "file": .null, "url": .null]
        var target = Object.null
        var place = to == "latest" ? "from the latest backup" : "from backup \(to)"
        if let moment = Timestamp(time ?? "") {
            target = ["time": .string(moment.description), "revision": .null]
            place = "to \(moment)"
        } else if let revision {
            target = ["time": .null, "revision": .integer(revision)]
            place = "to revision \(revision)"
        }
        let id = Object.string("restore-\(digits)")
        let oldUsers = allowOldUsers ? Object.bool(true) : Object.null
        let restore: Object = ["id": id, "from": source, "to": target, "allowOldUsers": oldUsers]
        let spec: Object = ["restore": restore]
        try served.patch(spec: spec, dryRun: dryRun, outcome: "scheduled for restore \(place)")
    }

    /// Runs the checks of the local `restore`, and returns its explanation. A check that cannot
    /// run does not prevent the restore, because the operator repeats it before stopping a member.
    private func preview(_ served: ServedCluster) throws -> String {
        var verb: [String] = ["restore", served.name.name, "--plan", "--to=\(to)"]
        if let time { verb.append("--time=\(time)") }
        if let revision { verb.append("--revision=\(revision)") }
        if allowOldUsers { verb.append("--allow-old-users") }
        let process = try kubectl.exec(verb, for: served)
        if process.exitCode == 0 { return String(decoding: process.output, as: UTF8.self) }
        let code = CommandFailure.Code(rawValue: process.exitCode) ?? .failed
        guard code == .failed else {
            throw CommandFailure(code, "cannot restore \(served.name.argument); nothing changed")
        }
        let problem = "cannot check the backup in pod \(served.workPod)"
        if plan { throw CommandFailure(.failed, problem) }
        Terminal.standardError.write("warning: \(problem); the operator will check it\n")
        return ""
    }
}
