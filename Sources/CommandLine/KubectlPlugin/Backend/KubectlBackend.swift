import ArgumentParser
import ClusterAPI
import Controller
import KubernetesAPI
import Verbs

/// A backend that reaches clusters through kubectl.
protocol KubectlBackend: Backend {}

extension KubectlBackend {
    static var kind: BackendKind { .kubectl }
    static var clusterNames: CompletionKind? { nil }
    static var memberNames: CompletionKind? { nil }
}

extension Kubectl: KubectlBackend, ClusterSource {
    func cluster(_ words: [String]) throws -> KubernetesCluster {
        guard words.isEmpty else { return try KubernetesCluster(words, self) }
        let all = try object(["get", KubernetesCluster.kind])["items"].items
        if all.count == 1 { return KubernetesCluster(object: all[0], self) }
        throw CommandFailure(
            .usage,
            "the namespace has \(all.isEmpty ? "no" : "several") clusters",
            remedy: all.isEmpty ? "" : "specify one of \(all.map(\.name).joined(separator: ", "))"
        )
    }

    func clusterOrMember(_ words: [String]) throws -> (cluster: KubernetesCluster, member: String?)
    {
        guard words.count == 1, let names = MemberName(words[0]),
            !words[0].contains("/") || ResourceKind(names.cluster) != .etcdCluster
        else { return (try cluster(words), nil) }
        let namesake = words[0].contains("/") ? .null : try get(KubernetesCluster.kind, words[0])
        if !namesake.isNull { return (KubernetesCluster(object: namesake, self), nil) }
        return (try KubernetesCluster([names.cluster], self), names.member)
    }
}

extension Kubectl: JournalSource {
    var isWatching: Bool { false }

    func readJournal(
        of words: [String],
        warns: Bool,
        _ show: (ClusterName, [JournalEntry]) -> Bool
    ) throws {
        let served = try cluster(words)
        _ = show(served.name, try served.journal())
    }
}

/// For the verbs whose only argument is the cluster, so that it can be omitted.
struct NamedCluster: KubectlBackend, PlanSource, DescriptionSource, UsageSource, BackupLister {
    @Argument(help: optionalClusterHelp)
    var words: [String] = []

    @OptionGroup var kubectl: Kubectl

    func showPlans(as format: OutputFormat?) throws {
        let served = try kubectl.cluster(words)
        let cluster = try served.resource()
        let reports = [PlanReport(cluster: cluster, operatorID: nil, isLocal: false)]
        Terminal.standardOutput.write(format?.text(of: reports, asList: false) ?? reports.text)
        if let hint = try served.unreadSpecHint() {
            Terminal.standardError.write("note: \(hint)\n")
        }
    }

    func describe(_ show: ([ClusterDescription]) -> Void) throws {
        let served = try kubectl.cluster(words)
        let (cluster, events) = (try served.resource(), try served.events())
        show([ClusterDescription(cluster, events: events, operatorState: nil)])
    }

    func list(includingDeleted: Bool, _ output: OutputOptions) throws {
        let served = try kubectl.cluster(words)
        try served.checkHasStore()
        var arguments = ["--output=\(output.format.rawValue)"]
        if includingDeleted { arguments.append("--deleted") }
        if output.noHeaders { arguments.append("--no-headers") }
        try WorkPodShell(cluster: served).run(["backup", "list"], arguments)
    }

    func showUsage(_ options: UsageOptions) async throws {
        let served = try kubectl.cluster(words)
        if options.at != "now" { try served.checkHasStore() }
        // The parser refuses an empty value after `=`.
        let arguments =
            options.counting.filter { $0 != "--prefix=" }
            + [
                "--at=\(options.at)", "--limit=\(options.limit)",
                "--output=\(options.output.rawValue)",
            ]
        let shell = WorkPodShell(cluster: served)
        try await shell.withPod { try shell.run(["usage"], arguments, showsProgress: true) }
    }
}
