import ArgumentParser
import ClusterAPI
import Glibc
import Machine

struct Exec: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        abstract: "Run a command, such as etcdctl, against a cluster or one member.",
        discussion: """
            Sets ETCDCTL_ENDPOINTS to the cluster's client URLs and unsets ETCDCTL_API, then \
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

    @OptionGroup var call: ExecArguments
    @OptionGroup var namespace: NamespaceOptions
    @OptionGroup var state: StateOptions

    /// The member that `MEMBER` or `CLUSTER/MEMBER` names. A cluster of the same name has priority.
    private func namedMember(
        in directory: StateDirectory
    ) throws -> (cluster: ClusterName, name: String)? {
        guard let first = call.first, call.second == nil else { return nil }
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

    func run() async throws {
        let directory = try state.open()
        let member = try namedMember(in: directory)
        let name = try member?.cluster ?? directory.cluster(named: call.words, namespace)
        let resource = try directory.resource(name)
        let endpoints = try call.clientURLs(of: resource, member: member?.name)
        call.setEndpoints(endpoints)
        if endpoints[0].hasPrefix("https://") {
            let files = try directory.cluster(name).operatorFiles()
            call.setDefaults([
                "cacert": files.authorities, "cert": files.certificate, "key": files.key,
            ])
        }
        // etcdctl logs a warning if it has a password for a cluster that needs none.
        let isOpen = resource.spec.auth.enabled == false && resource.status?.auth?.enabled == false
        let needsUser = !isOpen && !call.says("--user")
        call.setDefaults([
            "user": needsUser ? try await directory.cluster(name).etcdctlUser(at: endpoints) : nil
        ])
        // The thread of a pool may hold signals back, and what it holds back the program would.
        var none = sigset_t()
        unsafe sigemptyset(&none)
        unsafe pthread_sigmask(SIG_SETMASK, &none, nil)
        let arguments = unsafe call.program.map { unsafe strdup($0) } + [nil]
        unsafe execvp(call.program[0], arguments)
        throw CommandFailure(cannotExecute: call.program[0], errno)
    }
}
