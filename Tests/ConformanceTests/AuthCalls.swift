import EtcdProto
import GRPC
import NIOCore
import SwiftProtobuf

/// The calls of auth scenarios: the methods of the Auth service, and `as`, which sets the caller
/// of the following calls and of streams that they open:
///
///     as NAME:PASSWORD    logs in, and fails the scenario if that fails
///     as token=TEXT       sends this token
///     as anonymous        sends none
enum AuthCalls {
    static func metadata(as caller: String, _ connection: GRPCConnection) async throws -> Metadata {
        if caller == "anonymous" { return [:] }
        if caller.hasPrefix("token=") { return ["token": String(caller.dropFirst(6))] }
        var request = AuthenticateRequest()
        request.name = String(caller.prefix { $0 != ":" })
        request.password = String(caller.dropFirst(request.name.count + 1))
        let bytes: [UInt8] = try request.serializedBytes()
        let path = "/etcdserverpb.Auth/Authenticate"
        let answer = try await connection.unary(path, bytes, timeout: .seconds(20))
        return ["token": try AuthenticateResponse(serializedBytes: answer).token]
    }

    static func method(_ name: String) -> Method? {
        let path = "Auth/\(name)"
        return switch name {
        case "Authenticate": Method(path, AuthenticateRequest.self, AuthenticateResponse.self)
        case "AuthEnable": Method(path, AuthEnableRequest.self, AuthEnableResponse.self)
        case "AuthDisable": Method(path, AuthDisableRequest.self, AuthDisableResponse.self)
        case "AuthStatus": Method(path, AuthStatusRequest.self, AuthStatusResponse.self)
        case "UserAdd": Method(path, AuthUserAddRequest.self, AuthUserAddResponse.self)
        case "UserGet": Method(path, AuthUserGetRequest.self, AuthUserGetResponse.self)
        case "UserList": Method(path, AuthUserListRequest.self, AuthUserListResponse.self)
        case "UserDelete": Method(path, AuthUserDeleteRequest.self, AuthUserDeleteResponse.self)
        case "UserChangePassword":
            Method(path, AuthUserChangePasswordRequest.self, AuthUserChangePasswordResponse.self)
        case "UserGrantRole":
            Method(path, AuthUserGrantRoleRequest.self, AuthUserGrantRoleResponse.self)
        case "UserRevokeRole":
            Method(path, AuthUserRevokeRoleRequest.self, AuthUserRevokeRoleResponse.self)
        case "RoleAdd": Method(path, AuthRoleAddRequest.self, AuthRoleAddResponse.self)
        case "RoleGet": Method(path, AuthRoleGetRequest.self, AuthRoleGetResponse.self)
        case "RoleList": Method(path, AuthRoleListRequest.self, AuthRoleListResponse.self)
        case "RoleDelete": Method(path, AuthRoleDeleteRequest.self, AuthRoleDeleteResponse.self)
        case "RoleGrantPermission":
            Method(path, AuthRoleGrantPermissionRequest.self, AuthRoleGrantPermissionResponse.self)
        case "RoleRevokePermission":
            Method(
                path,
                AuthRoleRevokePermissionRequest.self,
                AuthRoleRevokePermissionResponse.self
            )
        default: nil
        }
    }
}
