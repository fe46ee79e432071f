import ClusterAPI

extension Observation {
    /// The client URL of a voter to log in at, preferably the leader. A member that denies the
    /// operator access will do, because it may accept another user.
    package var loginURL: String? {
        guard case .read(let record) = record else { return nil }
        let denying = record.members.first { candidate in
            guard candidate.isVoter, let probe = member(candidate.name)?.probe else { return false }
            return probe.verdict == .denied && probe.clusterID == record.clusterID
        }
        return (healthyVoters(record).first ?? denying)?.clientURL
    }

    /// Nil if the operator knows a valid password.
    package var lockout: Note? {
        guard auth?.isLockedOut == true else { return nil }
        let remedy = Remedy.providePassword(
            credentialsField: credentialsField,
            isAuthWanted: spec.auth.enabled == true,
            hasExtraFlags: hasExtraFlags
        )
        let what = "authentication is on, and the operator's passwords are lost or rejected"
        var note = Note(.degraded, .loginFailed, advised(what, remedy))
        note.remedy = remedy
        return note
    }

    /// The members may run with extra flags, which can lock the operator out too.
    var hasExtraFlags: Bool {
        guard case .read(let record) = record, !record.isExternal else { return false }
        return [spec, record.applied.spec].contains { !$0.settings.extraArgs.isEmpty }
    }

    /// The field that names the operator's user on this cluster's runtime.
    var credentialsField: String {
        guard case .read(let record) = record, record.slots.first?.domain != nil else {
            return "spec.auth.credentialsFile"
        }
        return "spec.auth.credentialsSecretRef"
    }

    /// A new cluster publishes no endpoints while it is still open to every client.
    ///
    /// - Parameter previous: Endpoints that were published once are never withdrawn.
    func withholdsEndpoints(after previous: ClusterStatus?) -> Bool {
        guard case .read(let record) = record, record.mayUsePasswords else { return false }
        let wasPublished = previous?.endpoints.isEmpty == false
        return spec.auth.enabled == true && auth?.isEnabled != true && !wasPublished
    }

    var authStatus: AuthStatus? {
        guard let isEnabled = auth?.isEnabled else { return nil }
        return AuthStatus(enabled: isEnabled, managed: spec.auth.enabled != nil)
    }
}
