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
        guard auth?.isLockedOut == true || lacksUser else { return nil }
        let remedy = Remedy.providePassword(
            credentialsField: credentialsField,
            isAuthWanted: spec.auth.enabled
        )
        let cause =
            lacksUser ? "the operator has no user" : "the operator's passwords are lost or rejected"
        let what = "authentication is on, and \(cause)"
        var note = Note(.degraded, .loginFailed, advised(what, remedy))
        note.remedy = remedy
        return note
    }

    /// A client has turned authentication on. The operator has no password to try.
    private var lacksUser: Bool {
        auth?.isEnabled == true && spec.auth.enabled == nil && !spec.auth.hasCredentials
            && serving.isEmpty
            && members.contains { $0.probe.verdict == .denied && !$0.probe.failedHandshake }
    }

    /// Why the operator sees no quorum. Members that lock it out may well have one.
    package var lackOfQuorum: String { lockout?.message ?? "the cluster has no quorum" }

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
