import ArgumentParser
import ClusterAPI
import Glibc
import Operator

struct Exec: ParsableCommand {
    static let configuration = CommandConfiguration(
        abstract: "Run a command, such as etcdctl, against a cluster.",
        discussion: """
            Sets ETCDCTL_ENDPOINTS to the cluster's client URLs and ETCDCTL_API to 3, then \
            replaces this process with the command, so the terminal, signals and exit code are the \
            command's own. Does not need a running operator.

            If the cluster runs real etcd and has spec.auth.credentialsFile, also sets \
            ETCDCTL_USER, unless it is already set.

            If the command's arguments include --endpoints or --user, the matching variable is \
            unset, because etcdctl rejects having both. Flags inside a quoted shell script are not \
            detected.

            EXAMPLES
              # Write a key
              etcd-operator exec quickstart -- etcdctl put hello world

              # Show the status of each member
              etcd-operator exec quickstart -- etcdctl endpoint status -w table

              # Run a shell pipeline
              etcd-operator exec quickstart -- sh -c 'etcdctl get "" --prefix | wc -l'
            """
    )

    @Argument(help: optionalClusterHelp, completion: .clusterNames)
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
        if !words.isEmpty { _ = try ResourceKind.name(in: words) }
    }

    /// Whether the program's arguments have a flag.
    private func says(_ flag: String) -> Bool {
        program.dropFirst().contains { $0 == flag || $0.hasPrefix("\(flag)=") }
    }

    func run() throws {
        let directory = try state.open()
        let name = try directory.cluster(named: words, namespace)
        let endpoints = try directory.resource(name).publishedEndpoints()
        if says("--endpoints") {
            _ = unsafe unsetenv("ETCDCTL_ENDPOINTS")
        } else {
            _ = unsafe setenv("ETCDCTL_ENDPOINTS", endpoints.joined(separator: ","), 1)
        }
        if says("--user") {
            _ = unsafe unsetenv("ETCDCTL_USER")
        } else if let user = try directory.cluster(name).etcdctlUser() {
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
