/// Maps paths to a server's methods. Called on the connection's event loop. The result for an
/// existing path must not change, because connections cache it.
package protocol GRPCRouter {
    /// The method at a path such as `/etcdserverpb.KV/Range`, or nil.
    func method(_ path: String) -> GRPCMethod?

    /// Whether a service such as `etcdserverpb.KV` exists. Used only for error messages.
    func hasService(_ name: String) -> Bool
}

extension GRPCRouter {
    package func hasService(_ name: String) -> Bool { false }
}

/// A method's handler. It is called on the connection's event loop and must respond on that loop,
/// immediately or later.
package enum GRPCMethod {
    case unary((UnaryCall) -> Void)
    /// Bidirectional streaming.
    case streaming((ServerStream) -> Void)
}
