import ClusterAPI
import ClusterModel
import Controller
import Libc
import ProcessesAndFiles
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
    /// By `Event.cluster`.
    private var digests: [String: EventDigest] = [:]
    /// The last event that was printed, by `Event.cluster`.
    private var lastEvents: [String: Event] = [:]
    /// This program, as another shell in the same directory finds it.
    private let program: String
    /// Empty, or `--state-dir` with a leading space.
    let stateOption: String
    let stopsOnExit: Bool
    let terminal: Terminal

    init(stateDir: String?, stopsOnExit: Bool, terminal: Terminal) {
        let name = "etcd-operator"
        let invoked = CommandLine.arguments.first ?? name
        program = findProgram(name) == invoked ? name : invoked.shellQuoted
        // Another terminal may lack the variable.
        let directory = stateDir ?? environment("ETCD_OPERATOR_STATE_DIR")
        stateOption = directory.map { " --state-dir \($0.shellQuoted)" } ?? ""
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
            let shown = report(event)
            if event.reason == "Discarded" { forget(event.cluster) }
            return shown
        case .status(let name, let status):
            let backups = backupChange(of: name, to: status)
            return change(of: name, to: status) + backups
        case .leaving(let running, let stopped):
            return shutdownLines(running: running, stopped: stopped)
        }
    }

    /// Forgets a deleted cluster, because a new one may reuse its name.
    private mutating func forget(_ cluster: String) {
        digests[cluster] = nil
        lastEvents[cluster] = nil
        for name in statuses.keys where name.description == cluster {
            statuses[name] = nil
            announced.remove(name)
        }
    }

    private mutating func report(_ event: Event) -> [Line] {
        let cluster = event.cluster
        guard let shown = digests[cluster, default: EventDigest()].add(event) else { return [] }
        // A failure may recur with every retry.
        if event.type == .warning, let last = lastEvents[cluster], last.repeats(event),
            abs(event.time.seconds - last.time.seconds) < 600
        {
            return []
        }
        lastEvents[cluster] = event
        return [line(for: shown)]
    }

    /// Backups can become unhealthy, and healthy again, without an event.
    private mutating func backupChange(of name: ClusterName, to status: ClusterStatus) -> [Line] {
        let old = statuses[name]?.condition(.backupHealthy)
        guard let new = status.condition(.backupHealthy),
            new.reason != old?.reason || new.status != old?.status,
            new.needsAttention || old?.needsAttention == true,
            new.reason != lastEvents[name.description]?.reason
        else { return [] }
        let event = Event(
            time: status.updated,
            cluster: name,
            type: new.needsAttention ? .warning : .normal,
            reason: new.reason,
            message: new.message
        )
        return report(event)
    }

    private func line(for event: Event) -> Line {
        let time = event.time.description.dropFirst(11).prefix(8)
        let cluster = shortName(event.cluster)
        let reason =
            event.type == .warning
            ? terminal.paint(event.reason, .yellow) : terminal.paint(event.reason, .green)
        let text = "\(terminal.paint("\(time)Z", .grey))  \(cluster)  \(reason)  \(event.repeated)"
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
        // `exec` supplies the certificates and the password.
        let client =
            endpoints.contains("https://") || status.auth?.enabled == true
            ? "\(program) exec \(name.argument)\(stateOption) -- etcdctl"
            : "etcdctl --endpoints=\(endpoints)"
        let install: String =
            findProgram("etcdctl") == nil
            ? " (first install etcdctl; Debian has it in etcd-client)" : ""
        return [
            "",
            terminal.bold(
                "\(name.name) is ready: "
                    + "\(status.readyReplicas) of \(status.replicas) members are healthy."
            ),
            "",
            "  endpoints  \(endpoints)",
            "",
            "  Try it in another terminal\(install):",
            "    \(client) put hello world",
            "    \(program) get etcdclusters -A\(stateOption)",
            "    \(program) describe etcdcluster \(name.argument)\(stateOption)",
            "",
            "  " + interruption(name),
            "",
        ].map { Line(text: $0) }
    }

    private func externalAnnouncement(of name: ClusterName) -> [Line] {
        [
            "",
            terminal.bold("\(name.name) is ready: the operator backs up this external etcd."),
            "",
            "  In another terminal:",
            "    \(program) backup list \(name.argument)\(stateOption)",
            "    \(program) describe etcdcluster \(name.argument)\(stateOption)",
            "",
            "  Ctrl-C stops the operator. \(externalRemains)",
            "",
        ].map { Line(text: $0) }
    }

    /// The delta log outlives the operator, so that a restart leaves no gap.
    private var externalRemains: String {
        stopsOnExit
            ? "An external etcd keeps running."
            : "An external etcd keeps running, and so does any continuous backup of it, unless you "
                + "pass --stop-on-exit."
    }

    private func interruption(_ name: ClusterName) -> String {
        stopsOnExit
            ? "Ctrl-C stops the operator and its members; their data is kept."
            : "Ctrl-C stops only the operator; members keep running until "
                + "`\(program) down \(name.argument)\(stateOption)`."
    }

    private func shutdownLines(running: Int, stopped: Int) -> [Line] {
        if stopped > 0 || running == 0 {
            let members = counted(stopped, "member")
            let idle =
                statuses.values.contains(where: \.servesWithoutProcesses)
                ? "The operator has stopped. \(externalRemains)"
                : "No members are running."
            let what =
                stopped == 0
                ? idle : "Stopped \(members); data is kept in \(root)."
            return [Line(text: what)]
        }
        let members = running == 1 ? "1 member keeps" : "\(running) members keep"
        return [
            Line(text: "The operator has stopped; \(members) running."),
            Line(text: "  Stop members:     \(program) down --all -A\(stateOption)"),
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
