package import ClusterAPI

/// Something observed that must be persisted, because it may not be observable later.
package enum Fact: Hashable, Sendable {
    /// The member has a WAL. From now on an empty directory means lost data.
    case hasLog(member: String)
    /// The member's files were seen deleted, or it has data again.
    case seenDeleted(member: String, Bool)
    /// A member marked for removal has exited because it was removed. The response to the removal
    /// may have been lost, and no other member may be left to ask.
    case unlisted(member: String, at: Timestamp)
    /// Unmanaged voters count toward the quorum even when no member can list them.
    case unmanagedVoters([UnmanagedVoter])
    /// An original member of an adopted StatefulSet is listed under a new ID.
    indirect case rejoined(ClusterRecord.Member)
    /// A user was declared, or its rewind has ended; nil if it is no longer declared.
    case user(name: String, UserRecord?)
    /// A namespace has consented to a copy of a user's credentials, or a copy was emptied.
    case credentialCopies([CredentialCopy])
    /// A managed user has other permissions, or was added or deleted.
    indirect case ledger(UserLedger)
    /// The cluster serves for the first time since its last restore.
    case restoreServed(at: Timestamp)
    /// `spec.restore` names a future point. It must stay refused after that point has passed.
    indirect case restoreRefused(RefusedRestore)
    /// Metadata that a standby has read from its source's backups, which may be gone by the
    /// promotion, or the defaults that a planned cluster takes over with its data.
    indirect case inheritance(InheritedMetadata)
    /// The backup store has these timeline numbers, so the next rebuild must not use them.
    case forgottenIncarnations([Int])
    /// An external etcd has come this far, so an earlier position means that it was restored.
    case raftPosition(RaftPosition)
    /// See `Rollout.hasUnusablePod`. Pods are built from the record alone.
    case unusablePod(Bool)
    /// The member's data is corrupt. This is kept on its volume, not in the record.
    case damaged(member: String, reason: String)

    /// The members' copies of the record must be updated.
    package var changesMembership: Bool {
        switch self {
        case .unlisted, .unmanagedVoters, .rejoined: true
        case .credentialCopies: false
        case .forgottenIncarnations, .ledger, .raftPosition, .unusablePod, .seenDeleted: false
        case .hasLog, .restoreServed, .restoreRefused, .damaged, .user, .inheritance: false
        }
    }

    package static func unrecorded(in record: ClusterRecord, _ seen: Observation) -> [Fact] {
        var facts: [Fact] = seen.members.compactMap { member in
            member.unmarkedDamage.map { .damaged(member: member.name, reason: $0) }
        }
        if record.activity.isStandby, seen.prepared?.standby != nil,
            let found = seen.prepared?.past,
            found != record.inheritance
        {
            facts.append(.inheritance(found))
        }
        if let found = seen.newInheritance(of: record) { facts.append(.inheritance(found)) }
        if let refused = seen.refusedRestore(in: record),
            record.refusedRestores?.contains(refused) != true
        {
            facts.append(.restoreRefused(refused))
        }
        let copies = seen.users.copies(remembering: record.credentialCopies ?? [])
        if copies != record.credentialCopies ?? [] { facts.append(.credentialCopies(copies)) }
        guard record.activity.hasStarted else { return facts }
        let forgotten = record.forgottenIncarnations(seen)
        if !forgotten.isEmpty { facts.append(.forgottenIncarnations(forgotten)) }
        if record.isExternal {
            return facts + [seen.raftPositionToSave(in: record)].compactMap { $0.map(raftPosition) }
        }
        for member in record.members {
            guard let observed = seen.member(member.name) else { continue }
            if observed.directory == .intact, !member.hasLog {
                facts.append(.hasLog(member: member.name))
            }
            if let isDeleted = observed.isSeenDeleted, isDeleted != (member.isSeenDeleted == true) {
                facts.append(.seenDeleted(member: member.name, isDeleted))
            }
            // A recovery has already fixed whose votes count.
            if record.activity.recovery == nil, let departure = member.departure,
                departure.unlistedAt == nil, observed.exits.last?.cause.saysItWasRemoved == true
            {
                facts.append(.unlisted(member: member.name, at: seen.now.wall))
            }
        }
        let isUnusable = seen.successorSuitsNoNode || seen.successorRefusal?.isTransient == false
        if let rollout = record.rollout, isUnusable != (rollout.hasUnusablePod == true) {
            facts.append(.unusablePod(isUnusable))
        }
        let rejoined = seen.confirmedList.map(record.rejoinedMembers) ?? []
        facts += rejoined.map(Fact.rejoined)
        if rejoined.isEmpty, let found = seen.observedUnmanagedVoters(record),
            found != record.unmanagedVoters ?? []
        {
            facts.append(.unmanagedVoters(found))
        }
        if record.activity.recovery == nil, record.restores?.last?.awaitsService == true,
            VoterSet(seen).hasQuorum
        {
            facts.append(.restoreServed(at: seen.now.wall))
        }
        return facts + seen.userFacts(in: record)
    }
}

extension ClusterRecord {
    package mutating func apply(_ facts: [Fact]) {
        for fact in facts {
            switch fact {
            case .hasLog(let name): update(name) { $0.hasLog = true }
            case .seenDeleted(let name, let isDeleted):
                update(name) { $0.isSeenDeleted = isDeleted ? true : nil }
            case .unlisted(let name, let time): update(name) { $0.departure?.unlistedAt = time }
            case .unmanagedVoters(let found): unmanagedVoters = found.isEmpty ? nil : found
            case .user(let name, let entry):
                var known = users ?? [:]
                known[name] = entry
                users = known.isEmpty ? nil : known
                if entry != nil, !owns(user: name) { ownUsers.append(name) }
            case .credentialCopies(let found): credentialCopies = found.isEmpty ? nil : found
            case .ledger(let found): setLedger(found)
            case .forgottenIncarnations(let found):
                skippedIncarnations = Set((skippedIncarnations ?? []) + found).sorted()
            case .raftPosition(let position): raftPosition = position
            case .inheritance(let found): takeOver(found)
            case .rejoined(let member): readmit(member)
            case .restoreServed(let time):
                if let last = restores?.indices.last { restores?[last].served = time }
            case .restoreRefused(let refused):
                let all = (refusedRestores ?? []) + [refused]
                refusedRestores = Array(all.suffix(RefusedRestore.kept))
            case .unusablePod(let isUnusable): rollout?.hasUnusablePod = isUnusable ? true : nil
            case .damaged: continue
            }
        }
    }
}
