import ClusterAPI
import ClusterModel

/// The engines need different room for the same data, and an adopted cluster has a quota of its
/// own. Only a learner's database shows whether the data fits, and once that member votes, it stops
/// all puts if it does not. So the rollout halts, and the learner leaves.
extension ClusterView {
    /// Nil if the learner may be promoted.
    func holdForQuota(_ learner: MemberView) -> Proposal? {
        guard let why = lackOfQuota(of: learner), let launch = learner.record.launch else {
            return nil
        }
        // The spec may have the remedy by now.
        if let begin = beginRollout() { return begin }
        guard let rollout = record.rollout else {
            // An adoption needs no rollout, except to halt it.
            return .act(.beginRollout(record.target(for: spec)), because: why, .rollingOut)
        }
        let target = rollout.target.spec
        if rollout.halted == nil, target.isEmbedded == launch.isEmbedded,
            let quota = launch.quota, target.storage.quota <= quota
        {
            return .act(.haltRollout(why: why), because: why, .rollingOut)
        }
        let departure = MemberRemoval(.scaledDown, why, at: seen.now.wall)
        return .act(.markForRemoval(member: learner.name, departure), because: why, .rollingOut)
    }

    /// Why a learner that joins for a change of engine or an adoption must not vote; nil if it may.
    func lackOfQuota(of member: MemberView) -> String? {
        guard !member.record.isVoter, let launch = member.record.launch, let quota = launch.quota,
            let size = member.probe.dbSizeInUse, !quota.hasRoom(forDatabaseOf: size),
            record.activity.isAdopting || launch.isEmbedded != record.applied.spec.isEmbedded,
            !heals(member.record.ordinal)
        else { return nil }
        return "the data takes \(Quantity(bytes: size).rounded) on new member \(member.name), and "
            + "does not fit until \(quota.raise(forDatabaseOf: size))"
    }

    /// The member with this ordinal makes up for a voter that the cluster lacks.
    func heals(_ ordinal: Int) -> Bool {
        record.isSuccessor(ordinal) && record.voters.count < spec.replicas
    }
}
