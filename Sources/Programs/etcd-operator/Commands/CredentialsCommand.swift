import ArgumentParser
import ClusterAPI
import Controller
import Credentials
import Machine
import Planning

struct CredentialsCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "credentials",
        abstract: "Write the TLS files that a cluster's clients need, and root's password.",
        discussion: """
            Writes ca.crt, tls.crt and tls.key, readable only by you, and replaces files with \
            those names. Clients of the JSON gateway use gateway.crt and gateway.key instead. If \
            spec.tls.mode is Provided, writes only ca.crt. Does not need a running operator.

            If spec.auth.enabled is true, also writes root-password. Use it to create the \
            applications' users, and keep it from the applications.

            With --user, writes that EtcdUser's certificate, username, password and endpoints.

            Run it again after a renewal, and in each stage of a CA rotation.

            EXAMPLES
              # Give an application its certificate
              etcd-operator credentials secure --output-dir /etc/shop/etcd
            """
    )

    @OptionGroup var options: CredentialsOptions
    @OptionGroup var namespace: NamespaceOptions
    @OptionGroup var state: StateOptions

    func run() async throws {
        let name = namespace.name(try ResourceKind.name(in: options.words))
        let directory = try state.open()
        let resource = try directory.resource(name)
        let cluster = directory.cluster(name)
        if let user = options.user {
            let declared = try cluster.users.resources().first { $0.metadata.name == user }
            return try options.write(of: declared, in: name) {
                try cluster.users.credentials(of: $0)?.files ?? [:]
            }
        }
        guard try cluster.record()?.usesTLS ?? (resource.spec.tls.mode != .disabled) else {
            throw CommandFailure(
                .unsafe,
                "\(name.argument) does not use TLS",
                remedy: "set spec.tls.mode to Auto"
            )
        }
        guard let clients = try await cluster.certificates.clientCertificates() else {
            throw CommandFailure(
                .failed,
                "\(name.argument) has no certificates yet",
                remedy: "run `etcd-operator describe \(name.argument)` to see why"
            )
        }
        var files = clients.applicationFiles.compactMapValues(\.self)
        if resource.spec.auth.enabled == true {
            if let users = try cluster.passwords.users() {
                files["root-password"] = users.root.password
            } else {
                let advice = "run `etcd-operator describe \(name.argument)` to see why"
                Terminal.standardError.write("warning: root has no saved password; \(advice)\n")
            }
        }
        try options.write(files)
    }
}
