package import ClusterAPI

/// What a rollout changes about TLS besides the spec's flags.
package struct RolloutTLS: Hashable, Sendable, Codable {
    package var trustHash: String?
    /// Members are to have https peer URLs. Those with the other scheme are replaced.
    package var securesPeers: Bool
}

/// The stages that turn TLS on for a running cluster. Each is a rollout, derived from the members.
///
/// 1. Restart every member with certificates. Client ports accept both schemes.
/// 2. Replace every member by one with an https peer URL.
/// 3. Restart every member without plaintext, unless the spec allows it.
///
/// Turning TLS off runs them backwards, from wherever the members are. Throughout, an https peer
/// URL exists only while every configuration that a member may start with has certificates (safety
/// rule 23, reachable peers).
extension ClusterRecord {
    /// The accepted spec, or some configuration that a member may start with, needs certificates.
    package var usesTLS: Bool {
        enabledTLS != nil || members.contains { $0.launches.contains { $0.tls != nil } }
    }

    /// The settings to issue certificates by: the accepted ones, or the last enabled ones while TLS
    /// is being turned off. Nil if the cluster uses no TLS.
    package var tlsSpec: ClusterSpec.TLS? {
        if accepted.spec.tls.isEnabled { return accepted.spec.tls }
        return usesTLS ? retiringTLS ?? enabledTLS : nil
    }

    private var enabledTLS: ClusterSpec.TLS? {
        if accepted.spec.tls.isEnabled { return accepted.spec.tls }
        if let tls = rollout?.target.spec.tls, tls.isEnabled { return tls }
        return applied.spec.tls.isEnabled ? applied.spec.tls : nil
    }

    package var usesSecurityFeatures: Bool { usesTLS || accepted.spec.auth.enabled != nil }

    /// Every member runs with these CA bundles, and no rollout is in progress.
    package func allMembersTrust(_ hash: String) -> Bool {
        rollout == nil
            && members.allSatisfy { member in
                member.adopted == nil && member.launches.allSatisfy { $0.tls?.trustHash == hash }
            }
    }

    /// No member accepts plaintext from clients or peers, and no restart or replacement would.
    package var servesOnlyTLS: Bool {
        !applied.spec.tls.servesPlaintext && rollout?.target.spec.tls.servesPlaintext != true
            && members.allSatisfy { $0.hasPeerTLS && !$0.mayServePlaintext }
    }

    /// Passwords wait for TLS, if the spec wants it for all clients.
    package var mayUsePasswords: Bool { accepted.spec.tls.servesPlaintext || servesOnlyTLS }

    /// Sets `accepted`, and keeps the TLS settings that members need until TLS is off.
    package mutating func accept(_ cluster: EtcdCluster) {
        let before = tlsSpec
        noteRestart(at: cluster.spec.restartedAt)
        noteRequest(for: cluster.spec.restore)
        if cluster.spec.storage.storageClassName != accepted.spec.storage.storageClassName {
            defaults.movesVolumes = true
        }
        if cluster.spec.storage.size != accepted.spec.storage.size {
            defaults.movesSmallVolumes = cluster.spec.storage.size != nil
        }
        accepted = cluster
        retiringTLS = !cluster.spec.tls.isEnabled && usesTLS ? before : nil
    }

    /// The TLS settings of the next rollout on the way to `wanted`.
    func stage(toward wanted: ClusterSpec.TLS) -> ClusterSpec.TLS {
        var stage = wanted
        if wanted.isEnabled {
            // A client port that is closed to plaintext everywhere is not opened again.
            guard !members.allSatisfy(\.hasPeerTLS), members.contains(where: \.mayServePlaintext)
            else { return wanted }
        } else {
            guard members.contains(where: \.hasPeerTLS), let last = tlsSpec else { return wanted }
            stage = last
        }
        stage.client.allowPlaintext = true
        return stage
    }

    /// The TLS part of a rollout to `target` that begins now; nil if the target uses no TLS.
    func rolloutTLS(to target: ClusterSpec, trustHash: String?) -> RolloutTLS? {
        guard target.tls.isEnabled else { return nil }
        return RolloutTLS(trustHash: trustHash, securesPeers: maySecurePeers)
    }

    private var maySecurePeers: Bool {
        guard accepted.spec.tls.isEnabled else {
            // Clients get plaintext on every member before the first one is replaced.
            return members.allSatisfy(\.hasPeerTLS) && !members.allSatisfy(\.alwaysServesPlaintext)
        }
        if members.contains(where: \.hasPeerTLS) { return true }
        // A replacement may get the applied settings, and unmanaged voters get no certificates.
        return applied.spec.tls.isEnabled && unmanagedVoters == nil
            && members.allSatisfy(\.alwaysHasCertificates)
    }

    /// Why members need a rollout to `target` even if its spec is unchanged; nil if they do not.
    func tlsChange(to target: ClusterSpec, trustHash: String?) -> String? {
        guard let trustHash, let wanted = rolloutTLS(to: target, trustHash: trustHash) else {
            return nil
        }
        let schemes: [Bool]
        let hashes: [String?]
        if let rollout {
            guard let current = rollout.tls else { return nil }
            schemes = [current.securesPeers]
            hashes = [current.trustHash]
        } else {
            schemes = staying.map(\.hasPeerTLS)
            hashes = staying.compactMap { $0.launch?.tls }.map { Optional($0.trustHash) }
        }
        if schemes.contains(!wanted.securesPeers) {
            return "peer URLs change to \(wanted.securesPeers ? "https" : "http")"
        }
        return hashes.allSatisfy { $0 == trustHash } ? nil : "the trusted CAs changed"
    }

    /// The rollout replaces the member to change the scheme of its peer URL.
    package func hasOldPeerScheme(_ member: Member) -> Bool {
        guard let tls = rollout?.tls else { return false }
        return member.hasPeerTLS != tls.securesPeers
    }
}

extension ClusterRecord.Member {
    package var hasPeerTLS: Bool {
        adopted.map { $0.peerURL.hasPrefix("https://") } ?? (peerTLS == true)
    }

    /// Every configuration that the member may start with.
    fileprivate var launches: [MemberLaunchConfig] { [launch, next, lastGood].compactMap { $0 } }

    fileprivate var alwaysHasCertificates: Bool {
        adopted == nil && launches.allSatisfy { $0.tls != nil }
    }

    fileprivate var mayServePlaintext: Bool {
        adopted?.clientURL.hasPrefix("http://") ?? launches.contains(where: \.servesPlaintext)
    }

    fileprivate var alwaysServesPlaintext: Bool {
        adopted?.clientURL.hasPrefix("http://") ?? launches.allSatisfy(\.servesPlaintext)
    }
}

extension MemberLaunchConfig {
    package var servesPlaintext: Bool { tls?.allowsPlaintext ?? true }
}
