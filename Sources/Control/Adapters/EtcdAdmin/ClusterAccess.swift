package import Controller
package import EtcdClient
import GRPC
package import NIOCore
package import TLS

/// The operator's credentials for one cluster. The operator, its jobs and its commands create all
/// their clients from this value.
///
/// Both sources are read on demand, so clients pick up new passwords and certificates.
package struct ClusterAccess: Sendable {
    /// The user for members that require a login.
    package var user: EtcdUser.Source?
    /// The certificate and CAs for https URLs.
    package var tls: TLSSettings.Source?
    /// The IP address of a member's host, if it is known without DNS.
    package var knownAddress: @Sendable (_ host: String) -> String? = { _ in nil }

    package init(user: EtcdUser.Source? = nil, tls: TLSSettings.Source? = nil) {
        self.user = user
        self.tls = tls
    }

    /// Never sends the password. It keeps the certificate, which reveals no secret.
    package var anonymous: ClusterAccess {
        var access = self
        access.user = nil
        return access
    }

    /// The caller closes the client.
    package func client(of url: String, group: any EventLoopGroup) -> EtcdClient {
        var configuration = GRPCClientConfiguration()
        configuration.knownAddress = knownAddress
        configuration.claimsReserve = true
        return EtcdClient(
            endpoint: url,
            group: group,
            user: user,
            tls: tls,
            configuration: configuration
        )
    }

    /// A client for long streams, which notices a member that hangs. The caller closes it.
    package func streamingClient(of url: String, group: any EventLoopGroup) -> EtcdClient {
        .forSnapshots(endpoint: url, group: group, user: user, tls: tls)
    }
}

extension EtcdUser {
    package init(_ account: Account) {
        self.init(name: account.name, password: account.password)
    }
}
