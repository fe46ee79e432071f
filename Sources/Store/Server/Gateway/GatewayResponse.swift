import NIOCore
import NIOHTTP1

/// The HTTP response to one gateway request: either whole, or a stream of lines.
final class GatewayResponse {
    let request: HTTPRequestHead
    let channel: any Channel
    /// Sends a whole response.
    let send: (BufferedHTTPResponse) -> Void
    private let streamHeaders: HTTPHeaders
    private var hasSentHead = false

    init(
        to request: HTTPRequestHead,
        on channel: any Channel,
        streamHeaders: HTTPHeaders,
        send: @escaping (BufferedHTTPResponse) -> Void
    ) {
        self.request = request
        self.channel = channel
        self.streamHeaders = streamHeaders
        self.send = send
    }

    /// HTTP/1.0 has no chunks, so only closing the connection can end a stream.
    private var keepsConnection: Bool { request.isKeepAlive && request.version == .http1_1 }

    /// The future succeeds when the socket has taken the line.
    func write(_ line: ByteBuffer) -> EventLoopFuture<Void> {
        sendHead(.ok)
        return channel.writeAndFlush(HTTPServerResponsePart.body(.byteBuffer(line)))
    }

    /// `status` applies only if no line has been sent yet.
    func endStream(with last: ByteBuffer, _ status: HTTPResponseStatus) {
        sendHead(status)
        if last.readableBytes > 0 {
            channel.write(HTTPServerResponsePart.body(.byteBuffer(last)), promise: nil)
        }
        let written: EventLoopFuture<Void> = channel.writeAndFlush(HTTPServerResponsePart.end(nil))
        guard !keepsConnection else { return }
        written.whenComplete { [channel] _ in channel.close(promise: nil) }
    }

    private func sendHead(_ status: HTTPResponseStatus) {
        guard !hasSentHead else { return }
        hasSentHead = true
        var headers = streamHeaders
        headers.add(name: "Content-Type", value: "application/json")
        if !keepsConnection { headers.add(name: "Connection", value: "close") }
        let head = HTTPResponseHead(version: request.version, status: status, headers: headers)
        channel.write(HTTPServerResponsePart.head(head), promise: nil)
    }
}
