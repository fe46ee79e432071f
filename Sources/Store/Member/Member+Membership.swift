package import EtcdProto
package import Keyspace
import Logging
import Raft

// Membership changes requested by clients.
extension Member {
    package typealias MembersReply = (Result<[MemberInfo], EtcdError>) -> Void

    /// Adds a member. `unixSeconds` makes its ID differ from that of a removed member with the same
    /// URLs.
    package func addMember(
        peerURLs: [String],
        isLearner: Bool,
        token: String,
        unixSeconds: Int64,
        timeoutTicks: Int? = nil,
        reply: @escaping (Result<(added: MemberInfo, all: [MemberInfo]), EtcdError>) -> Void
    ) {
        guard let peerURLs = try? ClusterURL.sorted(peerURLs) else {
            return reply(.failure(.memberBadURLs))
        }
        let id = InitialCluster.memberID(
            peerURLs: peerURLs,
            token: token,
            addedAtUnixSeconds: unixSeconds
        )
        let member = MemberInfo(id: id, peerURLs: peerURLs, isLearner: isLearner)
        change(.add(member), timeoutTicks) { reply($0.map { (member, $0) }) }
    }

    package func removeMember(
        _ id: MemberID,
        timeoutTicks: Int? = nil,
        reply: @escaping MembersReply
    ) {
        change(.remove(id), timeoutTicks, reply)
    }

    /// Promotes a learner that has nearly caught up. Only the leader knows the learner's progress:
    /// other members reply `.notLeader`, and the shell forwards the request.
    package func promoteMember(
        _ id: MemberID,
        timeoutTicks: Int? = nil,
        reply: @escaping MembersReply
    ) {
        change(.promote(id), timeoutTicks) { [weak self] result in
            if case .success = result { self?.counters.promotions += 1 }
            reply(result)
        }
    }

    package func updateMember(
        _ id: MemberID,
        peerURLs: [String],
        timeoutTicks: Int? = nil,
        reply: @escaping MembersReply
    ) {
        guard let peerURLs = try? ClusterURL.sorted(peerURLs) else {
            return reply(.failure(.memberBadURLs))
        }
        change(.update(MemberInfo(id: id, peerURLs: peerURLs)), timeoutTicks, reply)
    }

    /// - Parameter isCurrent: Whether every change that preceded the request has been applied.
    private func change(
        _ change: MembershipChange,
        _ timeoutTicks: Int?,
        isCurrent: Bool = false,
        _ reply: @escaping MembersReply
    ) {
        if case .promote = change, !isLeader { return reply(.failure(.notLeader)) }
        if let error = risk(of: change) { return reply(.failure(error)) }
        if let error = membership.problem(with: change, maxLearners: configuration.maxLearners) {
            if isCurrent { return reply(.failure(error)) }
            // Another member may have acknowledged a change that this one has yet to apply.
            return read(timeoutTicks: timeoutTicks) { [weak self] failure in
                if let failure { return reply(.failure(failure)) }
                self?.change(change, timeoutTicks, isCurrent: true, reply)
            }
        }
        let id = requestIDs.next()
        let proposal = change.confChange(id: id)
        let waiter = Waiters.Waiter(data: proposal.encoded(), request: nil, since: now) { result in
            reply(result.map(\.members))
        }
        propose(.change(proposal), id: id, waiter, timeoutTicks)
    }

    /// Returns an error if the change could cost the cluster its quorum. Checked only before
    /// proposing, never when applying.
    private func risk(of change: MembershipChange) -> EtcdError? {
        if case .promote(let id) = change {
            guard isCaughtUp(id) else { return .learnerNotReady }
            let isSafe = membership.canPromote || !configuration.strictReconfigCheck
            return isSafe ? nil : .memberNotEnoughStarted
        }
        guard configuration.strictReconfigCheck else { return nil }
        let healthInterval = configuration.ticks(milliseconds: 5_000)
        let voters = membership.voters
        let active = connectedCount(voters, since: now - healthInterval)
        switch change {
        case .add(let member):
            if !member.isLearner && !membership.canAddVoter { return .memberNotEnoughStarted }
            // The quorum must hold with one more voter, which is down until it has started.
            return voters.count == 1 || active >= (voters.count + 1) / 2 + 1 ? nil : .unhealthy
        case .remove(let id):
            guard membership.member(id)?.isLearner == false else { return nil }
            if !membership.canRemoveVoter(id) { return .memberNotEnoughStarted }
            // Removing a voter that is down cannot reduce the number of active voters.
            if id != configuration.memberID && connections[id] == nil { return nil }
            return active - 1 < 1 + (voters.count - 1) / 2 ? .unhealthy : nil
        case .promote, .update:
            return nil
        }
    }

    /// Whether a learner has nine tenths of the leader's log.
    private func isCaughtUp(_ id: MemberID) -> Bool {
        let progress = raft.status.progress
        guard let learner = progress.first(where: { $0.id == id.node }),
            let leader = progress.first(where: { $0.id == raft.id })
        else { return true }
        return learner.match.rawValue * 10 >= leader.match.rawValue * 9
    }
}

// Applying committed membership changes.
extension Member {
    func applyChange(_ entry: Entry) {
        let proposed: ConfChange
        do {
            proposed = try ConfChange(decoding: entry.data)
        } catch {
            // etcd panics here. Skip the entry rather than lose the member.
            logUnreadable(entry, error)
            return refuse(ConfChange(kind: .addNode, node: .none), at: entry)
        }
        let waiter = waiters.take(proposed.id, data: entry.data)
        let result: Result<Waiters.Applied, EtcdError>
        if let error = applyIfPossible(proposed, at: entry) {
            logger.warning(
                "rejected committed membership change",
                metadata: ["node": "\(proposed.node)", "why": "\(error)"]
            )
            result = .failure(error)
        } else {
            result = .success(.members(membership.members))
        }
        if let waiter { appliedChanges.append { waiter.reply(result) } }
    }

    /// Applies the change to the membership and to Raft. If it is invalid, applies a no-op change
    /// to Raft and returns the error.
    private func applyIfPossible(_ proposed: ConfChange, at entry: Entry) -> EtcdError? {
        let change: MembershipChange
        do {
            change = try MembershipChange(proposed)
        } catch {
            logUnreadable(entry, error)
            refuse(proposed, at: entry)
            return .unsupported("the membership change")
        }
        let maxLearners = configuration.maxLearners
        if let error = membership.problem(with: change, maxLearners: maxLearners) {
            refuse(proposed, at: entry)
            return error
        }
        confState = raft.apply(proposed)
        membership.apply(change)
        write(membership.writes(for: change, confState: confState), at: entry)
        logCompaction.note(confState, at: entry.index)
        output.membershipChanged = true
        hasNewWork = true
        if case .remove(let id) = change {
            connections[id] = nil
            peerVersions[id] = nil
            if id == configuration.memberID { output.removedSelf = true }
        }
        logger.info(
            "membership changed",
            metadata: [
                "change": "\(change.verb)", "member": "\(change.member)",
                "index": "\(entry.index)", "members": "\(membership.members.count)",
            ]
        )
        return nil
    }

    private func logUnreadable(_ entry: Entry, _ error: any Error) {
        logger.error(
            "skipped membership change that cannot be decoded",
            metadata: ["index": "\(entry.index)", "why": "\(error)"]
        )
    }

    private func refuse(_ proposed: ConfChange, at entry: Entry) {
        var noOp = proposed
        noOp.node = .none
        confState = raft.apply(noOp)
        keyspace.skip(index: entry.index.rawValue, term: entry.term.rawValue)
    }

    func setAttributes(_ attributes: MemberAttributes, of id: MemberID, at entry: Entry) {
        guard membership.setAttributes(attributes, of: id) else {
            logger.warning(
                "skipped attributes update of unknown member",
                metadata: ["member": "\(id)"]
            )
            return keyspace.skip(index: entry.index.rawValue, term: entry.term.rawValue)
        }
        write(membership.writesForAttributes(), at: entry)
        // Every member publishes its attributes when it starts, so before it sends any snapshot.
        keyspace.recordAuthRevision()
        output.membershipChanged = true
    }

    func setClusterVersion(_ version: ServerVersion, at entry: Entry) {
        logger.info(
            "updated cluster version",
            metadata: [
                "from": "\(membership.clusterVersion?.description ?? "not_decided")",
                "to": "\(version)",
            ]
        )
        if version > configuration.serverVersion.withoutPatch {
            logger.error(
                "cluster version is higher than this member's version",
                metadata: ["own": "\(configuration.serverVersion)", "cluster": "\(version)"]
            )
        }
        // A lower-version member that joins later would find the higher version in the log, which
        // makes real etcd exit.
        if let former = membership.clusterVersion, version < former {
            logCompaction.raiseBarrier(to: entry.index)
        }
        membership.setClusterVersion(version)
        if let downgrade = membership.downgrade, downgrade.isEnabled {
            // Downgrade tooling waits for this exact message.
            logger.info(
                "The server is ready to downgrade",
                metadata: [
                    "target-version": "\(downgrade.target)",
                    "server-version": "\(configuration.serverVersion)",
                ]
            )
        }
        keyspace.leaseRules = configuration.leaseRules(in: version)
        write(membership.writesForClusterVersion(), at: entry)
    }
}

extension MembershipChange {
    fileprivate var verb: String {
        switch self {
        case .add(let member): member.isLearner ? "add learner" : "add"
        case .promote: "promote"
        case .remove: "remove"
        case .update: "update"
        }
    }
}

extension Waiters.Applied {
    fileprivate var members: [MemberInfo] {
        switch self {
        case .members(let members): members
        case .response: []
        }
    }
}
