private import CTLS

/// A parsed X.509 certificate. Verification uses the same rules as a TLS handshake.
package struct Certificate: Hashable, Sendable {
    /// This certificate alone, in canonical form.
    package let pem: String
    /// Empty if the certificate has none.
    package let commonName: String
    /// Lower-case hex.
    package let serialNumber: String
    /// Unix seconds.
    package let notBefore: Int64
    /// Unix seconds.
    package let notAfter: Int64
    /// The DNS names and IP addresses among the alternative names.
    package let hosts: [String]
    /// Server before client; both if the certificate does not restrict its usage.
    package let usages: [CertificateAuthority.Usage]
    package let isAuthority: Bool
    /// Whether this is a CA certificate whose path length allows an intermediate CA below it.
    package let signsAuthorities: Bool
    /// The SHA-256 of its public key, in lower-case hex.
    package let keyID: String

    /// Every certificate in the text; other blocks are skipped. Throws if there is none.
    package static func all(in pem: String) throws(PKIError) -> [Certificate] {
        guard let list = unsafe ctls_certificates_parse(pem) else {
            throw failure("cannot read the certificate")
        }
        defer { unsafe ctls_certificates_free(list) }
        var found: [Certificate] = []
        while let next = unsafe ctls_certificates_at(list, Int32(found.count)) {
            found.append(unsafe Certificate(parsed: next))
        }
        return found
    }

    /// The first certificate in the text.
    package init(pem: String) throws(PKIError) {
        self = try Certificate.all(in: pem)[0]
    }

    private init(parsed: OpaquePointer) {
        pem = unsafe takeText(ctls_certificate_pem(parsed))
        commonName = unsafe takeText(ctls_certificate_common_name(parsed))
        serialNumber = unsafe takeText(ctls_certificate_serial(parsed))
        let names = unsafe takeText(ctls_certificate_hosts(parsed))
        hosts = names.split(separator: " ").map { String($0) }
        let facts = unsafe ctls_certificate_inspect(parsed)
        notBefore = facts.not_before
        notAfter = facts.not_after
        isAuthority = facts.is_authority
        signsAuthorities = facts.signs_authorities
        keyID = unsafe takeText(ctls_certificate_key_id(parsed))
        var allowed: [CertificateAuthority.Usage] = []
        if facts.allows_server { allowed.append(.server) }
        if facts.allows_client { allowed.append(.client) }
        usages = allowed
    }

    /// Whether an alternative name matches a DNS name or IP address. The common name never does.
    package func covers(host: String) -> Bool { unsafe ctls_pem_covers(pem, host) }

    /// Whether the text contains this certificate's private key, unencrypted.
    package func matches(key: String) -> Bool { unsafe ctls_pem_matches(pem, key) }

    /// Verifies a leaf, followed by its intermediates, at a Unix time. The bundle may hold roots
    /// or intermediates.
    package static func verify(
        chain pem: String,
        trusting bundle: String,
        usage: CertificateAuthority.Usage,
        at time: Int64
    ) throws(PKIError) {
        let isServer = usage == .server
        guard unsafe ctls_pem_verify(pem, bundle, isServer, time) else {
            throw failure("cannot verify the certificate")
        }
    }
}

/// Copies and frees a C string that CTLS returned.
private func takeText(_ pointer: UnsafeMutablePointer<CChar>?) -> String {
    guard let text = unsafe pointer else { return "" }
    defer { unsafe ctls_text_free(text) }
    return unsafe String(cString: text)
}
