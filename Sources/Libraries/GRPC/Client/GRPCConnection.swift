package import NIOCore
import NIOPosix
import Synchronization
import TLS

/// A client connection to one server. Supports concurrent calls from any task.
///
/// It does not reconnect. Once it breaks, current and future calls fail with Unavailable and a
/// message that names the server and the cause.
package final class GRPCConnection: Sendable {
    package let host: String
    package let port: Int
    let eventLoop: any EventLoop
    let loop: NIOLoopBound<ClientConnection>
    let configuration: GRPCClientConfiguration
    private let channel: any Channel
    private let accepting: Mutex<Bool>
    private let numbers = Atomic<UInt64>(0)

    private init(_ channel: any Channel, _ connection: ClientConnection, _ attempt: ConnectAttempt)
    {
        host = attempt.host
        port = attempt.port
        configuration = attempt.configuration
        eventLoop = channel.eventLoop
        loop = NIOLoopBound(connection, eventLoop: channel.eventLoop)
        self.channel = channel
        accepting = Mutex(true)
    }

    deinit {
        // No calls are in flight, because each would hold a reference to the connection.
        let loop = loop
        eventLoop.execute { loop.value.shutdownGracefully() }
    }

    /// Connects to an HTTP/2 server and waits for its SETTINGS frame.
    package static func connect(
        host: String,
        port: Int,
        group: any EventLoopGroup,
        configuration: GRPCClientConfiguration = .init()
    ) async throws(GRPCConnectError) -> GRPCConnection {
        let attempt = connecting(
            host: host,
            port: port,
            group: group,
            configuration: configuration
        )
        do {
            return try await attempt.get()
        } catch let error as GRPCConnectError {
            throw error
        } catch {
            throw GRPCConnectError(host: host, port: port, reason: plainMessage(of: error))
        }
    }

    /// Like `connect`, but returns a future that several callers can share. Fails with a
    /// `GRPCConnectError`.
    package static func connecting(
        host: String,
        port: Int,
        group: any EventLoopGroup,
        configuration: GRPCClientConfiguration = .init()
    ) -> EventLoopFuture<GRPCConnection> {
        let attempt = ConnectAttempt(
            host: host,
            port: port,
            configuration: configuration,
            loop: group.next()
        )
        return attempt.connect { GRPCConnection($0, $1, attempt) }.flatMapErrorThrowing { error in
            throw attempt.failure(error)
        }
    }

    /// False once the connection has broken, been closed or received GOAWAY.
    package var isOpen: Bool { accepting.withLock { $0 } }

    /// Waits for in-flight calls to finish, then closes the connection.
    package func close() async {
        eventLoop.execute { self.loop.value.shutdownGracefully() }
        try? await channel.closeFuture.get()
    }

    func stopAccepting() { accepting.withLock { $0 = false } }

    /// A number for a call, unique on the connection.
    func nextNumber() -> UInt64 { numbers.wrappingAdd(1, ordering: .relaxed).newValue }
}

// MARK: - Unary calls

extension GRPCConnection {
    /// Sends one request and waits for the response. Cancelling the task cancels the call.
    package func unary(
        _ path: String,
        _ request: [UInt8],
        metadata: Metadata = [:],
        timeout: TimeAmount? = nil
    ) async throws(GRPCStatus) -> [UInt8] {
        let answer = try await unary(
            path,
            ByteBuffer(bytes: request),
            metadata: metadata,
            timeout: timeout
        )
        return Array(answer.readableBytesView)
    }

    /// Sends one request and waits for the response. Cancelling the task cancels the call.
    package func unary(
        _ path: String,
        _ request: ByteBuffer,
        metadata: Metadata = [:],
        timeout: TimeAmount? = nil
    ) async throws(GRPCStatus) -> ByteBuffer {
        let number = nextNumber()
        let cancellation = Cancellation()
        let result = await withTaskCancellationHandler {
            await withCheckedContinuation { (waiter: Waiter) in
                eventLoop.execute {
                    let call = self.unaryCall(number, path, metadata, timeout, waiter)
                    self.start(call, request, cancellation)
                }
            }
        } onCancel: {
            cancellation.cancel()
            eventLoop.execute { self.loop.value.cancel(number) }
        }
        return try result.get()
    }

    private typealias Waiter = CheckedContinuation<Result<ByteBuffer, GRPCStatus>, Never>

    private func unaryCall(
        _ number: UInt64,
        _ path: String,
        _ metadata: Metadata,
        _ timeout: TimeAmount?,
        _ waiter: Waiter
    ) -> ClientCall {
        var answer: ByteBuffer?
        var isSecond = false
        return ClientCall(
            number: number,
            path: path,
            metadata: metadata,
            timeout: timeout,
            limit: configuration.maxReceiveMessageSize,
            events: ClientCall.Events(
                message: { message in
                    isSecond = answer != nil
                    answer = message
                },
                sent: {},
                finished: { status, _ in
                    guard status.code == .ok else {
                        return waiter.resume(returning: .failure(status))
                    }
                    guard let answer, !isSecond else {
                        let text = "the server did not send exactly one response"
                        let wrong = GRPCStatus(.internalError, text)
                        return waiter.resume(returning: .failure(wrong))
                    }
                    waiter.resume(returning: .success(answer))
                }
            )
        )
    }

    private func start(_ call: ClientCall, _ request: ByteBuffer, _ cancellation: Cancellation) {
        guard !cancellation.isCancelled else { return call.finish(Cancellation.status) }
        let connection = loop.value
        call.queue.append(request)
        call.hasEnded = true
        connection.start(call)
    }
}

/// Records a cancellation, which may arrive before the call starts.
final class Cancellation: Sendable {
    static let status = GRPCStatus(.cancelled, "context canceled")
    private let flag = Atomic<Bool>(false)

    var isCancelled: Bool { flag.load(ordering: .acquiring) }

    func cancel() { flag.store(true, ordering: .releasing) }
}
