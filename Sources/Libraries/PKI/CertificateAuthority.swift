private import CTLS

/// A certificate and its private key, as PEM.
package struct IssuedCertificate: Sendable {
    package let certificate: String
    package let key: String

    /// A self-signed server and client certificate without a common name.
    package static func selfSigned(
        hosts: [String],
        validity: Duration
    ) throws(PKIError) -> IssuedCertificate {
        try generate(
            issuer: nil,
            name: "",
            hosts: hosts,
            usages: [.server, .client],
            validity,
            nil
        )
    }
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

    /// `now` is in Unix seconds, and defaults to the system's clock.
    package static func create(
        name: String,
        validity: Duration = CertificateAuthority.defaultValidity,
        now: Int64? = nil,
        signsAuthorities: Bool = false
    ) throws(PKIError) -> CertificateAuthority {
        let root = try generate(
            issuer: nil,
            name: name,
            hosts: [],
            usages: [],
            validity,
            now,
            signsAuthorities: signsAuthorities
        )
        return try CertificateAuthority(certificate: root.certificate, key: root.key)
    }

    /// An intermediate certificate that leads from another CA's certificates to this CA, until
    /// this one expires. Verifiers accept it only if this CA `signsAuthorities`.
    package func crossSign(_ other: String) throws(PKIError) -> String {
        var signed = [CChar](repeating: 0, count: Int(CTLS_PEM_SIZE))
        guard unsafe ctls_cross_sign(certificate, key, other, &signed) else {
            throw failure("cannot cross-sign the certificate authority")
        }
        return text(signed)
    }

    /// Issues a certificate for a new key.
    ///
    /// - Parameters:
    ///   - name: The common name, cut to 64 characters; omitted if empty.
    ///   - hosts: IP addresses, or DNS names that may start with `*.`.
    ///   - now: Unix seconds; defaults to the system's clock.
    package func issue(
        name: String,
        hosts: [String],
        usages: [Usage],
        validity: Duration = CertificateAuthority.defaultValidity,
        now: Int64? = nil
    ) throws(PKIError) -> IssuedCertificate {
        guard !usages.isEmpty else {
            throw PKIError(description: "cannot issue certificate \(name): it needs a usage")
        }
        return try generate(issuer: self, name: name, hosts: hosts, usages: usages, validity, now)
    }

    /// Issues a certificate with a single usage.
    package func issue(
        name: String,
        dnsNames: [String] = [],
        usage: Usage,
        validity: Duration = CertificateAuthority.defaultValidity
    ) throws(PKIError) -> IssuedCertificate {
        try issue(name: name, hosts: dnsNames, usages: [usage], validity: validity)
    }
}

/// The certificate is self-signed if it has no issuer, and is a CA certificate if it has no usages.
private func generate(
    issuer: CertificateAuthority?,
    name: String,
    hosts: [String],
    usages: [CertificateAuthority.Usage],
    _ validity: Duration,
    _ now: Int64?,
    signsAuthorities: Bool = false
) throws(PKIError) -> IssuedCertificate {
    let action = name.isEmpty ? "cannot issue a certificate" : "cannot issue certificate \(name)"
    var entries: [String] = []
    for host in hosts {
        let isAddress = unsafe ctls_is_ip_address(host)
        // OpenSSL parses the names from one string, in which a comma would start another entry.
        guard isAddress || (!host.isEmpty && host.allSatisfy(isDNSCharacter)) else {
            throw PKIError(description: "\(action): \"\(host)\" is not a DNS name or IP address")
        }
        entries.append(isAddress ? "IP:\(host)" : "DNS:\(host)")
    }
    let issuerCertificate: String = issuer?.certificate ?? ""
    let issuerKey: String = issuer?.key ?? ""
    let commonName = String(name.prefix(64))
    let extendedUsage: String = usages.map(\.rawValue).joined(separator: ",")
    let alternativeNames: String = entries.joined(separator: ",")
    let start: Int64 = now ?? ctls_now()
    var certificate = [CChar](repeating: 0, count: Int(CTLS_PEM_SIZE))
    var key = certificate
    let isIssued = unsafe ctls_issue(
        issuerCertificate,
        issuerKey,
        commonName,
        extendedUsage,
        alternativeNames,
        start,
        validity.components.seconds,
        signsAuthorities,
        &certificate,
        &key
    )
    guard isIssued else { throw failure(action) }
    return IssuedCertificate(certificate: text(certificate), key: text(key))
}

private func isDNSCharacter(_ character: Character) -> Bool {
    guard character.isASCII else { return false }
    return character.isLetter || character.isNumber || "*-._".contains(character)
}

private func text(_ buffer: [CChar]) -> String {
    let bytes = buffer.prefix { $0 != 0 }.map(UInt8.init(bitPattern:))
    return String(decoding: bytes, as: UTF8.self)
}

func failure(_ action: String) -> PKIError {
    let reason = unsafe String(cString: ctls_error())
    return PKIError(description: "\(action): \(reason)")
}
