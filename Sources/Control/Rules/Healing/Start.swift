import ClusterModel

extension ClusterView {
    /// A correction comes before a start that would fail again. It spares the members that the
    /// starts find blocked.
    func getMembersRunning(_ findings: inout Findings) -> [Proposal] {
        let starts = startStoppedMembers(&findings)
        // A new member's failed starts and their withdrawals could take every turn.
        let hasFailingNew = members.contains { !$0.record.hasLog && $0.failsOnItsConfiguration }
        return correctSettings(findings) + (hasFailingNew ? repairConfiguration(findings) : [])
            + starts
    }

    /// Starts every stopped member that has its data and whose backoff has expired. Starts disrupt
    /// nothing, so they share one plan.
    func startStoppedMembers(_ findings: inout Findings) -> [Proposal] {
        var steps: [(step: Step, reason: String)] = []
        var backoffs: [(member: String, until: Duration)] = []
        for member in members where findings.blocked[member.name] == nil && shouldRun(member) {
            let name = member.name
            switch StartDecision(member, in: record) {
            case .refuse(let reason, let message): findings.block(name, reason, message)
            case .lost(let cause, let message): findings.lose(name, cause, message)
            case .notYet: continue
            case .withdraw:
                let why = "\(name) exited before writing any data"
                steps.append((.resetFailedStart(member: name), why))
            case .start(let state):
                guard member.record.isVoter || canJoin(member) else { continue }
                // Its failing starts would take the turns of the rules that move it.
                if let fault = member.observed.addressFault {
                    awaitAddress(of: member, fault, &findings)
                    continue
                }
                if let why = fullDisk(of: member) {
                    findings.block(name, .noSpace, why)
                    continue
                }
                if let lack = lackOfCertificates(toStart: member) {
                    let message = "cannot start \(name) without certificates: \(lack)"
                    findings.block(name, .certificatesInvalid, message)
                    continue
                }
                let exits = member.observed.exits
                if let cause = exits.last?.cause, exits.streak > 1 {
                    let advice = cause.reason == .outOfMemory ? memoryAdvice(for: member) : ""
                    let what = "\(name) \(cause)\(advice)"
                    findings.note(.degraded, cause.reason, what, member: name)
                }
                if let due = exits.notBefore, due > seen.now.monotonic {
                    backoffs.append((name, due))
                } else {
                    let why = "\(name) \(exits.last?.cause.summary ?? "is not running")"
                    steps.append((.start(member: name, as: state), why))
                }
            }
        }
        if !steps.isEmpty {
            let why = steps.map(\.reason).joined(separator: "; ")
            var proposal = Proposal.act(steps.map(\.step), because: why)
            proposal.plan.reasons = Dictionary(uniqueKeysWithValues: steps)
            return [proposal]
        }
        if let (name, due) = backoffs.min(by: { $0.until < $1.until }) {
            let wait = Proposal.wait(
                for: "\(name)'s restart backoff to expire",
                because: "\(name) has failed repeatedly",
                recheckAfter: due - seen.now.monotonic
            )
            findings.waitIfIdle(wait)
        }
        if let member = staying.first(where: { $0.health == .unreachable }) {
            findings.waitIfIdle(awaitReachable(member))
        }
        return []
    }

    private func awaitAddress(of member: MemberView, _ fault: String, _ findings: inout Findings) {
        // Without a quorum, `handleQuorumLoss` has more to say.
        guard votersWithoutAddress.isEmpty else { return }
        let name = member.name
        var note = Note(.degraded, .portInUse, reasonToMove(name, fault), member: name)
        if seen.destinationFault != nil { note.remedy = .correctSpec("spec.network") }
        findings.add(note)
        findings.waitIfIdle(.wait(for: "\(name) to be replaced", because: note.message))
    }

    func awaitReachable(_ member: MemberView) -> Proposal {
        let known: String? = member.absence.map { message(for: $0, of: member) }
        return .wait(
            for: "\(member.name) to be reachable",
            because: known ?? "\(member.name): its state is unknown",
            recheckAfter: member.absence?.isTransient == true ? .milliseconds(300) : .seconds(2)
        )
    }

    private func shouldRun(_ member: MemberView) -> Bool {
        guard !member.isRunning, !hasLeft(member) else { return false }
        guard let departure = member.departure, departure.isFinal, departure.cause != .removed
        else { return true }
        // It is being replaced, but its removal needs a quorum, which may need its vote.
        return member.directory == .intact && list == nil && members.contains(where: \.isLeaderless)
    }

    /// A learner needs the others. After a quorum loss it is started only to find out whether it
    /// was promoted, unless it has already exited the way a removed member does.
    private func canJoin(_ learner: MemberView) -> Bool {
        guard record.activity.hasBootstrapped, hasLostQuorum else {
            return learner.record.launched || list != nil
        }
        return switch learner.observed.exits.last?.cause {
        case .clean, .refused: false
        default: learner.record.hasLog
        }
    }

    /// Each start on a full disk takes some of the last bytes, which the operator needs.
    private func fullDisk(of member: MemberView) -> String? {
        guard let cause = member.observed.exits.last?.cause,
            seen.space(of: member.name)?.isFull == true
        else { return nil }
        return switch cause {
        case .noSpace, .diskFailure: "\(member.name) \(cause.summary); \(DiskSpace.remedy)"
        default: nil
        }
    }
}
