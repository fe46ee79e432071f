import ClusterModel
import Controller
import DiskIO
import Raft
import SeededRandom
import SimulationKit
import Storage

/// The election timeout in microseconds.
private let electionTimeout = 1_500_000

// A round-based model of Raft. Terms, votes and logs follow Raft and are persisted; messages arrive
// instantly or not at all.
extension MemberWorld {
    /// Lets every member send its heartbeats or campaign. Call it every 500 ms.
    package func tickMembers() {
        for process in processes.sorted(by: { $0.data < $1.data }) { beat(process) }
    }

    private func beat(_ process: SimulatedProcess) {
        guard let replica = process.active else { return }
        if replica.isLeader {
            let heard = spread(replica)
            replica.missed = heard < replica.roster.quorum ? replica.missed + 1 : 0
            if replica.missed > 2, replica.isLeader { replica.leader = 0 }
            if process.active === replica, replica.isLeader { updateClusterVersion(replica) }
        } else if stage.now - replica.heardAt > electionTimeout + stage.generator.below(2_000_000) {
            // Only a member that campaigns forgets its leader, as in etcd's raft.
            if !replica.isLearner { replica.leader = 0 }
            campaign(replica)
        }
        guard process.active === replica, let leader = leader(of: replica),
            leader.roster.member(replica.id)?.name == "",
            !leader.pending.contains(.name(replica.id, process.name))
        else { return }
        _ = propose(.name(replica.id, process.name), to: leader)
    }

    // MARK: - Connectivity

    private func process(of replica: Replica) -> SimulatedProcess? {
        processes.first { $0.replica === replica }
    }

    /// The running replica of `member`, if it and `other` can reach each other.
    func partner(_ member: SimulatedMembership.Member, of other: Replica) -> Replica? {
        guard let process = process(of: other), !process.isStopped else { return nil }
        let found = processes.first { $0.peerURL == member.url && $0.active != nil }
        guard let found, let replica = found.active, replica.clusterID == other.clusterID,
            areConnected(other.data, replica.data), process.canConnect(with: found)
        else { return nil }
        return replica.id == member.id ? replica : nil
    }

    func answers(_ member: SimulatedMembership.Member, to leader: Replica) -> Bool {
        member.id == leader.id || partner(member, of: leader) != nil
    }

    /// The member's leader, if it is reachable.
    package func leader(of replica: Replica) -> Replica? {
        if replica.isLeader { return replica }
        guard replica.leader != 0 else { return nil }
        let found = processes.compactMap(\.active).first { other in
            other.id == replica.leader && other.clusterID == replica.clusterID && other.isLeader
        }
        guard let found, let member = found.roster.member(replica.id),
            partner(member, of: found) === replica
        else { return nil }
        return found
    }

    /// Whether the member can serve a linearizable read: a quorum confirms its leader, and the
    /// leader has committed an entry in its own term.
    package func confirms(_ replica: Replica) -> Bool {
        guard let leader = leader(of: replica), leader.commit > 0,
            leader.log[leader.commit - 1].term == leader.term
        else { return false }
        let heard = leader.roster.voters.count { member in
            member.id == leader.id || (partner(member, of: leader)?.term ?? .zero) == leader.term
        }
        return heard >= leader.roster.quorum
    }

    /// Whether the member is responsive and part of a working quorum.
    func isServing(_ id: UInt64) -> Bool {
        processes.contains { process in
            guard let replica = process.active, replica.id == id else { return false }
            return !process.isBusy(at: stage.now) && process.harmedProbe == nil && confirms(replica)
        }
    }

    /// Whether the member has a process, healthy or not.
    func runs(_ id: UInt64) -> Bool { processes.contains { $0.replica?.id == id } }

    // MARK: - Writing

    /// Runs a WAL write. If it fails, terminates the process and returns false.
    private func survives(_ replica: Replica, _ body: () throws(WALError) -> Void) -> Bool {
        guard let process = process(of: replica) else { return false }
        do throws(WALError) {
            if isFull {
                let path = replica.data
                throw .disk(DiskError(.noSpace, "write", path, reason: "no space left on device"))
            }
            try body()
            return true
        } catch {
            end(process, .code(isFull ? 76 : 74), "\(error)")
            return false
        }
    }

    private func expel(_ replica: Replica) {
        guard let process = process(of: replica) else { return }
        end(process, .code(66), SimulatedProcess.farewell)
    }

    /// Runs one replication round. Returns the number of voters that the leader reached.
    @discardableResult
    func spread(_ leader: Replica) -> Int {
        var heard = 0
        var matching = 0
        var isTurnedAway = false
        for member in leader.roster.members {
            let isVoter = !member.isLearner
            if member.id == leader.id {
                heard += isVoter ? 1 : 0
                matching += isVoter ? 1 : 0
                continue
            }
            guard let peer = partner(member, of: leader) else { continue }
            if peer.roster.removed.contains(leader.id) {
                // Other peers' responses may arrive before this rejection.
                isTurnedAway = stage.generator.chance(0.5)
                if isTurnedAway { continue }
                expel(leader)
                return 0
            }
            if peer.term > leader.term {
                let term = peer.term
                leader.leader = 0
                _ = survives(leader) { () throws(WALError) in try leader.promise(term) }
                return 0
            }
            if peer.term < leader.term {
                let term = leader.term
                guard survives(peer, { () throws(WALError) in try peer.promise(term) }) else {
                    continue
                }
            }
            peer.leader = leader.id
            peer.heardAt = stage.now
            heard += isVoter ? 1 : 0
            if stage.generator.chance(lag) { continue }
            guard catchUp(peer, with: leader) else { continue }
            matching += isVoter ? 1 : 0
            peer.commit(to: min(leader.commit, peer.lastIndex))
        }
        if matching >= leader.roster.quorum, leader.lastTerm == leader.term {
            leader.commit(to: leader.lastIndex)
        }
        if leader.roster.removed.contains(leader.id) {
            // As in etcd, a removed leader lingers for a second, so reachable peers learn of its
            // removal.
            for peer in leader.roster.members.compactMap({ partner($0, of: leader) })
            where catchUp(peer, with: leader) {
                peer.commit(to: leader.commit)
            }
            expel(leader)
        } else if isTurnedAway {
            expel(leader)
        }
        return heard
    }

    private func catchUp(_ peer: Replica, with leader: Replica) -> Bool {
        var common = min(peer.lastIndex, leader.lastIndex)
        while common > 0, peer.log[common - 1].term != leader.log[common - 1].term { common -= 1 }
        let missing = Array(leader.log[common...])
        return missing.isEmpty
            || survives(peer) { () throws(WALError) in
                try peer.append(missing, decided: leader.commit)
            }
    }

    /// Returns true if the command was committed, and false if the outcome is unknown.
    package func propose(_ command: Command, to leader: Replica) -> Bool {
        guard survives(leader, { () throws(WALError) in try leader.append(command) }) else {
            return false
        }
        let (index, term) = (leader.lastIndex, leader.term)
        spread(leader)
        let isCommitted = leader.commit >= index && leader.log[index - 1].term == term
        // Followers learn the commit index now or in a later round.
        if isCommitted, stage.generator.chance(0.5), leader.isLeader { spread(leader) }
        return isCommitted
    }

    /// Throws if a membership change is pending, or the log ends in an uncommitted entry of an
    /// older term.
    func mayReconfigure(_ leader: Replica) throws(MemberError) {
        if leader.pending.contains(where: \.isReconfiguration) {
            throw MemberError(.notYet, "etcdserver: too many requests")
        }
        if leader.commit < leader.lastIndex, leader.lastTerm != leader.term {
            throw MemberError(.notYet, "etcdserver: not ready")
        }
    }

    // MARK: - Elections

    func campaign(_ candidate: Replica, isForced: Bool = false) {
        guard !candidate.isLearner, !candidate.roster.removed.contains(candidate.id) else {
            return exitIfRemoved(candidate)
        }
        let peers = candidate.roster.voters.compactMap { partner($0, of: candidate) }
            .filter { $0.id != candidate.id }
        if peers.contains(where: { $0.roster.removed.contains(candidate.id) }) {
            return expel(candidate)
        }
        func isBehind(_ peer: Replica) -> Bool {
            (candidate.lastTerm, candidate.lastIndex) < (peer.lastTerm, peer.lastIndex)
        }
        let willing = peers.filter { peer in
            let hears = peer.leader != 0 && stage.now - peer.heardAt < electionTimeout
            return !isBehind(peer) && (isForced || !hears)
        }
        guard willing.count + 1 >= candidate.roster.quorum else { return }
        let newest = (peers + [candidate]).map(\.term).max() ?? .zero
        let term = Term(rawValue: newest.rawValue + 1)
        let own = candidate.id
        guard
            survives(
                candidate,
                { () throws(WALError) in try candidate.promise(term, vote: own) }
            )
        else { return }
        var votes = 1
        for peer in peers {
            let grants = !isBehind(peer)
            let kept = survives(peer) { () throws(WALError) in
                try peer.promise(term, vote: grants ? own : 0)
            }
            guard kept else { continue }
            peer.leader = 0
            if grants { votes += 1 }
        }
        guard votes >= candidate.roster.quorum else { return }
        candidate.leader = own
        candidate.missed = 0
        note(.lead, "\(process(of: candidate)?.name ?? "?") leads in term \(term.rawValue)")
        guard survives(candidate, { () throws(WALError) in try candidate.append(.nothing) }) else {
            return
        }
        spread(candidate)
    }

    /// Handles the election timeout of a learner or removed member: it exits if it learns that it
    /// was removed.
    private func exitIfRemoved(_ replica: Replica) {
        let others = replica.roster.members.compactMap { partner($0, of: replica) }
        if replica.roster.removed.contains(replica.id)
            || others.contains(where: { $0.roster.removed.contains(replica.id) })
        {
            expel(replica)
        }
    }
}
