import ClusterAPI
import Controller
import PKI

/// A validated set of the user's certificates, which all members share.
struct ProvidedCertificates: Hashable, Sendable, Codable {
    let server: KeyPair
    let peer: KeyPair
    let `operator`: KeyPair
    let trust: Trust

    /// The entries of `spec.tls.provided`, as they were read.
    struct Unchecked: Hashable, Sendable {
        let server: CertificateBundle
        let peer: CertificateBundle
        let `operator`: CertificateBundle
    }

    init(_ read: Unchecked, for needs: CertificateNeeds, at now: Int64) throws(OperatorError) {
        let hosts = needs.hosts
        let also: [CertificateAuthority.Usage] = needs.serverIsClient ? [.client] : []
        let server = try Self.check(read.server, for: .server, also: also, hosts: hosts, at: now)
        let peer = try Self.check(read.peer, for: .peer, hosts: hosts, at: now)
        let client = try Self.check(read.operator, for: .operator, hosts: [], at: now)
        self.server = server.pair
        self.peer = peer.pair
        self.operator = client.pair
        trust = Trust(client: server.authorities + client.authorities, peer: peer.authorities)
    }

    var expiry: Int64? {
        let times: [Int64?] = [
            trust.expiry(of: server, for: .server), trust.expiry(of: peer, for: .peer),
            trust.expiry(of: self.operator, for: .operator),
        ]
        return times.compactMap { $0 }.min()
    }

    /// Nil for applications, which bring their own, and for a host that is not covered.
    func pair(for request: LeafRequest) -> KeyPair? {
        let pair: KeyPair
        switch request.purpose {
        case .application, .gateway: return nil
        case .operator: return self.operator
        case .server: pair = server
        case .peer: pair = peer
        }
        guard let host = request.host, let leaf = try? Certificate(pem: pair.certificate) else {
            return nil
        }
        return leaf.covers(host: host) ? pair : nil
    }

    private static func check(
        _ bundle: CertificateBundle,
        for purpose: CertificatePurpose,
        also usages: [CertificateAuthority.Usage] = [],
        hosts: [String],
        at now: Int64
    ) throws(OperatorError) -> (pair: KeyPair, authorities: [String]) {
        func defect(_ what: String, _ remedy: String) -> OperatorError {
            let field = "spec.tls.provided.\(purpose.rawValue)"
            return OperatorError(.refused, what, at: field, remedy: remedy)
        }
        func certificates(in pem: String, _ file: String) throws(OperatorError) -> [Certificate] {
            do throws(PKIError) {
                return try Certificate.all(in: pem)
            } catch {
                throw defect("cannot parse \(file): \(error)", "provide certificates as PEM")
            }
        }
        let leaf = try certificates(in: bundle.certificate, "tls.crt")[0]
        let authorities = try certificates(in: bundle.authorities, "ca.crt").map(\.pem)
        guard leaf.matches(key: bundle.key) else {
            throw defect("tls.key is not the key of tls.crt", "provide its key as unencrypted PEM")
        }
        guard now < leaf.notAfter else {
            throw defect("tls.crt expired at \(Timestamp(seconds: leaf.notAfter))", "renew it")
        }
        guard now >= leaf.notBefore else {
            let begins = Timestamp(seconds: leaf.notBefore)
            throw defect("tls.crt is not valid before \(begins)", "wait, or correct the clock")
        }
        for usage in purpose.requiredUsages + usages where !leaf.usages.contains(usage) {
            throw defect("tls.crt lacks the key usage \(usage.rawValue)", "reissue it with that")
        }
        for host in hosts where !leaf.covers(host: host) {
            throw defect(
                "tls.crt does not cover \(host)",
                "add that address, or a wildcard for it, to the subject alternative names"
            )
        }
        let pair = KeyPair(certificate: bundle.certificate, key: bundle.key)
        do throws(PKIError) {
            try Trust(client: authorities, peer: authorities).check(pair, for: purpose, at: now)
        } catch {
            throw defect(
                "ca.crt does not verify tls.crt: \(error)",
                "put the root CA in ca.crt, and any intermediates after the certificate in tls.crt"
            )
        }
        return (pair, authorities)
    }
}
