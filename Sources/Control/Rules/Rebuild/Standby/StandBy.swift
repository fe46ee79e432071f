import ClusterAPI
import ClusterModel

/// A standby is a planned cluster of one member, whose volume holds the source's data. The work
/// Pod fetches what is new, a background step applies it, and the promotion starts the member.
extension ClusterView {
    func standBy(_ findings: inout Findings) -> [Proposal] {
        guard isStandby else {
            if spec.standby?.promote == false {
                // The field may hold encryption keys, which are never to be removed.
                let advice =
                    spec.standbyUsesBackupKeys ? "remove it" : "set spec.standby.promote to true"
                let message =
                    "spec.standby has no effect on a cluster that has been started; \(advice), or "
                    + "delete the cluster and create it again as a standby"
                findings.note(.unmet, .standbyRefused, message)
            }
            return []
        }
        let member = members[0]
        if let step = seen.runningStep {
            noteProgress(&findings)
            return [.wait(for: step.end, because: purpose, .standby)]
        }
        if member.health == .unreachable {
            findings.note(.underway, .standbyBehind, "waiting for \(member.name)'s volume")
            return [awaitReachable(member).during(.standby)]
        }
        if member.directory == .intact, case .rebuilding(.promoting) = record.activity {
            return [.act(.promoteStandby, because: "its data is built", .standby)]
        }
        guard member.directory.isBlank, !member.isRunning else {
            let why = "cannot stand by: \(member.name) was never started, but has a data directory"
            return [findings.refuse(.bootstrapRefused, why)]
        }
        guard spec.standby != nil else {
            let why =
                "spec.standby was removed before the promotion, and the cluster would start empty; "
                + "put it back with promote: true, or delete the cluster"
            return [findings.refuse(.standbyRefused, why)]
        }
        guard let standby = StandbyView(seen), SpecDifference.all(of: record, to: spec).isEmpty
        else { return [.act(.allocate(members: 1), because: "the spec changed", .standby)] }
        noteProgress(&findings)
        return [follow(standby, &findings)]
    }

    private var purpose: String {
        seen.promotionAsked == nil ? "the cluster is a standby" : "spec.standby.promote is true"
    }

    private func follow(_ standby: StandbyView, _ findings: inout Findings) -> Proposal {
        if standby.isCheckDue { return .act(.stageStandby(nil), because: purpose, .standby) }
        let lack = lackOfCertificates(for: spec)
        if let lack { findings.note(.underway, .certificatesPending, lack) }
        if seen.staged?.checked != nil {
            if lack == nil, standby.mayPromote {
                if let why = obstacleToCopies { return .act(.keepOneSeed, because: why, .standby) }
                let why = [purpose] + standby.promotionReport.caveats.map(\.text)
                return .act(.promoteStandby, because: why.joined(separator: "; "), .standby)
            }
            if let pending = standby.pending {
                return .act(.stageStandby(pending), because: purpose, .standby)
            }
            if let step = maintainCopies(standby) { return step }
        }
        let delay: Duration = seen.promotionAsked == nil ? .seconds(1) : .milliseconds(100)
        let what = "changes of \(standby.source)"
        return .wait(for: what, because: purpose, .standby, recheckAfter: delay)
    }

    /// Without any of these notes, the standby is ready.
    private func noteProgress(_ findings: inout Findings) {
        guard let standby = StandbyView(seen) else { return }
        if let problem = standby.failure {
            findings.note(.degraded, .standbyBehind, "cannot follow \(standby.source): \(problem)")
        }
        if let shortfall = standby.quotaShortfall {
            findings.note(.degraded, .noSpace, shortfall)
        }
        if seen.promotionAsked != nil {
            let what = seen.fetching ?? "applying the last changes of \(standby.source)"
            findings.note(.underway, .standbyPromoting, what)
        } else if let problem = standby.sourceProblem, standby.failure == nil {
            findings.note(.degraded, .standbyBehind, problem)
        } else if standby.isBehind {
            let what = seen.fetching ?? "catching up with \(standby.source)"
            findings.note(.underway, .standbyBehind, what)
        } else {
            noteCopies(&findings)
        }
    }

    func dueStandbyFetch(beside steps: [Step]) -> StandbyFetchRequest? {
        guard steps.isEmpty, seen.runningStep == nil, isMeantToRun, !spec.paused else { return nil }
        return StandbyView(seen)?.dueOrder
    }
}
