package import ClusterAPI
package import ClusterModel

/// A fault that is injected on purpose, to check that a cluster recovers from it.
package enum ChaosScenario: String, CaseIterable, Sendable, Codable {
    case killFollower = "kill-follower"
    case killLeader = "kill-leader"
    case hangFollower = "hang-follower"
    case wipeFollower = "wipe-follower"
    case killAll = "kill-all"
    case loseMajority = "lose-majority"

    package var summary: String {
        switch self {
        case .killFollower: "kill a follower with SIGKILL"
        case .killLeader: "kill the leader with SIGKILL"
        case .hangFollower: "freeze a follower with SIGSTOP"
        case .wipeFollower: "remove a follower's data (kept in the trash)"
        case .killAll: "kill all members at once with SIGKILL"
        case .loseMajority:
            "remove the data of a majority, including the leader (kept in the trash)"
        }
    }

    /// Whether the cluster cannot take writes for a while.
    package var interruptsService: Bool { self == .killAll || self == .loseMajority }

    /// Whether a member loses its data and must be replaced.
    var losesData: Bool { self == .wipeFollower || self == .loseMajority }

    /// The annotation with which a cluster's owner allows chaos scenarios.
    package static let consent = (name: "etcd-operator.dev/chaos", value: "allowed")

    /// Why the scenario must not run on the cluster now; nil if it may.
    package func objection(
        _ record: ClusterRecord,
        _ status: ClusterStatus?,
        at now: Timestamp
    ) -> String? {
        if record.isExternal {
            return "it is an external etcd, which the operator only backs up; try a clone of it"
        }
        let (name, value) = ChaosScenario.consent
        guard record.accepted.metadata.annotations[name] == value else {
            return
                "chaos scenarios are not allowed; add `\(name): \(value)` to metadata.annotations"
        }
        guard record.desired == .up, record.accepted.spec.replicas > 0 else {
            return "the cluster is not running"
        }
        if record.accepted.spec.paused { return "the cluster is paused and would not be healed" }
        guard let ready = status?.condition(.ready), ready.status == .true else {
            let why = status?.condition(.ready)?.message ?? "not reconciled yet"
            return "the cluster is not ready (\(why))"
        }
        let voters = record.voters.count
        guard voters > 2 || self == .killAll else {
            return "with \(counted(voters, "voter")) the cluster would lose quorum"
        }
        if self == .loseMajority, !record.accepted.spec.healing.quorumLoss.policy.isAutomatic {
            return
                "spec.healing.quorumLoss.policy is not Automatic, so the cluster would not be "
                + "recovered"
        }
        guard losesData, let last = record.recentVoterReplacement(at: now) else { return nil }
        return
            "\(last.member) was replaced at \(last.at); the limit is one replacement per hour"
    }

    /// The members to inject the fault into.
    ///
    /// - Parameter members: All voters.
    func victims(among members: [MemberStatus]) -> [MemberStatus] {
        let followers = members.filter { $0.role != .leader }
        let leader = members.filter { $0.role == .leader }
        return switch self {
        case .killFollower, .hangFollower, .wipeFollower:
            followers.randomElement().map { [$0] } ?? []
        case .killLeader: leader
        case .killAll: members
        case .loseMajority:
            leader + followers.shuffled().prefix(VoterSet.quorum(of: members.count) - 1)
        }
    }
}
