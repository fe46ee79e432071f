package import ClusterAPI

/// How the steps of a recovery change the record.
extension ClusterRecord {
    /// - Parameter voters: The presumed voters. Stopped members cannot reveal them any more.
    package mutating func beginRecovery(_ recovery: Recovery, voters: [String]) {
        advance(.beginSwitch(recovery))
        restoreBeforeStart = nil
        reserveSeed(at: recovery.at)
        keepVotes(of: voters)
    }

    /// A cancelled restore has changed nothing, so it may be requested again. Its seeds stay
    /// reserved until they are released.
    package mutating func cancelRecovery() {
        // An earlier release built its seed under the next name, without reserving it.
        if let recovery = activity.recovery { reserveSeed(at: recovery.at) }
        dropRestore()
        advance(.endSwitch)
    }

    /// - Parameter nonce: Makes the new cluster's token unique.
    package mutating func chooseSurvivor(_ member: String, walEnd: WALEnd, nonce: String) {
        let source = Recovery.Source(
            survivor: member,
            lastTerm: walEnd.term,
            lastIndex: walEnd.index,
            undecided: walEnd.undecided,
            token: successorToken(nonce: nonce)
        )
        updateRecovery {
            $0.source = source
            $0.phase = .salvaging
        }
    }

    /// For a restore when no member has data. The seed takes the first member's address.
    package mutating func buildWithoutSurvivor(nonce: String) {
        let first = members[0].name
        chooseSurvivor(first, walEnd: WALEnd(term: 0, index: 0, commit: 0), nonce: nonce)
        updateRecovery { $0.deferred = nil }
        skipSalvage()
    }

    package mutating func countFailedSnapshot(_ failure: Recovery.Failure) {
        let count = (activity.recovery?.failedSalvages ?? 0) + 1
        updateRecovery {
            $0.failedSalvages = count
            $0.lastFailure = failure
        }
    }

    package mutating func abandonSurvivor() {
        updateRecovery {
            $0.phase = .stopping
            $0.source = nil
            $0.salvaged = nil
            $0.deferred = nil
            $0.room = nil
            $0.failedSalvages = nil
            $0.lastFailure = nil
        }
    }

    package mutating func skipSalvage() {
        updateRecovery {
            $0.phase = .building
            $0.lastFailure = nil
        }
    }

    /// - Parameter reportedRevision: The highest revision that a member has reported.
    package mutating func finishSurvivorSnapshot(
        _ snapshot: Recovery.SourceSnapshot,
        reportedRevision: Int64,
        at now: Timestamp
    ) {
        var salvaged = snapshot
        salvaged.bump = Recovery.bump(of: snapshot.revision, beyond: reportedRevision)
        salvaged.at = now
        updateRecovery {
            $0.salvaged = salvaged
            $0.phase = .building
            $0.lastFailure = nil
        }
        dropRestoreOlderThanDamagedData()
        // An automatic restore was to replace lost data, but newer data has reappeared. Only at
        // this point can it be distinguished from a restore that begins later because the survivor
        // lacks writes.
        guard let restore = activity.recovery?.restore, restore.origin == .dataLoss,
            salvaged.revision > restore.revision,
            let survivor = activity.recovery?.source?.survivor, member(survivor)?.departure == nil,
            accepted.spec.healing.quorumLoss.policy.isAutomatic
        else { return }
        dropRestore()
    }

    package mutating func countFailedBuild(_ failure: Recovery.Failure) {
        let count = (activity.recovery?.failedBuilds ?? 0) + 1
        updateRecovery {
            $0.failedBuilds = count
            $0.lastFailure = failure
        }
    }

    /// Continues with the survivor's snapshot. `failedBuilds` stays, and keeps the same restore
    /// from being planned again.
    package mutating func dropRestore() {
        guard let id = activity.recovery?.restore?.id else { return }
        restores?.removeAll { $0.id == id }
        updateRecovery {
            $0.restore = nil
            $0.lastFailure = nil
        }
    }

    /// The record of the new cluster, whose members are the seeds. Nil if the survivor or its
    /// configuration is unknown.
    package func successor(from source: Recovery.Source) -> ClusterRecord? {
        guard let (seeds, newID) = seeds(of: source), let launch = seedLaunch(from: source) else {
            return nil
        }
        var next = self
        next.succeed(with: seeds, clusterID: newID, token: source.token)
        next.configureMembers(like: launch)
        return next
    }

    /// Gives each first member of a cluster this configuration, with its own name and addresses.
    mutating func configureMembers(like launch: MemberLaunchConfig) {
        let flags = MemberFlags(record: self, spec: applied.spec)
        for (index, member) in members.enumerated() {
            members[index].launch = launch
            members[index].launch?.arguments = flags.arguments(member, like: launch)
        }
    }

    package mutating func finishRecovery() {
        advance(.endSwitch)
        guard let last = restores?.indices.last else { return }
        restores?[last].isDone = true
    }
}

extension Recovery {
    /// The restore is automatic, and the survivor's snapshot can replace it. Only a user can
    /// withdraw a requested restore.
    package var canFallBackToSurvivor: Bool {
        guard let restore, salvaged != nil else { return false }
        return restore.origin == .dataLoss
    }

    /// The new cluster's initial data: the restore's snapshot, or else the survivor's.
    ///
    /// - Parameter reportedRevision: The highest revision that a member has reported.
    package func seedSnapshot(reportedRevision: Int64) -> SourceSnapshot? {
        guard let restore else { return salvaged }
        let replaced: Int64 = salvaged?.revision ?? deferred?.revision ?? 0
        return restore.seedSnapshot(beyond: max(replaced, reportedRevision))
    }

    /// What to add to a snapshot's revision, so that no revision that a client may have read is
    /// reused (safety rule 28).
    fileprivate static func bump(of revision: Int64, beyond known: Int64) -> Int64 {
        let last = max(revision, known)
        return last - revision + leap(from: last)
    }
}

extension PreparedRestore {
    /// - Parameter revision: The highest revision that the replaced cluster may have reached.
    package func seedSnapshot(beyond revision: Int64) -> Recovery.SourceSnapshot {
        Recovery.SourceSnapshot(
            snapshot: snapshot,
            hasHash: hasHash,
            revision: self.revision,
            bump: Recovery.bump(of: self.revision, beyond: max(past?.revision ?? 0, revision))
        )
    }
}

extension RestoreRecord {
    package init(_ prepared: PreparedRestore, under spec: ClusterSpec, begun: Timestamp) {
        let caveat = spec.quotaShortfall(forDatabaseOf: prepared.size).map { " (\($0))" } ?? ""
        self.init(
            id: prepared.id,
            begun: begun,
            source: prepared.source + caveat,
            revision: prepared.revision
        )
        asked = prepared.tried
        request = prepared.request
        asOf = prepared.usersAsOf ?? prepared.asOf
        backup = prepared.backup
    }
}
