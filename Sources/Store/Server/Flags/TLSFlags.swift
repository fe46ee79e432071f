import TLS

/// The TLS flags for either clients or peers, checked against each other. No file is read here.
struct TLSFlags: Sendable {
    enum Side: String, CaseIterable, Sendable, CustomStringConvertible {
        case client
        case peer

        var description: String { rawValue }

        /// The name of a flag that has the prefix `peer-` for peers and none for clients.
        func flag(_ name: String) -> String { self == .peer ? "peer-" + name : name }
    }

    let side: Side
    /// For accepted connections.
    private(set) var accepting: TLSSettings
    /// For connections to peers; unused on the client side.
    private(set) var dialing: TLSSettings
    /// The validity of the self-signed certificate to use; nil unless auto-TLS applies.
    private(set) var selfSignedValidity: Duration?
    private(set) var warnings: [String] = []

    var hasCertificate: Bool { accepting.certificate != nil || selfSignedValidity != nil }

    init(_ flags: FlagParser, side: Side) throws(Fatal) {
        self.side = side
        let shared = try Self.handshakeSettings(flags)
        accepting = shared
        dialing = shared
        let own = try Self.pair(flags, side.flag("cert-file"), side.flag("key-file"))
        if flags.isOn(side.flag("auto-tls")) {
            if own == nil {
                try readAutomatic(flags)
                return
            }
            warnings.append("ignoring --\(side.flag("auto-tls")), since a certificate is given")
        }
        accepting.certificate = own?.certificate
        accepting.key = own?.key
        var presented = own
        if side == .peer {
            presented = try Self.pair(flags, "peer-client-cert-file", "peer-client-key-file") ?? own
        }
        dialing.certificate = presented?.certificate
        dialing.key = presented?.key
        try readVerification(flags)
    }

    /// Sets the self-signed certificate and key for auto-TLS.
    mutating func useSelfSigned(certificate: String, key: String) {
        accepting.certificate = .file(certificate)
        accepting.key = .file(key)
        dialing.certificate = accepting.certificate
        dialing.key = accepting.key
    }

    private var restrictionFlags: [String] {
        ["\(side)-crl-file", "\(side)-cert-allowed-cn", "\(side)-cert-allowed-hostname"]
    }

    /// As in etcd, auto-TLS replaces all other certificate flags of its side.
    private mutating func readAutomatic(_ flags: FlagParser) throws(Fatal) {
        let text = flags.value("self-signed-cert-validity")
        guard let years = Int64(text), (1...1_000).contains(years) else {
            throw .invalidFlags(
                "invalid value \"\(text)\" for flag -self-signed-cert-validity",
                "use 1 to 1000 years"
            )
        }
        selfSignedValidity = .seconds(years * 365 * 86_400)
        dialing.skipsVerification = true
        var names: [String] = restrictionFlags + [side.flag("trusted-ca-file")]
        if side == .peer { names.append("peer-client-cert-file") }
        var ignored = names.filter { !flags.value($0).isEmpty }
        let required = side.flag("client-cert-auth")
        if flags.isOn(required) { ignored.append(required) }
        let automatic = side.flag("auto-tls")
        for name in ignored {
            warnings.append("ignoring --\(name): --\(automatic) verifies no certificates")
        }
    }

    private mutating func readVerification(_ flags: FlagParser) throws(Fatal) {
        let commonNames = FlagValue.list(flags.value("\(side)-cert-allowed-cn"))
        let hostnames = FlagValue.list(flags.value("\(side)-cert-allowed-hostname"))
        guard commonNames.isEmpty || hostnames.isEmpty else {
            throw .invalidFlags(
                "--\(side)-cert-allowed-cn and --\(side)-cert-allowed-hostname are mutually "
                    + "exclusive",
                "set only one of them"
            )
        }
        let authorityFlag = side.flag("trusted-ca-file")
        let authorities = flags.value(authorityFlag)
        let revoked = flags.value("\(side)-crl-file")
        func verify(_ settings: inout TLSSettings) {
            if !authorities.isEmpty { settings.trustedCAs = .file(authorities) }
            if !revoked.isEmpty { settings.revocationList = revoked }
            settings.allowedCommonNames = commonNames
            settings.allowedHostnames = hostnames
        }
        verify(&dialing)
        guard !authorities.isEmpty || flags.isOn(side.flag("client-cert-auth")) else {
            for name in restrictionFlags where !flags.value(name).isEmpty {
                warnings.append(
                    "--\(name) restricts no incoming connection: set --\(authorityFlag)"
                )
            }
            return
        }
        verify(&accepting)
        accepting.requiresClientCertificate = true
        let skip = "peer-skip-client-san-verification"
        let skipsAddress = flags.isOn(skip) || flags.isOn("experimental-" + skip)
        accepting.checksClientAddress = side == .peer && !skipsAddress
        if authorities.isEmpty, accepting.certificate != nil {
            warnings.append(
                "--\(authorityFlag) is not set, so \(side) certificates from any of the "
                    + "system's CAs are accepted"
            )
        }
    }

    private static func pair(
        _ flags: FlagParser,
        _ certificateFlag: String,
        _ keyFlag: String
    ) throws(Fatal) -> (certificate: PEMSource, key: PEMSource)? {
        let certificate = flags.value(certificateFlag)
        let key = flags.value(keyFlag)
        guard certificate.isEmpty == key.isEmpty else {
            throw .invalidFlags(
                "--\(certificateFlag) and --\(keyFlag) must both be present",
                "set both flags or neither"
            )
        }
        if certificate.isEmpty { return nil }
        return (certificate: PEMSource.file(certificate), key: PEMSource.file(key))
    }

    /// The versions and cipher suites, which apply to both sides.
    private static func handshakeSettings(_ flags: FlagParser) throws(Fatal) -> TLSSettings {
        var settings = TLSSettings()
        settings.minimumVersion = try version(flags, "tls-min-version") ?? .tls12
        settings.maximumVersion = try version(flags, "tls-max-version")
        settings.cipherSuites = FlagValue.list(flags.value("cipher-suites"))
        if let maximum = settings.maximumVersion, maximum < settings.minimumVersion {
            throw .invalidFlags(
                "min version (TLS1.3) is greater than max version (TLS1.2)",
                "lower --tls-min-version or raise --tls-max-version"
            )
        }
        if settings.minimumVersion == .tls13, !settings.cipherSuites.isEmpty {
            throw .invalidFlags(
                "cipher suites cannot be configured when only TLS1.3 is enabled",
                "remove --cipher-suites or lower --tls-min-version"
            )
        }
        return settings
    }

    private static func version(_ flags: FlagParser, _ name: String) throws(Fatal) -> TLSVersion? {
        let text = flags.value(name)
        switch text {
        case "": return nil
        case "TLS1.2": return .tls12
        case "TLS1.3": return .tls13
        default:
            throw .invalidFlags(
                "--\(name): unexpected TLS version \"\(text)\"",
                "use TLS1.2 or TLS1.3"
            )
        }
    }
}
