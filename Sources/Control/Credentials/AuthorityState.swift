import ClusterAPI
import PKI

/// A cluster's CAs and the stage of their rotation. Its changes are pure decisions, apart from the
/// randomness of new keys.
///
/// 1. `next` is set: members and clients learn to trust it.
/// 2. `retired` is not empty: certificates come from the new issuer, and old ones still work.
/// 3. `isDroppingTrust`: members stop trusting the old CAs.
///
/// A stage ends a grace period after all members have finished it.
struct AuthorityState: Hashable, Sendable, Codable {
    /// What the spec asks for.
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

    /// A grace period ends this many seconds before the current certificates stop working.
    private static let margin: Int64 = 86400

    init(_ issuer: Issuer, _ needs: CertificateNeeds) {
        current = issuer
        request = needs.rotationRequest
    }

    var trust: Trust { current.trust.union(next?.trust ?? Trust()).union(retired) }

    var isRotating: Bool { next != nil || !retired.isEmpty || isDroppingTrust }

    var isDamaged: Bool { current.isDamaged || next?.isDamaged == true }

    /// Starts, changes or cancels a rotation, so that it leads to the goal.
    mutating func aim(at goal: Goal, _ needs: CertificateNeeds, now: Int64) throws(PKIError) {
        let before = trust
        let isRequested = needs.rotationRequest != nil && needs.rotationRequest != request
        switch goal {
        case .provided(let certificates):
            let issuer = Issuer.provided(certificates: certificates)
            if issuer.trust.subtracting(current.trust).isEmpty {
                // Members trust its CAs already, as after a renewal.
                replaceCurrent(with: issuer, at: now)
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

    /// Moves a rotation on by at most one stage.
    ///
    /// - Parameter isFinished: Every member runs with this state's CAs and certificates.
    mutating func advance(
        _ needs: CertificateNeeds,
        issued: IssuedCertificates?,
        isFinished: Bool,
        now: Int64
    ) {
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
                replaceCurrent(with: next, at: now)
                finishedAt = nil
            }
        } else if !retired.isEmpty {
            if hasWaited { (retired, isDroppingTrust, finishedAt) = (Trust(), true, nil) }
        } else if isFinished {
            (isDroppingTrust, finishedAt) = (false, nil)
        }
    }

    /// The stage of a rotation, for the status; nil if there is none.
    func rotation(gracePeriod: Int64) -> String? {
        guard isRotating else { return nil }
        let stage: String
        if next != nil {
            stage = "stage 1 of 3: the old and the new CA are trusted"
        } else if !retired.isEmpty {
            stage = "stage 2 of 3: certificates come from the new CA"
        } else {
            stage = "stage 3 of 3: the old CA is being dropped"
        }
        guard let finishedAt else { return "CA rotation, \(stage); waiting for all members" }
        let end = Timestamp(seconds: finishedAt + gracePeriod)
        return "CA rotation, \(stage); update clients before \(end)"
    }

    private mutating func replaceCurrent(with issuer: Issuer, at now: Int64) {
        next = nil
        guard issuer != current else { return }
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
