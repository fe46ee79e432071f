import ArgumentParser
import ClusterAPI
import Glibc
import Machine

struct Exec: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        abstract: "Run a command, such as etcdctl, against a cluster or one member.",
        discussion: """
            Sets ETCDCTL_ENDPOINTS to the cluster's client URLs and ETCDCTL_API to 3, then \
            replaces this process with the command, so the terminal, signals and exit code are the \
            command's own. Does not need a running operator.

            With MEMBER or CLUSTER/MEMBER, the command gets only that member's URL. `etcdctl \
            snapshot save` accepts only one URL, so it gets the leader's.

            If the cluster uses authentication, also sets ETCDCTL_USER to the operator's user and \
            password, unless it is already set.

            If the cluster uses TLS, also sets ETCDCTL_CACERT, ETCDCTL_CERT and ETCDCTL_KEY to the \
            operator's files, unless they are already set.

            If the command's arguments include a flag such as --endpoints or --user, the matching \
            variable is unset, because etcdctl rejects having both. Flags inside a quoted shell \
            script are not detected.

            EXAMPLES
              # Write a key
              etcd-operator exec quickstart -- etcdctl put hello world

              # Show the status of each member
              etcd-operator exec quickstart -- etcdctl endpoint status -w table

              # Defragment one member
              etcd-operator exec quickstart-1 -- etcdctl defrag

              # Run a shell pipeline
              etcd-operator exec quickstart -- sh -c 'etcdctl get "" --prefix | wc -l'
            """
    )

    @Argument(
        help: ArgumentHelp(
            "The cluster (NAME, etcdcluster NAME, or etcdcluster/NAME), or a member.",
            discussion: "May be omitted if the namespace has only one cluster.",
            valueName: "cluster"
        ),
        completion: .memberNames
    )
    var first: String?

    /// As in `exec ec NAME`. ArgumentParser allows only one array of arguments.
    @Argument(help: .private)
    var second: String?

    private var words: [String] { [first, second].compactMap(\.self) }

    @Argument(
        parsing: .postTerminator,
        help: ArgumentHelp("The command and its arguments, after --.", valueName: "command")
    )
    var program: [String] = []

    @OptionGroup var namespace: NamespaceOptions
    @OptionGroup var state: StateOptions

    func validate() throws {
        guard let command = program.first, !command.isEmpty else {
            throw ValidationError(
                "expected -- and a command, as in: exec NAME -- etcdctl get hello"
            )
        }
        if second != nil { _ = try ResourceKind.name(in: words) }
    }

    /// Whether the program's arguments have a flag.
    private func says(_ flag: String) -> Bool {
        program.dropFirst().contains { $0 == flag || $0.hasPrefix("\(flag)=") }
    }

    /// Also behind a wrapper such as `timeout`.
    private var savesSnapshot: Bool {
        let call = program.drop { $0.split(separator: "/").last?.hasPrefix("etcdctl") != true }
        let words = call.filter { !$0.hasPrefix("-") }
        return zip(words, words.dropFirst()).contains { $0 == "snapshot" && $1 == "save" }
    }

    /// The member that `MEMBER` or `CLUSTER/MEMBER` names. A cluster of the same name has priority.
    private func namedMember(
        in directory: StateDirectory
    ) throws -> (cluster: ClusterName, name: String)? {
        guard let first, second == nil else { return nil }
        let clusters = try directory.clusters()
        let parts = first.split(separator: "/").map { String($0) }
        if parts.count == 2 {
            let cluster = namespace.name(parts[0])
            guard ResourceKind(parts[0]) != .etcdCluster, clusters.contains(cluster) else {
                return nil
            }
            return (cluster, parts[1])
        }
        guard !clusters.contains(namespace.name(first)), let dash = first.lastIndex(of: "-"),
            first[dash...].dropFirst().allSatisfy(\.isNumber)
        else { return nil }
        let cluster = namespace.name(String(first[..<dash]))
        guard clusters.contains(cluster) else { return nil }
        return (cluster, first)
    }

    private func clientURLs(of cluster: EtcdCluster, member name: String?) throws -> [String] {
        let endpoints = try cluster.publishedEndpoints()
        let members = cluster.status?.members ?? []
        if let name {
            if let member = members.first(where: { $0.name == name }) { return [member.clientURL] }
            let names = members.map(\.name).joined(separator: ", ")
            throw CommandFailure(
                .notFound,
                "\(cluster.name.name) has no member \(name)",
                remedy: "specify one of \(names)"
            )
        }
        guard savesSnapshot else { return endpoints }
        // A follower may not have applied the last acknowledged write yet.
        let healthy = members.filter { $0.health == .healthy && endpoints.contains($0.clientURL) }
        let leader = healthy.first { $0.role == .leader }
        let best = leader ?? healthy.first
        return [best?.clientURL ?? endpoints[0]]
    }

    /// etcdctl uses TLS for all endpoints or for none, so while members differ it gets those that
    /// have TLS.
    private func prepareTLS(for urls: [String], _ cluster: ClusterDirectory) throws -> [String] {
        let secure = urls.filter { $0.hasPrefix("https://") }
        guard !secure.isEmpty else { return urls }
        let files = try cluster.operatorFiles()
        let paths = ["cacert": files.authorities, "cert": files.certificate, "key": files.key]
        for (flag, path) in paths {
            let variable = "ETCDCTL_" + flag.uppercased()
            if says("--\(flag)") {
                _ = unsafe unsetenv(variable)
            } else {
                _ = unsafe setenv(variable, path, 0)
            }
        }
        return secure
    }

    func run() async throws {
        let directory = try state.open()
        let member = try namedMember(in: directory)
        let name = try member?.cluster ?? directory.cluster(named: words, namespace)
        let resource = try directory.resource(name)
        let urls = try clientURLs(of: resource, member: member?.name)
        let endpoints = try prepareTLS(for: urls, directory.cluster(name))
        if says("--endpoints") {
            _ = unsafe unsetenv("ETCDCTL_ENDPOINTS")
        } else {
            _ = unsafe setenv("ETCDCTL_ENDPOINTS", endpoints.joined(separator: ","), 1)
        }
        // etcdctl logs a warning if it has a password for a cluster that needs none.
        let isOpen = resource.spec.auth.enabled == false && resource.status?.auth?.enabled == false
        if says("--user") {
            _ = unsafe unsetenv("ETCDCTL_USER")
        } else if !isOpen, let user = try await directory.cluster(name).etcdctlUser(at: endpoints) {
            _ = unsafe setenv("ETCDCTL_USER", user, 0)
        }
        _ = unsafe setenv("ETCDCTL_API", "3", 1)
        // The thread of a pool may hold signals back, and what it holds back the program would.
        var none = sigset_t()
        unsafe sigemptyset(&none)
        unsafe pthread_sigmask(SIG_SETMASK, &none, nil)
        let arguments = unsafe program.map { unsafe strdup($0) } + [nil]
        unsafe execvp(program[0], arguments)
        let failure = errno
        let reason = systemMessage(failure)
        let remedy =
            program[0] == "etcdctl" ? "install it (Debian: etcd-client) or give its path" : ""
        throw CommandFailure(
            failure == ENOENT ? .notFound : .failed,
            "cannot execute \(program[0]): \(reason)",
            remedy: remedy
        )
    }
}
