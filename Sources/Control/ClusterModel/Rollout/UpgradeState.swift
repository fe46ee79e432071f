import ClusterAPI

package enum UpgradeState: Hashable, Sendable {
    /// Ready, and every member has the wanted binary.
    case current
    /// Ready, and a restart would give a member the wanted binary.
    case outdated
    /// A requested restart is not complete.
    case restarting(String)
    /// A requested restart will not complete until a user acts.
    case failed(String)
    case notReady(String)
    /// A restart is unwanted, or would upgrade nothing.
    case excluded(String)

    /// - Parameters:
    ///   - restartedAt: As declared, which the operator may not have read yet.
    ///   - isCurrent: Whether a member's configuration has the wanted binary.
    package init(
        _ record: ClusterRecord,
        _ progress: RolloutProgress,
        restartedAt: String?,
        isCurrent: (MemberLaunchConfig) -> Bool
    ) {
        if let why = Self.exclusion(of: record) {
            self = .excluded(why)
            return
        }
        let isRestarting = restartedAt != record.applied.spec.restartedAt
        switch progress {
        case .failed(let why), .stalled(let why):
            self = isRestarting ? .failed(why) : .notReady(why)
        case .waiting(let what): self = isRestarting ? .restarting(what) : .notReady(what)
        case .complete where isRestarting: self = .restarting("waiting for the rollout to begin")
        case .complete:
            let launches: [MemberLaunchConfig] = record.members.compactMap(\.launch)
            self = launches.allSatisfy(isCurrent) ? .current : .outdated
        }
    }

    private static func exclusion(of record: ClusterRecord) -> String? {
        let spec = record.accepted.spec
        if spec.paused { return "it is paused" }
        if record.activity.isStandby { return "it is a standby" }
        if spec.replicas == 0 { return "it is hibernated" }
        return spec.image.map { "spec.image pins it to \($0)" }
    }
}
