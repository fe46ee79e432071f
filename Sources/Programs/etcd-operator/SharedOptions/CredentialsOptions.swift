import ArgumentParser
import ClusterAPI
import DiskIO
import Machine

/// Whose credentials `credentials` writes, and where.
struct CredentialsOptions: ParsableArguments {
    @Argument(help: clusterHelp, completion: .clusterNames)
    var words: [String]

    @Option(
        help: ArgumentHelp("The directory to write to; created if absent.", valueName: "directory"),
        completion: .directory
    )
    var outputDir: String

    @Option(help: "Write the credentials of this EtcdUser instead.")
    var user: String?

    func validate() throws {
        _ = try ResourceKind.name(in: words)
        if outputDir.isEmpty { throw ValidationError("--output-dir needs a directory") }
    }

    /// - Parameters:
    ///   - declared: The EtcdUser that `--user` names; nil if there is none.
    ///   - read: Returns its files; none if the operator has not written them.
    func write(
        of declared: UserResource?,
        in cluster: ClusterName,
        read: (UserResource) throws -> [String: String]
    ) throws {
        guard let declared, declared.cluster == cluster else {
            throw CommandFailure(.notFound, "\(cluster.argument) has no EtcdUser \(user ?? "")")
        }
        let files = try read(declared)
        guard files["username"] == declared.name else {
            let why = declared.status?.ready?.message ?? "is the operator running?"
            let what = "\(declared.metadata.name) has no credentials yet"
            throw CommandFailure(.failed, what, remedy: why)
        }
        try write(files)
    }

    /// - Parameter files: Their contents, by name.
    func write(_ files: [String: String]) throws {
        let output = absolutePath(outputDir)
        do throws(DiskError) {
            try FileDisk().createDirectory(output)
            for (name, text) in files {
                try FileDisk().replace("\(output)/\(name)", with: Array(text.utf8))
            }
        } catch {
            throw CommandFailure(.failed, error.description, remedy: "check --output-dir")
        }
        var report = "wrote \(files.keys.sorted().joined(separator: ", ")) to \(output)"
        if files["tls.crt"] == nil, files["ca.crt"] != nil {
            report += "; get client certificates from your own CA"
        }
        Terminal.standardOutput.write(report.escapingControls() + "\n")
    }
}
