import ClusterAPI
import ClusterModel

extension ClusterView {
    /// Adds or removes one member at a time until `spec.replicas` holds. This also adds
    /// replacements, and the extra member of a surge.
    func scale(_ findings: Findings) -> [Proposal] {
        guard spec.replicas > 0, record.adoption?.isActive != true else { return [] }
        let hasSpare = staying.count > spec.replicas && !members.contains(where: \.isJoining)
        let wanted = spec.replicas + (isSurging && !hasSpare ? 1 : 0)
        guard staying.count != wanted else { return [] }
        // The spec may have changed again since the surge began.
        if isSurging, let begin = beginRollout() { return [begin] }
        guard voters.hasQuorum else { return [] }
        if staying.count > wanted { return leaving.isEmpty ? scaleDown(findings) : [] }
        if givesWayToRestore { return [] }
        // A new Pod's first node decides where its volume is, so it must have the edit.
        if updatesComeFirst || record.isOnKubernetes, let begin = beginRollout() { return [begin] }
        if updatesComeFirst, isUpdatingInPlace { return [] }
        // An upgrade of the only member raises the cluster version, which a new one must match.
        if staying.map(\.update) == [.probation], !joinsWithRollout { return [] }
        let size = counted(staying.count, "member")
        let why =
            needsSurgeMember
            ? "\(rolloutProgress); a new member is added before an old one is removed"
            : "spec.replicas is \(spec.replicas), and the cluster has \(size)"
        return [.act(.allocateMember, because: why)]
    }

    /// A new member may need the others to have the edit, and its Pod could take the node of one
    /// that restarts. But healing does not wait, and a small cluster grows first to keep serving.
    private var updatesComeFirst: Bool {
        VoterSet.toleratesFailure(voters.count) && !record.isSuccessor(record.nextOrdinal)
            && !members.contains(where: \.hasDeletedClaim)
    }

    private var isUpdatingInPlace: Bool {
        guard let rollout = record.rollout, rollout.halted == nil else { return false }
        return !updatableInPlace.isEmpty || staying.contains { $0.update != .current }
    }

    /// A planned member whose Pod does not run holds no data, and holds up no edit or restore.
    /// `scale` adds another if the spec still needs one.
    func dropPlannedMember() -> [Proposal] {
        guard isMeantToRun, !record.activity.isAdopting, permits(.reconfiguration), let list,
            voters.hasQuorum, leaving.isEmpty,
            let member = members.first(where: { $0.lifecycle == .planned && $0.hasNoPlace }),
            list.entry(listeningOn: member.record.peerURL) == nil
        else { return [] }
        let isEdited = member.record.plannedGeneration != record.accepted.metadata.generation
        guard isEdited || isRestoreInEarnest && member.absence?.isTransient == false else {
            return []
        }
        let cause = isEdited ? "the spec has changed" : "the restore does not wait for it"
        let why = "\(member.name) has never joined, and \(cause)"
        let departure = MemberRemoval(.scaledDown, why, at: seen.now.wall)
        return [.act(.markForRemoval(member: member.name, departure), because: why)]
    }

    /// The order in which members are removed.
    private enum Value: Comparable {
        /// Stopped, unresponsive, not a voter, or has wrong data.
        case failed
        /// It failed its last probe, as any member does during an election.
        case doubtful
        case adopted
        /// Its successor votes, and is as the spec wants it.
        case replaced
        case outdated
        case current
    }

    private func value(of member: MemberView, _ findings: Findings) -> Value {
        if findings.losses[member.name] != nil { return .failed }
        guard member.lifecycle == .voter, voters.isHealthy(member.id) else {
            return member.mayServe ? .doubtful : .failed
        }
        if let new = replacement(of: member), !isOutdated(new) { return .replaced }
        return member.owner == .adopted ? .adopted : isOutdated(member) ? .outdated : .current
    }

    /// Among members of equal value, a surge's temporary member goes first, and the leader last.
    /// The others go from the highest client port down, or else from the highest ordinal.
    func leastValuable(of candidates: [MemberView], _ findings: Findings) -> MemberView? {
        func rank(_ member: MemberView) -> (Value, Int, Int, Int) {
            let slot = member.record.slot
            let role: Int = slot.isTemporary == true ? 0 : isLeader(member) ? 2 : 1
            return (value(of: member, findings), role, -slot.clientNumber, -member.record.ordinal)
        }
        return candidates.min { rank($0) < rank($1) }
    }

    private func scaleDown(_ findings: Findings) -> [Proposal] {
        guard let member = leastValuable(of: staying, findings) else { return [] }
        let updated = staying.filter { !isOutdated($0) }
        let why =
            if member.owner == .adopted {
                rolloutProgress
            } else if isOutdated(member), !updated.isEmpty {
                "a new member has replaced \(member.name)"
            } else {
                "spec.replicas is \(spec.replicas)"
            }
        let departure = MemberRemoval(.scaledDown, why, at: seen.now.wall)
        let step = Step.markForRemoval(member: member.name, departure)
        // An old member leaves only after its replacement was seen to hold the same data.
        if isOutdated(member) {
            let unready = updated.first { $0.health == .healthy && !$0.observed.receivesClients }
            if let new = unready, member.observed.receivesClients, !member.hasDeletedClaim {
                let what = "\(new.name) to receive clients"
                return [.wait(for: what, because: rolloutProgress, .rollingOut)]
            }
            let since = updated.compactMap(\.observed.servingSince).max() ?? .zero
            let isHealthy = value(of: member, findings) > .doubtful
            let excluded = findings.lost.union(isHealthy ? [] : [member.name])
            if let compare = compareData(since: since, except: excluded) {
                return [compare.preparing(step)]
            }
        }
        return [.act(step, because: why)]
    }
}
