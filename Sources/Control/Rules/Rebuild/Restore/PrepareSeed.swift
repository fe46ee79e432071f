import ClusterAPI
import ClusterModel

/// Builds a restored cluster's members while the old ones serve, so that clients wait only for the
/// switch, however large the data is.
extension ClusterView {
    /// How long a lack of capacity may be due to Pods that are still terminating.
    private static let roomDelay = Duration.seconds(15)
    /// How long a seed gets to use the room that was made for it.
    static let seedTimeout = Duration.seconds(90)
    /// How much longer than the first seed's Pod the others may take, while the old members serve.
    private static let servingSeedWait = Duration.seconds(120)
    /// Like `servingSeedWait`, but while the old members are stopped.
    private static let stoppedSeedWait = Duration.seconds(15)

    /// The seed's Pod can start during the fetch, because it can no longer displace the work Pod.
    func reserveSeedDuringFetch(for wanted: ClusterSpec.Restore) -> [Proposal] {
        guard record.activity.reservedSeed == nil, record.isOnKubernetes, seen.fetching != nil,
            wanted.origin == .requested, isMeantToRun, voters.hasQuorum
        else { return [] }
        return [.act(.reserveSeed, because: "restore \(wanted.id) is being fetched", .running)]
    }

    /// Nil once the restore can begin.
    func prepareSeed(from prepared: PreparedRestore, _ findings: inout Findings) -> [Proposal]? {
        let running = members.filter { $0.isRunning && $0.record.launch != nil }
        let model = running.first { $0.record.isVoter && $0.health == .healthy } ?? running.first
        // In the other cases no member serves clients, so preparing gains nothing.
        guard prepared.origin == .requested, isMeantToRun, !hasLostQuorum else { return nil }
        // After a canceled attempt no member runs yet. Waiting for the seed lets them restart.
        if let reserved = record.activity.reservedSeed, let absence = seen.seedAbsence,
            model != nil || reserved.stoppedFor == prepared.id
        {
            return awaitSeed(reserved, absence, for: prepared.id, &findings)
        }
        guard let model else { return nil }
        let why = "spec.restore (id \(prepared.id)) requests \(prepared.source)"
        let phase: Plan.Phase = voters.hasQuorum ? .running : .recovering
        if seen.runningStep == nil, let absence = seen.otherSeedsAbsence {
            if let step = keepOneSeed(after: Self.servingSeedWait, phase) { return [step] }
            noteDelay(of: prepared.id, by: absence, &findings)
            return []
        }
        let build = seen.seedBuild(from: prepared)
        if let build, let failure = seen.seedBuildFailure(from: prepared) {
            findings.note(.unmet, .restoreFailed, "cannot start restore \(prepared.id): \(failure)")
            let backoff = Duration.seconds(min(300, 10 << min(build.failures - 1, 5)))
            if elapsed(since: build.at) < backoff { return [] }
        } else {
            findings.note(.underway, .restorePreparing, Self.seedProgress)
        }
        if record.activity.reservedSeed == nil { return [.act(.reserveSeed, because: why, phase)] }
        guard let build, build.failure == nil else {
            if seen.runningStep != nil { return [] }
            return [.act(.prepareSeed(prepared, like: model.name), because: why, phase)]
        }
        // The build may have slowed the probes. Without a quorum, the switch takes much longer.
        if voters.hasQuorum || elapsed(since: build.at) >= .seconds(5) { return nil }
        findings.waitIfIdle(.wait(for: "a quorum", because: why, recheckAfter: .milliseconds(300)))
        return []
    }

    /// Nil if the restore should stop the members first, to free their capacity for the seed.
    private func awaitSeed(
        _ reserved: ReservedSeed,
        _ found: UnavailableReason,
        for restore: String,
        _ findings: inout Findings
    ) -> [Proposal]? {
        var absence = found
        if reserved.stoppedFor == restore {
            absence.message += "; it did not run with the members stopped either, so they are back"
        } else if absence.cause == .noRoom || absence.awaits == .node {
            let waited = seen.now.wall.since(reserved.at)
            let limit = absence.awaits == .node ? spec.healing.nodeTimeout : Self.roomDelay
            let isOver = waited >= limit || waited < .zero
            if isOver, absence.cause == .noRoom, record.replaced == nil {
                return mayStopForRoom ? nil : giveUpFollower(for: restore, found, &findings)
            }
            absence.isTransient = !isOver || absence.cause == .noRoom || found.isTransient
            if absence.awaits == .node, !isOver, !found.isTransient {
                absence.message += "; an autoscaler has \(limit.text) to add a node"
                if absence.cause == .noRoom {
                    let step = mayStopForRoom ? "the members are stopped" : "a follower is removed"
                    absence.message +=
                        ", and then \(step) to make room (lower spec.healing.nodeTimeout to do "
                        + "that sooner)"
                }
            }
        }
        noteDelay(of: restore, by: absence, &findings)
        return []
    }

    /// Nil while the seeds after the first are worth waiting for.
    private func keepOneSeed(after limit: Duration, _ phase: Plan.Phase) -> Proposal? {
        guard let absence = seen.otherSeedsAbsence else { return nil }
        let waited = seen.otherSeedsAwaitedSince.map(elapsed(since:)) ?? .zero
        if absence.isTransient, waited < limit { return nil }
        return .act(.keepOneSeed, because: absence.message, phase)
    }

    /// A rebuild waits for every old member, which may need the capacity or volume that a seed
    /// holds.
    func releaseSeedsForMembers() -> [Proposal] {
        guard record.activity.reservedSeed?.count != nil, !isStandby,
            record.activity.recovery?.phase != .building,
            seen.runningStep == nil
        else { return [] }
        for member in members {
            guard let absence = member.absence, absence.cause == .podCannotRun else { continue }
            let phase: Plan.Phase = voters.hasQuorum ? .running : .recovering
            return [.act(.keepOneSeed, because: "\(member.name): \(absence.message)", phase)]
        }
        return []
    }

    /// Deletes the seeds of a restore that was withdrawn, or of a recovery that was canceled.
    func releaseSeed() -> [Proposal] {
        guard record.activity.reservedSeed != nil, wantedRestore == nil,
            seen.seedAbsence?.isTransient != true
        else { return [] }
        return [.act(.releaseSeed, because: "no restore or recovery needs them", .running)]
    }

    // MARK: - With the members stopped

    /// Whether the seeds that were built beforehand match what a build would produce now.
    func isSeedPrepared(for recovery: Recovery) -> Bool {
        guard let build = recovery.restore.flatMap(seen.seedBuild(from:)), build.isUsable,
            let built = build.contents, let source = recovery.source,
            let seeds = record.successor(from: source)?.members,
            let needed = recovery.seedSnapshot(reportedRevision: seen.reportedRevision)
        else { return false }
        return built.recipe == SeedBuildInputs(seeds, token: source.token, in: record)
            && built.revision >= needed.revision + needed.bump
    }

    /// Frees capacity for a seed's Pod by deleting the stopped members' Pods, or waits for that
    /// Pod.
    func placeSeed(_ absence: UnavailableReason, in recovery: Recovery) -> Proposal {
        // The survivor's Pod stays for as long as the new cluster may be built from its snapshot.
        let needsSurvivor = recovery.restore == nil || recovery.canFallBackToSurvivor
        let spare = members.map(\.name).filter { !needsSurvivor || $0 != recovery.source?.survivor }
        if absence.cause == .noRoom, recovery.room == nil, recovery.deferred == nil, !spare.isEmpty
        {
            return .act(.makeRoom(members: spare), because: absence.message)
        }
        if let correction = correctSeeds(after: absence, in: recovery) { return correction }
        let delay: Duration = absence.isTransient ? .milliseconds(300) : .seconds(1)
        return .wait(for: "the first member's Pod", because: absence.message, recheckAfter: delay)
    }

    /// Waits briefly for the seeds after the first, and then continues without them.
    func placeOtherSeeds(_ absence: UnavailableReason) -> Proposal {
        keepOneSeed(after: Self.stoppedSeedWait, .recovering)
            ?? .wait(
                for: "the other new members' Pods",
                because: absence.message,
                recheckAfter: .milliseconds(300)
            )
    }

    /// Why to cancel a restore and restart the old members; nil while its seed runs or may yet run.
    func seedFailure(in recovery: Recovery) -> String? {
        guard recovery.phase == .building, isMeantToRun, !hasLostQuorum,
            let restore = recovery.restore, restore.origin == .requested,
            let absence = seen.seedAbsence, !absence.isTransient
        else { return nil }
        let since = recovery.room?.at ?? recovery.salvaged?.at ?? recovery.at
        guard seen.now.wall.since(since) >= Self.seedTimeout else { return nil }
        return "restore \(restore.id) has waited \(Self.seedTimeout.text) for \(absence.message)"
    }

    /// Nil unless the spec has an edit that may let an absent seed run.
    func correctSeeds(after absence: UnavailableReason, in recovery: Recovery) -> Proposal? {
        guard !absence.isTransient, rolloutHalt == nil,
            recovery.correction?.generation != seen.generation,
            let launch = recovery.source.flatMap(record.seedLaunch(from:)),
            recovery.correction != nil || launch.pod ?? ClusterSpec.Pod() != spec.pod
                || spec.renewsProgram(of: record.spec(behind: launch))
        else { return nil }
        return .act(.correctSeeds, because: "\(absence.message); the spec has changed since")
    }
}
