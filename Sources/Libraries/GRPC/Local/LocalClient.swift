package import NIOCore
package import TLS

/// Calls the methods of a router without a connection, on the event loop that serves them.
package struct LocalClient {
    let router: any GRPCRouter
    let eventLoop: any EventLoop
    let maxRequestSize: Int

    /// Takes the router and the request size limit from the configuration.
    package init(_ configuration: GRPCServerConfiguration, eventLoop: any EventLoop) {
        router = configuration.router
        maxRequestSize = configuration.maxReceiveMessageSize
        self.eventLoop = eventLoop
    }

    /// Opens a call to a unary or streaming method. The callbacks run in later tasks of the event
    /// loop, never inside the caller's or the method's code.
    package func open(
        _ path: String,
        from origin: CallOrigin,
        onMessage: @escaping (ByteBuffer) -> Void,
        onEnd: @escaping (GRPCStatus) -> Void
    ) -> LocalCall {
        let call = LocalCall(path, origin, self, onMessage: onMessage, onEnd: onEnd)
        if let method = router.method(path) {
            call.start(method)
        } else {
            call.end(RouteCache().unknown(path, router))
        }
        return call
    }

    /// Sends one request and reports its response.
    @discardableResult
    package func unary(
        _ path: String,
        _ request: ByteBuffer,
        from origin: CallOrigin,
        _ done: @escaping (Result<ByteBuffer, GRPCStatus>) -> Void
    ) -> LocalCall {
        var response = ByteBuffer()
        let call = open(
            path,
            from: origin,
            onMessage: { response = $0 },
            onEnd: { status in done(status.code == .ok ? .success(response) : .failure(status)) }
        )
        call.send(request)
        call.finishSending()
        return call
    }
}

/// The client information that a local call passes to its method.
package struct CallOrigin: Sendable {
    package var metadata: Metadata = [:]
    package var peerCertificate: PeerCertificate?
    package var remoteAddress: SocketAddress?
    package var deadline: NIODeadline?

    package init() {}
}
