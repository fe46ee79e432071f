package import ArgumentParser
import ClusterAPI
import DiskIO
import Libc

private let rootPasswordFile = "root-password"

package struct CredentialsCommand<Source: ClusterSource>: AsyncParsableCommand {
    package static var configuration: CommandConfiguration {
        Source.kind.command(
            "credentials",
            "Write the files that a cluster's clients need.",
            """
            Writes ca.crt, tls.crt and tls.key, readable only by you, and replaces files with \
            those names. Clients of the JSON gateway use gateway.crt and gateway.key instead. If \
            spec.tls.mode is Provided, writes only ca.crt.

            With authentication, that certificate has no permissions, so pass --user. It writes \
            that EtcdUser's certificate, username, password and endpoints.

            Only --user root writes root-password, beside the cluster's TLS files. Any other run \
            removes that file from the directory.

            Run it again after a renewal, and in each stage of a CA rotation.

            [local]
            Does not need a running operator.

            [kubectl]
            The files are those of the Secret NAME-client. Pods should mount that instead, to \
            follow renewals.

            EXAMPLES
              # Give an application the credentials of its EtcdUser
              etcd-operator credentials secure --user shop --output-dir /etc/shop/etcd

              # Get root's password, for an administrator
              etcd-operator credentials secure --user root --output-dir ./admin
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

    @Option(help: "Write the credentials of this EtcdUser, or of root.")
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
        let spec = resource.spec
        if user == "root" { return try await writeRootCredentials(in: cluster, spec) }
        if let user { return try writeCredentials(of: user, in: cluster, spec) }
        guard try cluster.usesTLS(spec) else {
            throw CommandFailure(
                .unsafe,
                "\(cluster.name.argument) does not use TLS",
                remedy: "set spec.tls.mode to Auto"
            )
        }
        let files = try await cluster.clientFiles()
        try cluster.asCaller { try write(files, mode: spec.tls.mode) }
        if spec.auth.enabled == true, files["tls.crt"] != nil {
            Terminal.standardError.write(
                "note: this certificate has no permissions; pass --user with an EtcdUser, or root\n"
            )
        }
    }

    private func writeRootCredentials(in cluster: Source.Cluster, _ spec: ClusterSpec) async throws
    {
        guard spec.auth.enabled == true else {
            throw CommandFailure(
                .notFound,
                "the operator does not manage root's password in \(cluster.name.argument)",
                remedy: "set spec.auth.enabled to true, or leave out --user"
            )
        }
        guard let password = try cluster.rootPassword(spec) else {
            throw CommandFailure(
                .failed,
                "root has no saved password",
                remedy: "run `\(Source.kind.program) describe \(cluster.name.argument)` to see why"
            )
        }
        var files: [String: String] = [:]
        if try cluster.usesTLS(spec) { files = try await cluster.clientFiles() }
        files[rootPasswordFile] = password
        try cluster.asCaller { try write(files, mode: spec.tls.mode) }
    }

    private func writeCredentials(of user: String, in cluster: Source.Cluster, _ spec: ClusterSpec)
        throws
    {
        guard let declared = try cluster.user(named: user), declared.cluster == cluster.name else {
            throw CommandFailure(.notFound, "\(cluster.name.argument) has no EtcdUser \(user)")
        }
        let files = try cluster.credentials(of: declared)
        guard files["username"] == declared.name else {
            let why = declared.status?.ready?.message ?? "is the operator running?"
            let what = "\(declared.metadata.name) has no credentials yet"
            throw CommandFailure(.failed, what, remedy: why)
        }
        try cluster.asCaller { try write(files, mode: spec.tls.mode) }
        if spec.tls.mode == .auto, files["tls.crt"] == nil {
            let why = declared.status?.ready?.message ?? "is the operator running?"
            let warning = "warning: \(declared.metadata.name) has no certificate: \(why)"
            Terminal.standardError.write(warning.escapingControls() + "\n")
        }
    }

    /// - Parameter files: Their contents, by name.
    private func write(_ files: [String: String], mode: ClusterSpec.TLS.Mode) throws {
        let output = absolutePath(outputDir)
        do throws(DiskError) {
            try FileDisk().createDirectory(output)
            // The directory may go to an application, which must not get root's password.
            let stale = "\(output)/\(rootPasswordFile)"
            if files[rootPasswordFile] == nil, try FileDisk().status(stale) != nil {
                try FileDisk().remove(stale)
                let warning = "warning: removed \(stale), which only --user root writes"
                Terminal.standardError.write(warning.escapingControls() + "\n")
            }
            for (name, text) in files {
                try FileDisk().replace("\(output)/\(name)", with: Array(text.utf8))
            }
        } catch {
            throw CommandFailure(.failed, error.description, remedy: "check --output-dir")
        }
        var report = "wrote \(files.keys.sorted().joined(separator: ", ")) to \(output)"
        if mode != .auto, files["tls.crt"] == nil, files["ca.crt"] != nil {
            report += "; get client certificates from your own CA"
        }
        Terminal.standardOutput.write(report.escapingControls() + "\n")
    }
}
