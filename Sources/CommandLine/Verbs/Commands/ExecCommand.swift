package import ArgumentParser

package struct ExecCommand<Source: ClusterSource>: AsyncParsableCommand {
    package static var configuration: CommandConfiguration {
        Source.kind.command(
            "exec",
            "Run a command, such as etcdctl, against a cluster or one member.",
            """
            Runs the command on this machine, and exits with its code. Sets etcdctl's variables \
            for the endpoints, the TLS files and a user with the root role. With MEMBER or \
            CLUSTER/MEMBER, the command gets only that member's URL. `etcdctl snapshot save` \
            accepts only one URL, so it gets the leader's.

            Your own variables for TLS and the user take precedence. If the command has a flag \
            such as --endpoints or --user, the matching variable is unset, because etcdctl \
            rejects having both. Flags inside a quoted shell script are not detected.

            [local]
            The command replaces this process. Does not need a running operator.

            [kubectl]
            Requires permission to create pods/portforward, and to read the cluster's Secrets if \
            it uses TLS or authentication. etcdctl's --cluster does not work, because it dials the \
            members' own names. Provided certificates are not verified for the same reason. An \
            external etcd is refused, because it has no member Pods to forward ports to.

            EXAMPLES
              # Write a key
              etcd-operator exec quickstart -- etcdctl put hello world

              # Show the status of each member
              etcd-operator exec quickstart -- etcdctl endpoint status -w table

              # Defragment one member
              etcd-operator exec quickstart-1 -- etcdctl defrag

              # Start a shell in which etcdctl needs no flags
              etcd-operator exec quickstart -- bash

              # Run a shell pipeline
              etcd-operator exec quickstart -- sh -c 'etcdctl get "" --prefix | wc -l'
            """
        )
    }

    @Argument(
        help: ArgumentHelp(
            "The cluster (NAME, etcdcluster NAME, or etcdcluster/NAME), or a member.",
            discussion: "May be omitted if the namespace has only one cluster.",
            valueName: "cluster"
        ),
        completion: Source.memberNames
    )
    var first: String?

    /// As in `exec ec NAME`. ArgumentParser allows only one array of arguments.
    @Argument(help: .private)
    var second: String?

    var words: [String] { [first, second].compactMap(\.self) }

    @Argument(
        parsing: .postTerminator,
        help: ArgumentHelp("The command and its arguments, after --.", valueName: "command")
    )
    var program: [String] = []

    @OptionGroup var source: Source

    package init() {}

    package func validate() throws {
        guard let command = program.first, !command.isEmpty else {
            throw ValidationError(
                "expected -- and a command, as in: exec NAME -- etcdctl get hello"
            )
        }
        if second != nil { _ = try ResourceKind.name(in: words) }
    }

    package func run() async throws {
        let (found, member) = try source.clusterOrMember(words)
        let cluster = try found.resource()
        let raw = Array(rawArguments().suffix(program.count))
        let call = ExecInvocation(program: program, rawProgram: raw)
        let displaced = await found.displacedMembers(of: cluster)
        try await found.execute(
            call,
            at: try call.clientURLs(of: cluster, member: member, without: displaced),
            of: cluster
        )
    }
}
