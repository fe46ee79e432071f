import ClusterAPI
import Libc

/// The program that `exec` runs, and the environment that etcdctl gets.
package struct ExecInvocation {
    /// With its arguments. Never empty.
    package let program: [String]
    /// `program` as C strings, with the exact bytes that the user passed.
    package let rawProgram: [[CChar]]

    /// Whether the arguments include this flag.
    package func says(_ flag: String) -> Bool {
        program.dropFirst().contains { $0 == flag || $0.hasPrefix("\(flag)=") }
    }

    /// Whether the program is `etcdctl snapshot save`, possibly behind a wrapper such as `timeout`.
    private var savesSnapshot: Bool {
        let call = program.drop { $0.split(separator: "/").last?.hasPrefix("etcdctl") != true }
        let words = call.filter { !$0.hasPrefix("-") }
        return zip(words, words.dropFirst()).contains { $0 == "snapshot" && $1 == "save" }
    }

    /// Never empty. etcdctl uses TLS for all endpoints or for none, so while members differ it gets
    /// those that have TLS.
    func clientURLs(
        of cluster: EtcdCluster,
        member name: String?,
        without displaced: [MemberStatus] = []
    ) throws -> [String] {
        let excluded = Set(displaced.map(\.clientURL))
        let all = try candidates(of: cluster, member: name)
        let urls = all.filter { !excluded.contains($0) }
        let causes = displaced.filter { all.contains($0.clientURL) }.map(\.displacement)
        guard !urls.isEmpty else {
            let remedy = "stop that server, or describe the cluster to see which it is"
            throw CommandFailure(.unsafe, causes.joined(separator: "; "), remedy: remedy)
        }
        for cause in causes { Terminal.standardError.write("warning: \(cause); leaving it out\n") }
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

    package func setEndpoints(_ urls: [String]) {
        _ = unsafe unsetenv("ETCDCTL_ENDPOINTS")
        setDefaults(["endpoints": urls.joined(separator: ",")])
        // etcdctl uses v3 by default from 3.4 on, and 3.7 warns about the variable.
        _ = unsafe unsetenv("ETCDCTL_API")
    }

    /// Sets each flag's `ETCDCTL_` variable, unless the user already has. If the flag itself is
    /// given, the variable is unset, because etcdctl rejects having both.
    package func setDefaults(_ values: [String: String?]) {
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
