import EtcdClient
import EtcdProto
import FoundationEssentials
import NIOCore
import NIOPosix

extension Members {
    /// For members that have no users, as in the simulator.
    package func requiresAuthentication(at urls: [String]) async -> Bool { false }
}

extension EtcdMembers {
    package func requiresAuthentication(at urls: [String]) async -> Bool {
        var request = RangeRequest()
        request.key = Data("health".utf8)
        // A member can then respond without a leader.
        request.serializable = true
        for url in urls {
            // A shared client may hold a token, which would hide the refusal.
            let client = EtcdClient(endpoint: url, group: MultiThreadedEventLoopGroup.singleton)
            var isRefused: Bool?
            do throws(EtcdClientError) {
                _ = try await client.range(request, timeout: .seconds(2))
                isRefused = false
            } catch {
                // After any other error the next member decides.
                if "\(error.status)".contains("user name is empty") { isRefused = true }
            }
            await client.close()
            if let isRefused { return isRefused }
        }
        return false
    }
}

/// Why embedded members cannot join a cluster that has authentication enabled. Consent would not
/// help: they can apply neither its auth log entries nor the operator's logins.
let embeddedCannotJoin =
    "authentication is enabled, which embedded members do not support; use spec.engine.type etcd "
    + "with spec.auth.credentialsFile, or run `etcdctl auth disable` first"
