import ClusterAPI
import ClusterModel

extension ClusterView {
    /// Applies `spec.auth.enabled` and the wanted passwords. It precedes healing, which needs the
    /// operator's user.
    func authenticate() -> [Proposal] {
        guard permits(.users), isMeantToRun,
            let auth = seen.auth, !auth.isLockedOut, auth.obstacle == nil, auth.failure == nil,
            let change = authChange, spec.auth.enabled == false || record.mayUsePasswords
        else { return [] }
        return [.act(change.step, because: change.reason, .running)]
    }

    /// The step that makes authentication match the spec; nil if it matches, or that is unknown.
    private var authChange: (step: Step, reason: String)? {
        guard let isWanted = spec.auth.enabled, let auth = seen.auth, let isOn = auth.isEnabled
        else { return nil }
        if isOn != isWanted {
            let state = isOn ? "on" : "off"
            let why = "spec.auth.enabled is \(isWanted), and authentication is \(state)"
            return (isWanted ? Step.enableAuthentication : Step.disableAuthentication, why)
        }
        guard isWanted, !auth.outdatedUsers.isEmpty else { return nil }
        let names = auth.outdatedUsers.joined(separator: ", ")
        return (.updateRootUsers, "the password or role of \(names) is not the wanted one")
    }

    func noteAuthentication(_ findings: inout Findings) {
        // Without `enabled`, only the Secret of `credentialsSecretRef` can have a problem.
        if spec.auth.enabled == nil, let problem = seen.auth?.problem {
            findings.note(.unmet, .passwordUnusable, problem)
        }
        if spec.auth.enabled == nil, isMeantToRun, let lockout = seen.lockout {
            findings.add(lockout)
        }
        guard let isWanted = spec.auth.enabled, record.activity.hasBootstrapped, isMeantToRun else {
            return
        }
        let auth = seen.auth ?? AuthObservation()
        if let problem = auth.problem, isWanted || auth.isEnabled == true {
            findings.note(.unmet, .passwordUnusable, problem)
        }
        if let lockout = seen.lockout { return findings.add(lockout) }
        if let failure = auth.failure { return findings.note(.degraded, .stepFailed, failure) }
        if record.activity.isAdopting, !record.activity.permits(.users) { return }
        let unchecked = auth.isEnabled == nil && !seen.serving.isEmpty
        guard let state = unchecked ? "authentication is not checked yet" : authChange?.reason
        else { return }
        let needsTLS = isWanted && !record.mayUsePasswords
        let wait: String? = needsTLS ? "waiting for all members to use only TLS" : auth.obstacle
        findings.note(.underway, .authenticationPending, state + (wait.map { "; \($0)" } ?? ""))
    }
}
