import Controller
import DiskIO
import Planning
import Raft
import SeededRandom
import SimulationKit
import Storage

/// After so many microseconds without a leader, a member campaigns.
private let patience = 1_500_000

// Consensus of simulated members, by whole rounds: terms, votes and logs are as in Raft, and on the
// disk; messages arrive at once or not at all.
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
            if process.active === replica, replica.isLeader { steerVersion(replica) }
        } else if stage.now - replica.heardAt > patience + stage.generator.below(2_000_000) {
            // Only who campaigns forgets its leader, as in etcd's raft.
            if !replica.isLearner { replica.leader = 0 }
            campaign(replica)
        }
        guard process.active === replica, let leader = leader(of: replica),
            leader.roster.member(replica.id)?.name == "",
            !leader.pending.contains(.name(replica.id, process.name))
        else { return }
        _ = propose(.name(replica.id, process.name), to: leader)
    }

    // MARK: - Who hears whom

    private func process(of replica: Replica) -> SimulatedProcess? {
        processes.first { $0.replica === replica }
    }

    /// The running process of a member, if it and another hear each other.
    func partner(_ member: Roster.Member, of other: Replica) -> Replica? {
        guard let process = process(of: other), !process.isStopped else { return nil }
        let found = processes.first { $0.peerURL == member.url && $0.active != nil }
        guard let found, let replica = found.active, replica.clusterID == other.clusterID,
            areConnected(other.data, replica.data), process.canConnect(with: found)
        else { return nil }
        return replica.id == member.id ? replica : nil
    }

    func answers(_ member: Roster.Member, to leader: Replica) -> Bool {
        member.id == leader.id || partner(member, of: leader) != nil
    }

    /// Whom a member follows, if it can be reached.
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

    /// A quorum confirms the leader that a member follows, and that has something decided in its
    /// own term: before that it answers no linearizable read.
    package func confirms(_ replica: Replica) -> Bool {
        guard let leader = leader(of: replica), leader.commit > 0,
            leader.log[leader.commit - 1].term == leader.term
        else { return false }
        let heard = leader.roster.voters.count { member in
            member.id == leader.id || (partner(member, of: leader)?.term ?? .zero) == leader.term
        }
        return heard >= leader.roster.quorum
    }

    /// It takes part in what its quorum does.
    func isServing(_ id: UInt64) -> Bool {
        processes.contains { process in
            guard let replica = process.active, replica.id == id else { return false }
            return !process.isBusy(at: stage.now) && confirms(replica)
        }
    }

    /// It has a process, whatever that does.
    func runs(_ id: UInt64) -> Bool { processes.contains { $0.replica?.id == id } }

    // MARK: - Writing

    /// What cannot be written ends the process.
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

    /// The others will not have it any more.
    private func expel(_ replica: Replica) {
        guard let process = process(of: replica) else { return }
        end(process, .code(66), SimulatedProcess.farewell)
    }

    /// A round of a leader: who hears it takes what it lacks. Returns how many voters heard it.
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
                // The others' answers may come before this one.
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
            // It stays for a second, as in etcd, in which those who hear it learn that it leaves.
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

    /// True when it is committed; else nobody knows.
    package func propose(_ command: Command, to leader: Replica) -> Bool {
        guard survives(leader, { () throws(WALError) in try leader.append(command) }) else {
            return false
        }
        let (index, term) = (leader.lastIndex, leader.term)
        spread(leader)
        let isCommitted = leader.commit >= index && leader.log[index - 1].term == term
        // Followers learn of it now or later.
        if isCommitted, stage.generator.chance(0.5), leader.isLeader { spread(leader) }
        return isCommitted
    }

    /// One change of the members at a time, and only while they are well.
    func mayReconfigure(_ leader: Replica) throws(MemberError) {
        if leader.pending.contains(where: \.isReconfiguration) {
            throw MemberError(.notYet, "etcdserver: too many requests")
        }
        if leader.commit < leader.lastIndex, leader.lastTerm != leader.term {
            throw MemberError(.notYet, "etcdserver: not ready")
        }
    }

    // MARK: - Electing

    func campaign(_ candidate: Replica, isForced: Bool = false) {
        guard !candidate.isLearner, !candidate.roster.removed.contains(candidate.id) else {
            return askAround(candidate)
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
            let hears = peer.leader != 0 && stage.now - peer.heardAt < patience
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

    /// A learner, or one that was removed, can only hear that it was.
    private func askAround(_ replica: Replica) {
        let others = replica.roster.members.compactMap { partner($0, of: replica) }
        if replica.roster.removed.contains(replica.id)
            || others.contains(where: { $0.roster.removed.contains(replica.id) })
        {
            expel(replica)
        }
    }
}
