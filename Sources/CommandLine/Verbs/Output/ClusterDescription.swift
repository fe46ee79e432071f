package import ClusterAPI
import ClusterModel
import Encoding

private let seeAbove = "(see above)"

/// The text that `describe` prints for one cluster.
package struct ClusterDescription {
    package let cluster: EtcdCluster
    package let events: [Event]
    /// The local operator's process. Nil on Kubernetes, which has no process IDs.
    let operatorState: String?
    private let layout = Layout(width: Terminal.standardOutput.columns)
    private let maxEvents = 12

    package init(_ cluster: EtcdCluster, events: [Event], operatorState: String?) {
        self.cluster = cluster
        self.events = events
        self.operatorState = operatorState
    }

    package var text: String {
        [
            heading, warnings, conditions, members, plan, backups, restores, dataLoss, spec,
            recentEvents,
        ]
        .filter { !$0.isEmpty }.joined(separator: "\n")
    }

    private var isExternal: Bool { cluster.spec.isExternal }

    private var heading: String {
        let status = cluster.status
        let presence: String = operatorState.map { layout.pair("Operator", $0) } ?? ""
        let external: String =
            isExternal ? layout.pair("External", "yes; the operator only backs it up") : ""
        return [
            layout.pair("Name", cluster.metadata.name),
            layout.pair("Namespace", cluster.metadata.namespace),
            attention,
            layout.pair("UID", cluster.metadata.uid),
            list("Labels", cluster.metadata.labels),
            list("Annotations", cluster.metadata.annotations),
            layout.pair("Status", status?.phase ?? "Pending"),
            external,
            layout.pair("Ready", "\(cluster.readiness) members"),
            layout.pair("Cluster ID", status?.clusterID ?? ""),
            layout.pair("Leader", status?.leader ?? ""),
            layout.pair("Revision", status?.revision.map { "\($0)" } ?? ""),
            layout.pair("Version", status?.version ?? ""),
            layout.pair("DB size", status?.dbSize.map { Quantity(bytes: $0).rounded } ?? ""),
            layout.pair("Generation", cluster.generations),
            layout.pair("Last change", status.map { "\($0.updated)" } ?? "never"),
            presence,
            layout.pair("Endpoints", status?.endpoints ?? []),
            tls,
            auth,
        ].joined()
    }

    private var problems: [Condition] { cluster.status?.distinctProblems ?? [] }

    private var attention: String {
        problems.map { layout.pair("Attention", "\($0.reason): \($0.message)") }.joined()
    }

    /// Whether the conditions, which come first, already have this sentence.
    private func isSaid(_ sentence: String) -> Bool {
        cluster.status?.notableConditions.mentions(sentence) ?? false
    }

    private var tls: String {
        guard let tls = cluster.status?.tls else { return "" }
        let until: String = tls.expiresAt.map { ", valid until \($0)" } ?? ""
        var lines = [tls.mode.rawValue + until]
        if let rotation = tls.rotation { lines.append(rotation) }
        return layout.pair("TLS", lines)
    }

    private var auth: String {
        guard let auth = cluster.status?.auth else { return "" }
        let state = auth.enabled ? "enabled" : "disabled"
        return layout.pair("Auth", auth.managed ? state : state + " (not managed by the operator)")
    }

    private var conditions: String {
        let notable = cluster.status?.notableConditions ?? []
        return notable.isEmpty ? "" : layout.section("Conditions", Table(notable, after: problems))
    }

    private var warnings: String {
        guard let warnings = cluster.status?.warnings else { return "" }
        let lines = warnings.map { "\($0.escapingControls())\n" }
        return layout.section("Warnings", lines.joined())
    }

    /// One paragraph per member, since a table row would be wider than the screen.
    private var members: String {
        guard let members = cluster.status?.members, !members.isEmpty else { return "" }
        return layout.section("Members", members.map(paragraph).joined())
    }

    private func paragraph(_ member: MemberStatus) -> String {
        let inner = layout.inner.inner
        let since = Timestamp(seconds: member.since.seconds)
        let process = member.processID.map { "process \($0)" } ?? "no process"
        let restarts = counted(member.restarts, "restart")
        let activity: String = operatorState == nil ? restarts : "\(process), \(restarts)"
        var facts = ["revision \(member.revision.map { "\($0)" } ?? "unknown")"]
        if let size = member.dbSize { facts.append(Quantity(bytes: size).rounded) }
        if let version = member.version { facts.append("version \(version)") }
        if let release = member.release { facts.append("release \(release)") }
        var lines = [
            inner.pair(
                "State",
                "\(member.role.rawValue), \(member.health.rawValue) since \(since)"
            ),
            isExternal ? "" : inner.pair("Process", activity),
            inner.pair("Data", facts.joined(separator: ", ")),
            inner.pair("ID", member.id ?? "unknown"),
            inner.pair("Client URL", member.clientURL),
            inner.pair("Peer URL", member.peerURL),
        ]
        if !member.message.isEmpty { lines.append(inner.pair("Message", member.message)) }
        return layout.section(member.name, lines.joined())
    }

    private var plan: String {
        guard let plan = cluster.status?.plan, !plan.isIdle else { return "" }
        return layout.section("Plan", plan.text(layout.inner, showsReason: !isSaid(plan.reason)))
    }

    private var backups: String {
        guard let backup = cluster.status?.backup else { return "" }
        let inner = layout.inner
        var newest = backup.last ?? "none"
        if let revision = backup.revision, let time = backup.time {
            newest += ", revision \(revision), taken at \(Timestamp(seconds: time.seconds))"
        }
        var lines = [
            inner.pair("Store", backup.store), inner.pair("Count", "\(backup.count)"),
            inner.pair("Latest", newest),
        ]
        if let recoverable = backup.recoverable {
            // A pause of the delta log's writer limits the times, but not the revisions.
            let first = backup.log?.first ?? 0
            let isPartial =
                first > 0 && first < recoverable.from.revision && backup.log?.message == nil
                && backup.log?.revision == recoverable.to.revision
            let every = isPartial ? "; every revision from \(first) onward" : ""
            lines.append(inner.pair("Restorable", "\(recoverable)\(every)"))
        }
        if let next = backup.next {
            lines.append(inner.pair("Next", "\(Timestamp(seconds: next.seconds))"))
        }
        if let secondary = backup.secondary {
            var text = "\(secondary.store), \(counted(secondary.count, "backup"))"
            if let last = secondary.last { text += ", latest \(last)" }
            if let since = secondary.behindSince {
                text += "; behind since \(Timestamp(seconds: since.seconds))"
            }
            if let message = secondary.message { text += "; failing: \(message)" }
            lines.append(inner.pair("Secondary", text))
        }
        if let underWay = backup.underWay { lines.append(inner.pair("In progress", underWay)) }
        if let message = backup.message, !isSaid(message) {
            lines.append(inner.pair("Message", message))
        }
        return layout.section("Backups", lines.joined())
    }

    private var dataLoss: String {
        guard let loss = cluster.status?.lastDataLoss else { return "" }
        let time = Timestamp(seconds: loss.time.seconds).description
        return layout.section("Last data loss", layout.inner.pair(time, loss.summary))
    }

    private var restores: String {
        guard let status = cluster.status else { return "" }
        var shown = status.restores ?? []
        // A restore that has not started is not in `restores` yet.
        if let last = status.restore, last.id != shown.first?.id { shown.insert(last, at: 0) }
        guard !shown.isEmpty else { return "" }
        var table = Table(["ID", "PHASE", "TIME", "TOOK", "REVISION", "MESSAGE"])
        for restore in shown {
            table.add([
                restore.id, restore.phase.rawValue,
                Timestamp(seconds: restore.time.seconds).description,
                restore.seconds.map { Duration.seconds($0).text } ?? "",
                restore.revision.map { "\($0)" } ?? "", restore.message,
            ])
        }
        return layout.section("Restores", table)
    }

    private var spec: String {
        var shown = cluster
        // This output is often shared, and the URL may contain credentials.
        if let url = shown.spec.restore?.url {
            shown.spec.restore?.url = url.withoutURLSecrets
        }
        let fields = shown.brief["spec"]?.fields ?? []
        return layout.section("Spec", fields.isEmpty ? "defaults\n" : FieldTree(.map(fields)).yaml)
    }

    private var recentEvents: String {
        guard !events.isEmpty else { return layout.section("Events", "none\n") }
        let shown = EventDigest.of(events).suffix(maxEvents)
        var table = Table(["TIME", "TYPE", "REASON", "MESSAGE"])
        for event in shown {
            let time = Timestamp(seconds: event.time.seconds).description
            let message = problems.mentions(event.repeated) ? seeAbove : event.repeated
            table.add([time, event.type.rawValue, event.reason, message])
        }
        let rows: String = shown.isEmpty ? "" : table.text(within: layout.inner.width)
        let others = events.count - shown.count
        let command =
            operatorState == nil ? "kubectl events --for etcdcluster/" : "etcd-operator events "
        let more = others == 0 ? "" : "\(others) more; see \(command)\(cluster.name.argument)\n"
        return layout.section("Events", rows + more)
    }

    private func list(_ title: String, _ entries: [String: String]) -> String {
        let pairs = entries.sorted { $0.key < $1.key }.map { "\($0.key)=\($0.value)" }
        return pairs.isEmpty ? "" : layout.pair(title, pairs.joined(separator: ", "))
    }
}

extension EtcdCluster {
    /// The spec's generation, and the observed one if it differs.
    var generations: String {
        let observed = status?.observedGeneration ?? 0
        let current = metadata.generation
        return observed == current ? "\(current)" : "\(current) (observed: \(observed))"
    }
}

extension Table {
    /// Repeats no message of an earlier row, or of the conditions in `shown`.
    package init(_ conditions: [Condition], after shown: [Condition] = []) {
        self.init(["TYPE", "STATUS", "SINCE", "REASON", "MESSAGE"])
        var said = shown
        for condition in conditions {
            let since = Timestamp(seconds: condition.lastTransitionTime.seconds).description
            add([
                condition.type.rawValue, condition.status.rawValue, since, condition.reason,
                said.mentions(condition.message) ? seeAbove : condition.message,
            ])
            said.append(condition)
        }
    }
}

extension PlanStatus {
    package func text(_ layout: Layout, showsReason: Bool = true) -> String {
        var lines = layout.pair("Next", next ?? "none")
        if showsReason { lines += layout.pair("Reason", reason) }
        if let waitingFor { lines += layout.pair("Waiting for", waitingFor) }
        if let blockedBy { lines += layout.pair("Blocked by", blockedBy) }
        if let jobs { lines += layout.pair("Backup jobs", jobs.joined(separator: "; ")) }
        for action in objects ?? [] { lines += layout.pair("Pod or PVC", action) }
        return lines
    }
}
