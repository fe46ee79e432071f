package import Controller
import Essentials
import EtcdClient
import EtcdProto
import GRPC
import NIOCore

/// Requests of etcd's Auth service, on the connections of the probes where they can be.
package struct EtcdAuth: AuthRequests {
    private let members: EtcdMembers

    package init(_ members: EtcdMembers) { self.members = members }

    func client(_ url: String) -> EtcdClient { members.client(url) }

    package func requiresAuthentication(at urls: [String]) async -> Bool? {
        var request = RangeRequest()
        request.key = Data("health".utf8)
        // A serializable read works without a leader.
        request.serializable = true
        for url in urls {
            do throws(EtcdClientError) {
                // Reuse the probes' connection: a TLS handshake costs far more than the read.
                _ = try await client(url).anonymousRange(request, timeout: .seconds(2))
                return false
            } catch {
                // On any other error, try the next member.
                let texts = ["user name is empty", "permission denied", "user name not found"]
                if texts.contains(where: "\(error.status)".contains) { return true }
            }
        }
        return nil
    }

    package func logIn(as account: Account, at url: String) async throws(MemberError) -> Login {
        let client = temporaryClient(of: url, as: account)
        var login = Login.notRequired
        var failure: MemberError?
        do throws(EtcdClientError) {
            try await client.logIn(through: client, timeout: EtcdClient.passwordTimeout)
            if await client.hasAuthToken {
                // Only the root role may list users.
                let request = AuthUserListRequest()
                let _: AuthUserListResponse = try await client.call("Auth/UserList", request)
                login = .root
            }
        } catch {
            let text = error.status.message
            if text.contains("no password user") {
                login = .passwordless
            } else if text.contains("authentication failed") || text.contains("permission denied") {
                login = .rejected
            } else {
                failure = MemberError(error)
            }
        }
        await client.close()
        if let failure { throw failure }
        return login
    }

    package func administer(
        _ change: AuthChange,
        as admin: Account?,
        through url: String
    ) async throws(MemberError) {
        let client = temporaryClient(of: url, as: admin)
        var failure: MemberError?
        do throws(EtcdClientError) {
            try await client.logIn(through: client, timeout: EtcdClient.passwordTimeout)
            try await client.perform(change)
        } catch {
            failure = MemberError(error)
        }
        await client.close()
        if let failure { throw failure }
    }

    /// A client with the operator's certificate and this account. The caller closes it.
    func temporaryClient(of url: String, as account: Account?) -> EtcdClient {
        let user = account.map { EtcdUser($0) }
        var own = members.access
        own.user = { user }
        return own.client(of: url, group: members.group)
    }
}

extension EtcdClient {
    func addRole(_ role: String) async throws(EtcdClientError) {
        var request = AuthRoleAddRequest()
        request.name = role
        let _: AuthRoleAddResponse = try await call("Auth/RoleAdd", request)
    }

    func grantRole(_ role: String, to user: String) async throws(EtcdClientError) {
        var request = AuthUserGrantRoleRequest()
        request.user = user
        request.role = role
        let _: AuthUserGrantRoleResponse = try await call("Auth/UserGrantRole", request)
    }

    func perform(_ change: AuthChange) async throws(EtcdClientError) {
        let timeout = EtcdClient.passwordTimeout
        switch change {
        case .addRootRole: try await addRole("root")
        case .addUser(let account):
            var request = AuthUserAddRequest()
            request.name = account.name
            request.password = account.password
            // As etcdctl sends it.
            request.options = AuthpbUserAddOptions()
            let _: AuthUserAddResponse = try await call("Auth/UserAdd", request, timeout: timeout)
        case .setPassword(let account):
            var request = AuthUserChangePasswordRequest()
            request.name = account.name
            request.password = account.password
            let operation = "Auth/UserChangePassword"
            let _: AuthUserChangePasswordResponse = try await call(
                operation,
                request,
                timeout: timeout
            )
        case .grantRootRole(let user): try await grantRole("root", to: user)
        case .enable:
            let _: AuthEnableResponse = try await call("Auth/AuthEnable", AuthEnableRequest())
        case .disable:
            let _: AuthDisableResponse = try await call("Auth/AuthDisable", AuthDisableRequest())
        }
    }
}
