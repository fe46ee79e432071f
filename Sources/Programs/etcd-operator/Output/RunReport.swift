import ClusterAPI
import Controller
import Planning
import Verbs

/// The output of `run`: permanent lines, and a few that are updated in place. `RunDisplay` prints
/// them.
struct RunReport {
    struct Line: Equatable {
        let text: String
        var isProblem = false
    }

    /// The state directory, once the operator has started on it.
    private var root = ""
    private var statuses: [ClusterName: ClusterStatus] = [:]
    private var announced: Set<ClusterName> = []
    /// Empty, or `--state-dir` with a leading space.
    let stateOption: String
    let stopsOnExit: Bool
    let terminal: Terminal

    init(stateDir: String?, stopsOnExit: Bool, terminal: Terminal) {
        stateOption = stateDir.map { " --state-dir \($0)" } ?? ""
        self.stopsOnExit = stopsOnExit
        self.terminal = terminal
    }

    /// Applies a progress update and returns the lines to print for it.
    mutating func lines(for progress: Progress) -> [Line] {
        switch progress {
        case .started(let stateDirectory, let isNew, let adopted):
            root = stateDirectory
            let members = counted(adopted, "running member")
            let adoption = adopted == 0 ? "" : " Reattached to \(members)."
            let novelty =
                isNew
                ? " If you expected existing clusters, stop now and check that the volume is "
                    + "mounted." : ""
            let verb = isNew ? "Created" : "Using"
            return [Line(text: "\(verb) state directory \(root).\(novelty)\(adoption)")]
        case .specProblem(let text):
            // A YAML problem ends with its excerpt and a newline.
            let lines = text.split(separator: "\n").map(String.init)
            let after = "  The file is reloaded when it changes; accepted specs stay in effect."
            return (lines + [after]).map { Line(text: $0, isProblem: true) }
        case .specNote(let text): return [Line(text: text, isProblem: true)]
        case .event(let event):
            if event.reason == "Discarded" { forget(event.cluster) }
            return [line(for: event)]
        case .status(let name, let status): return change(of: name, to: status)
        case .leaving(let running, let stopped):
            return shutdownLines(running: running, stopped: stopped)
        }
    }

    /// Forgets a deleted cluster, because a new one may reuse its name.
    private mutating func forget(_ cluster: String) {
        for name in statuses.keys where name.description == cluster {
            statuses[name] = nil
            announced.remove(name)
        }
    }

    private func line(for event: Event) -> Line {
        let time = event.time.description.dropFirst(11).prefix(8)
        let cluster = shortName(event.cluster)
        let reason =
            event.type == .warning
            ? terminal.paint(event.reason, .yellow) : terminal.paint(event.reason, .green)
        let text = "\(terminal.paint("\(time)", .grey))  \(cluster)  \(reason)  \(event.repeated)"
        return Line(text: text)
    }

    private mutating func change(of name: ClusterName, to status: ClusterStatus) -> [Line] {
        let isFirst = statuses.updateValue(status, forKey: name) == nil
        let isReady = status.condition(.ready)?.status == .true
        if isReady, !status.endpoints.isEmpty, announced.insert(name).inserted {
            return status.servesWithoutProcesses
                ? externalAnnouncement(of: name) : announcement(of: name, status)
        }
        // Report a cluster that starts out blocked. Events cover later changes.
        guard isFirst, let blocked = status.plan?.blockedBy else { return [] }
        let reason = status.plan?.reason ?? ""
        return [Line(text: "\(shortName(name.description)) is blocked: \(reason) (\(blocked))")]
    }

    /// The message for a cluster that has become ready: its endpoints, and commands to try.
    private func announcement(of name: ClusterName, _ status: ClusterStatus) -> [Line] {
        let endpoints = status.endpoints.joined(separator: ",")
        // `exec` supplies the certificates.
        let client =
            endpoints.contains("https://")
            ? "etcd-operator exec \(name.argument)\(stateOption) -- etcdctl"
            : "etcdctl --endpoints=\(endpoints)"
        return [
            "",
            terminal.bold(
                "\(name.name) is ready: "
                    + "\(status.readyReplicas) of \(status.replicas) members are healthy."
            ),
            "",
            "  endpoints  \(endpoints)",
            "",
            "  Try it:",
            "",
            "    \(client) put hello world",
            "",
            "  In another terminal:",
            "    etcd-operator get etcdclusters -A\(stateOption)",
            "    etcd-operator describe etcdcluster \(name.argument)\(stateOption)",
            "",
            "  " + interruption(name),
            "",
        ].map { Line(text: $0) }
    }

    private func externalAnnouncement(of name: ClusterName) -> [Line] {
        [
            "",
            terminal.bold("\(name.name) is ready: the operator only reads this external etcd."),
            "",
            "  In another terminal:",
            "    etcd-operator backup list \(name.argument)\(stateOption)",
            "    etcd-operator describe etcdcluster \(name.argument)\(stateOption)",
            "",
            "  Ctrl-C stops the operator and the backups; the etcd keeps running.",
            "",
        ].map { Line(text: $0) }
    }

    private func interruption(_ name: ClusterName) -> String {
        stopsOnExit
            ? "Ctrl-C stops the operator and its members; their data is kept."
            : "Ctrl-C stops only the operator; members keep running until "
                + "`etcd-operator down \(name.argument)\(stateOption)`."
    }

    private func shutdownLines(running: Int, stopped: Int) -> [Line] {
        if stopped > 0 || running == 0 {
            let members = counted(stopped, "member")
            let idle =
                statuses.values.contains(where: \.servesWithoutProcesses)
                ? "The operator and its backups have stopped; an external etcd keeps running."
                : "No members are running."
            let what =
                stopped == 0
                ? idle : "Stopped \(members); data is kept in \(root)."
            return [Line(text: what)]
        }
        let members = running == 1 ? "1 member keeps" : "\(running) members keep"
        return [
            Line(text: "The operator has stopped; \(members) running."),
            Line(text: "  Stop members:     etcd-operator down --all -A\(stateOption)"),
            Line(text: "  Resume managing:  run the same command again"),
        ]
    }

    /// The lines that are updated in place: each cluster and its members.
    var region: [String] {
        statuses.sorted { $0.key < $1.key }.flatMap { name, status in
            [headline(name, status)] + status.members.map { member in row(member) }
        }
    }

    private func headline(_ name: ClusterName, _ status: ClusterStatus) -> String {
        let doing = status.plan.flatMap { $0.waitingFor.map { "waiting for \($0)" } ?? $0.next }
        let revision = status.revision.map { "  revision \($0)" } ?? ""
        var state = "\(status.phase), \(status.readyReplicas)/\(status.replicas) ready"
        if let backups = status.condition(.backupHealthy), backups.needsAttention {
            state += ", \(terminal.paint(backups.reason, .yellow))"
        }
        return "\(terminal.bold(shortName(name.description)))  \(state)\(revision)"
            + (doing.map { "  \(terminal.paint($0, .grey))" } ?? "")
    }

    private func row(_ member: MemberStatus) -> String {
        let mark: String =
            switch member.health {
            case .healthy: terminal.paint("●", .green)
            case .starting, .notServing: terminal.paint("◌", .yellow)
            case .unhealthy, .stopped: terminal.paint("●", .red)
            case .unknown: terminal.paint("○", .grey)
            }
        let state = member.health == .healthy ? member.role.rawValue : member.health.rawValue
        let message = member.message.isEmpty ? "" : "  \(member.message)"
        return "  \(mark) \(member.name)  \(state)  \(member.clientURL)\(message)"
    }

    private func shortName(_ cluster: String) -> String {
        let prefix = "\(ClusterName.defaultNamespace)/"
        return cluster.hasPrefix(prefix) ? String(cluster.dropFirst(prefix.count)) : cluster
    }
}

extension ClusterStatus {
    /// Members are healthy although the operator runs none of them.
    fileprivate var servesWithoutProcesses: Bool {
        readyReplicas > 0 && members.allSatisfy { $0.processID == nil }
    }
}
