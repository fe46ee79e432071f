import EtcdClient
import EtcdProto
import FoundationEssentials
import NIOCore

extension EtcdMembers {
    package func requiresAuthentication(at urls: [String]) async -> Bool {
        var request = RangeRequest()
        request.key = Data("health".utf8)
        // A member can then respond without a leader.
        request.serializable = true
        for url in urls {
            // A shared client may hold a token, which would hide the refusal.
            let client = access.anonymous.client(of: url, group: group)
            var isRefused: Bool?
            do throws(EtcdClientError) {
                _ = try await client.range(request, timeout: .seconds(2))
                isRefused = false
            } catch {
                // After any other error the next member decides.
                let texts = ["user name is empty", "permission denied"]
                if texts.contains(where: "\(error.status)".contains) { isRefused = true }
            }
            await client.close()
            if let isRefused { return isRefused }
        }
        return false
    }
}
