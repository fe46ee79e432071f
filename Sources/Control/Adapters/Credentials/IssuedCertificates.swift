import PKI

/// A certificate in use.
struct Leaf: Hashable, Sendable, Codable {
    let pair: KeyPair
    /// The names that it was requested with. A certificate may spell them differently.
    let names: [String]
}

/// The certificates that members and clients have, or are about to get. It contains no CA key.
struct IssuedCertificates: Hashable, Sendable, Codable {
    struct Member: Hashable, Sendable, Codable {
        let server: Leaf
        let peer: Leaf
    }

    let trust: Trust
    let `operator`: Leaf?
    let application: Leaf?
    let gateway: Leaf?
    /// Keyed by member name. A member is absent while it has no valid certificate.
    let members: [String: Member]
    /// `AuthorityState.crossSigned`.
    let crossSigned: [String]?

    /// The certificates that the state calls for. Held ones are kept unless they are due for
    /// renewal, invalid, damaged, from another CA or for other names.
    init(
        by state: AuthorityState,
        for needs: CertificateNeeds,
        keeping held: IssuedCertificates?,
        at now: Int64
    ) throws(PKIError) {
        let trust = state.trust
        func leaf(_ request: LeafRequest, _ held: Leaf?) throws(PKIError) -> Leaf? {
            // Fall back to the next issuer for a new member that the current one cannot cover.
            for issuer in [state.current, state.next].compactMap({ $0 }) {
                let found = try issuer.leaf(for: request, held: held, lead: needs.lead, at: now)
                if let found { return found }
            }
            return trust.accepted(held?.pair, for: request.purpose, at: now) == nil ? nil : held
        }
        var members: [String: Member] = [:]
        for member in needs.members {
            let before = held?.members[member.name]
            guard let server = try leaf(member.server, before?.server),
                let peer = try leaf(member.peer, before?.peer)
            else { continue }
            members[member.name] = Member(server: server, peer: peer)
        }
        let client = try leaf(LeafRequest.operator, held?.operator)
        let application = try leaf(LeafRequest.application, held?.application)
        gateway = try leaf(LeafRequest.gateway, held?.gateway)
        crossSigned = state.crossSigned
        self.trust = trust
        self.operator = client
        self.application = application
        self.members = members
    }

    /// The earliest expiry among the certificates and their CAs.
    var expiry: Int64? {
        var leaves: [(Leaf?, CertificatePurpose)] = [
            (self.operator, .operator), (application, .application), (gateway, .gateway),
        ]
        for member in members.values {
            leaves.append((member.server, .server))
            leaves.append((member.peer, .peer))
        }
        return leaves.compactMap { leaf, purpose in
            leaf.flatMap { trust.expiry(of: $0.pair, for: purpose) }
        }.min()
    }

    /// Nil if the operator has no certificate.
    var clients: ClientCertificates? {
        guard let own = self.operator else { return nil }
        return ClientCertificates(
            authorities: trust.bundle(for: .server),
            operator: own.pair,
            application: application?.pair,
            gateway: gateway?.pair
        )
    }

    /// The CAs come first, so that a member never has a certificate whose CA it lacks.
    func files(of name: String) -> [CertificateFile]? {
        guard let member = members[name] else { return nil }
        let chain = member.server.pair.certificate + (crossSigned ?? []).joined()
        let server = KeyPair(certificate: chain, key: member.server.pair.key)
        return [
            CertificateFile(name: "client-ca.pem", content: trust.bundle(for: .server)),
            CertificateFile(name: "peer-ca.pem", content: trust.bundle(for: .peer)),
            CertificateFile(name: "server.pem", content: server.combined),
            CertificateFile(name: "peer.pem", content: member.peer.pair.combined),
        ]
    }
}
