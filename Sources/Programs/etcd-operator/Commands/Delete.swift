import ArgumentParser
import BackupJobs
import ClusterAPI
import ClusterModel
import MachineOperator
import ProcessesAndFiles
import Verbs

struct Delete: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        abstract: "Delete a cluster and move its data to the trash.",
        discussion: """
            Stops the members and moves the cluster's files to trash/ in the state directory, \
            where they stay until you remove them. The last writes are backed up as for `down`. An \
            external etcd is left alone: only its backups stop.

            Remove the cluster from its spec file first. A cluster that is still declared is not \
            deleted, because the operator would create it again. Only a running operator can \
            check this; if no spec files are left, start `etcd-operator run` without arguments.

            With -f, removes the manifests' objects from the operator's spec files, then deletes \
            the clusters. A file with no other documents is removed, even the one given to -f. \
            Its previous version is saved in replaced-specs/ in the state directory. Backups stay \
            in their store, and a cluster that is declared again does not start empty beside them. \
            For an EtcdUser, it waits up to 30 seconds until the credentials are revoked.

            If the deletion is recorded but cannot be carried out yet, the command says so and \
            exits with 4; the operator completes it later.

            EXAMPLES
              # Delete a cluster that is no longer declared
              etcd-operator delete quickstart

              # Delete a cluster in another namespace
              etcd-operator delete etcdcluster orders -n shop

              # Undo `apply -f orders.yaml`
              etcd-operator delete -f orders.yaml
            """
    )

    @Argument(help: clusterHelp, completion: .clusterNames)
    var words: [String] = []

    @OptionGroup var files: ManifestOptions

    @Flag(help: "Succeed if an object does not exist.")
    var ignoreNotFound = false

    @Option(name: .shortAndLong, help: "The namespace to use. Default: the manifest's, or default.")
    var namespace: String?

    @OptionGroup var state: StateOptions

    private static let externalOutcome =
        "the external etcd is left alone, and its backups stay in their store"

    func validate() throws {
        guard words.isEmpty != files.paths.isEmpty else {
            throw ValidationError("expected either a cluster name or -f")
        }
        if files.paths.isEmpty { _ = try ResourceKind.name(in: words) }
    }

    func run() async throws {
        guard files.paths.isEmpty else { return try await deleteManifests() }
        let directory = try state.open()
        let name = ClusterName(
            namespace: namespace ?? ClusterName.defaultNamespace,
            name: try ResourceKind.name(in: words)
        )
        if ignoreNotFound, try directory.cluster(name).resource() == nil { return }
        let isExternal = try directory.resource(name).spec.isExternal
        try await ControlClient(reportingOn: directory).delete(name)
        let outcome = isExternal ? Self.externalOutcome : "its data is in \(directory.root)/trash"
        print("\(name.argument) deleted; \(outcome)")
    }

    private func deleteManifests() async throws {
        let objects = try Manifest.read(files.paths, namespace: namespace).map { $0.reference }
        let directory = try state.open()
        let users = try declaredUsers(objects, in: directory)
        let existing = try removeDeclarations(of: objects, in: directory)
        var failures = ObjectFailures()
        for object in objects where existing.contains(object) || !ignoreNotFound {
            do {
                guard existing.contains(object) else {
                    throw CommandFailure(.notFound, "\(object) not found in \(directory.root)")
                }
                if object.isCluster { try await deleteUndeclared(object.name, in: directory) }
                print("\(object.qualifiedKind) \"\(object.name.name)\" deleted")
            } catch {
                failures.add(error, about: object.name)
            }
        }
        try await awaitRevocation(of: users, in: directory)
        try failures.check("objects")
    }

    private func declaredUsers(_ objects: [ObjectReference], in directory: StateDirectory) throws
        -> [UserResource]
    {
        let names = Set(objects.filter(\.isUser).map(\.name))
        if names.isEmpty { return [] }
        return try directory.clusters().flatMap { try directory.cluster($0).users.resources() }
            .filter { names.contains($0.metadata.clusterName) }
    }

    /// Until then, a user that is declared again would be the same one, with the same credentials.
    private func awaitRevocation(of users: [UserResource], in directory: StateDirectory)
        async throws
    {
        let deadline = ContinuousClock.now + .seconds(30)
        for user in users {
            while try directory.cluster(user.cluster).users.credentials(of: user) != nil {
                guard ContinuousClock.now < deadline else {
                    Terminal.standardError.write(
                        "warning: the credentials of \(user.name) stay valid until its cluster "
                            + "serves and the operator deletes the account; do not declare that "
                            + "name again before `etcd-operator events` shows it\n"
                    )
                    break
                }
                try await Task.sleep(for: .milliseconds(100))
            }
        }
    }

    /// Returns the objects that existed. Edits no file if one of them cannot be deleted.
    private func removeDeclarations(
        of objects: [ObjectReference],
        in directory: StateDirectory
    ) throws -> Set<ObjectReference> {
        let watched = try directory.requireReport().specs.paths
        let lock = try SpecLock(directory)
        defer { lock.release() }
        var changes = SpecChanges(watching: watched, in: directory)
        var existing = Set(objects.filter { changes.declares($0) })
        for object in objects {
            if object.isCluster, try directory.cluster(object.name).resource() != nil {
                existing.insert(object)
            }
            try changes.remove(object)
        }
        try changes.commitAndReport()
        return existing
    }

    private func deleteUndeclared(_ name: ClusterName, in directory: StateDirectory) async throws {
        let cluster = directory.cluster(name)
        let action = "notice the removal, so the cluster is not deleted yet"
        try await directory.waitForOperator(to: action) { report in
            if report.specs.declares(name) { return false }
            // A cluster that was never created disappears with its declaration.
            if try cluster.record() != nil { return true }
            return try cluster.resource() == nil
        }
        guard let record = try cluster.record() else { return }
        try await ControlClient(reportingOn: directory).delete(name)
        let note =
            record.isExternal
            ? "\(name): \(Self.externalOutcome)"
            : "the data of \(name) is in \(directory.root)/trash"
        Terminal.standardError.write("note: \(note)\n")
    }
}
