package import ClusterAPI

/// Brings a changed spec to the members, one at a time and the leader last; each must serve, and
/// hold what the others hold, before the next is touched (safety rules 13, 15 and 18).
func rollOut(_ seen: Observation, _ findings: inout Findings) -> Plan? {
    guard case .read(let record) = seen.record, record.phase == .bootstrapped else { return nil }
    if let plan = beginRollOut(record, seen) { return plan }
    guard let rollout = record.rollout, rollout.halted == nil else { return nil }
    if let plan = prove(record, seen, findings) { return plan }
    let outdated = record.staying.filter(record.isOutdated)
    if outdated.isEmpty {
        guard record.members.allSatisfy({ $0.next == nil && $0.lastGood == nil }) else {
            return nil
        }
        return .act(
            [.finishRollout],
            because: "\(counted(record.members.count, "member")) updated",
            .rollingOut
        )
    }
    // `scale` brings another for each.
    if seen.surges(record) { return nil }
    if let why = seen.hindranceToRollOut(record, findings) {
        findings.note(.underway, "RolloutHeld", "\(record.progressOfRollout); \(why)")
        return nil
    }
    return relaunchNext(of: outdated, record, seen)
}

/// What is wrong for want of another launch: a member that its command line keeps down, a store
/// that is full and shall be larger.
func repair(_ seen: Observation, _ findings: inout Findings) -> Plan? {
    guard case .read(let record) = seen.record, record.phase != .planned else { return nil }
    let keptDown = record.members.filter { seen.isKeptDown($0, in: record) }
    if !keptDown.isEmpty {
        let canBackUp = Electorate(seen)?.hasQuorum == true
        if let plan = beginRollOut(record, seen, waits: canBackUp) { return plan }
        guard record.rollout?.halted == nil,
            let member = keptDown.first(where: { seen.mayBeCorrected($0, in: record) })
        else { return nil }
        let keepsEngine = seen.hasStored(member)
        let exit = seen.member(member.name)?.exits.last.map { "\($0.cause)" } ?? ""
        return .act(
            [.correctLaunch(member: member.name, keepsEngine: keepsEngine)],
            because: "\(member.name) \(exit); the spec has changed since",
            .recovering
        )
    }
    let isFull = seen.alarms.contains { $0.kind == .noSpace }
    guard isFull, record.raisesQuota(to: seen.spec) else { return nil }
    return rollOut(seen, &findings)
}

/// A spec that differs from what is rolled out, or was, is rolled out from now on.
///
/// - Parameter waits: A backup comes first where one has to. False where there is no quorum to take
///   one from.
func beginRollOut(_ record: ClusterRecord, _ seen: Observation, waits: Bool = true) -> Plan? {
    if record.hasHalted(for: seen.spec) { return nil }
    if waits, seen.editThatNeedsBackup(record) != nil { return nil }
    let target = record.target(for: seen.spec)
    let present = record.rollout?.target.spec ?? record.applied.spec
    let differences = SpecDifference.all(from: present, of: record, to: target.spec)
    guard !differences.isEmpty else { return nil }
    let hasNoBackup =
        differences.contains(where: \.isUpgrade) && !seen.spec.backup.store.isThere
        && seen.spec.upgrade.backupFirst == .required
    return .act(
        [.beginRollout(target)],
        because: differences.map(\.description).joined(separator: ", ")
            + (hasNoBackup
                ? "; skipping the pre-upgrade backup because spec.backup.store is not set" : ""),
        .rollingOut
    )
}

/// What was begun with a member is brought to its end before anything else is.
private func prove(_ record: ClusterRecord, _ seen: Observation, _ findings: Findings) -> Plan? {
    if let member = record.members.first(where: { $0.next != nil }),
        let observed = seen.member(member.name), observed.isRunning
    {
        // The operator ended in between, or the member takes its time.
        let isSafe = seen.mayRestart(member) && seen.hindranceToRollOut(record, findings) == nil
        guard observed.isStopping || isSafe else { return nil }
        return .act(
            [.relaunch(member: member.name)],
            because: "the update of \(member.name) is in progress",
            .rollingOut
        )
    }
    guard let member = record.members.first(where: { $0.lastGood != nil }),
        let observed = seen.member(member.name), observed.isRunning,
        // The others would agree without it.
        findings.losses[member.name] == nil
    else { return nil }
    guard observed.probe.isServing, let since = observed.servingSince else {
        return .wait(
            for: "\(member.name) to become healthy with the new configuration",
            because: record.progressOfRollout,
            .rollingOut,
            recheckAfter: .milliseconds(200)
        )
    }
    let left = seen.spec.healing.probation - (seen.now.monotonic - since)
    guard left <= .zero else {
        return .wait(
            for: "\(member.name) to stay healthy for \(seen.spec.healing.probation.text)",
            because: record.progressOfRollout,
            .rollingOut,
            recheckAfter: min(left, .seconds(2))
        )
    }
    guard Electorate(seen)?.hasQuorum == true else { return nil }
    let lost = Set(findings.losses.keys)
    if let plan = compare(since: since, record, seen, except: lost) { return plan }
    return .act(
        [.accept(member: member.name)],
        because:
            "\(member.name) has been healthy for \(seen.seconds(since: since)), and its data "
            + "matches the other members'",
        .rollingOut
    )
}

/// The members' data is compared after this moment; nil when it was, and is equal. `corrupt` judges
/// what differs.
///
/// - Parameter mute: Members that have nothing to say, and are not waited for.
func compare(
    since: Duration,
    _ record: ClusterRecord,
    _ seen: Observation,
    except mute: Set<String>
) -> Plan? {
    // Who is off the list, by whomever, has nothing to say either.
    let listed = Electorate(seen)?.voters ?? []
    let voters = record.voters.filter { listed.contains($0.id ?? "") }.map(\.name)
        .filter { !mute.contains($0) }
    guard voters.count > 1 else { return nil }
    if let last = seen.comparisons.last, last.at > since {
        let verdict = last.verdict(voters: voters)
        if verdict == .agreed { return nil }
        // `corrupt` compares until it is sure of those who differ, and `replace` has its own time.
        let left = betweenComparisons - (seen.now.monotonic - last.at)
        if verdict.isBad || left > .zero {
            return .wait(
                for: verdict.isBad
                    ? "the members' data hashes to match" : "another hash comparison",
                because: "last hash comparison: \(verdict)",
                .rollingOut,
                recheckAfter: max(left, betweenComparisons)
            )
        }
    }
    // Each comparison reads all data of everybody: none is made that can tell nothing.
    if let absent = voters.first(where: { seen.member($0)?.probe.isServing != true }) {
        return .wait(
            for: "\(absent) to become healthy, so that data hashes can be compared",
            because: record.progressOfRollout,
            .rollingOut
        )
    }
    return .act([.compareHashes], because: record.progressOfRollout, .rollingOut)
}

/// Followers first. A leader hands its office over before it is stopped.
private func relaunchNext(
    of outdated: [ClusterRecord.Member],
    _ record: ClusterRecord,
    _ seen: Observation
) -> Plan? {
    let followers = outdated.filter { $0.id != seen.leaderID }
    if let member = followers.last(where: seen.mayRestart) {
        return .act(
            [.relaunch(member: member.name)],
            because: record.progressOfRollout,
            .rollingOut
        )
    }
    guard let leader = outdated.first, let id = leader.id else { return nil }
    guard let handover = handOver(from: id, record, seen) else {
        guard record.staying.count == 1, seen.mayRestart(leader) else { return nil }
        return .act(
            [.relaunch(member: leader.name)],
            because: record.progressOfRollout,
            .rollingOut
        )
    }
    return .act(
        [handover],
        because: "the leader \(leader.name) is the last member to update",
        .rollingOut
    )
}

/// The word for a roll-out that goes on, in notes and conditions.
let rollingOut = "RollingOut"
/// The same for one that changes somebody else's members for ours.
let adopting = "Adopting"

/// Tells how far a roll-out is.
func noteRollout(_ record: ClusterRecord, _ seen: Observation, _ findings: inout Findings) {
    if let halted = record.rollout?.halted, record.hasHalted(for: seen.spec) {
        findings.note(
            .unmet,
            "RolloutHalted",
            "rollout halted (\(record.progressOfRollout)): \(halted); change the spec to resume"
        )
    } else if record.isAdopting {
        findings.note(.underway, adopting, record.progressOfRollout)
    } else if let edit = seen.editThatNeedsBackup(record) {
        let failure = seen.backups?.failure
        findings.note(
            failure == nil ? .underway : .unmet,
            "RolloutHeld",
            "the rollout of generation \(record.accepted.metadata.generation) is waiting for a "
                + "backup because \(edit) changed" + (failure.map { ": \($0)" } ?? "")
                + " (to skip the backup, set spec.upgrade.backupFirst: Never)"
        )
    } else if record.rollout != nil || seen.surges(record) {
        findings.note(.underway, rollingOut, record.progressOfRollout)
    } else if !SpecDifference.all(of: record, to: seen.spec).isEmpty {
        let generation = record.accepted.metadata.generation
        findings.note(.underway, rollingOut, "the rollout of generation \(generation) is pending")
    }
}

/// Between two comparisons of the members' data, where the first said nothing.
private let betweenComparisons = Duration.seconds(1)

extension ClusterRecord {
    /// `2 of 3 members are updated to generation 4`
    var progressOfRollout: String {
        let done = members.count { !isOutdated($0) && $0.next == nil }
        let state =
            if isAdopting {
                "managed by this operator"
            } else if let rollout {
                "updated to generation \(rollout.target.metadata.generation)"
            } else {
                "on the storage paths in the spec"
            }
        return "\(done) of \(counted(members.count, "member")) \(done == 1 ? "is" : "are") \(state)"
    }

    /// The roll-out of this very spec has halted, whatever it was on its way to.
    fileprivate func hasHalted(for spec: ClusterSpec) -> Bool {
        guard let rollout, rollout.halted != nil else { return false }
        return SpecDifference.all(from: rollout.goal.spec, of: self, to: spec).isEmpty
    }

    fileprivate func raisesQuota(to spec: ClusterSpec) -> Bool {
        let quotas = members.compactMap { $0.launch?.value(of: "quota-backend-bytes") }
        return quotas.contains { Int64($0).map { $0 < spec.storage.quota.bytes } ?? false }
    }
}

extension Observation {
    /// Members must be replaced rather than restarted: their address, disk or engine changes, or
    /// they are being adopted. A new member joins before each old one leaves.
    package func surges(_ record: ClusterRecord) -> Bool {
        let outdated = record.staying.filter(record.isOutdated)
        guard !outdated.isEmpty, record.rollout?.halted == nil else { return false }
        // Without a roll-out only another member can help.
        guard let rollout = record.rollout, !record.isAdopting else { return true }
        if outdated.contains(where: record.isMisplaced) { return true }
        let isEmbedded = rollout.target.spec.isEmbedded
        return outdated.contains { $0.launch.map { $0.isEmbedded != isEmbedded } ?? false }
    }

    /// Whoever joins gets what is rolled out: it joins for that, one that has it does well, or what
    /// was applied before has kept it down.
    package func joinsAsRolledOut(_ record: ClusterRecord) -> Bool {
        guard let rollout = record.rollout, rollout.halted == nil else { return false }
        let proven = record.staying.contains { member in
            member.isVoter && member.launch != nil && member.lastGood == nil && member.next == nil
                && !record.isOutdated(member) && self.member(member.name)?.probe.isServing == true
        }
        let isCorrected = record.staying.contains { member in
            !member.isVoter && member.launch != nil && !record.isLaunchedOtherwise(member)
        }
        return proven || isCorrected || surges(record)
    }

    /// The spec by which a member that joins now is launched and placed.
    package func specOfJoiners(_ record: ClusterRecord) -> ClusterSpec {
        let target = joinsAsRolledOut(record) ? record.rollout?.target : nil
        return (target ?? record.applied).spec
    }

    /// Why no member is taken away for a roll-out now; nil when one may be (safety rule 18).
    func hindranceToRollOut(_ record: ClusterRecord, _ findings: Findings) -> String? {
        // What is on its way is not what is wanted any more.
        if let edit = editThatNeedsBackup(record) {
            return "waiting for a backup because \(edit) changed"
        }
        guard let list = memberList, let electorate = Electorate(self) else {
            return "waiting for a quorum to confirm the member list"
        }
        if let blocked = findings.blocked.keys.sorted().first {
            return "waiting for the problem with \(blocked) to be resolved"
        }
        guard electorate.isWhole else {
            return "waiting for all voters to be healthy (\(electorate.healthy.count) of "
                + "\(electorate.voters.count) are)"
        }
        guard list.entries.allSatisfy({ !$0.isLearner }), record.members.allSatisfy(\.isVoter),
            record.staying.count == record.members.count
        else { return "waiting for a membership change to finish" }
        if leaderID == nil { return "waiting for a leader" }
        if isComingBack() { return "waiting for the previous member to become healthy" }
        let others = alarms.filter { $0.kind != .noSpace || !record.raisesQuota(to: spec) }
        if let alarm = others.first {
            return "waiting for the \(alarm.kind.rawValue) alarm to be disarmed"
        }
        if let suspicion = fleet.suspicion { return "waiting because \(suspicion)" }
        return nil
    }

    /// Why no other joins in the place of one that is changed; nil when one may.
    func hindranceToSurge(
        _ record: ClusterRecord,
        _ findings: Findings
    ) -> String? {
        surges(record) ? hindranceToRollOut(record, findings) : nil
    }

    /// The others keep quorum while the member restarts, or the spec asks for too few members for
    /// that. A brief outage harms clients less than a replacement, which changes their endpoints.
    func mayRestart(_ member: ClusterRecord.Member) -> Bool {
        guard let electorate = Electorate(self), let id = member.id else { return false }
        return electorate.servesWithout(id)
            || spec.replicas < 3 && electorate.voters.count < 3 && electorate.isWhole
    }

    /// It can be started otherwise, with what is wanted by now.
    fileprivate func mayBeCorrected(
        _ member: ClusterRecord.Member,
        in record: ClusterRecord
    ) -> Bool {
        let corrected = record.correctedLaunch(of: member, keepsEngine: hasStored(member))
        return corrected.map { $0 != member.launch } ?? false
    }

    /// There is data of it, as far as anybody can tell.
    fileprivate func hasStored(_ member: ClusterRecord.Member) -> Bool {
        let directory = self.member(member.name)?.directory
        return member.hasLog || directory != .empty && directory != .gone
    }

    /// Its command line does not let it run, as far as its exits tell.
    fileprivate func isKeptDown(_ member: ClusterRecord.Member, in record: ClusterRecord) -> Bool {
        guard member.departure == nil, member.next == nil, member.lastGood == nil,
            member.launch != nil, let observed = self.member(member.name), !observed.isRunning,
            let cause = observed.exits.last?.cause, observed.exits.streak > 1
        else { return false }
        return switch cause {
        case .configuration, .binaryMissing: true
        // Where no process was made, for want of space perhaps, no command line has been tried.
        case .failed(let code, _): code >= 0
        default: false
        }
    }
}

extension ClusterSpec.Healing {
    /// How long a member must serve with a new launch before the next gets it: ten seconds, less
    /// where failures are looked for sooner.
    var probation: Duration { min(.seconds(10), unhealthyAfter / 2) }
}
