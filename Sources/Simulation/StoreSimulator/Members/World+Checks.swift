import EtcdProto
import Keyspace
import Member
import Raft
import SimulationKit
import Storage

extension World {
    /// Runs the checkers on a member that has just taken a turn.
    func check(_ member: Member, _ index: Int, appliedBefore: LogIndex) {
        let name = machines[index].name
        if member.isLeader { checkLeader(member, name) }
        guard member.appliedIndex > appliedBefore else { return }
        stage.note(
            .apply,
            index,
            member.appliedIndex.rawValue,
            UInt64(bitPattern: member.keyspace.revision)
        ) { "applied \(member.appliedIndex), revision \(member.keyspace.revision)" }
        if member.appliedIndex > machines[index].durable.lastIndex {
            stage.count(.appliedBeforeSync)
        }
        for entry in member.appliedEntries(after: appliedBefore) {
            let known = committed.lastIndex
            report(committed.note(entry, appliedBy: name, in: member.term))
            if committed.lastIndex > known { noteCommitted(entry) }
            if entry.kind == .normal, entry.data.isEmpty, entry.term == member.term,
                member.isLeader
            {
                noteLessor(member, index)
            }
            report(appliedOnce.note(index, name, entry.index))
        }
        checkKeyspace(of: member, index)
        report(memberships.note(member, of: name))
        if member.appliedIndex == committed.lastIndex, member.membership != knownMembership {
            knownMembership = member.membership
        }
    }

    /// Checks that a member's recovered state matches that of the others at the same index.
    func checkStart(_ member: Member, _ index: Int) {
        let name = machines[index].name
        applied.forget(index)
        let keyspace = member.keyspace
        checkKeyspace(of: member, index)
        report(applied.compareHash(of: keyspace, at: keyspace.revision, name))
        report(memberships.note(member, of: name))
        if let found = machines[index].found {
            let previous = found.skipped.pieces.last?.run.term ?? found.marker.term
            report(matching.note(found.entries, after: previous, by: name))
        }
    }

    private func checkKeyspace(of member: Member, _ index: Int) {
        // While an entry is partly applied, the keyspace has its index, but not yet its effects.
        guard member.keyspace.consistentIndex == member.appliedIndex.rawValue else { return }
        report(applied.note(member.keyspace, of: machines[index].name, index))
        report(leases.check(member.keyspace, of: machines[index].name))
    }

    private func checkLeader(_ member: Member, _ name: String) {
        switch leaders.note(member.memberID.node, leads: member.term) {
        case .known:
            break
        case .first:
            let index = machines.firstIndex { $0.id == member.memberID } ?? -1
            stage.count(.leader)
            stage.note(.lead, index, member.term.rawValue) { "leads term \(member.term)" }
            report(
                committed.check(
                    leader: name,
                    of: member.term,
                    lastIndex: member.lastLogIndex
                ) { member.logTerm(at: $0) }
            )
        case .violation(let violation):
            report(violation)
        }
    }

    /// Stops all faults, waits for the members to converge, and checks that their state is equal
    /// and has every acknowledged write. Returns false if they did not converge in time.
    package func converges(within milliseconds: Int) -> Bool {
        drops = nil
        transferFault = nil
        healNetwork()
        for index in machines.indices { restart(index) }
        // A new leader knows the commit index only once an entry of its own term is committed.
        let end = now + milliseconds
        var barrier = Answer<Int64>()
        while !barrier.isSuccess, now < end {
            run(atMost: end - now) { leader != nil || !violations.isEmpty }
            if let leader { barrier = put("barrier", "\(stage.now)", on: leader) }
            run(atMost: end - now) { barrier.result != nil || !violations.isEmpty }
            if !violations.isEmpty { return true }
        }
        let isQuiet = run(atMost: max(1, end - now)) { history.pending == 0 && allMembersCaughtUp }
        guard isQuiet, let leader else { return false }
        compareMembers(leader)
        return true
    }

    var allMembersCaughtUp: Bool {
        guard let leader, let member = machines[leader].member else { return false }
        return machines.indices.allSatisfy { isUpToDate($0, leader: leader, member) }
    }

    /// Whether a machine has caught up with the leader, or is not required to.
    private func isUpToDate(_ index: Int, leader: Int, _ leading: Member) -> Bool {
        if !mustConverge(index, leader: leader) { return true }
        let member = machines[index].member
        return member?.appliedIndex == leading.committedIndex
            && member?.leader == leading.memberID && member?.hasCaughtUp == true
    }

    /// Whether a watch on this machine must eventually see every event.
    func isCurrent(_ index: Int) -> Bool {
        leader.map { mustConverge(index, leader: $0) } ?? false
    }

    /// False for machines that are permanently down or whose member was removed.
    func mustConverge(_ index: Int, leader: Int) -> Bool {
        let machine = machines[index]
        guard !machine.isGone, let leading = machines[leader].member else { return false }
        return leading.membership.member(machine.id) != nil
    }

    /// A one-line summary of every member's progress.
    var summary: String {
        let parts = machines.map { machine in
            guard let member = machine.member else {
                return machine.name + (machine.isGone ? " is permanently down" : " is down")
            }
            return "\(machine.name) follows \(member.leader) in term \(member.term), applied"
                + " \(member.appliedIndex) of \(member.committedIndex)"
        }
        return parts.joined(separator: "; ") + "; \(history.pending) requests pending"
    }

    private func compareMembers(_ leader: Int) {
        guard let leading = machines[leader].member else { return }
        for index in machines.indices where mustConverge(index, leader: leader) {
            guard let member = machines[index].member else { continue }
            let name = machines[index].name
            let keyspace = member.keyspace
            report(applied.compareHash(of: keyspace, at: keyspace.revision, name))
            report(history.acknowledgedWrites.check(keyspace, of: name))
            if member.membership != leading.membership {
                stage.report(
                    MembershipChecker.name,
                    "\(name) has \(member.membership), the leader has \(leading.membership)"
                )
            }
        }
    }
}
