/// The generation of grpc-gateway that the announced etcd uses. It decides which JSON is accepted,
/// and how errors are written.
enum GatewayDialect: Sendable {
    /// etcd 3.4 and 3.5, which read JSON with `jsonpb`.
    case v1
    /// etcd 3.6 and later, which read JSON with `protojson`.
    case v2
}
