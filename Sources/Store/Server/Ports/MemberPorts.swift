import NIOCore
import TLS

/// All listeners of a member.
struct MemberPorts: Sendable {
    /// The URLs of one flag.
    private struct Group: Sendable {
        let flag: String
        let urls: [ListenURL]
        let tls: TLSContext?
        /// Replaces `tls` on Unix sockets.
        var socketTLS: TLSContext?
        /// Nil for peers.
        let role: ClientPort.Role?
        /// Nil keeps the connections on the member's loop.
        var threads: ClientThreads?

        /// The context of the socket that these URLs share; nil if it serves only plaintext.
        func context(for urls: [ListenURL]) -> TLSContext? {
            guard let url = urls.first(where: \.usesTLS) else { return nil }
            return url.isUnix ? socketTLS ?? tls : tls
        }
    }

    /// Peers, clients, then the additional ones.
    private let listeners: [Listener]
    let clientLimit: ConnectionLimit

    var peerAddresses: [SocketAddress] { listeners[0].addresses }
    var clientAddresses: [SocketAddress] { listeners[1].addresses }

    /// Binds every listen URL, or none. No connection is accepted yet.
    static func bind(
        _ settings: Settings,
        _ security: PortSecurity,
        _ gate: NIOLoopBoundBox<ConnectionGate>,
        _ threads: ClientThreads?,
        on eventLoop: any EventLoop
    ) async throws(Fatal) -> MemberPorts {
        let (clients, metrics) = ConnectionLimit.shares(security.rejections)
        var listeners: [Listener] = []
        for group in groups(settings, security, threads) {
            let limit: ConnectionLimit? = group.role.map { $0 == .metrics ? metrics : clients }
            do throws(Fatal) {
                let listener = try await Listener.bind(
                    group.urls,
                    flag: group.flag,
                    reusesPort: settings.ports.reusesPort,
                    limit: limit,
                    on: eventLoop,
                    connectionLoops: group.threads?.group ?? eventLoop
                ) { channel, urls in
                    let detector = TLSDetector(
                        context: group.context(for: urls),
                        allowsPlaintext: !urls.allSatisfy(\.usesTLS),
                        side: group.role == nil ? .peer : .client,
                        rejections: security.rejections
                    )
                    try channel.pipeline.syncOperations.addHandler(detector)
                    try limit?.screen(channel)
                    guard let role = group.role else { return try gate.value.acceptPeer(channel) }
                    if let threads = group.threads {
                        return try threads.accept(channel, role: role)
                    }
                    try gate.value.acceptClient(channel, role: role)
                }
                listeners.append(listener)
            } catch {
                await MemberPorts(listeners: listeners, clientLimit: clients).close()
                throw error
            }
        }
        return MemberPorts(listeners: listeners, clientLimit: clients)
    }

    private static func groups(
        _ settings: Settings,
        _ security: PortSecurity,
        _ threads: ClientThreads?
    ) -> [Group] {
        let ports = settings.ports
        let clientRole: ClientPort.Role = ports.httpURLs.isEmpty ? .grpcAndHTTP : .grpc
        return [
            Group(
                flag: "listen-peer-urls",
                urls: settings.listenPeerURLs,
                tls: security.peers,
                socketTLS: security.peerSockets,
                role: nil
            ),
            Group(
                flag: "listen-client-urls",
                urls: settings.listenClientURLs,
                tls: security.clients,
                role: clientRole,
                threads: threads
            ),
            Group(
                flag: "listen-client-http-urls",
                urls: ports.httpURLs,
                tls: security.http,
                role: .http
            ),
            Group(
                flag: "listen-metrics-urls",
                urls: ports.metricsURLs,
                tls: security.http,
                role: .metrics
            ),
        ]
    }

    func acceptPeers() {
        listeners[0].startAccepting()
    }

    func acceptClients() {
        for listener in listeners.dropFirst() { listener.startAccepting() }
    }

    /// Returns when the addresses are free.
    func close() async {
        for listener in listeners { await listener.close() }
    }
}
