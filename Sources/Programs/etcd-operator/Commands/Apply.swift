import ArgumentParser
import BackupJobs
import ClusterAPI
import ClusterModel
import MachineOperator
import ProcessesAndFiles
import Verbs

struct Apply: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        abstract: "Create or update clusters from manifests.",
        discussion: """
            Validates all manifests, writes them to the spec files that the running operator \
            watches, and waits until it has accepted or rejected them. An object replaces its \
            declaration; a new one gets a file in the first watched directory. The previous \
            version of an edited file is saved in replaced-specs/ in the state directory.

            Omitted fields return to their defaults, except spec.restartedAt and spec.restore: \
            set these to null to remove them. Relative paths start at the manifest's directory, \
            unless the cluster's spec file already has the same path.

            EXAMPLES
              # Create or update a cluster, and wait until it is ready
              etcd-operator apply -f orders.yaml
              etcd-operator wait --for=condition=Ready ec/orders

              # Show what a directory of manifests would change
              etcd-operator apply -f clusters/ --dry-run
            """
    )

    /// kubectl's values. `client` and `server` run the same checks.
    enum DryRun: String, CaseIterable, ExpressibleByArgument {
        case client, server
        case off = "none"
    }

    @OptionGroup var files: ManifestOptions

    @Option(
        defaultAsFlag: DryRun.server,
        parsing: .next,
        help: "Validate and print the result without changing anything."
    )
    var dryRun: DryRun?

    @Option(name: .shortAndLong, help: "The namespace of objects that do not specify one.")
    var namespace: String?

    @OptionGroup var state: StateOptions

    func run() async throws {
        guard !files.paths.isEmpty else { throw ValidationError("specify the manifests with -f") }
        let manifests = try Manifest.read(files.paths, namespace: namespace)
        let directory = try state.open()
        try directory.warnOfUnwatchedFiles(of: manifests)
        let isDryRun = (dryRun ?? .off) != .off
        var failures = ObjectFailures()
        for (object, result) in try await write(manifests, in: directory, isDryRun: isDryRun) {
            let reference = object.manifest.reference
            do {
                if !isDryRun { try await waitUntilAccepted(object, in: directory) }
                print("\(reference.qualifiedName) \(result)\(isDryRun ? " (dry run)" : "")")
            } catch {
                failures.add(error, about: reference.name)
            }
        }
        try failures.check("objects")
    }

    /// Writes nothing unless every object passes the operator's checks.
    private func write(
        _ manifests: [Manifest],
        in directory: StateDirectory,
        isDryRun: Bool
    ) async throws -> [(SpecChanges.Applied, String)] {
        let watched = try directory.requireReport().specs.paths
        let lock = try SpecLock(directory)
        defer { lock.release() }
        var changes = SpecChanges(watching: watched, in: directory)
        var objects: [SpecChanges.Applied] = []
        for manifest in manifests { objects.append(try changes.apply(manifest)) }
        try changes.check(including: objects.map { $0.file })
        let preview = try Preview(directory)
        var errors: [String] = []
        for object in objects {
            let prefix = "\(object.manifest.source): error: \(object.manifest.reference)"
            if let declaration = object.declaration {
                // The problems' line numbers are not those of the manifest.
                let problems = try await preview.problems(of: declaration)
                errors += problems.map { "\(prefix): \($0.path): \($0.message)" }
            }
            if let name = object.backup?.cluster ?? object.user?.cluster,
                !changes.declares(ObjectReference(cluster: name))
            {
                errors.append("\(prefix): no spec file declares cluster \(name)")
            }
        }
        try Manifest.requireNoErrors(errors)
        for object in objects where object.keptFields.contains("restore") {
            Terminal.standardError.write(
                "note: \(object.manifest.reference) keeps its spec.restore; "
                    + "apply `restore: null` to remove it\n"
            )
        }
        let results = try objects.map { ($0, try result(of: $0, in: directory)) }
        if !isDryRun { try changes.commitAndReport() }
        return results
    }

    private func result(of object: SpecChanges.Applied, in directory: StateDirectory) throws
        -> String
    {
        guard let declaration = object.declaration else {
            guard object.wasDeclared else { return "created" }
            return object.isEdited ? "configured" : "unchanged"
        }
        guard try directory.cluster(declaration.name).resource() != nil else { return "created" }
        let isInEffect = try isAccepted(object, in: directory)
        return isInEffect && !object.isEdited ? "unchanged" : "configured"
    }

    private func waitUntilAccepted(_ object: SpecChanges.Applied, in directory: StateDirectory)
        async throws
    {
        let reference = object.manifest.reference
        let name = object.backup?.cluster ?? object.user?.cluster ?? reference.name
        try await directory.waitForOperator(to: "accept \(object.file)") { report in
            func concerns(_ rejection: SpecRejection) -> Bool {
                guard let cluster = rejection.cluster else { return rejection.file == object.file }
                return reference.isCluster && cluster == name
            }
            if let rejection = directory.rejections(in: report).first(where: concerns) {
                throw CommandFailure(
                    .failed,
                    "the operator rejected the spec: \(rejection.message)",
                    remedy: "\(object.file) now holds the rejected spec; apply a corrected one"
                )
            }
            // A rejection of the file's previous content lasts until the operator rereads it.
            guard report.specs.declares(name), !report.rejections.contains(where: concerns) else {
                return false
            }
            return try isAccepted(object, in: directory)
        }
    }

    private func isAccepted(_ object: SpecChanges.Applied, in directory: StateDirectory) throws
        -> Bool
    {
        if let backup = object.backup {
            let cluster = directory.cluster(backup.cluster)
            // Requests are recorded only once their cluster exists.
            guard try cluster.record() != nil else { return true }
            return try cluster.backupRequests().contains { $0.metadata == backup.metadata }
        }
        if let user = object.user {
            let cluster = directory.cluster(user.cluster)
            guard try cluster.record() != nil else { return true }
            return try cluster.users.resources().contains {
                $0.metadata.name == user.metadata.name && $0.spec == user.spec
            }
        }
        guard let declaration = object.declaration else { return false }
        let cluster = directory.cluster(declaration.name)
        if let record = try cluster.record() {
            let wanted = try? declaration.cluster(for: record)
            return record.source == object.file && wanted == record.accepted
        }
        guard let pending = try cluster.resource() else { return false }
        return declaration.cluster.succeeding(pending) == pending
    }
}
