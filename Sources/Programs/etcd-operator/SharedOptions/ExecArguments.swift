import ArgumentParser
import ClusterAPI
import Glibc

/// What `exec` runs against which cluster, and the environment that etcdctl gets.
struct ExecArguments: ParsableArguments {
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

    var words: [String] { [first, second].compactMap(\.self) }

    @Argument(
        parsing: .postTerminator,
        help: ArgumentHelp("The command and its arguments, after --.", valueName: "command")
    )
    var program: [String] = []

    func validate() throws {
        guard let command = program.first, !command.isEmpty else {
            throw ValidationError(
                "expected -- and a command, as in: exec NAME -- etcdctl get hello"
            )
        }
        if second != nil { _ = try ResourceKind.name(in: words) }
    }

    /// Whether the program's arguments have a flag.
    func says(_ flag: String) -> Bool {
        program.dropFirst().contains { $0 == flag || $0.hasPrefix("\(flag)=") }
    }

    /// Also behind a wrapper such as `timeout`.
    private var savesSnapshot: Bool {
        let call = program.drop { $0.split(separator: "/").last?.hasPrefix("etcdctl") != true }
        let words = call.filter { !$0.hasPrefix("-") }
        return zip(words, words.dropFirst()).contains { $0 == "snapshot" && $1 == "save" }
    }

    /// Never empty. etcdctl uses TLS for all endpoints or for none, so while members differ it gets
    /// those that have TLS.
    func clientURLs(of cluster: EtcdCluster, member name: String?) throws -> [String] {
        let urls = try candidates(of: cluster, member: name)
        let secure = urls.filter { $0.hasPrefix("https://") }
        return secure.isEmpty ? urls : secure
    }

    private func candidates(of cluster: EtcdCluster, member name: String?) throws -> [String] {
        let endpoints = try cluster.publishedEndpoints()
        let members = cluster.status?.members ?? []
        if let name { return [try cluster.member(named: name).clientURL] }
        guard savesSnapshot else { return endpoints }
        // A follower may not have applied the last acknowledged write yet.
        let healthy = members.filter { $0.health == .healthy && endpoints.contains($0.clientURL) }
        let leader = healthy.first { $0.role == .leader }
        let best = leader ?? healthy.first
        return [best?.clientURL ?? endpoints[0]]
    }

    func setEndpoints(_ urls: [String]) {
        _ = unsafe unsetenv("ETCDCTL_ENDPOINTS")
        setDefaults(["endpoints": urls.joined(separator: ",")])
        // etcdctl uses v3 by default from 3.4 on, and 3.7 warns about the variable.
        _ = unsafe unsetenv("ETCDCTL_API")
    }

    /// Sets the variable of each flag, unless the user has. etcdctl rejects a flag together with
    /// its variable, so that of a given flag is unset.
    func setDefaults(_ values: [String: String?]) {
        for (flag, value) in values {
            let variable = "ETCDCTL_" + flag.uppercased().replacing("-", with: "_")
            if says("--\(flag)") {
                _ = unsafe unsetenv(variable)
            } else if let value {
                _ = unsafe setenv(variable, value, 0)
            }
        }
    }
}

extension EtcdCluster {
    func member(named member: String) throws -> MemberStatus {
        let members = status?.members ?? []
        if let found = members.first(where: { $0.name == member }) { return found }
        let names = members.map(\.name).joined(separator: ", ")
        throw CommandFailure(
            .notFound,
            "\(name.name) has no member \(member)",
            remedy: names.isEmpty ? "" : "specify one of \(names)"
        )
    }
}
