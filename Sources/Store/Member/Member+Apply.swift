import EtcdProto
import Keyspace
import Logging
import Raft

extension Member {
    func applyCommitted(within budget: inout Budget) {
        while !applyQueue.isEmpty, !budget.isSpent {
            if let command = unfinishedCommand {
                guard !isApplyBlocked else { return }
                run(command, &budget) { keyspace.resume(work: &$0) }
                // The next entry may not finish in this turn either.
                if unfinishedCommand == nil { sealBackendBatch(isDue: false) }
            }
            while !budget.isSpent, !isApplyBlocked, let entry = applyQueue.next() {
                budget.spend(entry)
                releaseRoom(of: entry)
                apply(entry, &budget)
            }
            guard unfinishedCommand == nil, applyQueue.isAtEndOfPortion else { return }
            deliver(applyQueue.finishPortion())
            let answers = appliedChanges
            appliedChanges = []
            for answer in answers { answer() }
        }
    }

    private func apply(_ entry: Entry, _ budget: inout Budget) {
        invariant(
            entry.index == appliedIndex + 1,
            "cannot apply entry \(entry.index): applied index is \(appliedIndex)"
        )

        appliedIndex = entry.index
        logCompaction.note(entry)
        switch entry.kind {
        case .normal: applyCommand(entry, &budget)
        case .confChange: applyChange(entry)
        case .confChangeV2:
            fatalError("entry \(entry.index) is a ConfChangeV2, which no member proposes")
        }
        invariant(
            keyspace.consistentIndex == entry.index.rawValue,
            "consistent index is \(keyspace.consistentIndex) after applying entry \(entry.index)"
        )
    }

    private func applyCommand(_ entry: Entry, _ budget: inout Budget) {
        // A local proposal is already decoded.
        if let id = EntryCommand.requestID(in: entry.data),
            let waiter = waiters.take(id, data: entry.data), let request = waiter.request
        {
            return begin(request, at: entry, for: waiter, &budget)
        }
        switch EntryCommand(decoding: entry.data) {
        case .empty:
            keyspace.skip(index: entry.index.rawValue, term: entry.term.rawValue)
            if entry.term == raftStatus.term {
                repeatReadRoundForNewTerm()
                leases.promoteIfLeader()
            }
        case .request(let request): begin(request, at: entry, for: nil, &budget)
        case .setAttributes(let attributes, let member):
            setAttributes(attributes, of: member, at: entry)
        case .setClusterVersion(let version):
            setClusterVersion(version, at: entry)
        case .nothing:
            keyspace.skip(index: entry.index.rawValue, term: entry.term.rawValue)
        case .unknown(let reason):
            logger.error(
                "skipped unrecognized Raft entry",
                metadata: ["index": "\(entry.index)", "why": "\(reason)"]
            )
            keyspace.skip(index: entry.index.rawValue, term: entry.term.rawValue)
        }
    }

    /// A request that is being applied to the keyspace.
    struct Command {
        let request: LogRequest
        let index: LogIndex
        let waiter: Waiters.Waiter?
        /// Measured before the write, which would otherwise be counted twice.
        let fitsQuota: Bool
    }

    private func begin(
        _ request: LogRequest,
        at entry: Entry,
        for waiter: Waiters.Waiter?,
        _ budget: inout Budget
    ) {
        if let other = request.other, applyToCluster(other, at: entry) {
            waiter?.reply(.success(.response(.none)))
            return
        }
        applyObserver?.willApply()
        let fitsQuota = quota.allows(request, size: spaceTaken)
        let command = Command(
            request: request,
            index: entry.index,
            waiter: waiter,
            fitsQuota: fitsQuota
        )
        run(command, &budget) { work in
            keyspace.begin(
                request,
                index: entry.index.rawValue,
                term: entry.term.rawValue,
                needsResponse: waiter != nil || writeLog.awaits(request),
                work: &work
            )
        }
    }

    /// Runs one slice of a command. One that does not finish has spent the turn's budget, or has
    /// paused for a prefetch.
    private func run(_ command: Command, _ budget: inout Budget, _ slice: (inout Int) -> Outcome?) {
        var work = configuration.limits.keysPerTurn
        let outcome = slice(&work)
        budget.spend(keys: configuration.limits.keysPerTurn - work)
        guard let outcome else {
            unfinishedCommand = command
            appliedIndex = command.index - 1
            output.earlyChanges = keyspace.takeEarlyChanges()
            return beginPrefetch(for: command)
        }
        unfinishedCommand = nil
        appliedIndex = command.index
        let result = finish(command, outcome)
        var applied = result.map(Waiters.Applied.response)
        if outcome.isResponseCut { applied = .failure(.appliedWithoutResponse) }
        if needsSpaceAlarm(after: result) {
            raiseSpaceAlarm { command.waiter?.reply(applied) }
        } else {
            command.waiter?.reply(applied)
        }
    }

    private func finish(_ command: Command, _ outcome: Outcome) -> Result<ApplyResponse, EtcdError>
    {
        applyObserver?.didApply(command.request, outcome.result)
        if !outcome.changes.isEmpty { output.changes.append(outcome.changes) }
        if writeLog.isEnabled { output.loggedWrites += writeLog.applied(command.request, outcome) }
        guard case .success(let response) = outcome.result else { return outcome.result }
        if let request = command.request.other {
            leases.applied(request)
            if case .auth = response {
                let isReplayed = !hasCaughtUp && command.waiter == nil
                tokens.applied(request, index: command.index.rawValue, isReplayed: isReplayed)
            }
        }
        // The write stays applied, since other members may have space for it, but its client gets a
        // NOSPACE error.
        return command.fitsQuota ? outcome.result : .failure(.noSpace)
    }

    /// Applies a request about member attributes or versions. Returns false for any other request.
    private func applyToCluster(_ request: InternalRaftRequest, at entry: Entry) -> Bool {
        if request.hasClusterMemberAttrSet {
            let change = request.clusterMemberAttrSet
            setAttributes(change.attributes, of: MemberID(rawValue: change.memberID), at: entry)
            return true
        }
        if request.hasClusterVersionSet {
            guard let version = ServerVersion(request.clusterVersionSet.ver) else {
                logger.error(
                    "failed to parse cluster version in Raft entry",
                    metadata: ["version": "\(request.clusterVersionSet.ver)"]
                )
                keyspace.skip(index: entry.index.rawValue, term: entry.term.rawValue)
                return true
            }
            setClusterVersion(version, at: entry)
            return true
        }
        if request.hasDowngradeInfoSet {
            let change = request.downgradeInfoSet
            membership.setDowngrade(Downgrade(isEnabled: change.enabled, target: change.ver))
            write(membership.writesForDowngrade(), at: entry)
            return true
        }
        return false
    }

    func write(_ writes: [BucketWrite], at entry: Entry) {
        keyspace.applyBucketWrites(
            writes,
            index: entry.index.rawValue,
            term: entry.term.rawValue
        )
    }
}
