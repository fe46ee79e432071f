import GRPC

/// Routes gRPC calls to a member's services. Unimplemented etcd methods fail as unknown services or
/// methods do in grpc-go.
struct EtcdRouter: GRPCRouter {
    let kv: KVService
    let watch: WatchService
    let cluster: ClusterService
    let maintenance: MaintenanceService
    let auth: AuthService
    let lease: LeaseService

    private static let services = [
        "etcdserverpb.KV", "etcdserverpb.Watch", "etcdserverpb.Cluster", "etcdserverpb.Maintenance",
        "etcdserverpb.Lease", "etcdserverpb.Auth",
    ]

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
