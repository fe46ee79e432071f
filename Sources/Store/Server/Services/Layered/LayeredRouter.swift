import GRPC

/// Adds the services that keep no state of their own to a member's router: Lock, Election and
/// gRPC health.
final class LayeredRouter: GRPCRouter {
    private let base: any GRPCRouter
    private let lock: LockService
    private let election: ElectionService
    private let health: HealthService

    private static let services = [
        "v3lockpb.Lock", "v3electionpb.Election", "grpc.health.v1.Health",
    ]

    /// `base` serves KV, Lease and Watch, to clients and to the added services.
    init(over base: GRPCServerConfiguration, _ calls: ServiceCalls) {
        self.base = base.router
        let layered = LayeredCalls(calls, LocalClient(base, eventLoop: calls.loop.eventLoop))
        lock = LockService(calls: layered)
        election = ElectionService(calls: layered)
        health = HealthService(calls: layered)
    }

    func method(_ path: String) -> GRPCMethod? {
        let parts = path.split(separator: "/", omittingEmptySubsequences: false)
        guard parts.count == 3, parts[0].isEmpty else { return nil }
        return switch parts[1] {
        case "v3lockpb.Lock": lock.method(parts[2])
        case "v3electionpb.Election": election.method(parts[2])
        case "grpc.health.v1.Health": health.method(parts[2])
        default: base.method(path)
        }
    }

    func hasService(_ name: String) -> Bool {
        Self.services.contains(name) || base.hasService(name)
    }
}
