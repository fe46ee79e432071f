import Adapters
package import ArgumentParser
import ClusterAPI
import EtcdClient
import EtcdProto
import NIOPosix

package struct TopCommand<Source: ClusterSource>: AsyncParsableCommand {
    package static var configuration: CommandConfiguration {
        Source.kind.command(
            "top",
            "Show which clients keep a cluster busy.",
            """
            Lists clients by user and address, summed over the members. Rates cover the last \
            5 to 10 seconds. TIME/S is the duration of a client's requests per second, and \
            PREFIX is where it works most. In a terminal, the table refreshes every 2 seconds. \
            The operator, health checks and this command are left out, unless they share a \
            row with another client.

            Needs the embedded engine, and the root role if the cluster uses authentication.

            EXAMPLES
              # Find who causes the load
              etcd-operator top quickstart
              # Find who holds the most watches, for a script
              etcd-operator top quickstart --sort-by watches --limit 1 -o json
            """
        )
    }

    @Argument(help: optionalClusterHelp, completion: Source.clusterNames)
    var words: [String] = []

    @Option(help: "The column to sort by. Default: each client's largest share of any column.")
    var sortBy: ClientRow.Column?

    @Option(help: "How many clients to list; 0 lists all.")
    var limit: UInt32 = 20

    @Flag(help: "Also list the operator, health checks and this command.")
    var all = false

    @Flag(help: "Print one table, even in a terminal.")
    var once = false

    @OptionGroup var output: OutputOptions

    @OptionGroup var source: Source

    package init() {}

    package func run() async throws {
        let found = try source.cluster(words)
        let cluster = try found.resource()
        try await found.connect(to: try Self.members(of: cluster), of: cluster) { urls, access in
            try await show(cluster.name, at: urls, access, podAt: found.podFinder())
        }
    }

    /// The members that may have clients.
    private static func members(of cluster: EtcdCluster) throws -> [MemberStatus] {
        try cluster.checkManaged(
            to: "list the clients of",
            remedy: "`usage` shows which prefixes are written most"
        )
        if case .etcd = cluster.spec.engine {
            throw CommandFailure(
                .unsafe,
                "top needs the embedded engine, and \(cluster.name.argument) runs upstream etcd",
                remedy: "set spec.engine.type to embedded"
            )
        }
        let members = (cluster.status?.members ?? [])
            .filter { $0.role != .learner && $0.health != .stopped }
        if !members.isEmpty { return members }
        throw cluster.noRunningMember
    }

    private func show(
        _ cluster: ClusterName,
        at urls: [String],
        _ access: ClusterAccess,
        podAt: (_ address: String) throws -> String?
    ) async throws {
        let clients = urls.map {
            access.client(of: $0, group: MultiThreadedEventLoopGroup.singleton)
        }
        let refreshes = Terminal.standardOutput.isInteractive && output.format.isTable && !once
        let interruption = refreshes ? Interruption() : nil
        repeat {
            let (responses, failures) = await Self.ask(clients)
            guard !responses.isEmpty else {
                throw CommandFailure(.failed, failures.joined(separator: "; "))
            }
            var unlisted = ClientRow.ranked(responses, by: sortBy)[...]
            var rows: [ClientRow] = []
            if !all { unlisted.removeAll { $0.isOperators(in: cluster) } }
            while limit == 0 || rows.count < limit, var row = unlisted.popFirst() {
                row.pod = try podAt(row.address)
                if all || !row.isOperators(in: cluster) { rows.append(row) }
            }
            if refreshes { Terminal.standardOutput.write(bytes: Array("\u{1B}[H\u{1B}[J".utf8)) }
            Terminal.standardOutput.write(output.text(of: rows, asList: true))
            if rows.isEmpty, !all, output.format.isTable {
                Terminal.standardError.write(
                    "note: no client is active; --all lists the operator\n"
                )
            }
            if !unlisted.isEmpty {
                let rest = unlisted.count
                Terminal.standardError.write("note: \(rest) more; --limit 0 lists all\n")
            }
            for failure in failures {
                Terminal.standardError.write(
                    "warning: a member's clients are missing: \(failure)\n"
                )
            }
        } while await interruption?.comes(within: .seconds(2)) == false
        for client in clients { await client.close() }
    }

    private static func ask(_ clients: [EtcdClient]) async -> ([TopResponse], failures: [String]) {
        var (responses, failures) = ([TopResponse](), [String]())
        for client in clients {
            do throws(EtcdClientError) {
                responses.append(try await client.top())
            } catch {
                let isOther = error.isUnimplementedMethod
                let advice = "\(client.endpoint) runs upstream etcd or an older etcd-member"
                failures.append(isOther ? advice : error.description)
            }
        }
        return (responses, failures)
    }
}
