private import CLibCurl

/// Sends many requests at once without threads, on reused connections that share one parsed copy of
/// the trusted certificates. The requests make progress only while the caller waits for one.
@safe
package final class HTTPMulti {
    /// A request in progress, which is aborted when this is released.
    package final class Download {
        private let multi: HTTPMulti
        fileprivate let connection: HTTPConnection
        fileprivate let transfer: HTTPConnection.Transfer
        private let body: Body

        fileprivate final class Body {
            var bytes: [UInt8] = []
        }

        fileprivate init(_ request: HTTPRequest, limit: Int, _ multi: HTTPMulti) throws(HTTPError) {
            let body = Body()
            let connection = multi.idle.popLast() ?? HTTPConnection(multi.configuration)
            transfer = try connection.prepareShared(request) { piece, _ in
                if body.bytes.isEmpty { body.bytes.reserveCapacity(limit) }
                body.bytes += piece
                return body.bytes.count <= limit
            }
            (self.multi, self.connection, self.body) = (multi, connection, body)
            multi.check(unsafe curl_multi_add_handle(multi.handle, connection.handle))
            multi.running[connection.id] = connection
        }

        deinit {
            multi.end(connection.id, CURLE_ABORTED_BY_CALLBACK.rawValue)
            multi.results[connection.id] = nil
            multi.idle.append(connection)
        }

        /// Blocks until the request has ended.
        ///
        /// - Parameter patience: If the response has not begun by then, this calls `disconnect`.
        ///   The time to resolve the host's name does not count.
        /// - Returns: The part of a successful response's body that has arrived, even if the
        ///   request failed later. The failure is `.stopped` if the body exceeds the limit.
        package func wait(patience: Duration) -> (
            body: [UInt8], result: Result<HTTPResponse, HTTPError>
        ) {
            let code = multi.run(until: connection, patience: patience)
            let result = Result { () throws(HTTPError) in try connection.conclude(transfer, code) }
            return (body.bytes, result)
        }
    }

    private var handle: UnsafeMutableRawPointer
    private let maxIdle: Int
    private let configuration: HTTPConnection.Configuration
    private var trustedFile: TrustedFile
    /// Handles for reuse. The sockets belong to the multi handle.
    private var idle: [HTTPConnection] = []
    /// By `HTTPConnection.id`.
    private var running: [Int: HTTPConnection] = [:]
    /// curl's codes for the transfers that have ended, by `HTTPConnection.id`.
    private var results: [Int: UInt32] = [:]

    /// Keeps at most `maxIdle` connections open between requests.
    package init(_ configuration: HTTPConnection.Configuration, maxIdle: Int) {
        curl_global_init(Int(CURL_GLOBAL_DEFAULT))
        unsafe handle = Self.newHandle(maxIdle: maxIdle)
        (self.configuration, self.maxIdle) = (configuration, maxIdle)
        trustedFile = TrustedFile(of: configuration)
    }

    private static func newHandle(maxIdle: Int) -> UnsafeMutableRawPointer {
        guard let handle = unsafe curl_multi_init(),
            unsafe ccurl_multi_set_number(handle, CURLMOPT_MAXCONNECTS, maxIdle) == CURLM_OK
        else { fatalError("cannot initialize libcurl") }
        return unsafe handle
    }

    deinit { unsafe curl_multi_cleanup(handle) }

    /// - Parameter limit: The request ends once more bytes of its body than this have arrived.
    package func start(_ request: HTTPRequest, limit: Int) throws(HTTPError) -> Download {
        if trustedFile.hasChanged() { disconnect() }
        return try Download(request, limit: limit, self)
    }

    /// Closes all connections. The requests in progress fail with `.canceled`.
    package func disconnect() {
        for id in running.keys { end(id, CURLE_ABORTED_BY_CALLBACK.rawValue) }
        unsafe curl_multi_cleanup(handle)
        unsafe handle = Self.newHandle(maxIdle: maxIdle)
    }

    private func end(_ id: Int, _ code: UInt32) {
        guard let connection = running.removeValue(forKey: id) else { return }
        check(unsafe curl_multi_remove_handle(handle, connection.handle))
        results[id] = code
    }

    private func run(until connection: HTTPConnection, patience: Duration) -> UInt32 {
        // The caller is about to repeat a failed request, and new ones would compete with that.
        let isSuccess = (200..<300).contains(unsafe ccurl_status(connection.handle))
        if let code = results[connection.id], !isSuccess { return code }
        var deadline = ContinuousClock.now + patience
        while true {
            // Even if that transfer has succeeded, because this sends the newest requests.
            var count: Int32 = 0
            check(unsafe curl_multi_perform(handle, &count))
            while let message = unsafe curl_multi_info_read(handle, &count) {
                let ended = unsafe Int(bitPattern: message.pointee.easy_handle)
                end(ended, unsafe message.pointee.data.result.rawValue)
            }
            let hasBegun = unsafe ccurl_status(connection.handle) != 0
            if unsafe ccurl_is_resolving(connection.handle) {
                // The connect timeout ends a lookup. A new connection would only repeat it.
                deadline = ContinuousClock.now + patience
            } else if results[connection.id] == nil, !hasBegun, .now > deadline {
                disconnect()
            }
            if let code = results[connection.id] { return code }
            check(unsafe curl_multi_poll(handle, nil, 0, 100, nil))
        }
    }

    /// These calls fail only for a bug, or when out of memory.
    private func check(_ code: CURLMcode) {
        guard code != CURLM_OK else { return }
        fatalError("libcurl: \(unsafe String(cString: curl_multi_strerror(code)))")
    }
}
