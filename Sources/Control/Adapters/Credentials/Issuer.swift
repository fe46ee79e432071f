import PKI

enum Issuer: Hashable, Sendable, Codable {
    /// The operator's CAs. They are separate so that no client certificate opens a peer port.
    case own(client: KeyPair, peer: KeyPair)
    /// The last provided certificates that passed validation.
    case provided(certificates: ProvidedCertificates)
    /// CAs whose keys are lost. Their certificates work until they expire.
    case lost(trust: Trust)

    /// One year, in seconds.
    static let leafValidity: Int64 = 365 * 86400

    /// Creates new CAs. Their names include the time, to distinguish them from their predecessors.
    static func create(at now: Int64) throws(PKIError) -> Issuer {
        let client = try CertificateAuthority.create(
            name: "etcd client CA \(now)",
            now: now,
            signsAuthorities: true
        )
        let peer = try CertificateAuthority.create(name: "etcd peer CA \(now)", now: now)
        return .own(
            client: KeyPair(certificate: client.certificate, key: client.key),
            peer: KeyPair(certificate: peer.certificate, key: peer.key)
        )
    }

    var trust: Trust {
        switch self {
        case .own(let client, let peer):
            Trust(client: [client.certificate], peer: [peer.certificate])
        case .provided(let certificates): certificates.trust
        case .lost(let trust): trust
        }
    }

    /// The operator's own CA certificates; empty if it has none, or one does not match its key.
    var ownAuthorities: [Certificate] {
        guard case .own(let client, let peer) = self else { return [] }
        let intact = [client, peer].compactMap { pair -> Certificate? in
            guard let certificate = try? Certificate(pem: pair.certificate) else { return nil }
            return certificate.matches(key: pair.key) ? certificate : nil
        }
        return intact.count == 2 ? intact : []
    }

    /// False for the client CAs of early releases, whose path length is 0.
    func canCrossSign(_ successor: Issuer) -> Bool {
        guard case .own = successor else { return false }
        return ownAuthorities.first?.signsAuthorities == true
    }

    /// The successor's client CA, signed by this one; nil if that is not possible.
    func crossSign(_ successor: Issuer) throws(PKIError) -> String? {
        guard canCrossSign(successor), case .own(let old, _) = self,
            case .own(let new, _) = successor
        else { return nil }
        let authority = try CertificateAuthority(certificate: old.certificate, key: old.key)
        return try authority.crossSign(new.certificate)
    }

    /// The serial numbers of the provided certificates that the operator and its agents connect
    /// with.
    var providedSerialNumbers: [String] {
        guard case .provided(let certificates) = self else { return [] }
        return [certificates.operator, certificates.server].compactMap {
            try? Certificate(pem: $0.certificate).serialNumber
        }
    }

    var isDamaged: Bool {
        guard case .own = self else { return false }
        return ownAuthorities.isEmpty
    }

    /// The time from which this issuer can no longer keep the cluster running.
    ///
    /// - Parameter issued: The certificates in use.
    func deadline(_ issued: IssuedCertificates?, at now: Int64) -> Int64 {
        switch self {
        case .own:
            let authorities = ownAuthorities
            if authorities.contains(where: { now < $0.notBefore }) { return now }
            return authorities.map(\.notAfter).min() ?? now
        case .provided(let certificates):
            return certificates.expiry ?? now
        case .lost:
            return issued?.expiry ?? now
        }
    }

    /// Returns `held` while it is still usable, or else a new certificate from this issuer. Nil if
    /// the issuer cannot supply one.
    ///
    /// - Parameter lead: How long before its expiry a certificate is renewed, in seconds.
    func leaf(
        for request: LeafRequest,
        held: Leaf?,
        lead: Int64,
        at now: Int64
    ) throws(PKIError) -> Leaf? {
        switch self {
        case .provided(let certificates):
            return certificates.pair(for: request).map { Leaf(pair: $0, names: []) }
        case .lost(let trust):
            return trust.accepted(held?.pair, for: request.purpose, at: now) == nil ? nil : held
        case .own(let client, let peer):
            if let held, held.names == request.names,
                let parsed = trust.accepted(held.pair, for: request.purpose, at: now),
                now < parsed.renewalTime(lead: lead)
            {
                return held
            }
            let signer = request.purpose == .peer ? peer : client
            let authority = try CertificateAuthority(
                certificate: signer.certificate,
                key: signer.key
            )
            let made = try authority.issue(
                name: request.commonName,
                hosts: request.names,
                usages: request.usages,
                validity: .seconds(Issuer.leafValidity),
                now: now
            )
            let pair = KeyPair(certificate: made.certificate, key: made.key)
            // With a wrong clock the CA itself is not valid, and the held certificate is better.
            try trust.check(pair, for: request.purpose, at: now)
            return Leaf(pair: pair, names: request.names)
        }
    }
}
