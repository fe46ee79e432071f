package import ClusterAPI

/// The output of `plan` for one cluster: the operator's next step, what it waits for, and any
/// abnormal conditions and unhealthy members.
package struct PlanReport: Hashable {
    package let cluster: EtcdCluster
    /// The process ID of the running operator, if any.
    package let operatorID: Int32?
    /// False on Kubernetes, where it is unknown whether an operator is running.
    let isLocal: Bool

    package init(cluster: EtcdCluster, operatorID: Int32?, isLocal: Bool = true) {
        self.cluster = cluster
        self.operatorID = operatorID
        self.isLocal = isLocal
    }

    private var plan: PlanStatus? { cluster.status?.plan }

    private var abnormalConditions: [Condition] {
        (cluster.status?.conditions ?? []).filter { !$0.isNormal }
    }

    private var members: [MemberStatus] {
        (cluster.status?.members ?? []).filter { $0.health != .healthy }
    }

    package func text(_ layout: Layout) -> String {
        let status = cluster.status
        var heading = [
            layout.pair("Name", cluster.metadata.name),
            layout.pair("Namespace", cluster.metadata.namespace),
            layout.pair(
                "Status",
                "\(status?.phase ?? "Pending"), \(cluster.readiness) members ready"
            ),
            layout.pair("Generation", cluster.generations),
        ].joined()
        heading += plan?.text(layout) ?? layout.pair("Next", "unknown: not reconciled yet")
        let change = status.map { "\($0.updated)" } ?? "never"
        let author = operatorID.map { "operator process \($0)" } ?? "no operator is running"
        heading += layout.pair("Last change", isLocal ? "\(change) (\(author))" : change)
        var sections = [heading]
        if !abnormalConditions.isEmpty {
            sections.append(layout.section("Abnormal conditions", Table(abnormalConditions)))
        }
        if !members.isEmpty {
            var table = Table(["MEMBER", "HEALTH", "SINCE", "MESSAGE"])
            for member in members {
                let since = Timestamp(seconds: member.since.seconds).description
                table.add([member.name, member.health.rawValue, since, member.message])
            }
            sections.append(layout.section("Unhealthy members", table))
        }
        return sections.joined(separator: "\n")
    }
}

extension PlanReport: Printable {
    package static func headings(wide: Bool) -> [String] {
        let basic = ["NAME", "STATUS", "NEXT", "WAITING FOR", "BLOCKED BY", "REASON"]
        return wide ? basic + ["PROBLEMS"] : basic
    }

    package func cells(wide: Bool) -> [String] {
        let basic = [
            cluster.metadata.name, cluster.standing, plan?.next ?? "",
            plan?.waitingFor ?? "", plan?.blockedBy ?? "", plan?.reason ?? "",
        ]
        let problems = abnormalConditions.map { "\($0.type.rawValue)=\($0.status.rawValue)" }
        return wide ? basic + [problems.joined(separator: ",")] : basic
    }

    package var namespace: String { cluster.metadata.namespace }

    package var reference: String { cluster.reference }

    private struct Document: Codable {
        let name: String
        let namespace: String
        let phase: String
        let generation: Int64
        let observedGeneration: Int64
        let updated: Timestamp?
        let operatorRunning: Bool?
        let plan: PlanStatus?
        let conditions: [Condition]
        let members: [MemberStatus]
    }

    /// Includes only abnormal conditions and unhealthy members.
    package var tree: FieldTree {
        FieldTree(
            encoding: Document(
                name: cluster.metadata.name,
                namespace: cluster.metadata.namespace,
                phase: cluster.status?.phase ?? "Pending",
                generation: cluster.metadata.generation,
                observedGeneration: cluster.status?.observedGeneration ?? 0,
                updated: cluster.status?.updated,
                operatorRunning: isLocal ? (operatorID != nil) : nil,
                plan: plan,
                conditions: abnormalConditions,
                members: members
            )
        )
    }
}

extension Condition {
    /// Whether the condition has its value for a healthy, idle cluster.
    var isNormal: Bool {
        switch type {
        case .degraded, .progressing, .specMissing, .reconciling, .stalled: status == .false
        default: status == .true
        }
    }
}
