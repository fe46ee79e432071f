import GRPC
import Keyspace
import Member
import NIOCore

/// The services on a member's client ports. Confined to one event loop, where it also replies.
struct ClientServices {
    let router: any GRPCRouter
    /// Health, version and metrics.
    let routes: ClientHTTP.Routes
    /// Whether a certificate's common name is a user name for gRPC calls at present.
    let identifiesByCertificate: (@escaping (Bool) -> Void) -> Void
    let gatewaySlots: GatewaySlots
    let certificates: CertificateLedger
    let handshakeDelay: HandshakeDelay
}

extension ClientServices {
    /// Creates the real services, on the member's loop.
    init(
        _ calls: ServiceCalls,
        _ watches: WatchService,
        _ limit: ConnectionLimit,
        _ settings: Settings
    ) {
        let loop = calls.loop
        let accounting = ClientAccounting(calls, watches)
        let base = EtcdRouter(
            kv: KVService(calls, maxOperations: settings.maxTransactionOperations),
            watch: watches,
            cluster: ClusterService(calls: calls),
            maintenance: MaintenanceService(
                calls: calls,
                announced: settings.announced,
                limit: limit
            ),
            auth: AuthService(calls, bcryptCost: settings.auth.bcryptCost),
            lease: LeaseService(calls, accounting)
        )
        let slow = SlowRequestLog(settings, calls.auth, logger: loop.logger)
        let applies = ApplyTimings(slow)
        applies.onLeaseEnded = { [weak accounting] in accounting?.leaseEnded($0) }
        loop.member.applyObserver = applies
        certificates = CertificateLedger()
        handshakeDelay = HandshakeDelay()
        let gate = ClientGate(
            LayeredRouter(over: GRPCServerConfiguration(settings, router: base), calls),
            extensions: [
                ClientAccounting.path: accounting.method,
                CertificateLedger.path: certificates.method(calls),
            ],
            loop: loop
        )
        let measured = MeasuredRouter(
            gate,
            timesCalls: settings.hasExtensiveMetrics,
            requests: RequestTimings(slow),
            accounting: accounting
        )
        let metrics = MetricsEndpoint(
            loop: loop,
            watches: watches,
            router: measured,
            applies: applies,
            gates: settings.gates
        )
        router = measured
        gatewaySlots = GatewaySlots(limit: settings.maxConcurrentStreams)
        let health = HealthEndpoints(loop: loop, announced: settings.announced, metrics: metrics)
        routes = gate.guarding(health.answer)
        identifiesByCertificate = { reply in
            reply(settings.trustsClientCommonName && loop.member.keyspace.auth.isEnabled)
        }
    }
}

extension GRPCServerConfiguration {
    init(_ settings: Settings, router: any GRPCRouter) {
        self.init(router: router)
        maxReceiveMessageSize = settings.maxMessageBytes
        maxConcurrentStreams = settings.maxConcurrentStreams
        keepalive.minTime = .nanoseconds(settings.keepaliveMinimumNanoseconds)
        keepalive.timeout = .nanoseconds(settings.keepaliveTimeoutNanoseconds)
        if settings.keepaliveIntervalNanoseconds > 0 {
            keepalive.time = .nanoseconds(settings.keepaliveIntervalNanoseconds)
        }
    }
}

extension Settings {
    /// The request limit plus etcd's allowance for gRPC overhead.
    var maxMessageBytes: Int { maxRequestBytes + (512 << 10) }
}
