import EtcdProto
import FoundationEssentials
import GRPC
import Keyspace
import Member
import SwiftProtobuf

/// `etcdserverpb.Auth`. Calls go through the log, where permissions are checked. Passwords are
/// hashed and verified first, so they never reach it.
final class AuthService {
    private let calls: ServiceCalls
    private let hasher: PasswordHasher

    /// The responses of all changes hold only a header, so one type encodes them.
    private typealias HeaderOnlyResponse = AuthEnableResponse
    /// Likewise for the responses that hold a list of names.
    private typealias Names = AuthRoleListResponse

    init(_ calls: ServiceCalls, bcryptCost: Int) {
        self.calls = calls
        hasher = PasswordHasher(loop: calls.loop, auth: calls.auth, cost: bcryptCost)
    }

    func method(_ name: Substring) -> GRPCMethod? {
        switch name {
        case "Authenticate": calls.unary(authenticate)
        case "AuthEnable": change(\.authEnable)
        case "AuthDisable": change(\.authDisable)
        case "AuthStatus" where isStatusPublic: calls.unary(publicStatus)
        case "AuthStatus": query(\.authStatus, status)
        case "UserAdd": calls.unary(addUser)
        case "UserChangePassword": calls.unary(changePassword)
        case "UserDelete": change(\.authUserDelete)
        case "UserGrantRole": change(\.authUserGrantRole)
        case "UserRevokeRole": change(\.authUserRevokeRole)
        case "UserGet": query(\.authUserGet, names)
        case "UserList": query(\.authUserList, names)
        case "RoleAdd": change(\.authRoleAdd)
        case "RoleDelete": change(\.authRoleDelete)
        case "RoleGrantPermission": change(\.authRoleGrantPermission)
        case "RoleRevokePermission": change(\.authRoleRevokePermission)
        case "RoleGet": query(\.authRoleGet, permissions)
        case "RoleList": query(\.authRoleList, names)
        default: nil
        }
    }

    // MARK: Queries

    private func query<Request: SwiftProtobuf.Message, Response: SwiftProtobuf.Message>(
        _ field: WritableKeyPath<InternalRaftRequest, Request>,
        _ answer: @escaping (ApplyResponse) -> Response?
    ) -> GRPCMethod {
        func serve(
            _ request: Request,
            _ call: ServerCall,
            _ reply: @escaping ServiceCalls.Reply<Response>
        ) {
            var command = InternalRaftRequest()
            command[keyPath: field] = request
            self.calls.propose(command, for: call, reply, answer)
        }
        return calls.unary(serve)
    }

    /// From 3.7 on, a client may ask whether it has to log in.
    private var isStatusPublic: Bool { calls.member.configuration.serverVersion.minor >= 7 }

    /// Needs no login, but an invalid token is still an error.
    private func publicStatus(
        _ request: AuthStatusRequest,
        _ call: ServerCall,
        _ reply: @escaping ServiceCalls.Reply<AuthStatusResponse>
    ) {
        do throws(EtcdError) {
            _ = try calls.auth.reader(of: call)
        } catch {
            return reply(.failure(error))
        }
        calls.member.read { error in
            reply(error.map { .failure($0) } ?? .success(self.currentStatus))
        }
    }

    private func status(_ applied: ApplyResponse) -> AuthStatusResponse? {
        guard case .auth(.status) = applied else { return nil }
        return currentStatus
    }

    private var currentStatus: AuthStatusResponse {
        var response = AuthStatusResponse()
        response.header = calls.header()
        response.enabled = calls.member.keyspace.auth.isEnabled
        response.authRevision = calls.member.keyspace.auth.revision
        return response
    }

    private func names(_ applied: ApplyResponse) -> Names? {
        guard case .auth(.names(let list)) = applied else { return nil }
        var response = Names()
        response.header = calls.header()
        response.roles = list
        return response
    }

    private func permissions(_ applied: ApplyResponse) -> AuthRoleGetResponse? {
        guard case .auth(.permissions(let list)) = applied else { return nil }
        var response = AuthRoleGetResponse()
        response.header = calls.header()
        response.perm = list
        return response
    }

    // MARK: Changes

    private func change<Request: SwiftProtobuf.Message>(
        _ field: WritableKeyPath<InternalRaftRequest, Request>
    ) -> GRPCMethod {
        func serve(
            _ request: Request,
            _ call: ServerCall,
            _ reply: @escaping ServiceCalls.Reply<HeaderOnlyResponse>
        ) {
            var command = InternalRaftRequest()
            command[keyPath: field] = request
            self.proposeChange(command, call, reply)
        }
        return calls.unary(serve)
    }

    private func proposeChange(
        _ command: InternalRaftRequest,
        _ call: ServerCall,
        _ reply: @escaping ServiceCalls.Reply<HeaderOnlyResponse>
    ) {
        do throws(EtcdError) {
            // Kept out of the log, from which upstream etcd would accept a longer name.
            try AuthStore.checkLength(of: command.authUserAdd.name)
            try AuthStore.checkLength(of: command.authRoleAdd.name)
        } catch {
            return reply(.failure(error))
        }
        calls.propose(command, for: call, reply) { (_: ApplyResponse) -> HeaderOnlyResponse? in
            var response = HeaderOnlyResponse()
            response.header = self.calls.header()
            return response
        }
        // After hashing, the call's own wake has passed.
        calls.loop.wake()
    }

    private func addUser(
        _ request: AuthUserAddRequest,
        _ call: ServerCall,
        _ reply: @escaping ServiceCalls.Reply<HeaderOnlyResponse>
    ) {
        var command = InternalRaftRequest()
        command.authUserAdd = request
        command.authUserAdd.password = ""
        if request.options.noPassword { return proposeChange(command, call, reply) }
        proposeChange(command, hashing: request.password, \.authUserAdd.hashedPassword, call, reply)
    }

    private func changePassword(
        _ request: AuthUserChangePasswordRequest,
        _ call: ServerCall,
        _ reply: @escaping ServiceCalls.Reply<HeaderOnlyResponse>
    ) {
        var command = InternalRaftRequest()
        command.authUserChangePassword = request
        command.authUserChangePassword.password = ""
        // The client may have sent a hash instead.
        if request.password.isEmpty { return proposeChange(command, call, reply) }
        proposeChange(
            command,
            hashing: request.password,
            \.authUserChangePassword.hashedPassword,
            call,
            reply
        )
    }

    private func proposeChange(
        _ command: InternalRaftRequest,
        hashing password: String,
        _ field: WritableKeyPath<InternalRaftRequest, String>,
        _ call: ServerCall,
        _ reply: @escaping ServiceCalls.Reply<HeaderOnlyResponse>
    ) {
        hasher.hash(password, for: call) { result in
            switch result {
            case .failure(let error): reply(.failure(error))
            case .success(let hash):
                var hashed = command
                hashed[keyPath: field] = Data(hash).base64EncodedString()
                self.proposeChange(hashed, call, reply)
            }
        }
    }

    // MARK: Logging in

    private func authenticate(
        _ request: AuthenticateRequest,
        _ call: ServerCall,
        _ reply: @escaping ServiceCalls.Reply<AuthenticateResponse>
    ) {
        calls.member.read { error in
            if let error { return reply(.failure(error)) }
            self.verifyPassword(request, call, reply)
        }
    }

    private func verifyPassword(
        _ request: AuthenticateRequest,
        _ call: ServerCall,
        _ reply: @escaping ServiceCalls.Reply<AuthenticateResponse>
    ) {
        let auth = calls.member.keyspace.auth
        guard auth.isEnabled else { return reply(.failure(.authNotEnabled)) }
        guard let user = auth.user(request.name) else { return reply(.failure(.authFailed)) }
        // Attribute the login to this user for statistics and fair queueing, even if the password
        // is wrong.
        call.user = request.name
        guard !user.options.noPassword else { return reply(.failure(.noPasswordUser)) }
        hasher.verify(request.password, against: Array(user.password), for: call) { result in
            switch result {
            case .failure(let error): reply(.failure(error))
            case .success(false): reply(.failure(.authFailed))
            case .success(true): self.logIn(request, verified: user.password, call, reply)
            }
        }
    }

    private func logIn(
        _ request: AuthenticateRequest,
        verified hash: Data,
        _ call: ServerCall,
        _ reply: @escaping ServiceCalls.Reply<AuthenticateResponse>
    ) {
        var command = InternalRaftRequest()
        command.authenticate.name = request.name
        let secret = calls.auth.makeSecret()
        command.authenticate.simpleToken = calls.auth.loggedForm(of: secret)
        calls.member.propose(command) { result in
            do throws(EtcdError) {
                guard case .auth(.authenticated(let index)) = try result.get() else {
                    fatalError("response type does not match the request type")
                }
                // The password may have changed while it was being verified.
                guard self.calls.member.keyspace.auth.user(request.name)?.password == hash else {
                    return self.verifyPassword(request, call, reply)
                }
                var response = AuthenticateResponse()
                response.header = self.calls.header()
                response.token = try self.calls.auth.token(
                    for: request.name,
                    secret: secret,
                    index: index
                )
                reply(.success(response))
            } catch {
                reply(.failure(error))
            }
        }
        calls.loop.wake()
    }
}
