import DiskIO
import Logging
import TLS

/// A member's TLS contexts. Loading them checks every file before a port is bound.
struct PortSecurity: Sendable {
    /// Each is nil if no URL of its listeners uses TLS.
    let peers: TLSContext?
    /// For peers on Unix sockets, which have no IP address to compare with their certificate.
    let peerSockets: TLSContext?
    let clients: TLSContext?
    /// For `--listen-client-http-urls` and `--listen-metrics-urls`.
    let http: TLSContext?
    let dialer: PeerDialer
    let rejections: RejectionLog

    init(_ settings: Settings, disk: any Disk, logger: Logger) throws(Fatal) {
        let ports = settings.ports
        let auto = AutoTLS(dataDirectory: settings.dataDirectory, disk: disk, logger: logger)
        let peer = try auto.complete(ports.peerTLS, for: settings.listenPeerURLs)
        let client = try auto.complete(
            ports.clientTLS,
            for: settings.listenClientURLs + ports.httpURLs
        )
        // HTTP routes are served only over HTTP/1.1. HTTP clients offer both protocols and gRPC
        // clients only h2, so preferring HTTP/1.1 gives each the one that it needs.
        let protocols: [String] = ports.httpURLs.isEmpty ? ["http/1.1", "h2"] : ["h2"]
        clients = try Self.server(client, settings.listenClientURLs, protocols, logger)
        http = try Self.server(client, ports.httpURLs + ports.metricsURLs, ["http/1.1"], logger)
        let peerURLs = settings.listenPeerURLs
        peers = try Self.server(peer, peerURLs.filter { !$0.isUnix }, ["http/1.1"], logger)
        peerSockets = try Self.server(peer, peerURLs.filter(\.isUnix), ["http/1.1"], logger)
        dialer = PeerDialer(context: try Self.dialing(peer, logger))
        rejections = RejectionLog(logger: logger)
    }

    private static func server(
        _ flags: TLSFlags,
        _ urls: [ListenURL],
        _ protocols: [String],
        _ logger: Logger
    ) throws(Fatal) -> TLSContext? {
        guard urls.contains(where: \.usesTLS) else { return nil }
        var settings = flags.accepting
        settings.applicationProtocols = protocols
        if urls.allSatisfy(\.isUnix) { settings.checksClientAddress = false }
        do throws(TLSError) {
            return try TLSContext(server: settings, onReloadFailure: reporter(flags.side, logger))
        } catch {
            throw unusable(flags.side, error)
        }
    }

    private static func dialing(_ flags: TLSFlags, _ logger: Logger) throws(Fatal) -> TLSContext? {
        let settings = flags.dialing
        guard settings != TLSSettings() else { return nil }
        do throws(TLSError) {
            return try TLSContext(client: settings, onReloadFailure: reporter(flags.side, logger))
        } catch {
            throw unusable(flags.side, error)
        }
    }

    private static func reporter(
        _ side: TLSFlags.Side,
        _ logger: Logger
    ) -> @Sendable (TLSError) -> Void {
        return { (error: TLSError) in
            logger.warning(
                "cannot reload \(side) TLS files; keeping the previous ones",
                metadata: ["error": "\(error)"]
            )
        }
    }

    private static func unusable(_ side: TLSFlags.Side, _ error: TLSError) -> Fatal {
        let names = ["cert-file", "key-file", "trusted-ca-file"].map { "--" + side.flag($0) }
        return Fatal(
            .configuration,
            "cannot set up \(side) TLS: \(error)",
            remedy: "check \(names.joined(separator: ", ")) and the other TLS flags"
        )
    }
}
