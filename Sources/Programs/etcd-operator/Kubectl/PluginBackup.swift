import ArgumentParser
import ClusterAPI
import KubernetesAPI

struct PluginBackup: AsyncParsableCommand {
    enum Action: String, ExpressibleByArgument, CaseIterable {
        case create, list, verify
    }

    static let configuration = CommandConfiguration(
        commandName: "backup",
        abstract: "Create, list and verify backups.",
        discussion: """
            create creates an EtcdBackup and waits until the backup is taken; a timeout does not \
            cancel it. list and verify run in the cluster's work Pod, and require permission to \
            create pods/exec.
            """
    )

    @Argument(help: "What to do.")
    var action: Action

    @Argument(help: "The cluster: NAME or etcdcluster/NAME.")
    var cluster: String

    @Argument(help: "For verify: a backup name, a revision, or an RFC 3339 time. Default: latest.")
    var backup: String?

    @Option(help: "For create: how long to wait, such as 10m. Default: no limit.")
    var timeout: String?

    @Option(name: .shortAndLong, help: "For list: output format.")
    var output: OutputFormat?

    @Flag(help: "For verify: also run a restore drill.")
    var restore = false

    @OptionGroup var kubectl: Kubectl

    func validate() throws {
        try Plugin.reject("a backup", if: backup != nil && action != .verify, onlyFor: "verify")
        try Plugin.reject("--restore", if: restore && action != .verify, onlyFor: "verify")
        try Plugin.reject("--timeout", if: timeout != nil && action != .create, onlyFor: "create")
        try Plugin.reject("--output", if: output != nil && action != .list, onlyFor: "list")
    }

    func run() async throws {
        let limit = try timeout.map { try duration($0, option: "--timeout") }
        let served = try ServedCluster([cluster], kubectl)
        try served.checkHasStore()
        if action == .create { return try await create(of: served.name, within: limit) }
        var verb: [String] = ["backup", action.rawValue, served.name.name]
        if action == .verify { verb.append(backup ?? "latest") }
        if restore { verb.append("--restore") }
        if let output { verb.append("--output=\(output.rawValue)") }
        let process = try kubectl.exec(verb, for: served)
        Terminal.standardOutput.write(String(decoding: process.output, as: UTF8.self))
        if process.exitCode == 0 { return }
        throw CommandFailure(
            CommandFailure.Code(rawValue: process.exitCode) ?? .failed,
            "`backup \(action.rawValue)` failed in pod \(served.workPod)"
        )
    }

    private func create(of cluster: ClusterName, within limit: Duration?) async throws {
        var request = Object.null
        request["apiVersion"] = .string(EtcdBackup.apiVersion)
        request["kind"] = .string(EtcdBackup.kind)
        request["metadata", "generateName"] = .string("\(cluster.name)-")
        request["spec", "cluster"] = .string(cluster.name)
        let name = try kubectl.object(["create", "--filename=-"], input: request.json).name
        Terminal.standardError.write("etcdbackup/\(name) created\n")
        let goal = "etcdbackup/\(name)"
        try await Kubectl.wait(for: goal, atMost: limit, reportingTo: .standardError) {
            try checkRequest(name)
        }
    }

    /// Returns what to wait for; nil once the backup is taken.
    private func checkRequest(_ name: String) throws -> String? {
        let request = try kubectl.get("\(EtcdBackup.plural).\(EtcdBackup.group)", name)
        if request.isNull { throw CommandFailure(.notFound, "etcdbackup/\(name) was deleted") }
        let status = request["status"]
        guard status["phase"].stringValue == EtcdBackup.Status.Phase.taken.rawValue else {
            return status["message"].stringValue ?? "waiting for the operator"
        }
        let backup = status["backup"].stringValue ?? name
        let revision = status["revision"].intValue ?? 0
        Terminal.standardOutput.write("\(backup) taken at revision \(revision)\n")
        return nil
    }
}
