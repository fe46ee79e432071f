import Encoding
package import Libc

package struct HTTPRequest: Sendable {
    package enum Method: String, Sendable {
        case get = "GET"
        case head = "HEAD"
        case put = "PUT"
        case post = "POST"
        case patch = "PATCH"
        case delete = "DELETE"
    }

    package var method: Method
    /// Percent-encoded; `http` or `https`.
    package var url: String
    package var headers: [(name: String, value: String)]
    package var body: HTTPBody
    /// Follows a few redirects. Not for signed requests: a signature is valid for one URL.
    package var followsRedirects = false
    /// The limit for this request. It replaces the connection's request and stall timeouts.
    package var timeout: Duration?

    var hasBody: Bool {
        switch method {
        case .get, .head: false
        case .put, .post, .patch: true
        case .delete: body.count > 0
        }
    }

    /// The URL without any secrets, for messages.
    package var address: String { url.withoutURLSecrets }

    package init(
        _ method: Method,
        _ url: String,
        headers: [(name: String, value: String)] = [],
        body: HTTPBody = HTTPBody([])
    ) {
        self.method = method
        self.url = url
        self.headers = headers
        self.body = body
    }
}

/// A request body that is read as it is sent, so that it need not be held in memory.
package struct HTTPBody: Sendable {
    package let count: Int64
    /// Reads up to `maxCount` bytes at `offset`. A range may be read again if the connection
    /// breaks.
    let read: @Sendable (_ offset: Int64, _ maxCount: Int) throws -> [UInt8]

    package init(
        count: Int64,
        read: @escaping @Sendable (_ offset: Int64, _ maxCount: Int) throws -> [UInt8]
    ) {
        self.count = count
        self.read = read
    }

    package init(_ bytes: [UInt8]) {
        self.init(count: Int64(bytes.count)) { offset, maxCount in
            Array(bytes[Int(offset)...].prefix(maxCount))
        }
    }
}

/// A response with any status, including errors.
package struct HTTPResponse: Sendable {
    package let status: Int
    /// Keyed by lower-case name.
    package let headers: [String: String]
    /// Empty if the body was streamed to a receiver.
    package let body: [UInt8]

    package var isSuccess: Bool { (200..<300).contains(status) }
}

/// A failure to get a response.
package struct HTTPError: Error, Hashable, Sendable, CustomStringConvertible {
    package enum Kind: Hashable, Sendable {
        /// The connection failed or broke. A retry may succeed.
        case unreachable
        case timeout
        /// The server's certificate is not trusted.
        case untrusted
        /// The receiver returned false.
        case stopped
        /// The caller's task was canceled. The server may still have received the request.
        case canceled
        case tooLarge
        case other
    }

    package let kind: Kind
    package let description: String
    /// Set if no connection was made, and the cause is known.
    package var connection: ConnectionFailure?
}
