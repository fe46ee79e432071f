import ClusterAPI
import ClusterModel

extension ClusterView {
    /// Blocks members whose files, process or identity are not their own, and the whole cluster if
    /// a majority reports another cluster ID.
    func identify(_ findings: inout Findings) -> [Proposal] {
        var foreign: [MemberView] = []
        for member in members {
            let name = member.name
            checkDirectory(of: member, &findings)
            if case .foreign(let why) = member.observed.process {
                findings.block(name, .foreignProcess, "\(name): \(why)")
            }
            // Its peers cannot find it, and neither a restart nor a replacement would help.
            if member.health == .unresponsive, !member.observed.isNameResolved {
                let message =
                    "\(name) is not serving, and \(member.record.slot.address) does not resolve to "
                    + "its Pod; check the cluster's DNS"
                findings.block(name, .nameUnresolved, message)
            }
            if let why = lackOfRoomForSnapshot(of: member) {
                findings.block(name, .diskPressure, why)
            }
            if let reported = member.probe.clusterID, reported != record.clusterID {
                foreign.append(member)
                let message = "\(name) reports cluster ID \(reported), expected \(record.clusterID)"
                findings.block(name, .foreignCluster, message)
            }
        }
        for member in members {
            guard let id = member.id, let reported = member.probe.memberID, reported != id else {
                continue
            }
            let message = "\(member.name) reports member ID \(reported), expected \(id)"
            findings.block(member.name, .foreignMember, message)
        }
        if record.activity.hasBootstrapped {
            findRemovedMembers(&findings)
            noteUnmanagedMembers(&findings)
        }
        guard VoterSet.isMajority(foreign.count, of: members.count) else { return [] }
        let why = "the cluster ID reported by \(foreign.names) does not match the cluster record"
        return [.refuse(.foreignCluster, because: why)]
    }

    private func checkDirectory(of member: MemberView, _ findings: inout Findings) {
        let name = member.name
        switch member.directory {
        case .foreign(let why): findings.block(name, .foreignData, "\(name): \(why)")
        case .misplaced(let owner):
            let message = "the directory at \(name)'s path belongs to \(owner)"
            findings.block(name, .foreignData, message)
        case .unknown(let why) where member.isRunning:
            let message = "\(name) is running but could not be restarted if it exits: \(why)"
            findings.note(.degraded, .directoryUnknown, message, member: name)
        case .unknown(let why): findings.block(name, .directoryUnknown, "\(name): \(why)")
        // `holdBelowFloor` reports it.
        case .unreachable where member.observed.hasOldAgent && member.isRunning: return
        case .unreachable(let absence):
            guard isMeantToRun || member.observed.process == .unreachable else { return }
            var message: String = self.message(for: absence, of: member)
            if awaitsNode(member) {
                message +=
                    "; the rollout waits up to \(spec.healing.nodeTimeout.text) for an autoscaler "
                    + "to add a node"
            }
            if absence.isTransient {
                var note = Note(.underway, .memberPending, message, member: name)
                if absence.remedy != nil { note.remedy = remedy(for: absence, of: member) }
                findings.add(note)
            } else {
                let reason: Reason =
                    absence.cause == .outOfMemory ? .outOfMemory : .memberUnreachable
                var note = Note(.degraded, reason, message, member: name)
                // With a quorum, a member on a blank volume is replaced.
                note.needsUser =
                    absence.needsUser == true || absence.cause == .blank && !voters.hasQuorum
                note.remedy = note.isForUser ? absence.remedy : remedy(for: absence, of: member)
                // No edit of spec.pod reaches it while the API server refuses the new Pod.
                if !member.record.launched, record.podForNewMembers != spec.pod,
                    let refusal = seen.successorRefusal, !refusal.isTransient
                {
                    note.message +=
                        "; it has the previous spec.pod, because the new one is refused: "
                        + refusal.message
                    note.remedy = .admitPod
                }
                findings.add(note)
            }
        case .intact, .empty, .damaged, .gone, .aside: return
        }
    }

    func remedy(for absence: UnavailableReason, of member: MemberView) -> Remedy {
        switch absence.remedy ?? absence.remedyForPod {
        case .makeRoom where !VoterSet.toleratesFailure(voters.count): return .addCapacity
        case .declareLost, nil:
            guard member.record.launched, let id = member.id else { return .investigate }
            return voters.hasQuorum ? .replace(member.name) : .declareLost(member.name, id: "\(id)")
        case let known?: return known
        }
    }

    /// A member that a user removed must not be started again: its peers would reject it.
    private func findRemovedMembers(_ findings: inout Findings) {
        guard let list else { return }
        for member in staying {
            guard let id = member.id, list.entry(id) == nil else { continue }
            // The preStop hook of some charts removes a member that was about to leave anyway.
            if isRetiring(member) { continue }
            findings.remove(
                member.name,
                "\(member.name) (\(id)) is not in the cluster's member list: it was removed "
                    + "outside the operator"
            )
        }
    }

    private func noteUnmanagedMembers(_ findings: inout Findings) {
        guard let known = list ?? seen.leaderlessList, known.clusterID == record.clusterID else {
            return
        }
        for entry in record.unknown(on: known) {
            var message = "the cluster has unmanaged member \(entry.id)"
            if !entry.name.isEmpty {
                message += " \(entry.name)"
            } else if list == nil, !entry.isLearner {
                let urls = entry.peerURLs.joined(separator: ", ")
                message +=
                    ", which never started, and no leader can be elected without its vote: start "
                    + "it at \(urls), or it counts as lost \(spec.healing.replaceAfter.text) after "
                    + "it was added"
            }
            findings.note(.degraded, .unknownMember, message)
        }
    }
}
