import GRPC
import Prometheus

/// Counts the calls of another router's methods. A connection looks each method up once, so a call
/// costs only a few additions.
final class MeasuredRouter: GRPCRouter {
    private struct Entry {
        let labels: Exposition.Labels
        let metrics: MethodMetrics
    }

    private let base: any GRPCRouter
    private let timesCalls: Bool
    private let requests: RequestTimings
    private let accounting: ClientAccounting
    private let clients = ClientVersions()
    /// By path. Only methods that exist get an entry, so clients cannot create series at will.
    private var entries: [String: Entry] = [:]

    private static let bidirectional = [
        "/etcdserverpb.Watch/Watch", "/etcdserverpb.Lease/LeaseKeepAlive",
    ]
    /// Exported before their first call, which `rate` would otherwise miss.
    private static let common = [
        "/etcdserverpb.KV/Range", "/etcdserverpb.KV/Put", "/etcdserverpb.KV/DeleteRange",
        "/etcdserverpb.KV/Txn", "/etcdserverpb.KV/Compact", "/etcdserverpb.Lease/LeaseGrant",
        "/etcdserverpb.Lease/LeaseRevoke",
    ]
    private static let durationBounds = [0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10]

    init(
        _ base: any GRPCRouter,
        timesCalls: Bool,
        requests: RequestTimings,
        accounting: ClientAccounting
    ) {
        self.accounting = accounting
        self.base = base
        self.requests = requests
        self.timesCalls = timesCalls
        for path in Self.common + Self.bidirectional { _ = method(path) }
    }

    func method(_ path: String) -> GRPCMethod? {
        guard let method = base.method(path) else { return nil }
        let entry = entries[path] ?? register(path, method)
        return entry.metrics.measuring(method)
    }

    func hasService(_ name: String) -> Bool { base.hasService(name) }

    private func register(_ path: String, _ method: GRPCMethod) -> Entry {
        var type = "unary"
        if case .streaming = method {
            type = Self.bidirectional.contains(path) ? "bidi_stream" : "server_stream"
        }
        let parts = path.split(separator: "/").map { String($0) }
        let labels: Exposition.Labels = [
            ("grpc_method", parts.last ?? ""), ("grpc_service", parts.first ?? ""),
            ("grpc_type", type),
        ]
        let durations = timesCalls ? Histogram(bounds: Self.durationBounds) : nil
        let isUnary = type == "unary"
        let metrics = MethodMetrics(
            durations: durations,
            onStart: { [clients] in clients.count($0.metadata, isUnary: isUnary) },
            onEnd: isUnary ? unaryObserver(of: path) : accounting.streamEnded
        )
        if !isUnary { accounting.countMessages(of: path, in: metrics) }
        let entry = Entry(labels: labels, metrics: metrics)
        entries[path] = entry
        return entry
    }

    private func unaryObserver(of path: String) -> RequestTimings.Observer {
        let (time, count) = (requests.observer(of: path), accounting.unaryObserver(of: path))
        return { call, outcome in
            time(call, outcome)
            count(call, outcome)
        }
    }

    func export(to out: inout Exposition) {
        let methods = entries.sorted { $0.key < $1.key }.map { $0.value }
        out.begin("grpc_server_started_total", .counter, "Calls started.")
        for method in methods { out.add(method.metrics.started, method.labels) }
        out.begin("grpc_server_handled_total", .counter, "Calls ended, by status code.")
        for method in methods {
            for code in GRPCCode.allCases {
                out.add(method.metrics.handled(code), [("grpc_code", code.name)] + method.labels)
            }
        }
        out.begin("grpc_server_msg_received_total", .counter, "Messages received from clients.")
        for method in methods { out.add(method.metrics.messagesReceived, method.labels) }
        out.begin("grpc_server_msg_sent_total", .counter, "Messages sent to clients.")
        for method in methods { out.add(method.metrics.messagesSent, method.labels) }
        out.counter(
            "etcd_network_client_grpc_received_bytes_total",
            methods.reduce(0) { $0 + $1.metrics.bytesReceived },
            "Bytes of messages received from gRPC clients."
        )
        out.counter(
            "etcd_network_client_grpc_sent_bytes_total",
            methods.reduce(0) { $0 + $1.metrics.bytesSent },
            "Bytes of messages sent to gRPC clients."
        )
        clients.export(to: &out)
        requests.export(to: &out)
        accounting.export(to: &out)
        guard timesCalls else { return }
        out.begin("grpc_server_handling_seconds", .histogram, "Duration of calls.")
        for method in methods {
            guard let durations = method.metrics.durations else { continue }
            out.add(histogram: durations, method.labels)
        }
    }
}
