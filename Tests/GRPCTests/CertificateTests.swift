import PKI
import Testing

@Suite struct CertificateTests {
    private let now: Int64 = 1_000_000_000
    private let authority: CertificateAuthority
    private let leaf: IssuedCertificate

    init() throws {
        authority = try CertificateAuthority.create(name: "test", now: now)
        leaf = try authority.issue(
            name: "member",
            hosts: ["*.example.test", "127.0.0.1", "::1"],
            usages: [.server],
            validity: .seconds(100),
            now: now
        )
    }

    @Test
    func `a parsed certificate has the name, hosts, usage and validity that it was issued with`()
        throws
    {
        let chain = try Certificate.all(in: leaf.key + leaf.certificate + authority.certificate)
        #expect(chain.map(\.commonName) == ["member", "test"])
        #expect(chain.map(\.isAuthority) == [false, true])
        let first = try Certificate(pem: leaf.certificate)
        #expect(first.pem == leaf.certificate)
        #expect(first.hosts == ["*.example.test", "127.0.0.1", "::1"])
        #expect(first.usages == [.server])
        #expect(first.notBefore == 999_996_400)
        #expect(first.notAfter == 1_000_000_100)
        #expect(first.serialNumber.count == 32)
        #expect(first.matches(key: leaf.key))
        #expect(!first.matches(key: authority.key))
    }

    @Test(arguments: [
        ("A.example.test", true), ("127.0.0.1", true), ("0:0::1", true), ("example.test", false),
        ("a.b.example.test", false), ("127.0.0.2", false), ("member", false), ("", false),
    ])
    func `a certificate covers only the hosts in its subject alternative names`(
        host: String,
        isCovered: Bool
    ) throws {
        let certificate = try Certificate(pem: leaf.certificate)
        #expect(certificate.covers(host: host) == isCovered)
    }

    private func verdict(_ bundle: String, _ usage: CertificateAuthority.Usage, _ time: Int64)
        -> String
    {
        do throws(PKIError) {
            try Certificate.verify(
                chain: leaf.certificate,
                trusting: bundle,
                usage: usage,
                at: time
            )
            return "valid"
        } catch {
            return error.description
        }
    }

    @Test func `certificate verification checks the issuer, the usage and the given time`() throws {
        let own = authority.certificate
        let foreign = try CertificateAuthority.create(name: "test", now: now).certificate
        #expect(verdict(foreign + own, .server, now) == "valid")
        #expect(verdict(foreign, .server, now).contains("not signed by a trusted CA"))
        #expect(verdict(own, .client, now).contains("lacks clientAuth"))
        #expect(verdict(own, .server, 1_000_000_101).contains("has expired"))
        #expect(verdict(own, .server, 999_996_399).contains("not yet valid"))
    }

    @Test
    func `a self-signed certificate has server and client usage, no CA flag and no common name`()
        throws
    {
        let issued = try IssuedCertificate.selfSigned(hosts: ["localhost"], validity: .seconds(60))
        let certificate = try Certificate(pem: issued.certificate)
        #expect(certificate.usages == [.server, .client])
        #expect(!certificate.isAuthority)
        #expect(certificate.commonName.isEmpty)
    }

    @Test func `an empty or truncated certificate bundle is an error`() {
        let truncated: String = leaf.certificate + String(authority.certificate.prefix(200))
        #expect(throws: PKIError.self) { try Certificate.all(in: "") }
        #expect(throws: PKIError.self) { try Certificate.all(in: truncated) }
    }
}
