import ClusterAPI
package import ClusterModel

/// A valid flag in `spec.settings.extraArgs` with which a member does not serve. It still votes,
/// unless it cannot listen.
package enum HarmfulFlag: String, CaseIterable, Sendable {
    /// The operator's TLS handshakes fail.
    case deniesOperator = "cipher-suites"
    /// The member reports its status, but confirms no read.
    case servesNothing = "max-concurrent-streams"
    /// Only one process can listen on the port.
    case takesPort = "listen-metrics-urls"
    /// Nobody can log in, which shows once authentication is on.
    case breaksLogins = "auth-token"
    /// Likewise, but the member issues tokens and then rejects them.
    case expiresTokens = "auth-token-ttl"

    package var needsAuthentication: Bool { self == .breaksLogins || self == .expiresTokens }

    package static let value = "harmful"
    package static let portError = "bind: address already in use"
}

extension SimulatedProcess {
    package var harmfulFlag: HarmfulFlag? {
        HarmfulFlag.allCases.first { flags[$0.rawValue] == HarmfulFlag.value }
    }

    /// What a probe finds if a flag keeps the member from serving; nil if none does.
    package var harmedProbe: Probe? {
        guard let replica else { return nil }
        switch harmfulFlag {
        case .deniesOperator:
            var probe = Probe(.denied, message: "handshake failure")
            probe.failedHandshake = true
            return probe
        case .servesNothing:
            var probe = Probe(.noLeader, message: "the read timed out")
            replica.describe(in: &probe)
            return probe
        case .breaksLogins where replica.story.auth.isEnabled:
            var probe = Probe(.denied, message: "auth: token signing with JWT is disabled")
            replica.describe(in: &probe)
            return probe
        case .expiresTokens where replica.story.auth.isEnabled:
            var probe = Probe(.noLeader, message: "it rejects the token that it issued")
            replica.describe(in: &probe)
            probe.rejectsOwnToken = true
            return probe
        case .breaksLogins, .expiresTokens, .takesPort, nil: return nil
        }
    }
}

extension Plan {
    /// The process that the status advises to stop, so that it gets the spec's settings.
    var advisedStop: Int32? {
        for case .stopMember(_, let id)? in notes.map(\.remedy) { return id }
        return nil
    }

    var advisedRecovery: String? {
        for case .approveRecovery(let id)? in notes.map(\.remedy) { return id }
        for case .findData(let id)? in notes.map(\.remedy) { return id }
        for case .acceptDamage(let id)? in notes.map(\.remedy) { return id }
        return nil
    }

    package var correctsSettings: Bool {
        if case .correctSettings = steps.first { true } else { false }
    }
}

extension Observation {
    /// An injected bug: no member that runs gets other settings before the cluster is healthy, and
    /// none is rolled back. The planner takes them all for corrected already.
    package var withoutCorrections: Observation {
        guard case .read(var known) = record, known.rollout != nil else { return self }
        let generation = known.accepted.metadata.generation
        for member in known.members {
            known.update(member.name) { $0.correctedGeneration = generation }
        }
        var seen = self
        seen.record = .read(known)
        return seen
    }
}
