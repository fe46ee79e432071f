import ClusterAPI
import ClusterModel

/// Keeps corruption from spreading: the voters' data is compared before a step copies it, gives a
/// copy a vote, or removes a voter that has data (safety rule 19).
///
/// A new member is a copy of the leader. Were it promoted unchecked, it would confirm whatever the
/// leader holds, and the two could outvote the last sound member.
struct DataCheck {
    private let cluster: ClusterView
    /// The guarded action, such as `promoting orders-3`.
    private let action: String
    private let member: String
    /// The leader's data is being copied, so the leader must be among the confirmed voters.
    private let copies: Bool
    /// Older comparisons do not count.
    private let notBefore: Duration

    /// Nil for a step that needs no check.
    init?(before step: Step, _ cluster: ClusterView) {
        self.cluster = cluster
        let seen = cluster.seen
        let recent = seen.now.monotonic - DataCheck.validity
        switch step {
        case .addLearner(let name):
            (action, member, copies, notBefore) = ("adding \(name)", name, true, recent)
        case .promote(let name):
            // No probes run during a long comparison, and that gap must not invalidate it.
            let learner = seen.member(name)
            let copied: Duration = learner?.firstServingAt ?? learner?.servingSince ?? recent
            (action, member, copies) = ("promoting \(name)", name, true)
            notBefore = max(copied, recent)
        case .markForRemoval(let name, let departure):
            let isRequested = departure.isRequested == true
            guard isRequested || [.scaledDown, .unhealthy].contains(departure.cause),
                cluster.record.member(name)?.isVoter == true,
                // The restore may be the cure for data that differs. The member's volume is kept.
                departure.isForRestore != true
            else { return nil }
            (action, member, copies, notBefore) = ("removing \(name)", name, false, recent)
        default: return nil
        }
    }

    /// Nil if the check passes.
    ///
    /// - Parameter lost: Members whose data is already known to be lost or wrong.
    func objection(lost: Set<String>) -> DisruptionBudget.Verdict? {
        let (record, seen) = (cluster.record, cluster.seen)
        guard let list = cluster.list,
            seen.spec.maintenance.hashCheck > .zero
        else { return nil }
        if !copies, lost.contains(member) { return nil }
        // A voter with wrong data can still become the leader, so it holds up copies.
        let voters = list.voterNames(in: record).filter { copies || !lost.contains($0) }
        guard voters.count > 1 else { return nil }
        let due = DisruptionBudget.Verdict.compareFirst(
            reason: "the voters' data must match before \(action)"
        )
        guard let last = seen.comparisons.last else { return due }
        let age = seen.now.monotonic - last.at
        let verdict = last.verdict(voters: voters, lost: lost)
        if verdict.isBad, age < DataCheck.validityOfMismatch {
            let message = "not \(action): \(verdict)"
            return .awaitingData(Note(.degraded, .dataDiffers, message, member: member))
        }
        guard last.at >= notBefore else { return due }

        let leader = cluster.leader?.name ?? cluster.leaderID?.description
        let confirmed = last.confirmed(among: voters)
        let isConfirmed = copies ? confirmed.contains(leader ?? "") : !confirmed.isEmpty
        if isConfirmed { return nil }
        if age >= DataCheck.retryInterval { return due }
        let message =
            "not \(action) yet: too few voters returned a data hash; check `etcdctl endpoint "
            + "hashkv --cluster`, or set spec.maintenance.hashCheck to 0 to continue without it"
        // One inconclusive comparison is normal: a compaction or an election can interrupt it.
        let isRepeated = seen.comparisons.count { $0.confirmed(among: voters).isEmpty } > 1
        return .awaitingData(
            Note(isRepeated ? .degraded : .underway, .dataUncompared, message, member: member)
        )
    }

    static func wait(because reason: String, _ phase: Plan.Phase) -> Proposal {
        let what = "the voters' data hashes to match"
        return .wait(for: what, because: reason, phase, recheckAfter: retryInterval)
    }

    private static let validity = Duration.seconds(10)
    /// A mismatch does not go away by itself, and each comparison reads every database.
    private static let validityOfMismatch = Duration.seconds(60)
    static let retryInterval = Duration.seconds(2)
}

extension HashComparison {
    /// The voters whose hash at least one other voter shares.
    fileprivate func confirmed(among voters: [String]) -> [String] {
        voters.filter { name in
            guard let answer = answers[name] else { return false }
            return voters.contains { $0 != name && answers[$0] == answer }
        }
    }
}

extension MemberList {
    /// The voters' names as used in a hash comparison. An unmanaged voter is named by its ID.
    func voterNames(in record: ClusterRecord) -> [String] {
        entries.filter { !$0.isLearner }.map { entry in
            record.members.first { $0.id == entry.id }?.name ?? entry.id.description
        }
    }
}
