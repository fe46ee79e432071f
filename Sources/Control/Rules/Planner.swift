import ClusterAPI
package import ClusterModel

/// What to do next about one cluster. The same observation always gives the same plan.
package func plan(_ seen: Observation) -> Plan {
    Planner().plan(seen)
}

/// `Observation -> ClusterView -> rules -> DisruptionBudget -> Plan`
package struct Planner {
    /// Proposes plans, best first, and records what it finds on the way.
    package typealias Rule = @Sendable (ClusterView, inout Findings) -> [Proposal]

    /// In order of priority. The first proposal that the budget allows becomes the plan.
    private static let ladder: [Rule] = [
        { $0.identify(&$1) },
        { $0.report(&$1) },
        { $0.reportSupersession(&$1) },
        // What the user asked for outranks healing (safety rule 14, down stays down).
        { $0.stopForExit(&$1) },
        { cluster, _ in cluster.spec.paused ? [Proposal(.paused)] : [] },
        { $0.leaveCanceledAdoption(&$1) },
        { $0.delete(&$1) },
        // Before a restore or a recovery, which would also start members.
        { $0.holdReplacedSource(&$1) },
        { cluster, _ in cluster.renewIdlePods() },
        { $0.holdBelowFloor(&$1) },
        { cluster, _ in cluster.releaseSeedsForMembers() },
        { cluster, _ in cluster.dropPlannedMember() },
        { cluster, _ in cluster.makeRoom() },
        { $0.restore(&$1) },
        { $0.recover(&$1) },
        { $0.awaitRestoreBeforeStart($1) },
        { $0.stop(&$1) },
        // Get members running.
        { cluster, _ in cluster.returnMisplacedDirectories() },
        { $0.standBy(&$1) },
        { $0.bootstrap(&$1) },
        { $0.rollBack($1) },
        { $0.getMembersRunning(&$1) },
        { cluster, _ in cluster.authenticate() },
        { $0.handleQuorumLoss(&$1) },
        { cluster, _ in cluster.awaitLongStep() },
        // Heal.
        { cluster, _ in cluster.removeUnstartedMembers() },
        { $0.judgeCorruption(&$1) },
        { $0.removeMarkedMembers(&$1) },
        { $0.replaceFailedMembers($1) },
        { $0.replaceRequestedMember($1) },
        { $0.restartUnresponsiveMembers($1) },
        { $0.awaitCorruptionVerdict($1) },
        { cluster, _ in cluster.purgeTrash() },
        { cluster, _ in cluster.compactHistory() },
        { cluster, _ in cluster.saveReplacedData() },
        { cluster, _ in cluster.releaseSeed() },
        { cluster, _ in cluster.moveLeaderOffDrainingNode() },
        { cluster, _ in cluster.replaceWeakLeader() },
        { $0.reconcileDowngrade(&$1) },
        { $0.adoptStatefulSet(&$1) },
        { $0.advanceLearner(&$1) },
        { $0.repairConfiguration($1) },
        { $0.clearQuotaAlarm(&$1) },
        // Converge on the spec.
        { $0.scale($1) },
        { $0.rollOut($1) },
        { $0.maintain(&$1) },
    ]

    private static let externalLadder: [Rule] = [
        { $0.reportSupersession(&$1) },
        { $0.protect(&$1) },
    ]

    private let rules: [Rule]

    /// - Parameter rules: Nil for the operator's own.
    package init(rules: [Rule]? = nil) {
        self.rules = rules ?? Planner.ladder
    }

    package func plan(_ seen: Observation) -> Plan {
        var plan = decide(seen)
        guard plan.notes.contains(where: { !$0.member.isEmpty }) else { return plan }
        // Only the gate knows whether it would let a user follow the advice.
        let advised = Set(plan.waits(seen).compactMap(\.remedy.replacedMember))
        plan.irreplaceable = advised.filter { name in
            guard let asked = seen.requestingReplacement(of: name) else { return true }
            return decide(asked).replacement?.refusal != nil
        }
        for index in plan.notes.indices {
            plan.notes[index].remedy = plan.notes[index].remedy?.sparing(plan.irreplaceable)
        }
        return plan
    }

    private func decide(_ seen: Observation) -> Plan {
        var findings = Findings()
        guard case .read(var record) = seen.record else {
            var plan = distrust(seen, &findings) ?? create(seen, &findings)
            plan.replacement = seen.replacement
            plan.notes = findings.notes
            return plan
        }
        let facts = Fact.unrecorded(in: record, seen)
        record.apply(facts)
        let cluster = ClusterView(record, seen)
        var plan = distrust(seen, &findings) ?? choose(cluster, &findings)
        let response = cluster.respondToReplacement(beside: plan, &findings)
        plan.replacement = response
        cluster.noteSuspectSettings(&findings)
        if let note = seen.stopNote { findings.add(note) }
        plan.notes = findings.notes
        plan.facts = facts
        let jobs = cluster.backupJobs(beside: plan.steps)
        plan.jobs = cluster.jobsDuringStop(jobs, beside: plan.steps)
        if let order = cluster.dueStandbyFetch(beside: plan.steps), seen.backupsAbsence == nil {
            plan.jobs.append(.follow(order))
        }
        plan.restoreCaveat = cluster.restoreCaveat
        plan.dropsFetchedSnapshot = cluster.hasUnusedSnapshot
        return plan
    }

    private func choose(_ cluster: ClusterView, _ findings: inout Findings) -> Plan {
        findings.noteUnappliedSpec(cluster.seen)
        for rule in cluster.record.isExternal ? Planner.externalLadder : rules {
            for proposal in rule(cluster, &findings) {
                switch DisruptionBudget(cluster, findings).verdict(on: proposal) {
                case .allowed:
                    return cluster.completed(proposal.plan, findings)
                case .compareFirst(let reason):
                    let compare = Proposal.act(.compareHashes, because: reason, proposal.plan.phase)
                    return cluster.completed(compare.plan, findings)
                case .refused(let note):
                    if let note { findings.add(note) }
                case .awaitingData(let note):
                    findings.add(note)
                    findings.waitIfIdle(DataCheck.wait(because: note.message, proposal.plan.phase))
                }
            }
        }
        return cluster.idlePlan(findings)
    }

    /// Nothing is decided on state that cannot be read.
    private func distrust(_ seen: Observation, _ findings: inout Findings) -> Plan? {
        if case .unusable(let why) = seen.record {
            return findings.refuse(.recordUnusable, why).plan
        }
        if case .read(let record) = seen.record, let flaw = record.flaw {
            let why = "the cluster record is inconsistent: \(flaw)"
            return findings.refuse(.recordUnusable, why).plan
        }
        guard let why = seen.processesUnknown else { return nil }
        findings.note(.degraded, .processesUnknown, why)
        return Proposal.wait(for: "the process table to be readable", because: why, .pending).plan
    }
}

extension ClusterView {
    /// Only starts and recovery run beside a long step: its member may not respond meanwhile.
    fileprivate func awaitLongStep() -> [Proposal] {
        guard let step = seen.runningStep else { return [] }
        let phase: Plan.Phase = step.savesReplacedData ? savePhase : .running
        return [.wait(for: step.end, because: "a long-running step is in progress", phase)]
    }

    fileprivate func completed(_ chosen: Plan, _ findings: Findings) -> Plan {
        var plan = chosen
        if let wait = findings.idleWait {
            plan.recheckAfter = min(plan.recheckAfter, wait.plan.recheckAfter)
        }
        if plan.phase == .recovering, let phase = requestedPhase(findings) { plan.phase = phase }
        return plan
    }

    /// Scaling and rollouts use the steps of healing. This is the phase to report when they alone
    /// explain the cluster's state.
    private func requestedPhase(_ findings: Findings) -> Plan.Phase? {
        guard !findings.notes.contains(where: { $0.weight == .degraded }) else { return nil }
        let absent = members.filter { $0.lifecycle == .voter && $0.health != .healthy }
        if findings.has(.rollingOut) || findings.has(.adopting) {
            return absent.allSatisfy { $0.update != .current } ? .rollingOut : nil
        }
        return absent.isEmpty && findings.has(.scaling) ? .scaling : nil
    }

    /// The plan when no rule has one.
    fileprivate func idlePlan(_ findings: Findings) -> Plan {
        if let wait = findings.idleWait { return wait.plan }
        let total = counted(members.count, "member")
        let starting = members.filter { $0.isRunning && $0.health != .healthy }
        if let first = starting.first {
            let isRecent = starting.contains { member in
                member.observed.startedAt.map { elapsed(since: $0) < .seconds(10) } ?? false
            }
            let delay = Duration.milliseconds(isRecent ? 200 : 500)
            if let why = seen.lockout?.message, starting.allSatisfy({ $0.health == .denied }) {
                let what = "a password that the members accept"
                return Proposal.wait(for: what, because: why, .running, recheckAfter: delay).plan
            }
            return Proposal.wait(
                for: "\(first.name) to become healthy",
                because: "\(starting.count) of \(total) not healthy",
                recheckAfter: delay
            ).plan
        }
        let halt = findings.notes.first { $0.reason == .rolloutHalted }
        return findings.blockedProposal(seen.serving.isEmpty ? .recovering : .running)?.plan
            ?? halt.map { Proposal.refuse(for: $0, .running).plan }
            ?? Plan(reason: "\(total) healthy", phase: .running, recheckAfter: .seconds(10))
    }
}
