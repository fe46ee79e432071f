package import NIOCore
package import NIOHTTP1

/// What a `Listener` serves, and its limits.
package struct HTTPService: Sendable {
    package struct Response: Sendable {
        let status: HTTPResponseStatus
        let body: [UInt8]
        /// Content-Length is added. With `Connection: close`, the server closes the connection.
        var headers: HTTPHeaders = [:]
    }

    /// Called on the event loop, and must not block.
    package typealias Respond =
        @Sendable (_ path: String, _ body: [UInt8], EventLoopPromise<Response>) -> Void

    let methods: [HTTPMethod]
    let bodyLimit: Int
    /// How long a client may take to send a request, or to read its response.
    let timeout: TimeAmount
    let respond: Respond
    package var connectionLimit = 64
    /// Whether a client over the limit replaces the oldest unauthenticated one, so that idle
    /// connections cannot lock out others. Otherwise it is refused.
    package var dropsOldestClient = true
    /// A connection is closed after this time, even if it is in use.
    package var connectionLifetime: TimeAmount?

    package init(
        methods: [HTTPMethod],
        bodyLimit: Int = 0,
        timeout: TimeAmount,
        respond: @escaping Respond
    ) {
        self.methods = methods
        self.bodyLimit = bodyLimit
        self.timeout = timeout
        self.respond = respond
    }
}

extension HTTPService.Response {
    package init(_ status: HTTPResponseStatus, _ text: String, headers: HTTPHeaders = [:]) {
        self.init(status: status, body: Array(text.utf8), headers: headers)
    }
}
