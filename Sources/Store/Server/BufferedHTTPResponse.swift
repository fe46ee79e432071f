import GRPC
package import NIOHTTP1

/// A small, fully buffered HTTP response.
package struct BufferedHTTPResponse: Sendable {
    package var status: HTTPResponseStatus
    package var headers: HTTPHeaders
    package var body: [UInt8]
    /// Kept until the socket has taken a large response.
    var charge: ResponseBudget.Charge?

    package init(_ status: HTTPResponseStatus, _ headers: HTTPHeaders = [:], body: [UInt8] = []) {
        self.status = status
        self.headers = headers
        self.body = body
    }

    /// A plain-text error with a trailing newline, like Go's `http.Error`.
    package static func error(
        _ status: HTTPResponseStatus,
        _ text: String,
        _ headers: HTTPHeaders = [:]
    ) -> BufferedHTTPResponse {
        var headers = headers
        headers.replaceOrAdd(name: "Content-Type", value: "text/plain; charset=utf-8")
        headers.replaceOrAdd(name: "X-Content-Type-Options", value: "nosniff")
        return BufferedHTTPResponse(status, headers, body: Array((text + "\n").utf8))
    }

    package static func json(_ text: String, _ headers: HTTPHeaders = [:]) -> BufferedHTTPResponse {
        var headers = headers
        headers.replaceOrAdd(name: "Content-Type", value: "application/json")
        return BufferedHTTPResponse(.ok, headers, body: Array(text.utf8))
    }

    package static let notFound = error(.notFound, "404 page not found")

    package static func methodNotAllowed(_ allowed: String) -> BufferedHTTPResponse {
        error(.methodNotAllowed, "Method Not Allowed", ["Allow": allowed])
    }
}
