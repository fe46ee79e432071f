import Cryptography
import Encoding
import Essentials
import PKI

enum CertificatePurpose: String, Hashable, Sendable {
    case server, peer, `operator`, application
    /// For clients of the JSON gateway, which refuses a certificate that has a common name.
    case gateway

    /// etcd takes the common name as a user name. `etcdctl user add` splits its argument at a
    /// colon, so no user gets this name by accident.
    var commonName: String { self == .gateway ? "" : "etcd-operator:\(rawValue)" }

    var requiredUsages: [CertificateAuthority.Usage] {
        switch self {
        case .server: [.server]
        case .peer: [.server, .client]
        case .operator, .application, .gateway: [.client]
        }
    }
}

/// The CAs that members and clients trust, each as the PEM of one certificate. The lists are sorted
/// and have no duplicates, so that the same CAs always give the same hash.
struct Trust: Hashable, Sendable, Codable {
    private(set) var client: [String] = []
    private(set) var peer: [String] = []

    init(client: [String] = [], peer: [String] = []) {
        self.client = Set(client).sorted()
        self.peer = Set(peer).sorted()
    }

    var isEmpty: Bool { client.isEmpty && peer.isEmpty }

    /// The client CAs whose keys are not in `other`.
    func clientAuthorities(besides other: Trust) -> [Certificate] {
        let keys = other.client.compactMap { try? Certificate(pem: $0).keyID }
        return client.compactMap { try? Certificate(pem: $0) }.filter { !keys.contains($0.keyID) }
    }

    var hash: String {
        let text = bundle(for: .server) + "\n\n" + bundle(for: .peer)
        return hexadecimal(SHA256.hash(data: Array(text.utf8)).prefix(8))
    }

    /// The content of a CA file.
    func bundle(for purpose: CertificatePurpose) -> String {
        authorities(for: purpose).map { $0.hasSuffix("\n") ? $0 : $0 + "\n" }.joined()
    }

    func union(_ other: Trust) -> Trust {
        Trust(client: client + other.client, peer: peer + other.peer)
    }

    func subtracting(_ other: Trust) -> Trust {
        Trust(
            client: client.filter { !other.client.contains($0) },
            peer: peer.filter { !other.peer.contains($0) }
        )
    }

    func unexpired(at now: Int64) -> Trust {
        func isCurrent(_ pem: String) -> Bool {
            guard let certificate = try? Certificate(pem: pem) else { return false }
            return now < certificate.notAfter
        }
        return Trust(client: client.filter(isCurrent), peer: peer.filter(isCurrent))
    }

    /// Throws unless these CAs accept the certificate for the purpose.
    @discardableResult
    func check(_ pair: KeyPair, for purpose: CertificatePurpose, at now: Int64) throws(PKIError)
        -> Certificate
    {
        let leaf = try Certificate(pem: pair.certificate)
        let trusted = bundle(for: purpose)
        for usage in purpose.requiredUsages {
            try Certificate.verify(
                chain: pair.certificate,
                trusting: trusted,
                usage: usage,
                at: now
            )
        }
        return leaf
    }

    /// The parsed certificate, if it passes `check` and the key belongs to it.
    func accepted(_ pair: KeyPair?, for purpose: CertificatePurpose, at now: Int64) -> Certificate?
    {
        guard let pair, let leaf = try? check(pair, for: purpose, at: now) else { return nil }
        return leaf.matches(key: pair.key) ? leaf : nil
    }

    /// When the certificate, an intermediate or its CA expires, whichever is first. Nil if the
    /// certificate cannot be parsed.
    func expiry(of pair: KeyPair, for purpose: CertificatePurpose) -> Int64? {
        guard let chain = try? Certificate.all(in: pair.certificate),
            let begins = chain.map(\.notBefore).max(), let ends = chain.map(\.notAfter).min()
        else { return nil }
        let issuers = authorities(for: purpose).compactMap { pem -> Int64? in
            guard let authority = try? Certificate(pem: pem) else { return nil }
            let time = max(begins, authority.notBefore)
            guard
                (try? Trust(client: [pem], peer: [pem]).check(pair, for: purpose, at: time)) != nil
            else { return nil }
            return authority.notAfter
        }
        return min(ends, issuers.max() ?? ends)
    }

    private func authorities(for purpose: CertificatePurpose) -> [String] {
        purpose == .peer ? peer : client
    }
}

extension Certificate {
    /// When to renew the certificate. At least a tenth of its validity must pass, so that a lead
    /// longer than the validity does not renew it in every reconcile.
    func renewalTime(lead: Int64) -> Int64 {
        max(notAfter - lead, notBefore + (notAfter - notBefore) / 10)
    }
}
