import GRPC
import Prometheus

/// Counts calls by the API version that their client states.
final class ClientVersions {
    private var counts = [(version: "unknown", unary: 0, stream: 0)]
    /// Consecutive calls mostly share their metadata, which then need not be searched.
    private var last = (metadata: Metadata(), position: 0)

    /// Further versions, and longer ones, count as unknown: clients cannot create series at will.
    private static let maxVersions = 16
    private static let maxLength = 16

    func count(_ metadata: Metadata, isUnary: Bool) {
        if metadata != last.metadata { last = (metadata, position(of: metadata)) }
        if isUnary { counts[last.position].unary += 1 } else { counts[last.position].stream += 1 }
    }

    private func position(of metadata: Metadata) -> Int {
        guard let version = metadata["client-api-version"] else { return 0 }
        if let known = counts.firstIndex(where: { $0.version == version }) { return known }
        guard counts.count < Self.maxVersions, version.utf8.count <= Self.maxLength else {
            return 0
        }
        counts.append((version, 0, 0))
        return counts.count - 1
    }

    func export(to out: inout Exposition) {
        out.begin("etcd_server_client_requests_total", .counter, "Calls, by client API version.")
        for (version, unary, stream) in counts {
            for (type, count) in [("unary", unary), ("stream", stream)] where count > 0 {
                out.add(count, [("client_api_version", version), ("type", type)])
            }
        }
    }
}
