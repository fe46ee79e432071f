package import ClusterAPI

/// Such as `a-0, a-1 run a release before 0.5.0`.
package func belowFloor(_ members: [String]) -> String {
    let verb = members.count == 1 ? "runs" : "run"
    return "\(members.joined(separator: ", ")) \(verb) a release before \(MemberRelease.floor)"
}

extension Observation {
    /// Why the cluster can neither be rebuilt nor get authentication; nil if all members are at or
    /// above the floor, as far as is known (safety rule 41, the floor).
    package var floorViolation: String? {
        let names = members.filter { $0.release?.isBelowFloor == true }.map(\.name)
        return names.isEmpty ? nil : belowFloor(names)
    }

    var floorWarning: String? {
        guard let what = floorViolation, case .read(let record) = record,
            record.activity.hasStarted
        else { return nil }
        let effect = "so the cluster cannot be restored or recovered, or turn authentication on"
        return advised("\(what), \(effect)", ClusterView(record, self).upgradeRemedy)
    }
}

extension ClusterStatus {
    /// Like `Observation.floorViolation`, as of the last reconcile.
    var floorViolation: String? {
        let names = members.filter { $0.release?.isBelowFloor == true }.map(\.name)
        return names.isEmpty ? nil : belowFloor(names)
    }
}

extension ClusterRecord {
    /// Why a command must not schedule a restore, and what to do instead. The restore would wait
    /// for the upgrade, and then discard the writes made in the meantime.
    package func floorObstacleToRestore(_ status: ClusterStatus?) -> String? {
        guard activity.hasBootstrapped, let status, let what = status.floorViolation else {
            return nil
        }
        let blocker: Reason? = status.plan?.blockedBy.flatMap { Reason(rawValue: $0) }
        let isLost = blocker == Reason.quorumLost || blocker == Reason.everythingLost
        let remedy = isLost ? Remedy.newCluster(accepted.spec) : Remedy.upgrade(self, accepted.spec)
        return remedy.appended(to: what, for: cluster, onKubernetes: isOnKubernetes)
    }
}

extension ClusterView {
    /// A rollout needs a quorum. Without one, only another cluster can take the data.
    package var upgradeRemedy: Remedy {
        let isLost = record.activity.hasBootstrapped && hasLostQuorum
        return isLost ? Remedy.newCluster(spec) : Remedy.upgrade(record, spec)
    }

    /// A new member must not get the program that the others run, but the current one.
    package var joinsWithCurrentProgram: Bool { members.contains(where: isUnfitToJoin) }

    /// The member has yet to join, and `spec.image` leaves it only a program that is unfit to.
    package func awaitsNewerImage(_ member: MemberView) -> Bool {
        spec.image != nil && !member.record.isVoter && !member.record.launched
            && isUnfitToJoin(member)
    }

    /// Members of 0.3.0 and earlier skip authentication while they join.
    private func isUnfitToJoin(_ member: MemberView) -> Bool {
        guard let release = member.observed.release else { return false }
        let isDoubtful = release == .unreportedByAgent && !record.defaults.trustsUnreportedImages
        return (release.isBelowFloor || isDoubtful) && specForNewMembers.isEmbedded
    }
}

extension Remedy {
    /// The way out for members below the floor that have lost their quorum.
    package static func newCluster(_ spec: ClusterSpec) -> Remedy {
        .restoreIntoNewCluster(hasStore: spec.backup.store.isThere)
    }

    /// The step that upgrades the members of a cluster that has its data.
    package static func upgrade(_ record: ClusterRecord, _ spec: ClusterSpec) -> Remedy {
        let isStopped = record.activity.hasStarted && spec.replicas == 0
        return .upgradeMembers(
            isPinned: spec.image != nil,
            isScaledDown: isStopped,
            isDown: record.desired == .down
        )
    }
}
