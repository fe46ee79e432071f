import DiskIO
import EtcdProto
import GRPC
import Glibc
import NIOCore
import NIOPosix
import SwiftProtobuf
import TestKit
import Testing

/// Up to three member processes, of etcd-member or etcd, and gRPC connections to them.
final class AuthCluster {
    private let directory: ServerTests.TemporaryDirectory
    private let ports = freePorts(7)
    private var processes: [Int: Program] = [:]
    private var connections: [GRPCConnection] = []

    private init() throws {
        directory = try ServerTests.TemporaryDirectory()
    }

    static func with(_ body: (AuthCluster) async throws -> Void) async throws {
        let cluster = try AuthCluster()
        do {
            try await body(cluster)
        } catch {
            await cluster.shutdown()
            throw error
        }
        await cluster.shutdown()
    }

    private func shutdown() async {
        for process in processes.values {
            process.signal(SIGKILL)
            _ = try? await process.waitForExit()
        }
        for connection in connections { await connection.close() }
    }

    func path(_ name: String) -> String { "\(directory.path)/\(name)" }
    func clientPort(_ index: Int) -> Int { ports[2 * index] }
    func clientURL(_ index: Int) -> String { "http://127.0.0.1:\(clientPort(index))" }
    func peerURL(_ index: Int) -> String { "http://127.0.0.1:\(ports[2 * index + 1])" }
    var secureURL: String { "https://127.0.0.1:\(ports[6])" }

    /// Returns the file's path.
    func write(_ name: String, _ text: String) throws -> String {
        try FileDisk().replace(path(name), with: Array(text.utf8))
        return path(name)
    }

    /// The flags that a member and `snapshot restore` share.
    func identityFlags(_ index: Int, of size: Int) -> [String] {
        let members = (0..<size).map { "m\($0)=\(peerURL($0))" }.joined(separator: ",")
        return [
            "--name=m\(index)", "--data-dir=\(path("m\(index)"))", "--initial-cluster=\(members)",
            "--initial-advertise-peer-urls=\(peerURL(index))",
        ]
    }

    @discardableResult
    func start(
        _ index: Int = 0,
        of size: Int = 1,
        program: String? = nil,
        _ extra: [String] = []
    ) throws -> Program {
        let flags = [
            "--listen-client-urls=\(clientURL(index))", "--listen-peer-urls=\(peerURL(index))",
            "--advertise-client-urls=\(clientURL(index))", "--bcrypt-cost=4",
            "--heartbeat-interval=40", "--election-timeout=400",
        ]
        let binary = try #require(program ?? Programs.member)
        let process = try Program(binary, identityFlags(index, of: size) + flags + extra)
        processes[index] = process
        return process
    }

    func stop(_ index: Int, signal: Int32 = SIGTERM) async throws {
        let process = try #require(processes[index])
        process.signal(signal)
        _ = try await process.waitForExit()
        processes[index] = nil
    }

    /// An anonymous client, once the member has a quorum.
    func connect(_ index: Int = 0) async throws -> AuthClient {
        var ready: AuthClient?
        try await eventually("member \(index) has a quorum") {
            let connection = try? await GRPCConnection.connect(
                host: "127.0.0.1",
                port: clientPort(index),
                group: MultiThreadedEventLoopGroup.singleton
            )
            guard let connection else { return false }
            connections.append(connection)
            let client = AuthClient(connection: connection)
            ready = client
            return ["OK", "user name is empty"].contains(try await client.get("a"))
        }
        return try #require(ready)
    }
}

/// Makes calls with requests in protobuf's text format.
struct AuthClient {
    let connection: GRPCConnection
    var metadata = Metadata()

    var token: String { metadata["token"] ?? "" }

    func with(token: String, as key: String = "token") -> AuthClient {
        AuthClient(connection: connection, metadata: [key: token])
    }

    func call<Request: SwiftProtobuf.Message, Response: SwiftProtobuf.Message>(
        _ method: String,
        _ type: Request.Type,
        _ text: String = ""
    ) async throws -> Response {
        let bytes: [UInt8] = try Request(textFormatString: text).serializedBytes()
        let path = "/etcdserverpb.\(method)"
        let answer = try await connection.unary(
            path,
            bytes,
            metadata: metadata,
            timeout: .seconds(10)
        )
        return try Response(serializedBytes: answer)
    }

    /// "OK", or the error's text without etcd's prefix.
    func outcome<Request: SwiftProtobuf.Message>(
        _ method: String,
        _ type: Request.Type,
        _ text: String = ""
    ) async throws -> String {
        do {
            let _: EmptyResponse = try await call(method, type, text)
            return "OK"
        } catch let status as GRPCStatus {
            let prefix = "etcdserver: "
            let message = status.message
            return message.hasPrefix(prefix) ? String(message.dropFirst(prefix.count)) : message
        }
    }

    func get(_ key: String) async throws -> String {
        try await outcome("KV/Range", RangeRequest.self, #"key:"\#(key)""#)
    }

    func put(_ key: String, _ options: String = "") async throws -> String {
        try await outcome("KV/Put", PutRequest.self, #"key:"\#(key)" \#(options)"#)
    }

    func logIn(_ name: String, password: String = "pw") async throws -> AuthClient {
        let text = #"name:"\#(name)" password:"\#(password)""#
        let login: AuthenticateResponse = try await call(
            "Auth/Authenticate",
            AuthenticateRequest.self,
            text
        )
        return with(token: login.token)
    }

    /// Adds `root`, and `u`, which may read and write [b, d) and write `w`.
    func enableAuth() async throws {
        var outcomes = [try await outcome("Auth/RoleAdd", AuthRoleAddRequest.self, #"name:"r""#)]
        for (user, role) in [("root", "root"), ("u", "r")] {
            let added = #"name:"\#(user)" password:"pw""#
            outcomes.append(try await outcome("Auth/UserAdd", AuthUserAddRequest.self, added))
            let granted = #"user:"\#(user)" role:"\#(role)""#
            outcomes.append(
                try await outcome("Auth/UserGrantRole", AuthUserGrantRoleRequest.self, granted)
            )
        }
        for range in [#"READWRITE key:"b" range_end:"d""#, #"WRITE key:"w""#] {
            let text = #"name:"r" perm{permType:\#(range)}"#
            let type = AuthRoleGrantPermissionRequest.self
            outcomes.append(try await outcome("Auth/RoleGrantPermission", type, text))
        }
        outcomes.append(try await outcome("Auth/AuthEnable", AuthEnableRequest.self))
        try #require(Set(outcomes) == ["OK"], "\(outcomes)")
    }
}
