import Adapters
import CLinux
import ClusterAPI
import Controller
import DiskIO
import Logging
import NIOCore
import NIOPosix
import ProcessesAndFiles
import TLS

/// Accepts commands from this user and from root on a Unix socket.
struct ControlServer {
    /// Returns a warning for the user.
    typealias Perform =
        @Sendable (ClusterName, ClusterCommand) async throws(OperatorError) -> String?

    let path: String
    let group: MultiThreadedEventLoopGroup
    let perform: Perform
    let report: @Sendable (_ reconciling: ClusterName?) async -> OperatorReport
    let logger: Logger

    /// Commands are short. A client that sends more bytes than this is disconnected.
    private static let maxLine = 64 << 10

    func run() async throws {
        let server = try await listen()
        try await server.executeThenClose { connections in
            // One connection's failure must not close the others.
            await withDiscardingTaskGroup { tasks in
                do {
                    for try await connection in connections {
                        tasks.addTask { await serve(connection) }
                    }
                } catch is CancellationError {
                    // The operator is stopping.
                } catch {
                    // The operator keeps running without the control socket.
                    logger.error(
                        "the control socket failed; commands are no longer accepted",
                        metadata: ["path": "\(path)", "error": "\(error)"]
                    )
                }
            }
        }
    }

    private typealias Connection = NIOAsyncChannel<ByteBuffer, ByteBuffer>

    private func listen() async throws -> NIOAsyncChannel<Connection, Never> {
        do {
            // This process holds the state directory's lock, so an existing socket is stale.
            try FileDisk().createDirectory(path.parent)
            try checkDirectory()
            let server = try await ServerBootstrap(group: group).bind(
                unixDomainSocketPath: path,
                cleanupExistingSocketFile: true
            ) { channel in
                channel.eventLoop.makeCompletedFuture {
                    try Connection(accepted: channel)
                }
            }
            restrictToOwner(path)
            return server
        } catch let error as OperatorError {
            throw error
        } catch {
            throw OperatorError(
                .control,
                "cannot listen for commands: \(plainMessage(of: error))",
                at: path
            )
        }
    }

    /// Rejects a socket directory that another user owns, since any user could have created it in
    /// /tmp.
    private func checkDirectory() throws(OperatorError) {
        guard owner(of: path.parent) != effectiveUser() else { return }
        let isState = owner(of: path.parent + "/clusters") != nil
        throw OperatorError(
            .control,
            "cannot listen for commands: the directory belongs to another user",
            at: path.parent,
            remedy: isState
                ? "run `sudo chown \(effectiveUser()) \(path.parent.shellQuoted)`"
                : "remove it, or use a --state-dir with a shorter path"
        )
    }

    private func serve(_ connection: Connection) async {
        do {
            guard try await isOurs(connection.channel) else {
                try await connection.channel.close()
                return
            }
            try await connection.executeThenClose { inbound, outbound in
                var received: [UInt8] = []
                for try await buffer in inbound {
                    received += buffer.readableBytesView
                    guard received.count <= ControlServer.maxLine else { return }
                    while let end = received.firstIndex(of: UInt8(ascii: "\n")) {
                        let reply = await respond(to: received[..<end])
                        received.removeFirst(end + 1)
                        let line = reply + [UInt8(ascii: "\n")]
                        try await outbound.write(ByteBuffer(bytes: line))
                    }
                }
            }
        } catch {
            // The client has disconnected, so the error cannot be reported.
            return
        }
    }

    private func respond(to line: ArraySlice<UInt8>) async -> [UInt8] {
        if let request = try? JSON.decode(ReportRequest.self, from: line) {
            return JSON.encode(await report(request.cluster), pretty: false)
        }
        return JSON.encode(await execute(line), pretty: false)
    }

    private func execute(_ line: ArraySlice<UInt8>) async -> ControlReply {
        let request: ControlRequest
        do {
            request = try JSON.decode(ControlRequest.self, from: line)
        } catch {
            return ControlReply(
                failure: .init(OperatorError(.control, "invalid request: \(error)"))
            )
        }
        let name = ClusterName(namespace: request.namespace, name: request.name)
        do throws(OperatorError) {
            return ControlReply(warning: try await perform(name, request.command))
        } catch {
            return ControlReply(failure: .init(error))
        }
    }

    private func isOurs(_ channel: any Channel) async throws -> Bool {
        let user = try await peerUser(of: channel)
        return user == effectiveUser() || user == 0
    }
}

/// The user ID of a Unix socket's peer, according to the kernel.
func peerUser(of channel: any Channel) async throws -> UInt32? {
    guard let provider = channel as? any SocketOptionProvider else { return nil }
    let credentials: clinux_credentials = try await provider.unsafeGetSocketOption(
        level: .socket,
        name: .init(rawValue: Int32(CLINUX_PEER_CREDENTIALS))
    ).get()
    return credentials.uid
}
