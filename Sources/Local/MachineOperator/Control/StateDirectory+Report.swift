import Adapters
package import ClusterAPI
import DiskIO
import NIOCore
import NIOPosix
package import ProcessesAndFiles

package enum ReportResponse: Hashable, Sendable {
    case report(OperatorReport)
    /// An operator listens but did not respond in time.
    case timedOut
    /// No operator runs, its response is unreadable, or this user may not use its socket.
    case unavailable
}

extension StateDirectory {
    /// Asks the running operator for its report. Blocks the thread for a few seconds at most.
    ///
    /// - Parameter cluster: The operator reconciles this cluster before it responds.
    package func requestReport(afterReconciling cluster: ClusterName? = nil) -> ReportResponse {
        let path = socket
        // A socket outside the state directory could have been created by any user.
        guard manager != nil, let user = owner(of: path), user == owner(of: root + "/clusters"),
            effectiveUser() == user || effectiveUser() == 0
        else { return .unavailable }
        let request = ReportRequest(namespace: cluster?.namespace, name: cluster?.name)
        let line = JSON.encode(request, pretty: false) + [UInt8(ascii: "\n")]
        let limit = TimeAmount.seconds(cluster == nil ? 3 : 6)
        guard let response = try? exchange(line, at: path, within: limit) else {
            return manager == nil ? .unavailable : .timedOut
        }
        guard let report = try? JSON.decode(OperatorReport.self, from: response) else {
            return .unavailable
        }
        return .report(report)
    }
}

/// Sends one line to a Unix socket and waits for one line in response.
private func exchange(_ line: [UInt8], at path: String, within limit: TimeAmount) throws -> [UInt8]
{
    let loop = MultiThreadedEventLoopGroup.singleton.next()
    let response = loop.makePromise(of: [UInt8].self)
    let timeout = loop.scheduleTask(in: limit) {
        response.fail(ChannelError.connectTimeout(limit))
    }
    defer { timeout.cancel() }
    let bootstrap = ClientBootstrap(group: loop).channelInitializer { channel in
        channel.eventLoop.makeCompletedFuture {
            try channel.pipeline.syncOperations.addHandler(LineReader(response))
        }
    }
    let connected: EventLoopFuture<any Channel> = bootstrap.connect(unixDomainSocketPath: path)
    connected.cascadeFailure(to: response)
    connected.whenSuccess { channel in
        channel.writeAndFlush(ByteBuffer(bytes: line), promise: nil)
    }
    defer { connected.whenSuccess { channel in channel.close(promise: nil) } }
    return try response.futureResult.wait()
}

/// Completes a promise with the first line received.
private final class LineReader: ChannelInboundHandler {
    typealias InboundIn = ByteBuffer

    private let line: EventLoopPromise<[UInt8]>
    private var received: [UInt8] = []

    init(_ line: EventLoopPromise<[UInt8]>) {
        self.line = line
    }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        received.append(contentsOf: unwrapInboundIn(data).readableBytesView)
        if received.last == UInt8(ascii: "\n") { line.succeed(received) }
    }

    func channelInactive(context: ChannelHandlerContext) {
        line.fail(ChannelError.eof)
    }

    func errorCaught(context: ChannelHandlerContext, error: any Error) {
        line.fail(error)
    }
}
