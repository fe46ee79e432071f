package import ClusterAPI
package import Planning

/// A fault that is caused on purpose, to see that a cluster gets over it.
package enum ChaosScenario: String, CaseIterable, Sendable, Codable {
    case killFollower = "kill-follower"
    case killLeader = "kill-leader"
    case hangFollower = "hang-follower"
    case wipeFollower = "wipe-follower"
    case killAll = "kill-all"
    case loseMajority = "lose-majority"

    /// For a list.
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

    /// Nobody can write for a while.
    package var interruptsService: Bool { self == .killAll || self == .loseMajority }

    /// A member's data is taken away, so that another has to take its place.
    var losesData: Bool { self == .wipeFollower || self == .loseMajority }

    /// By which the owner of a cluster allows this.
    package static let consent = (name: "etcd-operator.dev/chaos", value: "allowed")

    /// Why it is not done to a cluster now; nil when it may be.
    package func objection(
        _ record: ClusterRecord,
        _ status: ClusterStatus?,
        at now: Timestamp
    ) -> String? {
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
        if self == .loseMajority, record.accepted.spec.healing.quorumLoss.policy != .automatic {
            return
                "spec.healing.quorumLoss.policy is not Automatic, so the cluster would not be "
                + "recovered"
        }
        guard losesData, let last = record.recentVoterReplacement(at: now) else { return nil }
        return
            "\(last.member) was replaced at \(last.at); the limit is one replacement per hour"
    }

    /// The members that it happens to.
    ///
    /// - Parameter members: All that vote.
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
