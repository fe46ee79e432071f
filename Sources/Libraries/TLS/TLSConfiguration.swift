import CTLS

/// An OpenSSL configuration built from the settings and a one-time read of their files. It is
/// immutable after `init`, so OpenSSL allows sharing it between threads.
@safe
final class TLSConfiguration: @unchecked Sendable {
    let pointer: OpaquePointer

    init(_ settings: TLSSettings, isServer: Bool) throws(TLSError) {
        let allowsTLS12 = settings.minimumVersion == .tls12
        let allowsTLS13 = settings.maximumVersion != TLSVersion.tls12
        guard allowsTLS12 || allowsTLS13 else {
            throw TLSError("the minimum TLS version, 1.3, is above the maximum, 1.2")
        }
        guard let pointer = unsafe ctls_config_create(isServer, allowsTLS12, allowsTLS13) else {
            throw TLSError.last(prefix: "cannot set up TLS: ")
        }
        unsafe self.pointer = pointer
        try setNegotiation(settings)
        try loadIdentity(settings, isServer: isServer)
        try loadTrust(settings, isServer: isServer)
        try loadRestrictions(settings)
    }

    deinit { unsafe ctls_config_free(pointer) }

    private func setNegotiation(_ settings: TLSSettings) throws(TLSError) {
        if !settings.cipherSuites.isEmpty {
            let names: String = settings.cipherSuites.joined(separator: ",")
            guard unsafe ctls_config_set_ciphers(pointer, names) else { throw TLSError.last() }
        }
        for name in settings.applicationProtocols {
            guard unsafe ctls_config_add_protocol(pointer, name) else {
                throw TLSError.last(prefix: "cannot offer the application protocol \"\(name)\": ")
            }
        }
    }

    private func loadIdentity(_ settings: TLSSettings, isServer: Bool) throws(TLSError) {
        if !isServer, settings.certificate == nil, settings.key == nil { return }
        guard let certificate = settings.certificate, let key = settings.key else {
            throw TLSError("TLS needs both a certificate and its key")
        }
        let chain = try certificate.bytes(of: "certificate")
        guard unsafe ctls_config_set_chain(pointer, chain, chain.count) else {
            throw TLSError.last(prefix: certificate.failurePrefix("certificate"))
        }
        // A shared file is read once, because it could be replaced between two reads.
        var secret = chain
        if key != certificate { secret = try key.bytes(of: "key") }
        guard unsafe ctls_config_set_key(pointer, secret, secret.count) else {
            throw TLSError.last(prefix: key.failurePrefix("key"))
        }
    }

    private func loadTrust(_ settings: TLSSettings, isServer: Bool) throws(TLSError) {
        let isRequired = settings.requiresClientCertificate
        let verifiesClients = isRequired || settings.trustedCAs != nil
        let verifies: Bool = isServer ? verifiesClients : !settings.skipsVerification
        guard verifies else { return }
        unsafe ctls_config_verify(pointer, isRequired)
        if let authorities = settings.trustedCAs {
            let bundle = try authorities.bytes(of: "trusted CA")
            guard unsafe ctls_config_trust(pointer, bundle, bundle.count) else {
                throw TLSError.last(prefix: authorities.failurePrefix("trusted CA"))
            }
        } else {
            guard unsafe ctls_config_trust_system(pointer) else {
                throw TLSError.last(prefix: "cannot load the system's CAs: ")
            }
        }
    }

    private func loadRestrictions(_ settings: TLSSettings) throws(TLSError) {
        if let path = settings.revocationList {
            let source = PEMSource.file(path)
            let list = try source.bytes(of: "revocation list")
            guard unsafe ctls_config_revoke(pointer, list, list.count) else {
                throw TLSError.last(prefix: source.failurePrefix("revocation list"))
            }
        }
        for name in settings.allowedCommonNames {
            guard unsafe ctls_config_allow_common_name(pointer, name) else { throw TLSError.last() }
        }
        for host in settings.allowedHostnames {
            guard unsafe ctls_config_allow_host(pointer, host) else { throw TLSError.last() }
        }
    }
}
