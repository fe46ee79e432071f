import Adapters
import EtcdClient
import EtcdProto
import GRPC
import NIOCore
import NIOPosix
import TLS

/// Asks the agent's own member whether it is a voter that serves. It has no password.
struct ReadinessProbe {
    private static let timeout = TimeAmount.seconds(2)
    /// One thread is enough; NIO's shared group would start two.
    private static let group = MultiThreadedEventLoopGroup(numberOfThreads: 1)

    private let access: ClusterAccess
    private var client: EtcdClient?

    /// - Parameter certificates: The member's certificate directory.
    init(certificates: String) {
        access = ClusterAccess(tls: {
            var settings = TLSSettings()
            settings.certificate = .file(certificates + "/server.pem")
            settings.key = settings.certificate
            // No certificate names the Pod's IP address, and the connection stays in the Pod.
            settings.skipsVerification = true
            return settings
        })
    }

    /// - Parameter url: Nil closes the connection, so that the next process gets a new one.
    mutating func isReady(at url: String?) async -> Bool {
        if client?.endpoint != url {
            await client?.close()
            client = nil
            if let url { client = access.client(of: url, group: Self.group) }
        }
        guard let client else { return false }
        do throws(EtcdClientError) {
            let status = try await client.status(timeout: Self.timeout)
            return status.leader != 0 && !status.isLearner
        } catch {
            let code = error.status.code
            if code == .unavailable || code == .deadlineExceeded { return false }
        }
        // With authentication, Status may need the root role. A learner rejects the request below,
        // and a voter asks for a user only after a quorum has confirmed it. A read would do too,
        // but etcd logs a stack trace for each one that it denies.
        do throws(EtcdClientError) {
            _ = try await client.memberList(linearizable: true, timeout: Self.timeout)
            return true
        } catch {
            return error.status.message.contains("user name is empty")
        }
    }
}
