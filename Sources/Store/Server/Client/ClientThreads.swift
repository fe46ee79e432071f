import GRPC
import Member
import NIOCore
import NIOHTTP1

/// The event loops that take the connections of `--listen-client-urls` off the member's loop. They
/// do TLS, HTTP and the JSON gateway, and relay the calls.
final class ClientThreads: Sendable {
    let group: any EventLoopGroup
    /// Carries all requests from these loops to the member.
    private let inbox: LoopInbox
    private let ports: [NIOLoopBoundBox<ClientPort?>]
    private let relays: NIOLoopBoundBox<[RelayServer]?>

    init(_ group: any EventLoopGroup, memberLoop: any EventLoop) async throws(Fatal) {
        self.group = group
        ports = group.makeIterator().map { .makeEmptyBox(eventLoop: $0) }
        relays = .makeEmptyBox(eventLoop: memberLoop)
        do {
            inbox = try await LoopInbox(on: memberLoop)
        } catch {
            throw Fatal(
                .failure,
                "cannot start the client threads: \(error)",
                remedy: "raise the limit on open files"
            )
        }
    }

    /// Connects the loops to the member's services. Call it on the member's loop, before
    /// connections are accepted.
    func open(_ services: ClientServices, _ settings: Settings) {
        let paths = CallClass.methods.keys.sorted()
        let configuration = GRPCServerConfiguration(settings, router: services.router)
        let (slots, certificates) = (services.gatewaySlots, services.certificates)
        let delay = services.handshakeDelay
        let services = NIOLoopBound(services, eventLoop: inbox.eventLoop)
        relays.value = ports.map { [inbox] port in
            let loop = port.eventLoop
            let relay = RelayServer(configuration, paths: paths, inbox: inbox, connectionLoop: loop)
            let address = relay.address
            loop.execute {
                let router = RelayRouter(to: address)
                let relayed = Self.relay(
                    services,
                    through: inbox,
                    router,
                    slots,
                    certificates,
                    delay,
                    loop
                )
                port.value = ClientPort(relayed, settings, eventLoop: loop)
            }
            return relay
        }
    }

    /// Proxies for the member's services, for use on another loop.
    private static func relay(
        _ services: NIOLoopBound<ClientServices>,
        through inbox: LoopInbox,
        _ router: RelayRouter,
        _ gatewaySlots: GatewaySlots,
        _ certificates: CertificateLedger,
        _ handshakeDelay: HandshakeDelay,
        _ loop: any EventLoop
    ) -> ClientServices {
        func ask<Answer: Sendable>(
            _ reply: @escaping (Answer) -> Void,
            _ question: @escaping @Sendable (ClientServices, @escaping (Answer) -> Void) -> Void
        ) {
            let reply = NIOLoopBound(reply, eventLoop: loop)
            inbox.post {
                question(services.value) { answer in
                    reply.eventLoop.execute { reply.value(answer) }
                }
            }
        }
        return ClientServices(
            router: router,
            routes: { head, reply in ask(reply) { $0.routes(head, $1) } },
            identifiesByCertificate: { reply in ask(reply) { $0.identifiesByCertificate($1) } },
            gatewaySlots: gatewaySlots,
            certificates: certificates,
            handshakeDelay: handshakeDelay
        )
    }

    /// Prepares a connection that one of the loops has accepted.
    func accept(_ channel: any Channel, role: ClientPort.Role) throws {
        guard let port = ports.first(where: { $0.eventLoop.inEventLoop })?.value else {
            return channel.close(promise: nil)
        }
        try port.accept(channel, role: role)
    }

    /// Takes no new calls. Succeeds on the member's loop when all connections have closed.
    func drain() -> EventLoopFuture<Void> {
        let drained = ports.map { box in
            let done = box.eventLoop.makePromise(of: Void.self)
            box.eventLoop.execute {
                guard let port = box.value else { return done.succeed() }
                port.drain { done.succeed() }
            }
            return done.futureResult
        }
        return .andAllComplete(drained, on: inbox.eventLoop)
    }

    /// Cancels all calls and closes all connections. Call it on the member's loop: from then on,
    /// nothing from these loops reaches the member.
    func closeAll() {
        inbox.close()
        for port in ports {
            port.eventLoop.execute {
                port.value?.closeAll()
                port.value = nil
            }
        }
        for relay in relays.value ?? [] { relay.cancelAll() }
        relays.value = nil
    }
}
