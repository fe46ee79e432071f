import ClusterAPI
import ClusterModel
import Rules
import Testing

/// Managed authentication.
@Suite struct AuthenticationTests {
    private func secured(wanted: Bool?, isOn: Bool?) -> Observation {
        var cluster = DryRun.secured()
        cluster.edit { $0.auth.enabled = wanted }
        cluster.seen.auth = AuthObservation(isEnabled: isOn)
        return cluster.seen
    }

    private func report(_ seen: Observation, after previous: ClusterStatus? = nil) -> ClusterStatus
    {
        status(of: seen, plan: plan(seen), failure: nil, previous: previous)
    }

    @Test func `when one edit enables TLS and auth, auth starts only after plaintext is closed`() {
        var cluster = DryRun()
        cluster.edit { spec in
            spec.tls.mode = .auto
            spec.auth.enabled = true
        }
        #expect(plan(cluster.seen).notes.map(\.reason).contains(.authenticationPending))
        let early = cluster.migrate { $0.servesOnlyTLS }
        #expect(!early.contains(.enableAuthentication))
        #expect(cluster.schemes == ["https https"])
        let late = cluster.migrate()
        #expect(late.first == .enableAuthentication)
        #expect(late.count(where: { $0 == .enableAuthentication }) == 1)
        #expect(report(cluster.seen).auth == AuthStatus(enabled: true, managed: true))
    }

    @Test func `authentication changes only when spec.auth.enabled is explicitly set`() {
        #expect(plan(secured(wanted: false, isOn: true)).steps == [.disableAuthentication])
        #expect(plan(secured(wanted: true, isOn: false)).steps == [.enableAuthentication])
        for isOn in [true, false] {
            let seen = secured(wanted: nil, isOn: isOn)
            #expect(plan(seen).steps.isEmpty)
            #expect(report(seen).auth == AuthStatus(enabled: isOn, managed: false))
            #expect(plan(secured(wanted: isOn, isOn: isOn)).steps.isEmpty)
        }
    }

    @Test func `an outdated root password is updated, and Ready reports AuthenticationPending`() {
        var seen = secured(wanted: true, isOn: true)
        seen.auth?.outdatedUsers = ["root"]
        #expect(plan(seen).steps == [.updateRootUsers])
        #expect(report(seen).condition(.ready)?.reason == "AuthenticationPending")
    }

    @Test(arguments: [Bool?.none, false])
    func `a new cluster is not Ready and has no endpoints until authentication is enabled`(
        isOn: Bool?
    ) {
        let open = report(secured(wanted: true, isOn: isOn))
        #expect(open.endpoints.isEmpty)
        #expect(open.condition(.ready)?.reason == "AuthenticationPending")
        let closed = report(secured(wanted: true, isOn: true), after: open)
        #expect(closed.endpoints.count == 3)
        #expect(closed.condition(.ready)?.status == .true)
        let reopened = report(secured(wanted: true, isOn: isOn), after: closed)
        #expect(reopened.endpoints == closed.endpoints)
    }

    @Test func `a failed authentication step does not block scaling`() {
        var seen = secured(wanted: true, isOn: false)
        seen.auth?.failure = "cannot change authentication: a member is unreachable"
        seen.spec.replicas = 5
        let next = plan(seen.verified)
        #expect(next.steps == [.allocateMember])
        #expect(next.notes.map(\.reason).contains(.stepFailed))
    }

    @Test func `lost passwords are reported with a remedy, and no member is replaced`() {
        var seen = secured(wanted: true, isOn: true)
        seen.auth?.isLockedOut = true
        seen.auth?.outdatedUsers = ["root"]
        seen.memberList = nil
        for index in seen.members.indices {
            seen.members[index].probe.verdict = .denied
            seen.members[index].servingSince = nil
            seen.members[index].failingSince = seen.now.monotonic - .seconds(86_400)
            seen.members[index].failures = 1000
        }
        #expect(plan(seen).steps.isEmpty)
        let degraded = report(seen).condition(.degraded)
        #expect(degraded?.reason == "LoginFailed")
        let step = "rejected; set spec.auth.rootPassword to root's current password"
        #expect(degraded?.message.hasSuffix(step) == true)
        #expect(seen.refusal?.hasSuffix("): \(degraded?.message ?? "")") == true)
        // With root's password, the operator repairs its user although every member denies it.
        seen.auth?.isLockedOut = false
        #expect(plan(seen).steps == [.updateRootUsers])
    }

    @Test func `after a client enables authentication, the status reports no outage`() {
        var seen = DryRun().seen
        seen.auth = AuthObservation(isEnabled: true)
        #expect(seen.lockout == nil)
        seen.memberList = nil
        for index in seen.members.indices {
            seen.members[index].probe.verdict = .denied
            seen.members[index].servingSince = nil
            seen.members[index].failingSince = seen.now.monotonic - .seconds(60)
        }
        let cause =
            "authentication is on, and the operator has no user; name a user with the root role in "
            + "spec.auth.credentialsFile"
        let shown = report(seen)
        #expect(plan(seen).steps.isEmpty)
        #expect(shown.phase == "Running" && shown.plan?.reason == cause)
        #expect(shown.condition(.degraded)?.reason == "LoginFailed")
        #expect(shown.condition(.available)?.status == .unknown)
        #expect(!shown.conditions.contains { $0.message.contains("0 of 3") })
        #expect(!(shown.warnings ?? []).contains { $0.contains("spec.auth.enabled") })
        let asked = seen.requestingReplacement(of: "orders-1").map { plan($0) }
        #expect(asked?.replacement?.refusal?.contains(cause) == true)
    }

    @Test
    func `with spec.auth.enabled, a restore applies the operator's etcd users even without TLS`() {
        func outcome(_ edit: (inout ClusterSpec.Auth) -> Void) -> RestoredAuth {
            var record = DryRun().record
            edit(&record.accepted.spec.auth)
            return record.restoredAuth(of: record.members[0])
        }
        #expect(outcome { $0.enabled = true } == .managed)
        #expect(outcome { ($0.enabled, $0.allowsUnauthenticated) = (true, true) } == .managed)
        #expect(outcome { $0.enabled = false } == .disabled)
        #expect(outcome { _ in } == .kept)
        #expect(outcome { $0.allowsUnauthenticated = true } == .disabled)
        let both = outcome { auth in
            auth.allowsUnauthenticated = true
            auth.credentialsFile = "/operator.user"
        }
        #expect(both == .kept)
    }
}
