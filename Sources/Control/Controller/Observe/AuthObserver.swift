import ClusterAPI
package import ClusterModel

/// Finds out whether authentication is on, and whether the managed users can log in.
///
/// A login costs the cluster a bcrypt hash and a log entry. So while nothing changes, an anonymous
/// read confirms the last result, and the logins are repeated only now and then.
package struct AuthObserver: Sendable {
    /// A change of any of these makes a check due at once.
    private struct Inputs: Equatable, Sendable {
        let clusterID: String
        let isWanted: Bool?
        let accounts: Accounts?
        let isDenied: Bool
        /// Managed passwords are not sent before the members have the TLS that the spec wants.
        let mayLogIn: Bool
    }

    /// Times are on the monotonic clock.
    private struct Check: Sendable {
        let inputs: Inputs
        let result: AuthObservation
        var at: Duration
        let loggedInAt: Duration
    }

    private var last: Check?
    /// A step has run since the last check.
    private var isStale = false
    private var hasObserved = false
    private var failure: (message: String, at: Duration)?

    /// Also the pause after a failed step.
    private static let checkInterval = Duration.seconds(5)
    private static let loginInterval = Duration.seconds(300)

    package init() {}

    /// Call after each step that may have changed authentication.
    package mutating func recordStep(failure message: String?, at now: Duration) {
        isStale = true
        failure = message.map { (message: $0, at: now) }
    }

    /// Nil for a cluster that shows no sign of authentication or TLS.
    ///
    /// - Parameters:
    ///   - seen: Has the members' probes.
    ///   - wasReady: What the stored status says.
    package mutating func observe(
        _ seen: Observation,
        wasReady: Bool = false,
        members: any Members,
        passwords: (any Passwords)?
    ) async -> AuthObservation? {
        let isTakeover = wasReady && !hasObserved
        hasObserved = true
        guard case .read(let record) = seen.record, record.activity.hasBootstrapped,
            !record.isExternal
        else {
            return nil
        }
        if last?.inputs.clusterID != record.clusterID { last = nil }
        let auth = seen.spec.auth
        let isDenied = seen.members.contains { $0.probe.verdict == .denied }
        let hasUsers = isDenied || seen.members.contains { $0.probe.hasUsers }
        guard auth.enabled != nil || auth.hasCredentials || record.usesTLS || hasUsers
        else { return nil }

        var accounts: Accounts?
        var problem: String?
        if auth.enabled != nil || auth.credentialsSecretRef != nil {
            do throws(OperatorError) {
                guard let passwords else { throw OperatorError.authUnsupported }
                accounts = try await passwords.accounts(for: auth)
                problem = accounts?.problem
            } catch {
                problem = error.description
            }
        }
        let inputs = Inputs(
            clusterID: record.clusterID,
            isWanted: auth.enabled,
            accounts: accounts,
            isDenied: isDenied,
            mayLogIn: auth.enabled == false || auth.enabled == true && record.mayUsePasswords
        )
        let now = seen.now.monotonic
        if isTakeover, seen.members.contains(where: { $0.probe.isServing && $0.probe.hasUsers }) {
            postponeLogins(inputs, now: now)
        }
        var result: AuthObservation
        do throws(MemberError) {
            result = try await check(inputs, at: seen.loginURL, members, now: now)
        } catch {
            result = AuthObservation(isEnabled: last?.result.isEnabled)
            result.obstacle = error.description
        }
        if let problem { result.problem = problem }
        result.warnings = (accounts?.known ?? []).compactMap {
            Account.warning(about: $0.password, of: $0.name)
        }
        if accounts == nil, problem != nil { result.obstacle = "waiting for usable passwords" }
        if let failure, now - failure.at < Self.checkInterval { result.failure = failure.message }
        return result
    }

    /// A new operator relies on its predecessor's check for a minute or two. Logging in to all
    /// clusters at once would delay the healing that often follows a change of leader.
    private mutating func postponeLogins(_ inputs: Inputs, now: Duration) {
        guard inputs.isWanted == true, inputs.mayLogIn, !inputs.isDenied,
            let accounts = inputs.accounts, accounts.areSaved, accounts.problem == nil
        else { return }
        let delay = Duration.seconds(60 + inputs.clusterID.utf8.reduce(0) { $0 + Int($1) } % 60)
        last = Check(
            inputs: inputs,
            result: AuthObservation(isEnabled: true),
            at: now,
            loggedInAt: now + delay - Self.loginInterval
        )
    }

    private mutating func check(
        _ inputs: Inputs,
        at url: String?,
        _ members: any Members,
        now: Duration
    ) async throws(MemberError) -> AuthObservation {
        guard let url else { throw MemberError(.notYet, "no voter responds") }
        if !isStale, let known = last, known.inputs == inputs {
            if now - known.at < Self.checkInterval { return known.result }
            let isSettled = known.result == AuthObservation(isEnabled: inputs.isWanted)
            if isSettled, now - known.loggedInAt < Self.loginInterval,
                await members.auth.requiresAuthentication(at: [url]) == known.result.isEnabled
            {
                last?.at = now
                return known.result
            }
        }
        let result: AuthObservation
        if inputs.mayLogIn {
            result = try await Self.logIn(inputs, at: url, members)
        } else if let isEnabled = await members.auth.requiresAuthentication(at: [url]) {
            result = AuthObservation(isEnabled: isEnabled)
        } else {
            throw MemberError(.notYet, "\(url) does not respond to reads")
        }
        last = Check(inputs: inputs, result: result, at: now, loggedInAt: now)
        isStale = false
        return result
    }

    private static func logIn(
        _ inputs: Inputs,
        at url: String,
        _ members: any Members
    ) async throws(MemberError) -> AuthObservation {
        // A cluster that is meant to be open may have no TLS, so it gets passwords only if needed.
        if inputs.isWanted == false {
            let anonymous = try await members.auth.logins(of: [], at: url)
            if !anonymous.isEnabled { return AuthObservation(isEnabled: false) }
        }
        let known = inputs.accounts?.known ?? []
        let logins = try await members.auth.logins(of: known, at: url)
        var result = AuthObservation(isEnabled: logins.isEnabled)
        result.isLockedOut = logins.isLockedOut
        guard logins.isEnabled, inputs.isWanted == true else { return result }
        result.outdatedUsers = known.filter(logins.needsUpdate).map(\.name)
        if result.outdatedUsers.isEmpty, inputs.accounts?.areSaved != true {
            result.outdatedUsers = [Account.rootName, Account.operatorName]
        }
        if let name = logins.passwordless.first {
            result.problem =
                "the user \(name) was created with --no-password and cannot log in; delete it with "
                + "etcdctl, and the operator recreates it (for root, first set spec.auth.enabled "
                + "to false)"
        }
        return result
    }
}

extension ClusterWorker {
    func observeAuth(_ seen: Observation) async -> AuthObservation? {
        // An actor's property cannot be mutated across a suspension.
        var copy = authObserver
        let result = await copy.observe(
            seen,
            wasReady: statusWriter.last?.condition(.ready)?.status == .true,
            members: executor.members,
            passwords: executor.passwords
        )
        authObserver = copy
        return result
    }
}
