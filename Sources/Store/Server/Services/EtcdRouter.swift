import GRPC

/// Routes gRPC calls to a member's services. Unimplemented etcd methods fail as unknown services or
/// methods do in grpc-go.
final class EtcdRouter: GRPCRouter {
    private let kv: KVService
    private let watch: WatchService
    private let cluster: ClusterService
    private let maintenance: MaintenanceService
    private let auth: AuthService
    private let lease: LeaseService

    private static let services = [
        "etcdserverpb.KV", "etcdserverpb.Watch", "etcdserverpb.Cluster", "etcdserverpb.Maintenance",
        "etcdserverpb.Lease", "etcdserverpb.Auth",
    ]

    init(
        kv: KVService,
        watch: WatchService,
        cluster: ClusterService,
        maintenance: MaintenanceService,
        auth: AuthService,
        lease: LeaseService
    ) {
        self.kv = kv
        self.watch = watch
        self.cluster = cluster
        self.maintenance = maintenance
        self.auth = auth
        self.lease = lease
    }

    func method(_ path: String) -> GRPCMethod? {
        let parts = path.split(separator: "/", omittingEmptySubsequences: false)
        guard parts.count == 3, parts[0].isEmpty else { return nil }
        return switch parts[1] {
        case "etcdserverpb.KV": kv.method(parts[2])
        case "etcdserverpb.Watch": watch.method(parts[2])
        case "etcdserverpb.Cluster": cluster.method(parts[2])
        case "etcdserverpb.Maintenance": maintenance.method(parts[2])
        case "etcdserverpb.Auth": auth.method(parts[2])
        case "etcdserverpb.Lease": lease.method(parts[2])
        default: nil
        }
    }

    func hasService(_ name: String) -> Bool {
        Self.services.contains(name)
    }
}
