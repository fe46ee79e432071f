import ArgumentParser
import ClusterAPI
import KubernetesAPI
import Verbs

/// Runs the backup commands in a cluster's work Pod.
struct KubernetesBackups: KubectlBackend, BackupSource, BackupVerifier {
    typealias Creator = KubernetesBackupCreator
    typealias Lister = NamedCluster
    typealias Verifier = KubernetesBackups

    static var jobs: [any ParsableCommand.Type] { [] }

    @Argument(help: clusterNameHelp)
    var cluster: String

    @OptionGroup var kubectl: Kubectl

    func shell() throws -> WorkPodShell {
        let served = try kubectl.cluster([cluster])
        try served.checkHasStore()
        return WorkPodShell(cluster: served)
    }

    func describe(_ backup: String) throws { try shell().run(["backup", "describe"], [backup]) }

    func describe(file _: String) throws { throw SnapshotArgument.onlyLocal }

    func verify(file _: String, withDrill _: Bool) throws { throw SnapshotArgument.onlyLocal }

    func delete(_ backup: String, undo: Bool) throws {
        try shell().run(["backup", "delete"], [backup] + (undo ? ["--undo"] : []))
    }

    func verify(_ moment: String, withDrill: Bool) throws {
        let arguments = [moment] + (withDrill ? ["--restore"] : [])
        try shell().run(["backup", "verify"], arguments, showsProgress: true)
    }

    func show(_ key: String, at moment: String) throws {
        try shell().run(["backup", "cat"], ["--", moment, key], showsProgress: true)
    }

    func compare(_ from: String, _ to: String, prefix: String, asJSON: Bool) throws {
        var arguments = [from, to, "--output=\(asJSON ? "json" : "text")"]
        if !prefix.isEmpty { arguments.append("--prefix=\(prefix)") }
        try shell().run(["backup", "diff"], arguments, showsProgress: true)
    }
}

struct KubernetesBackupCreator: KubectlBackend, BackupCreator {
    @OptionGroup var scope: KubernetesBackups

    @Option(help: "How long to wait, such as 10m. Default: no limit.")
    var timeout: String?

    private var kubectl: Kubectl { scope.kubectl }

    func create(takingOver: Bool) async throws {
        if takingOver, timeout != nil {
            throw ValidationError("--timeout cannot be used with --take-over")
        }
        let limit = try timeout.map { try duration($0, option: "--timeout") }
        let shell = try scope.shell()
        // An EtcdBackup resource cannot request a takeover.
        if takingOver {
            return try shell.run(["backup", "create"], ["--take-over"], showsProgress: true)
        }
        guard shell.cluster.object["spec", "replicas"].intValue != 0 else {
            throw CommandFailure(
                .failed,
                "\(shell.cluster.name.argument) is stopped, so it has no member to back up",
                remedy: "raise spec.replicas first"
            )
        }
        guard shell.cluster.object["spec", "paused"] != true else {
            throw CommandFailure(
                .failed,
                "\(shell.cluster.name.argument) is paused, so the operator takes no backup",
                remedy: "set spec.paused to false first"
            )
        }
        try await create(of: shell.cluster.name, within: limit)
    }

    private func create(of cluster: ClusterName, within limit: Duration?) async throws {
        var request = Object.null
        request["apiVersion"] = .string(EtcdBackup.apiVersion)
        request["kind"] = .string(EtcdBackup.kind)
        request["metadata", "generateName"] = .string(EtcdBackup.generatedPrefix(for: cluster))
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
