package import ArgumentParser
import ClusterAPI
import DiskIO
import Libc

package struct CredentialsCommand<Source: ClusterSource>: AsyncParsableCommand {
    package static var configuration: CommandConfiguration {
        Source.kind.command(
            "credentials",
            "Write the TLS files that a cluster's clients need, and root's password.",
            """
            Writes ca.crt, tls.crt and tls.key, readable only by you, and replaces files with \
            those names. Clients of the JSON gateway use gateway.crt and gateway.key instead. If \
            spec.tls.mode is Provided, writes only ca.crt.

            If spec.auth.enabled is true, also writes root-password. Use it to create the \
            applications' users, and keep it from the applications.

            With --user, writes that EtcdUser's certificate, username, password and endpoints.

            Run it again after a renewal, and in each stage of a CA rotation.

            [local]
            Does not need a running operator.

            [kubectl]
            The files are those of the Secret NAME-client. Pods should mount that instead, to \
            follow renewals.

            EXAMPLES
              # Give an application its certificate
              etcd-operator credentials secure --output-dir /etc/shop/etcd
            """
        )
    }

    @Argument(help: clusterHelp, completion: Source.clusterNames)
    var words: [String]

    @Option(
        help: ArgumentHelp("The directory to write to; created if absent.", valueName: "directory"),
        completion: .directory
    )
    var outputDir: String

    @Option(help: "Write the credentials of this EtcdUser instead.")
    var user: String?

    @OptionGroup var source: Source

    package init() {}

    package func validate() throws {
        _ = try ResourceKind.name(in: words)
        if outputDir.isEmpty { throw ValidationError("--output-dir needs a directory") }
    }

    package func run() async throws {
        let cluster = try source.cluster(words)
        let resource = try cluster.resource()
        try resource.checkManaged(to: "write credentials for")
        if let user { return try writeCredentials(of: user, in: cluster) }
        let spec = resource.spec
        guard try cluster.usesTLS(spec) else {
            throw CommandFailure(
                .unsafe,
                "\(cluster.name.argument) does not use TLS",
                remedy: "set spec.tls.mode to Auto"
            )
        }
        var files = try await cluster.clientFiles()
        if spec.auth.enabled == true {
            files["root-password"] = try cluster.rootPassword(spec)
            if files["root-password"] == nil {
                let advice =
                    "run `\(Source.kind.program) describe \(cluster.name.argument)` to see why"
                Terminal.standardError.write("warning: root has no saved password; \(advice)\n")
            }
        }
        try cluster.asCaller { try write(files) }
    }

    private func writeCredentials(of user: String, in cluster: Source.Cluster) throws {
        guard let declared = try cluster.user(named: user), declared.cluster == cluster.name else {
            throw CommandFailure(.notFound, "\(cluster.name.argument) has no EtcdUser \(user)")
        }
        let files = try cluster.credentials(of: declared)
        guard files["username"] == declared.name else {
            let why = declared.status?.ready?.message ?? "is the operator running?"
            let what = "\(declared.metadata.name) has no credentials yet"
            throw CommandFailure(.failed, what, remedy: why)
        }
        try cluster.asCaller { try write(files) }
    }

    /// - Parameter files: Their contents, by name.
    private func write(_ files: [String: String]) throws {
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
