import ClusterAPI
import ClusterModel

/// Limits on adding, replacing and removing members.
extension DisruptionBudget {
    /// Each failed learner leaves a copy of the data in the trash.
    private static let maxFailedLearnersPerHour = 3

    var refusalToAddMember: Verdict? {
        if cluster.needsSurgeMember, let refusal = refusalToRollOut { return refusal }
        // The next member of a halted adoption could fare as the last one did.
        let record = cluster.record
        if record.activity.isAdopting, record.rollout?.halted != nil,
            !cluster.heals(record.nextOrdinal)
        {
            return .refused(nil)
        }
        // etcd allows one learner, and no member joins while another leaves.
        guard !cluster.members.contains(where: \.isJoining), cluster.leaving.isEmpty else {
            return .refused(nil)
        }
        return cluster.spaceShortage().map { shortage in
            .refused(Note(.degraded, .diskPressure, "cannot add a member: \(shortage)"))
        }
    }

    func refusal(toRemove id: EtcdMemberID, because reason: String) -> Verdict? {
        let member = cluster.members.first { $0.id == id }
        let subject = "\(member?.name ?? "member \(id)") (\(member?.departure?.why ?? reason))"
        guard cluster.voters.canRemove(id) else {
            let message = "cannot remove \(subject): the remaining voters would have no quorum"
            return .refused(Note(.degraded, .departureHeld, message))
        }
        guard let member else { return nil }
        if member.health == .healthy || member.mayServe, isVoterReturning(besides: member) {
            let message = "removal of \(subject) is waiting for another voter to become healthy"
            return .refused(Note(.underway, .departureHeld, message))
        }
        return require(member.isLeaving)
    }

    /// The Pod may have no member any more.
    func refusal(toRetire pod: String) -> Verdict? {
        let member = cluster.member(pod)
        guard let list = cluster.list, cluster.record.unknown(on: list).isEmpty else {
            return holdRollout("for the unmanaged members to be removed")
        }
        let isWell = cluster.members.allSatisfy { other in
            other.owner == .adopted || other.lifecycle == .voter && other.health == .healthy
        }
        guard isWell, cluster.voters.hasQuorum(without: member?.id),
            !isVoterReturning(besides: member)
        else { return holdRollout("for the other voters to be healthy") }
        return nil
    }

    /// Marking stops nothing by itself, but it commits the operator to the removal.
    func refusal(toMark member: MemberView, _ departure: MemberRemoval) -> Verdict? {
        // `respondToReplacement` reports the refusal.
        if departure.isRequested == true { return require(requestBlocker(member) == nil) }
        let blocker: (reason: Reason, text: String)?
        switch departure.cause {
        // It is already off the list, and would count as a voter until this is recorded.
        case .removed: return nil
        case .scaledDown:
            if cluster.voters.canRemove(member.id) { return nil }
            let message =
                "cannot scale down: \(cluster.voters.summary), and the remaining voters would have "
                + "no quorum"
            return .refused(Note(.degraded, .scaleHeld, message))
        case .fellBehind: blocker = learnerLimit
        case .dataLost, .dataDamaged, .dataDiffers, .unhealthy:
            if let why = findings.undecided { return hold(member, .replacementHeld, why) }
            blocker = replacementBlocker(member, departure.cause)
        }
        return blocker.map { hold(member, $0.reason, "\(departure.why); \($0.text)") }
    }

    /// Why a user may not have this member replaced now. The rate limits of healing do not apply.
    func requestBlocker(_ member: MemberView) -> String? {
        let voters = cluster.voters
        if member.owner == .adopted {
            return "it is an original member, which the adoption removes"
        }
        guard cluster.record.activity.hasBootstrapped else { return "the cluster is bootstrapping" }
        guard voters.hasQuorum else { return cluster.seen.lackOfQuorum }
        if let other = cluster.members.first(where: { $0.directoryOwner != nil }) {
            return "another member's directory is at the path of \(other.name)"
        }
        if let earlier = removal(before: member) { return "\(earlier.name) must be removed first" }
        if isOnlyManagedVoter(member) { return "it is the only voter; scale up first" }
        guard voters.canRemove(member.id) else {
            return "the other voters would have no quorum: \(voters.summary)"
        }
        if isVoterReturning(besides: member) { return "another voter is restarting" }
        guard voters.isHealthy(member.id) else { return findings.undecided }
        // Only a user may decide to run with one voter fewer, so that its successor gets its place.
        if voters.isFullyHealthy, cluster.isOutdated(member),
            cluster.staying.contains(where: { $0.hasNoPlace && $0.record.predecessor != nil })
        {
            return findings.undecided
        }
        // Like a rollout, this is optional, and needs a cluster with nothing else wrong. A volume
        // that cannot be expanded, or its own slow disk, is what the replacement is to mend.
        let problem: String? = findings.notes.first {
            $0.weight != .advice && $0.reason != .expansionRefused
                && ($0.reason != .slowDisk || $0.member != member.name)
        }?.message
        if let why = problem ?? rolloutBlocker.map({ "wait \($0)" }) {
            return "the cluster is not Ready: \(why)"
        }
        return cluster.spaceShortage(replacing: member.name)
    }

    /// One removal at a time, unless the earlier one cannot finish until this member is gone.
    private func removal(before member: MemberView) -> MemberView? {
        let isDown = member.id != nil && !cluster.voters.isHealthy(member.id)
        return cluster.leaving.first { other in
            !isDown || other.departure?.isFinal != true || cluster.voters.canRemove(other.id)
        }
    }

    /// With only unmanaged voters left, no managed member could join again.
    private func isOnlyManagedVoter(_ member: MemberView) -> Bool {
        !cluster.members.contains { $0.lifecycle == .voter && $0.name != member.name }
    }

    private var learnerLimit: (reason: Reason, text: String)? {
        let recent = cluster.record.recentReplacements(at: cluster.seen.now.wall)
        let count = recent.count { !$0.wasVoter }
        guard count >= Self.maxFailedLearnersPerHour else { return nil }
        return held("not replacing it yet: \(count) learners were already removed in the last hour")
    }

    private func replacementBlocker(
        _ member: MemberView,
        _ cause: MemberRemoval.Cause
    ) -> (reason: Reason, text: String)? {
        let voters = cluster.voters
        if let unknown = cluster.memberWithUnreadableData {
            return held("not replacing it while the state of \(unknown.name)'s data is unknown")
        }
        // A member whose peers reject its certificate looks hung, and so would its replacement.
        if cause == .unhealthy, cluster.seen.certificateExpiry != nil {
            return held("not replacing it while a certificate is expired")
        }
        if let earlier = removal(before: member) {
            return held("\(earlier.name) must be removed first")
        }
        guard voters.contains(member.id) else { return learnerLimit }
        guard voters.canRemove(member.id) else {
            return held("removing it would lose quorum: \(voters.summary)")
        }
        if isOnlyManagedVoter(member) {
            return held("not replacing it: it is the only voter that this operator manages")
        }
        // A member without data serves no client, so its removal disrupts nothing.
        if cause == .unhealthy, isVoterReturning(besides: member) {
            return held("waiting for another voter to become healthy before replacing it")
        }
        if let shortage = cluster.spaceShortage(replacing: member.name) {
            return (.diskPressure, "not replacing it: \(shortage)")
        }
        let fleet = cluster.seen.fleet
        if cause == .unhealthy, let suspicion = fleet.suspicion {
            return (.observerSuspect, "not replacing it: \(suspicion)")
        }
        if !isRoutineLoss(of: member),
            let last = cluster.record.recentVoterReplacement(at: cluster.seen.now.wall)
        {
            let name = cluster.record.cluster
            let program = cluster.record.isOnKubernetes ? "kubectl etcd-operator" : "etcd-operator"
            let target = ClusterName(namespace: name.namespace, name: member.name).argument
            return held(
                "not replacing it yet: \(last.member) was replaced at \(last.at), and the limit is "
                    + "one replacement per cluster per hour; to go ahead, run "
                    + "`\(program) replace \(target)`"
            )
        }
        guard fleet.replacing >= FleetObservation.mostReplacing else { return nil }
        return held("not replacing it yet: \(fleet.replacing) other clusters are replacing members")
    }

    /// Whether the loss of the member's volume is no sign of a fault. With ephemeral storage, it
    /// goes with the Pod. A node upgrade may wipe each node's disk in turn, but not a successor's.
    private func isRoutineLoss(of member: MemberView) -> Bool {
        if cluster.spec.storage.isEphemeral, member.directory == .gone { return true }
        guard cluster.record.isOnKubernetes,
            member.directory.isBlank || member.absence?.cause == .blank
        else { return false }
        let recent = cluster.record.recentReplacements(at: cluster.seen.now.wall)
        let others = cluster.members.filter { $0.name != member.name }
        return recent.allSatisfy { member.record.ordinal < $0.successor ?? 0 }
            && others.count >= cluster.spec.replicas - 1
            && others.allSatisfy { $0.lifecycle == .voter && $0.health == .healthy }
    }

    private func held(_ text: String) -> (reason: Reason, text: String) { (.replacementHeld, text) }
}
