private import CTLS

/// A certificate and its private key, as PEM.
package struct IssuedCertificate: Sendable {
    package let certificate: String
    package let key: String
}

package struct PKIError: Error, Sendable, CustomStringConvertible {
    package let description: String
}

/// A self-signed CA that issues ECDSA P-256 certificates.
///
/// Certificates are backdated by an hour to tolerate clock skew between nodes.
package struct CertificateAuthority: Sendable {
    package enum Usage: String, Sendable {
        case server = "serverAuth"
        case client = "clientAuth"
    }

    /// Ten years.
    package static let defaultValidity = Duration.seconds(3650 * 86400)

    /// PEM.
    package let certificate: String
    /// PEM.
    package let key: String

    /// Loads a CA from PEM, and checks that the key belongs to the certificate.
    package init(certificate: String, key: String) throws(PKIError) {
        guard unsafe ctls_check_authority(certificate, key) else {
            throw failure("cannot load the certificate authority")
        }
        self.certificate = certificate
        self.key = key
    }

    package static func create(
        name: String,
        validity: Duration = CertificateAuthority.defaultValidity
    ) throws(PKIError) -> CertificateAuthority {
        let root = try generate(issuer: nil, name: name, usage: nil, dnsNames: [], validity)
        return try CertificateAuthority(certificate: root.certificate, key: root.key)
    }

    /// Issues a certificate for a new key. `name` is informational, and is cut to 64 characters.
    /// A DNS name may start with `*.`.
    package func issue(
        name: String,
        dnsNames: [String] = [],
        usage: Usage,
        validity: Duration = CertificateAuthority.defaultValidity
    ) throws(PKIError) -> IssuedCertificate {
        // OpenSSL parses the names from one string, in which a comma would start another entry.
        for dnsName in dnsNames where dnsName.isEmpty || !dnsName.allSatisfy(isDNSCharacter) {
            throw PKIError(
                description: "cannot issue certificate \(name): \"\(dnsName)\" is not a DNS name"
            )
        }
        return try generate(issuer: self, name: name, usage: usage, dnsNames: dnsNames, validity)
    }
}

private func generate(
    issuer: CertificateAuthority?,
    name: String,
    usage: CertificateAuthority.Usage?,
    dnsNames: [String],
    _ validity: Duration
) throws(PKIError) -> IssuedCertificate {
    let issuerCertificate: String = issuer?.certificate ?? ""
    let issuerKey: String = issuer?.key ?? ""
    let commonName = String(name.prefix(64))
    let extendedUsage: String = usage?.rawValue ?? ""
    let alternativeNames: String = dnsNames.map { "DNS:\($0)" }.joined(separator: ",")
    var certificate = [CChar](repeating: 0, count: Int(CTLS_PEM_SIZE))
    var key = certificate
    let isIssued = unsafe ctls_issue(
        issuerCertificate,
        issuerKey,
        commonName,
        extendedUsage,
        alternativeNames,
        validity.components.seconds,
        &certificate,
        &key
    )
    guard isIssued else { throw failure("cannot issue certificate \(name)") }
    return IssuedCertificate(certificate: text(certificate), key: text(key))
}

private func isDNSCharacter(_ character: Character) -> Bool {
    guard character.isASCII else { return false }
    return character.isLetter || character.isNumber || "*-.".contains(character)
}

private func text(_ buffer: [CChar]) -> String {
    let bytes = buffer.prefix { $0 != 0 }.map(UInt8.init(bitPattern:))
    return String(decoding: bytes, as: UTF8.self)
}

private func failure(_ action: String) -> PKIError {
    let reason = unsafe String(cString: ctls_error())
    return PKIError(description: "\(action): \(reason)")
}
