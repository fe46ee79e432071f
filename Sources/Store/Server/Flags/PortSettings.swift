import NIOCore

/// The additional listeners and the TLS flags, checked against all listen URLs.
struct PortSettings: Sendable {
    /// If there are any, the client URLs serve only gRPC.
    let httpURLs: [ListenURL]
    let metricsURLs: [ListenURL]
    let reusesPort: Bool
    /// With none, the member's own loop serves the connections.
    let clientThreads: Int
    let clientTLS: TLSFlags
    let peerTLS: TLSFlags
    private(set) var warnings: [String]

    init(_ flags: FlagParser, clientURLs: [ListenURL], peerURLs: [ListenURL]) throws(Fatal) {
        httpURLs = try Self.optionalURLs(flags, "listen-client-http-urls")
        metricsURLs = try Self.optionalURLs(flags, "listen-metrics-urls")
        reusesPort = flags.isOn("socket-reuse-port")
        clientThreads = try Self.threadCount(flags)
        clientTLS = try TLSFlags(flags, side: .client)
        peerTLS = try TLSFlags(flags, side: .peer)
        warnings = clientTLS.warnings + peerTLS.warnings

        warnings += try Self.checkSchemes(peerURLs, peerTLS, flags)
        warnings += try Self.checkSchemes(clientURLs + httpURLs, clientTLS, flags)
        if !clientTLS.hasCertificate, let url = metricsURLs.first(where: \.usesTLS) {
            throw Fatal(
                .configuration,
                "client TLS key/cert (--cert-file, --key-file) must be provided for metrics "
                    + "secure url \(url)",
                remedy: "set both flags, or use http"
            )
        }
        for url in httpURLs where clientURLs.contains(where: { $0.address == url.address }) {
            // Port 0 gives each listener its own port.
            if case .tcp(_, 0) = url.address { continue }
            throw Fatal(
                .configuration,
                "cannot bind both --listen-client-urls and --listen-client-http-urls on \(url)",
                remedy: "use different addresses, or remove --listen-client-http-urls"
            )
        }
    }

    private static func threadCount(_ flags: FlagParser) throws(Fatal) -> Int {
        var text: String = flags.value("client-threads")
        var source = "--client-threads"
        if text == "auto", let given = flags.autoClientThreads, !given.isEmpty {
            text = given
            source = "AUTO_CLIENT_THREADS"
        }
        // The member's loop and its disk threads need about two cores.
        if text == "auto" { return ThreadCounts.clients }
        guard let count = Int(text), (0...64).contains(count) else {
            throw Fatal(
                .configuration,
                "invalid value \(JSONText.string(text)) for \(source)",
                remedy: "use auto, or a number from 0 to 64"
            )
        }
        return count
    }

    private static func optionalURLs(
        _ flags: FlagParser,
        _ name: String
    ) throws(Fatal) -> [ListenURL] {
        let text = flags.value(name)
        if text.isEmpty { return [] }
        return try ListenURL.list(text, flag: name)
    }

    /// Refuses TLS URLs without a certificate, and returns warnings for plaintext URLs that the
    /// TLS flags might be thought to protect.
    private static func checkSchemes(
        _ urls: [ListenURL],
        _ tls: TLSFlags,
        _ flags: FlagParser
    ) throws(Fatal) -> [String] {
        let side = tls.side
        if !tls.hasCertificate, let url = urls.first(where: \.usesTLS) {
            let names = "--\(side.flag("cert-file")), --\(side.flag("key-file"))"
            throw Fatal(
                .configuration,
                "TLS key/cert (\(names)) must be provided for \(side) url \(url)",
                remedy: "set both flags or --\(side.flag("auto-tls")), or use http"
            )
        }
        guard tls.hasCertificate || flags.isOn(side.flag("client-cert-auth")) else { return [] }
        return urls.filter { !$0.usesTLS }.map { (url: ListenURL) -> String in
            "\(side) URL \(url) accepts plaintext connections, which need no certificate"
        }
    }
}
