import ClusterAPI

/// Gives up members that cannot come back, one at a time: another takes the place, by way of
/// `depart`, `scale` and `learn`.
///
/// Only lost or corrupt data and a hang that a restart did not end lead here (safety rules 15 and
/// 16); everything else that keeps a member from running is put right, by the user if need be.
func replace(_ seen: Observation, _ findings: inout Findings) -> Plan? {
    guard case .read(let record) = seen.record, record.phase == .bootstrapped,
        let electorate = Electorate(seen), electorate.hasQuorum
    else { return nil }
    for member in record.staying {
        guard let observed = seen.member(member.name),
            let departure = departure(of: member, observed, record, seen, findings)
        else { continue }
        if let why = findings.undecided, departure.cause != .removed {
            findings.note(.degraded, "ReplacementHeld", why, member: member.name)
            continue
        }
        if let held = hindrance(member, departure, electorate, record, seen) {
            findings.note(
                .degraded,
                held.reason,
                "\(departure.why); \(held.why)",
                member: member.name
            )
            continue
        }
        return .act(
            [.retire(member: member.name, departure)],
            because: departure.why,
            .recovering
        )
    }
    return nil
}

/// Why a member should be given up; nil: it should not.
private func departure(
    of member: ClusterRecord.Member,
    _ observed: MemberObservation,
    _ record: ClusterRecord,
    _ seen: Observation,
    _ findings: Findings
) -> Departure? {
    if let loss = findings.losses[member.name] {
        return Departure(loss.cause, loss.why, at: seen.now.wall)
    }
    if findings.removed.contains(member.name) {
        let why = "\(member.name) was removed from the member list outside the operator"
        return Departure(.removed, why, at: seen.now.wall, unlistedAt: seen.now.wall)
    }
    // What it writes goes nowhere. While all others have their files they have all that it knows;
    // and its own may have been moved for a moment only.
    if seen.membersWithoutFiles.map(\.name) == [member.name], findings.losses.isEmpty,
        let since = observed.withoutFilesSince,
        seen.now.monotonic - since >= seen.spec.healing.unhealthyAfter,
        record.voters.allSatisfy({
            $0.name == member.name || seen.member($0.name)?.directory == .intact
        })
    {
        let why = "\(member.name) is running, but its data files were deleted"
        return Departure(.dataLost, why, at: seen.now.wall)
    }
    guard member.isVoter, findings.blocked[member.name] == nil, observed.hangs(in: seen),
        observed.wasRestartedInVain, let since = observed.unservedSince,
        seen.now.monotonic - since >= seen.spec.healing.replaceAfter
    else { return nil }
    let why =
        "\(member.name) has been unhealthy for \(seen.seconds(since: since)) despite a restart"
    return Departure(.unhealthy, why, at: seen.now.wall)
}

/// Why a member is not given up now; nil: nothing stands in the way.
private func hindrance(
    _ member: ClusterRecord.Member,
    _ departure: Departure,
    _ electorate: Electorate,
    _ record: ClusterRecord,
    _ seen: Observation
) -> (reason: String, why: String)? {
    // It is off the list already, and would count as a voter that has its data until this is
    // written down.
    if departure.cause == .removed { return nil }
    if let unknown = seen.uncertain {
        return (
            "ReplacementHeld",
            "not replacing it while the state of \(unknown.name)'s data is unknown"
        )
    }
    // Who was given up before may be needed for a quorum as long as this one has a vote.
    let isInTheWay = member.id.map { !electorate.healthy.contains($0) } ?? false
    let before = seen.leaving(record).first { other in
        !isInTheWay || other.departure?.isFinal != true || electorate.canLose(other)
    }
    if let other = before {
        return ("ReplacementHeld", "\(other.name) must be removed first")
    }
    guard let id = member.id, electorate.voters.contains(id) else {
        // A learner is not missed.
        return seen.tooManyLearners(record).map { ("ReplacementHeld", $0) }
    }
    if !electorate.canLose(id) {
        return (
            "ReplacementHeld",
            "removing it would lose quorum: \(electorate.healthy.count) of "
                + "\(electorate.voters.count) voters are healthy"
        )
    }
    // The cluster would go on with somebody else's voters, and no member of ours could join it.
    guard record.staying.contains(where: { $0.isVoter && $0.name != member.name }) else {
        return (
            "ReplacementHeld", "not replacing it: it is the only voter that this operator manages"
        )
    }
    // One at a time (safety rule 13). Who has lost its data is not taken away by this.
    if departure.cause == .unhealthy, seen.isComingBack(exceptFor: member.name) {
        return (
            "ReplacementHeld", "waiting for another voter to become healthy before replacing it"
        )
    }
    if let lack = seen.lacksRoomForNext(in: record, after: member.name) {
        return ("DiskPressure", "not replacing it: \(lack)")
    }
    if departure.cause == .unhealthy, let suspicion = seen.fleet.suspicion {
        return ("ObserverSuspect", "not replacing it: \(suspicion)")
    }
    if let last = record.replacedLately(at: seen.now.wall) {
        return (
            "ReplacementHeld",
            "not replacing it yet: \(last.member) was replaced at \(last.at), and the limit is one "
                + "replacement per cluster per hour"
        )
    }
    if seen.fleet.replacing >= FleetObservation.mostReplacing {
        return (
            "ReplacementHeld",
            "not replacing it yet: \(seen.fleet.replacing) other clusters are replacing members"
        )
    }
    return nil
}

/// Each learner that is given up leaves a copy of the data in the trash.
private let mostLearners = 3

extension Observation {
    /// Why no learner is given up now; nil when one may be.
    func tooManyLearners(_ record: ClusterRecord) -> String? {
        let count = record.givenUpLately(at: now.wall).count { !$0.wasVoter }
        guard count >= mostLearners else { return nil }
        return "not replacing it yet: \(count) learners were already removed in the last hour"
    }

    /// A stopped member of whose data nobody can tell whether it is lost: unreadable, or somebody
    /// else's in its place. One is enough to forbid whatever counts on data being lost (safety rule
    /// 5).
    var uncertain: MemberObservation? {
        members.first { member in
            guard !member.isRunning else { return false }
            return switch member.directory {
            case .unknown, .foreign, .misplaced, .aside: true
            case .intact, .empty, .damaged, .gone: false
            }
        }
    }
}
