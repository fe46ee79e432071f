package import ClusterAPI

extension ClusterView {
    /// Staying members that need a new configuration or a replacement.
    package var outdated: [MemberView] { staying.filter(isOutdated) }

    package func isOutdated(_ member: MemberView) -> Bool {
        record.isOutdated(member.record) || isMoving(member)
    }

    /// Members must be replaced rather than restarted: their address, disk or engine changes, or
    /// they are being adopted. A new member joins before each old one leaves.
    package var isSurging: Bool { staying.contains(where: needsReplacement) }

    func needsReplacement(_ member: MemberView) -> Bool {
        isMoving(member) || isReplacedByRollout(member.record)
    }

    private func isMoving(_ member: MemberView) -> Bool {
        needsNewVolume(member) || replacement(of: member) != nil
    }

    private func isReplacedByRollout(_ member: ClusterRecord.Member) -> Bool {
        guard record.rollout?.halted == nil, record.isOutdated(member) else { return false }
        return record.rollout == nil || record.activity.isAdopting || record.isMisplaced(member)
            || record.cannotUpdateInPlace(member)
    }

    /// The outdated members that may be restarted now. A move waits for them, but no other surge
    /// does, and neither does the data on a deleted PVC.
    package var updatableInPlace: [MemberView] {
        let surgesFirst = staying.contains { $0.hasDeletedClaim || isReplacedByRollout($0.record) }
        return surgesFirst ? [] : outdated.filter { !isMoving($0) }
    }

    /// The next member to join is the extra one of a surge.
    package var needsSurgeMember: Bool {
        if let adoption = record.adoption, adoption.isActive { return adoption.stage == .joining }
        return staying.count == spec.replicas && isSurging
    }

    /// Whether a new member gets the rollout's configuration. It does if it joins for a surge, a
    /// healthy voter has proven that configuration, the learner already has it, or the previous
    /// version can no longer be used.
    package var joinsWithRollout: Bool {
        guard let rollout = record.rollout, rollout.halted == nil else { return false }
        return isSurging || hasUpgradedAllVoters || record.rollsOutImage
            || staying.contains { member in
                guard member.record.launch != nil else { return false }
                if member.isJoining { return !record.hasOutdatedConfig(member.record) }
                return member.update == .current && member.health == .healthy && !isOutdated(member)
            }
    }

    /// The spec by which a new member is placed and configured.
    package var specForNewMembers: ClusterSpec {
        var chosen = ((joinsWithRollout ? record.rollout?.target : nil) ?? record.applied).spec
        chosen.pod = record.podForNewMembers
        return chosen
    }

    /// `2 of 3 members are updated to generation 4`
    package var rolloutProgress: String {
        let joined = members.filter { $0.id != nil }
        let done = joined.count { !isOutdated($0) && $0.record.next == nil }
        let state =
            if record.activity.isAdopting || record.adoption?.isActive == true {
                "managed by this operator"
            } else if record.rollout == nil, staying.contains(where: isMoving) {
                "on new PVCs"
            } else if record.members.contains(where: record.hasOldPeerScheme) {
                "on \(record.rollout?.tls?.securesPeers == true ? "https" : "http") peer URLs"
            } else if record.members.contains(where: record.isLeftFromSurge) {
                "on the original client ports"
            } else if let rollout = record.rollout {
                "updated to generation \(rollout.target.metadata.shownGeneration)"
            } else {
                "on the storage paths in the spec"
            }
        let verb = done == 1 || joined.count == 1 ? "is" : "are"
        return "\(done) of \(counted(joined.count, "member")) \(verb) \(state)"
    }

    /// Why the rollout of the current spec has halted; nil if it has not.
    package var rolloutHalt: String? {
        guard let rollout = record.rollout, let why = rollout.halted, !hasNewTrust,
            SpecDifference.all(from: rollout.goal.spec, of: record, to: spec).isEmpty
        else { return nil }
        return why
    }

    /// The spec has a higher quota than some member runs with.
    package var raisesQuota: Bool {
        members.contains { member in
            guard let quota = member.record.launch?.quota else { return false }
            return quota < spec.storage.quota
        }
    }

    /// The edited field that changes the members' version or address, until a backup has been taken
    /// since the edit (safety rule 22, staged changes).
    package var editAwaitingBackup: String? {
        guard spec.upgrade.backupFirst == .required, let backups = seen.backups else { return nil }
        if record.activity.isAdopting {
            return record.adoption?.stage == .joining && backups.last == nil ? "spec.adopt" : nil
        }
        if let last = backups.last, last.incarnation == record.incarnation,
            last.generation >= record.accepted.metadata.generation
        {
            return nil
        }
        let applied = record.rollout?.target.spec ?? record.applied.spec
        return SpecDifference.all(from: applied, of: record, to: spec).first(where: \.isUpgrade)?
            .path
    }

    /// The cluster version may have risen, and then no member can join with the previous engine.
    var hasUpgradedAllVoters: Bool {
        guard let rollout = record.rollout, let target = rolloutVersion,
            rollout.target.spec.engine != record.applied.spec.engine
        else { return false }
        return staying.filter(\.votes).allSatisfy { voter in
            voter.record.launch?.sha256 == rollout.sha256
                && voter.probe.version.flatMap { EtcdVersion($0) }?.line == target.line
        }
    }

    package var rolloutVersion: EtcdVersion? { record.rollout?.version.flatMap { EtcdVersion($0) } }
}
