import GRPC
import Libc
import NIOCore
import Synchronization
import TLS

/// A connection attempt shared by several callers. Each waits until its own deadline; the attempt
/// continues without them until the connect timeout.
final class SharedConnectAttempt: Sendable {
    private let address: EtcdEndpoint
    private let future: EventLoopFuture<GRPCConnection>
    /// Nil while the attempt is in progress.
    private let outcome = Mutex<Outcome?>(nil)

    private enum Outcome: Sendable {
        case made(GRPCConnection)
        case failed
    }

    init(
        _ address: EtcdEndpoint,
        group: any EventLoopGroup,
        configuration: GRPCClientConfiguration
    ) {
        self.address = address
        future = GRPCConnection.connecting(
            host: address.host,
            port: address.port,
            group: group,
            configuration: configuration
        )
        future.whenComplete { result in
            let outcome: Outcome =
                if case .success(let made) = result { .made(made) } else { .failed }
            self.outcome.withLock { $0 = outcome }
        }
    }

    /// The attempt failed or its connection has closed, so the next caller needs a new one.
    var isUseless: Bool {
        switch outcome.withLock({ $0 }) {
        case nil: false
        case .failed: true
        case .made(let connection): !connection.isOpen
        }
    }

    /// Waits for the connection. Fails with Unavailable, or with Cancelled if the task is
    /// cancelled.
    func wait(until due: NIODeadline) async throws(GRPCStatus) -> GRPCConnection {
        let promise = future.eventLoop.makePromise(of: GRPCConnection.self)
        future.cascade(to: promise)
        let start = NIODeadline.now()
        let timer = future.eventLoop.scheduleTask(deadline: due) {
            let seconds = Double((due - start).nanoseconds) / 1e9
            let reason = "\(TLSError.timeoutWords) \(seconds)s"
            let (host, port) = (self.address.host, self.address.port)
            promise.fail(GRPCConnectError(host: host, port: port, reason: reason, cause: .timedOut))
        }
        defer { timer.cancel() }
        do {
            return try await withTaskCancellationHandler {
                try await promise.futureResult.get()
            } onCancel: {
                promise.fail(CancellationError())
            }
        } catch is CancellationError {
            throw GRPCStatus(.cancelled, "context canceled")
        } catch {
            var status = GRPCStatus(.unavailable, "\(error)")
            status.connection = (error as? GRPCConnectError)?.cause
            throw status
        }
    }
}
