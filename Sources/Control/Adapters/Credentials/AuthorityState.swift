import ClusterAPI
import ClusterModel
import PKI

/// A cluster's CAs and the stage of their rotation. Its methods are pure, apart from generating
/// keys. The stages are:
///
/// 1. `next` is set: members and clients learn to trust it.
/// 2. `retired` is not empty: certificates come from the new issuer, and old ones still work.
/// 3. `isDroppingTrust`: members stop trusting the old CAs.
///
/// A stage ends a grace period after all members have finished it. Stage 2 also waits for clients,
/// as `ClientImpact` decides.
struct AuthorityState: Hashable, Sendable, Codable {
    /// The source of certificates that the spec selects.
    enum Goal {
        case own
        case provided(ProvidedCertificates)
    }

    private(set) var current: Issuer
    private(set) var next: Issuer?
    private var retired = Trust()
    private var isDroppingTrust = false
    /// When all members had finished the present stage, in Unix seconds.
    private var finishedAt: Int64?
    /// The last value of `spec.tls.rotateCA` that was acted on.
    private var request: String?
    /// The current client CA signed by the previous one, then that one signed by its predecessor,
    /// and so on. Members send them with their certificate, for clients that have an old `ca.crt`.
    /// They make no member trust an old CA.
    private(set) var crossSigned: [String]?
    /// `providedSerialNumbers` of the last few issuers. Connections outlast their certificates.
    private var formerSerialNumbers: [String]?
    /// Applications' renewed certificates, by common name, until the old ones have expired.
    private var renewals: [String: CertificateChanges.Replacement]?
    /// When a new CA took over from a lost one, in Unix seconds, for as long as that is reported.
    private var lossReplacedAt: Int64?

    /// In seconds. A client that is locked out completes no handshake, so no member can report
    /// when the last one has its new files.
    private static let lossReportPeriod: Int64 = 7 * 86400
    /// A grace period ends this many seconds before the current certificates stop working.
    private static let margin: Int64 = 86400
    /// TLS libraries limit the length of a chain.
    private static let maxCrossSigned = 4

    init(_ issuer: Issuer, _ needs: CertificateNeeds, crossSigned: [String]? = nil) {
        self.crossSigned = crossSigned
        current = issuer
        request = needs.rotationRequest
    }

    var trust: Trust { current.trust.union(next?.trust ?? Trust()).union(retired) }

    var isRotating: Bool { next != nil || !retired.isEmpty || isDroppingTrust }

    var isDamaged: Bool { current.isDamaged || next?.isDamaged == true }

    /// Which clients a lost CA locks out; nil unless one is being replaced, or was recently.
    var loss: String? {
        let holders =
            "the cluster's `-client` Secret, an EtcdUser's Secret or `etcd-operator credentials`"
        if case .lost = current, case .own? = next {
            return "the CA's key is lost, so a rotation replaces the CA; no client is locked out "
                + "yet, but stage 2 locks out each one that has not loaded the new ca.crt from "
                + holders
        }
        guard let lossReplacedAt else { return nil }
        let time = Timestamp(seconds: lossReplacedAt)
        return "the CA was lost, and was replaced at \(time); each client whose ca.crt lacks the "
            + "new CA is locked out; restart it with the new files from \(holders)"
    }

    /// Starts, changes or cancels a rotation to reach `goal`.
    mutating func aim(at goal: Goal, _ needs: CertificateNeeds, now: Int64) throws(PKIError) {
        let before = trust
        let isRequested = needs.rotationRequest != nil && needs.rotationRequest != request
        switch goal {
        case .provided(let certificates):
            let issuer = Issuer.provided(certificates: certificates)
            if issuer.trust.subtracting(current.trust).isEmpty {
                // Members trust its CAs already, as after a renewal.
                try replaceCurrent(with: issuer, at: now)
            } else {
                next = issuer
            }
        case .own:
            if isRequested {
                next = try Issuer.create(at: now)
            } else if let next, lasts(next, needs, at: now) {
                break
            } else if lasts(current, needs, at: now) {
                next = nil
            } else {
                next = try Issuer.create(at: now)
            }
        }
        request = needs.rotationRequest ?? request
        if trust != before { finishedAt = nil }
    }

    /// Advances a rotation by at most one stage.
    ///
    /// - Parameter isFinished: Whether every member runs with this state's CAs and certificates.
    mutating func advance(
        _ needs: CertificateNeeds,
        issued: IssuedCertificates?,
        isFinished: Bool,
        mayDropOldCA: Bool,
        now: Int64
    ) throws(PKIError) {
        defer { forgetExpired(at: now) }
        guard isRotating else { return }
        guard needs.isInUse else {
            self = AuthorityState(next ?? current, needs)
            return
        }
        if isFinished { finishedAt = min(finishedAt ?? now, now) }
        let hasWaited = isFinished && now - (finishedAt ?? now) >= needs.gracePeriod
        if let next {
            guard next.deadline(nil, at: now) > now else { return }
            let left = current.deadline(issued, at: now) - now
            // Once the current certificates have stopped working, waiting protects no connection.
            if left <= 0 || hasWaited || (isFinished && left <= Self.margin) {
                try replaceCurrent(with: next, at: now)
                finishedAt = nil
            }
        } else if !retired.isEmpty {
            if isFinished, mayDropOldCA {
                (retired, isDroppingTrust, finishedAt) = (Trust(), true, nil)
            }
        } else if isFinished {
            (isDroppingTrust, finishedAt) = (false, nil)
        }
    }

    mutating func note(_ renewed: [String: CertificateChanges.Replacement]) {
        guard !renewed.isEmpty else { return }
        // A certificate is renewed again if its new files could not be written.
        renewals = (renewals ?? [:]).merging(renewed) { $0.worksUntil == $1.worksUntil ? $0 : $1 }
    }

    /// When this user's last renewed certificate expires; nil if there is none that is valid.
    func renewedExpiry(of user: String) -> Int64? { renewals?[user]?.worksUntil.seconds }

    /// The certificate changes that clients must pick up.
    func changes(
        gracePeriod: Int64,
        issued: IssuedCertificates?,
        at now: Int64
    ) -> CertificateChanges {
        var changes = CertificateChanges()
        changes.rotation = rotation(gracePeriod: gracePeriod, issued: issued, at: now)
        changes.renewals = renewals ?? [:]
        changes.ownNames = [
            CertificatePurpose.operator.commonName, CertificatePurpose.server.commonName,
        ]
        changes.ownSerialNumbers = Set(current.providedSerialNumbers + (formerSerialNumbers ?? []))
        if let oldest = crossSigned?.last.flatMap({ try? Certificate(pem: $0) }) {
            var end = Timestamp(seconds: oldest.notAfter)
            if next != nil, crossSigned?.count == Self.maxCrossSigned {
                end = min(end, changes.rotation?.graceEnd ?? end)
            }
            // Certificates are backdated by an hour.
            changes.oldestTrust = .init(
                at: Timestamp(seconds: oldest.notBefore + 3600),
                worksUntil: end
            )
        }
        return changes
    }

    private func rotation(
        gracePeriod: Int64,
        issued: IssuedCertificates?,
        at now: Int64
    ) -> CertificateChanges.Rotation? {
        guard isRotating else { return nil }
        var rotation = CertificateChanges.Rotation(retired.isEmpty ? .dropping : .reissuing)
        var end = finishedAt.map { $0 + gracePeriod }
        let old = retired.clientAuthorities(besides: current.trust)
        rotation.oldAuthorities = Set(old.map(\.keyID))
        rotation.waitLimit = old.map { Timestamp(seconds: $0.notAfter - Self.margin) }.max()
        rotation.concernsClients = !old.isEmpty
        rotation.isCrossSigned = old.count <= crossSigned?.count ?? 0
        if let next {
            rotation.stage = .trusting
            end = end.map { min($0, current.deadline(issued, at: now) - Self.margin) }
            if !next.trust.clientAuthorities(besides: current.trust).isEmpty {
                rotation.concernsClients = true
                if !current.canCrossSign(next) { rotation.isCrossSigned = false }
            }
        }
        rotation.graceEnd = end.map { Timestamp(seconds: $0) }
        return rotation
    }

    /// Some clients reject a chain with an expired certificate, even one that they do not need.
    private mutating func forgetExpired(at now: Int64) {
        let valid = (crossSigned ?? []).prefix {
            now < (try? Certificate(pem: $0))?.notAfter ?? now
        }
        crossSigned = valid.isEmpty ? nil : Array(valid)
        renewals = renewals?.filter { now < $0.value.worksUntil.seconds }
        if renewals?.isEmpty == true { renewals = nil }
        if let time = lossReplacedAt, now - time >= Self.lossReportPeriod { lossReplacedAt = nil }
    }

    private mutating func replaceCurrent(with issuer: Issuer, at now: Int64) throws(PKIError) {
        next = nil
        guard issuer != current else { return }
        if case .lost = current, case .own = issuer { lossReplacedAt = now }
        let earlier = (crossSigned ?? []).prefix(Self.maxCrossSigned - 1)
        crossSigned = try current.crossSign(issuer).map { [$0] + earlier }
        let former = (current.providedSerialNumbers + (formerSerialNumbers ?? [])).prefix(1_000)
        formerSerialNumbers = former.isEmpty ? nil : Array(former)
        let dropped = current.trust.subtracting(issuer.trust).unexpired(at: now)
        if !dropped.isEmpty { finishedAt = nil }
        retired = retired.union(dropped).subtracting(issuer.trust)
        current = issuer
    }

    /// Whether these are the operator's own CAs, with time left for a renewal and a rotation.
    private func lasts(_ issuer: Issuer, _ needs: CertificateNeeds, at now: Int64) -> Bool {
        let lead = needs.lead + 2 * needs.gracePeriod
        let renewal = issuer.ownAuthorities.map { $0.renewalTime(lead: lead) }.min()
        return renewal.map { now < $0 } ?? false
    }
}
