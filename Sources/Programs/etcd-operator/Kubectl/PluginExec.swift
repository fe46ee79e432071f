import ArgumentParser
import ClusterAPI
import EtcdAdmin
import EtcdClient
import Glibc
import KubernetesAPI
import KubernetesRuntime
import Machine

struct PluginExec: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "exec",
        abstract:
            "Run a command on this machine, such as etcdctl, against a cluster or one member.",
        discussion: """
            Forwards a local port to each member, sets etcdctl's variables for the endpoints, TLS \
            files and a user with the root role, and exits with the command's code. Variables and \
            flags that you set take precedence. `etcdctl snapshot save` gets only the leader.

            Requires permission to create pods/portforward, and to read the cluster's Secrets if \
            it uses TLS or authentication. etcdctl's --cluster does not work, because it dials the \
            members' own names. Provided certificates are not verified for the same reason.

            EXAMPLES
              # Write a key
              kubectl etcd-operator exec quickstart -- etcdctl put hello world

              # Show the status of each member
              kubectl etcd-operator exec quickstart -- etcdctl endpoint status -w table

              # Defragment one member
              kubectl etcd-operator exec quickstart-1 -- etcdctl defrag
            """
    )

    @OptionGroup var call: ExecArguments
    @OptionGroup var kubectl: Kubectl

    func run() throws {
        let (served, member) = try ServedCluster.find(call.words, kubectl)
        let cluster = try served.resource()
        let urls = try call.clientURLs(of: cluster, member: member)
        let chosen = (cluster.status?.members ?? []).filter { urls.contains($0.clientURL) }
        // etcdctl logs in through any one endpoint, so a dead one fails a share of all commands.
        let healthy = chosen.filter { $0.health == .healthy }
        let user = call.says("--user") ? nil : try served.administrator(of: cluster)
        call.setDefaults(["user": user.map { "\($0.name):\($0.password)" }])
        let files = urls[0].hasPrefix("https://") ? try served.identityFiles(cluster.spec) : [:]
        try setTLS(files, isProvided: cluster.spec.tls.mode == .provided)

        let code = try execute(through: healthy.isEmpty ? chosen : healthy)
        if code != 0 { Glibc.exit(code) }
    }

    private func execute(through members: [MemberStatus]) throws -> Int32 {
        let ports = try PortForwards(to: members, kubectl)
        defer { withExtendedLifetime(ports) {} }
        call.setEndpoints(ports.forwards.map(\.localURL))
        let child = try ChildProcess(call.program[0], Array(call.program.dropFirst()))
        let children = ports.processIDs + [child.pid]
        removeWhenInterrupted([]) {
            for id in children { _ = kill(id, SIGTERM) }
        }
        return try child.finish().code
    }

    private func setTLS(_ files: [String: String], isProvided: Bool) throws {
        for (flag, name) in ["cacert": "ca.crt", "cert": "tls.crt", "key": "tls.key"] {
            if let text = files[name] { call.setDefaults([flag: try unlinkedFile(with: text)]) }
        }
        // They need not cover 127.0.0.1. The API server has connected the port to the right Pod.
        if isProvided, !files.isEmpty { call.setDefaults(["insecure-skip-tls-verify": "true"]) }
    }

    /// The path of a file that goes with this process, however that ends: it may hold a key.
    private func unlinkedFile(with text: String) throws -> String {
        guard let file = unsafe tmpfile(), unsafe fputs(text, file) >= 0, unsafe fflush(file) == 0
        else {
            throw CommandFailure(.failed, "cannot write a temporary file: \(systemMessage(errno))")
        }
        return "/proc/\(getpid())/fd/\(unsafe fileno(file))"
    }
}

struct PluginCredentials: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "credentials",
        abstract: CredentialsCommand.configuration.abstract,
        discussion: """
            Writes the files of the Secret NAME-client, readable only by you. \
            If spec.tls.mode is Provided, writes only ca.crt. If spec.auth.enabled is true, also \
            writes root-password. Pods should mount the Secret instead, to follow renewals.

            EXAMPLES
              # Give a client outside Kubernetes its certificate
              kubectl etcd-operator credentials secure --output-dir etcd-tls
            """
    )

    @OptionGroup var options: CredentialsOptions
    @OptionGroup var kubectl: Kubectl

    func run() throws {
        let served = try ServedCluster(options.words, kubectl)
        if let user = options.user {
            let object = try kubectl.get("\(UserResource.plural).\(UserResource.group)", user)
            let declared = object.isNull ? nil : UserResource(served: object)
            return try options.write(of: declared, in: served.name) {
                try kubectl.secret($0.secretName)
            }
        }
        let spec = try served.resource().spec
        guard spec.tls.isEnabled else {
            throw CommandFailure(
                .unsafe,
                "\(served.name.argument) does not use TLS",
                remedy: "set spec.tls.mode to Auto"
            )
        }
        var files = try served.clientFiles()
        if spec.auth.enabled == true {
            files["root-password"] = try served.rootPassword(spec)
            if files["root-password"] == nil {
                Terminal.standardError.write("warning: root has no saved password yet\n")
            }
        }
        try options.write(files)
    }
}

struct PluginMoveLeader: AsyncParsableCommand {
    static let configuration = MemberArgument.moveLeaderHelp(program: "kubectl etcd-operator")

    @OptionGroup var member: ServedMember

    func run() async throws { try await member.control { try await $0.moveLeader() } }
}

struct ServedMember: ParsableArguments {
    @OptionGroup var target: MemberArgument
    @OptionGroup var kubectl: Kubectl

    func control(_ body: (MemberControl) async throws -> String) async throws {
        let served = try ServedCluster([target.names.cluster], kubectl)
        let cluster = try served.resource()
        _ = try cluster.member(named: target.names.member)
        let members = cluster.status?.members ?? []
        let access = try served.forwardedAccess(to: cluster)
        let ports = try PortForwards(to: members, kubectl)
        defer { withExtendedLifetime(ports) {} }
        let urls = ports.forwards.map(\.namedURL)
        try await MemberControl.with(target.names.member, of: cluster, at: urls, access, body)
    }
}
