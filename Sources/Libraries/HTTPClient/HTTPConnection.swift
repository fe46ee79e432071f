// Only this file and HTTPMulti.swift touch libcurl.
private import CLibCurl
import Libc

/// A blocking HTTP client that sends one request at a time and keeps its connections open in
/// between. A failed transfer closes them, and so does a change of the trusted certificates' file.
@safe
package final class HTTPConnection {
    package struct Configuration: Hashable, Sendable {
        /// A file of trusted CA certificates; nil uses the system's.
        package var trustedCertificates: String?
        /// Trusted certificates as PEM text. They replace the file and the system's.
        package var trustedCertificatesPEM: String?
        package var clientIdentity: ClientIdentity?
        /// An IP address to connect to. The URL's host is then only verified, not resolved.
        package var connectTo: String?
        package var connectTimeout = Duration.seconds(10)
        /// A request fails if no bytes are transferred for this long.
        package var stallTimeout = Duration.seconds(60)
        /// The timeout for an entire request; nil for none.
        package var requestTimeout: Duration?
        /// False: `http_proxy` and related environment variables are ignored.
        package var usesProxy = true

        package init() {}
    }

    /// A client certificate and its private key, as PEM text.
    package struct ClientIdentity: Hashable, Sendable {
        let certificate: String
        let key: String

        package init(certificate: String, key: String) {
            self.certificate = certificate
            self.key = key
        }
    }

    /// The largest response body that is buffered in memory.
    private static let bodyLimit = 16 << 20

    private(set) var handle: UnsafeMutableRawPointer
    private let configuration: Configuration
    private var trustedFile: TrustedFile

    var id: Int { unsafe Int(bitPattern: handle) }

    package init(_ configuration: Configuration = Configuration()) {
        // Safe to call repeatedly. It fails only when out of memory.
        curl_global_init(Int(CURL_GLOBAL_DEFAULT))
        unsafe handle = Self.newHandle()
        self.configuration = configuration
        trustedFile = TrustedFile(of: configuration)
    }

    deinit { releaseHandle() }

    private static func newHandle() -> UnsafeMutableRawPointer {
        guard let handle = unsafe curl_easy_init() else { fatalError("cannot initialize libcurl") }
        return unsafe handle
    }

    private func releaseHandle() {
        // The options still point to the last transfer, which is gone.
        unsafe curl_easy_reset(handle)
        unsafe curl_easy_cleanup(handle)
    }

    /// Closes the connections, and forgets the resolved names and the parsed certificates.
    private func disconnect() {
        releaseHandle()
        unsafe handle = Self.newHandle()
    }

    /// Receives a chunk of the response body, and the HTTP status. Returning false aborts the
    /// request with `.stopped`.
    package typealias Receiver = (_ piece: [UInt8], _ status: Int) -> Bool

    /// Sends a request and waits for the complete response.
    package func send(_ request: HTTPRequest) throws(HTTPError) -> HTTPResponse {
        try send(request, receive: nil, isCanceled: { false })
    }

    /// Sends a request, and streams the body of a successful response to `receive`.
    package func send(
        _ request: HTTPRequest,
        _ receive: Receiver
    ) throws(HTTPError) -> HTTPResponse {
        try withoutActuallyEscaping(receive) { receive in
            Result { () throws(HTTPError) in
                try send(request, receive: receive, isCanceled: { false })
            }
        }.get()
    }

    /// Sends a request, and aborts it within about a second once `isCanceled` returns true.
    func send(
        _ request: HTTPRequest,
        receive: Receiver?,
        isCanceled: @escaping () -> Bool
    ) throws(HTTPError) -> HTTPResponse {
        if trustedFile.hasChanged() { disconnect() }
        let reception = unsafe ResponseBodySink(handle, receive)
        reception.isCanceled = isCanceled
        let transfer = try prepare(request, reception)
        do throws(HTTPError) {
            return try conclude(transfer, unsafe curl_easy_perform(handle).rawValue)
        } catch {
            // curl would use a dead HTTP/2 connection again, even after a timeout.
            if error.kind != .stopped { disconnect() }
            throw error
        }
    }

    /// What curl refers to during one request.
    @safe
    final class Transfer {
        fileprivate let request: HTTPRequest
        fileprivate let reception: ResponseBodySink
        fileprivate let transmission: RequestBodySource
        fileprivate var headers: UnsafeMutablePointer<curl_slist>?
        fileprivate var routes: UnsafeMutablePointer<curl_slist>?
        fileprivate let reason = UnsafeMutablePointer<CChar>.allocate(
            capacity: Int(CURL_ERROR_SIZE)
        )

        fileprivate init(_ request: HTTPRequest, _ reception: ResponseBodySink) {
            (self.request, self.reception) = (request, reception)
            transmission = RequestBodySource(request.body)
            unsafe reason.initialize(repeating: 0, count: Int(CURL_ERROR_SIZE))
        }

        deinit {
            unsafe curl_slist_free_all(headers)
            unsafe curl_slist_free_all(routes)
            unsafe reason.deallocate()
        }
    }

    /// Sets up a request that an `HTTPMulti` will send.
    func prepareShared(_ request: HTTPRequest, receive: @escaping Receiver) throws(HTTPError)
        -> Transfer
    {
        let transfer = try unsafe prepare(request, ResponseBodySink(handle, receive))
        // With a directory of certificates, curl would parse the bundle for each connection.
        if TrustedFile.systemBundle != nil { unsafe ccurl_set_pointer(handle, CURLOPT_CAPATH, nil) }
        // With HTTP/2, one dead connection would hang every request, even after a timeout.
        unsafe ccurl_set_number(handle, CURLOPT_HTTP_VERSION, Int(CURL_HTTP_VERSION_1_1))
        return transfer
    }

    /// - Parameter code: curl's result of the transfer.
    func conclude(_ transfer: Transfer, _ code: UInt32) throws(HTTPError) -> HTTPResponse {
        guard code == CURLE_OK.rawValue else { throw failure(CURLcode(rawValue: code), transfer) }
        return HTTPResponse(
            status: unsafe ccurl_status(handle),
            headers: transfer.reception.head.fields,
            body: transfer.reception.body
        )
    }

    private func prepare(_ request: HTTPRequest, _ reception: ResponseBodySink) throws(HTTPError)
        -> Transfer
    {
        // curl sends header values unchecked, so a line break would start another header.
        for header in request.headers where header.value.contains(where: \.isNewline) {
            throw HTTPError(
                kind: .other,
                description: "\(request.address): the value of \(header.name) has a line break"
            )
        }
        // Resets the options but keeps the connections.
        unsafe curl_easy_reset(handle)
        let transfer = Transfer(request, reception)
        for header in request.headers {
            let line = "\(header.name): \(header.value)"
            unsafe transfer.headers = curl_slist_append(transfer.headers, line)
        }
        unsafe ccurl_set_pointer(handle, CURLOPT_HTTPHEADER, transfer.headers)
        if let address = configuration.connectTo {
            // The empty fields match any host and port, and keep the URL's port.
            let route = address.contains(":") ? "::[\(address)]:" : "::\(address):"
            unsafe transfer.routes = curl_slist_append(nil, route)
            unsafe ccurl_set_pointer(handle, CURLOPT_CONNECT_TO, transfer.routes)
        }
        setCommonOptions(request)
        setTimeouts(request)
        try setCertificates(request)
        if request.hasBody {
            let source = unsafe Unmanaged.passUnretained(transfer.transmission).toOpaque()
            unsafe ccurl_set_sender(handle, give, seek, source)
        }
        let sink = unsafe Unmanaged.passUnretained(reception).toOpaque()
        unsafe ccurl_set_pointer(handle, CURLOPT_ERRORBUFFER, transfer.reason)
        unsafe ccurl_set_receiver(handle, take, sink)
        unsafe ccurl_set_header_receiver(handle, takeHeader, sink)
        unsafe ccurl_set_progress(handle, progress, sink)
        return transfer
    }

    private func setCommonOptions(_ request: HTTPRequest) {
        setMethod(request)
        unsafe ccurl_set_text(handle, CURLOPT_URL, request.url)
        unsafe ccurl_set_text(handle, CURLOPT_USERAGENT, "etcd-operator")
        // Never redirect from HTTPS to HTTP.
        unsafe ccurl_set_protocols(handle, !request.url.hasPrefix("https:"))
        unsafe ccurl_set_number(handle, CURLOPT_NOSIGNAL, 1)
        if !configuration.usesProxy { unsafe ccurl_set_text(handle, CURLOPT_PROXY, "") }
        guard request.followsRedirects else { return }
        unsafe ccurl_set_number(handle, CURLOPT_FOLLOWLOCATION, 1)
        unsafe ccurl_set_number(handle, CURLOPT_MAXREDIRS, 5)
    }

    private func setTimeouts(_ request: HTTPRequest) {
        // To curl, zero means no limit.
        func milliseconds(_ limit: Duration) -> Int {
            max(1, Int(limit / Duration.milliseconds(1)))
        }
        let connect = milliseconds(configuration.connectTimeout)
        unsafe ccurl_set_number(handle, CURLOPT_CONNECTTIMEOUT_MS, connect)
        if let timeout = request.timeout ?? configuration.requestTimeout {
            unsafe ccurl_set_number(handle, CURLOPT_TIMEOUT_MS, milliseconds(timeout))
        }
        // Keepalives detect a dead peer during a long, quiet response.
        unsafe ccurl_set_number(handle, CURLOPT_TCP_KEEPALIVE, 1)
        unsafe ccurl_set_number(handle, CURLOPT_TCP_KEEPIDLE, 15)
        unsafe ccurl_set_number(handle, CURLOPT_TCP_KEEPINTVL, 3)
        guard request.timeout == nil else { return }
        let stall = Int(configuration.stallTimeout.components.seconds)
        unsafe ccurl_set_number(handle, CURLOPT_LOW_SPEED_LIMIT, 1)
        unsafe ccurl_set_number(handle, CURLOPT_LOW_SPEED_TIME, stall)
    }

    private func setCertificates(_ request: HTTPRequest) throws(HTTPError) {
        if let bundle = TrustedFile.systemBundle {
            unsafe ccurl_set_text(handle, CURLOPT_CAINFO, bundle)
            unsafe ccurl_set_text(handle, CURLOPT_PROXY_CAINFO, bundle)
        }
        if let file = configuration.trustedCertificates {
            unsafe ccurl_set_text(handle, CURLOPT_CAINFO, file)
            // Otherwise the system's CAs would be trusted too.
            unsafe ccurl_set_pointer(handle, CURLOPT_CAPATH, nil)
        }
        var codes: [CURLcode] = []
        if let text = configuration.trustedCertificatesPEM {
            unsafe ccurl_set_pointer(handle, CURLOPT_CAINFO, nil)
            unsafe ccurl_set_pointer(handle, CURLOPT_CAPATH, nil)
            unsafe codes.append(ccurl_set_trusted_text(handle, text))
        }
        if let identity = configuration.clientIdentity {
            unsafe codes.append(ccurl_set_blob(handle, CURLOPT_SSLCERT_BLOB, identity.certificate))
            unsafe codes.append(ccurl_set_blob(handle, CURLOPT_SSLKEY_BLOB, identity.key))
        }
        if codes.allSatisfy({ $0 == CURLE_OK }) { return }
        let problem =
            "libcurl cannot use certificates from memory; install its OpenSSL build, 7.77 or later"
        throw HTTPError(kind: .other, description: "\(request.address): \(problem)")
    }

    private func setMethod(_ request: HTTPRequest) {
        let (method, bodyCount) = (request.method, request.body.count)
        switch method {
        case .get: unsafe ccurl_set_number(handle, CURLOPT_HTTPGET, 1)
        case .head: unsafe ccurl_set_number(handle, CURLOPT_NOBODY, 1)
        case .delete where !request.hasBody:
            unsafe ccurl_set_text(handle, CURLOPT_CUSTOMREQUEST, method.rawValue)
        case .put, .post, .patch, .delete:
            // Use POST mode: curl's upload mode waits for "100 Continue" even for small bodies.
            unsafe ccurl_set_number(handle, CURLOPT_POST, 1)
            unsafe ccurl_set_size(handle, CURLOPT_POSTFIELDSIZE_LARGE, curl_off_t(bodyCount))
            unsafe ccurl_set_text(handle, CURLOPT_CUSTOMREQUEST, method.rawValue)
        }
    }

    private func failure(_ code: CURLcode, _ transfer: Transfer) -> HTTPError {
        let (request, reception) = (transfer.request, transfer.reception)
        let unread = transfer.transmission.failure
        let isProxyUntrusted =
            unsafe code == CURLE_PEER_FAILED_VERIFICATION && ccurl_rejected_proxy(handle)
        let kind: HTTPError.Kind =
            switch code {
            case CURLE_WRITE_ERROR: reception.isTooLarge ? .tooLarge : .stopped
            case CURLE_ABORTED_BY_CALLBACK: unread == nil ? .canceled : .other
            case CURLE_OPERATION_TIMEDOUT: .timeout
            case CURLE_PEER_FAILED_VERIFICATION, CURLE_SSL_CACERT_BADFILE,
                CURLE_SSL_ISSUER_ERROR:
                isProxyUntrusted ? .other : .untrusted
            case CURLE_COULDNT_RESOLVE_HOST, CURLE_COULDNT_RESOLVE_PROXY, CURLE_COULDNT_CONNECT,
                CURLE_SSL_CONNECT_ERROR, CURLE_SEND_ERROR, CURLE_RECV_ERROR, CURLE_GOT_NOTHING,
                CURLE_PARTIAL_FILE, CURLE_HTTP2, CURLE_HTTP2_STREAM:
                .unreachable
            default: .other
            }
        var text = unsafe String(cString: transfer.reason)
        if text.isEmpty { text = unsafe String(cString: curl_easy_strerror(code)) }
        let connection = isProxyUntrusted ? nil : connectionFailure(code, text, request)
        if reception.isTooLarge { text = "the response body is too large" }
        if isProxyUntrusted {
            text =
                "the HTTPS proxy is not trusted (\(text)); check its name, and add its CA to the "
                + "system's bundle or to the file that SSL_CERT_FILE names"
        }
        if kind == .canceled { text = "canceled" }
        if let unread { text = "cannot read the request body: \(unread)" }
        let what = "\(request.method.rawValue) \(request.address)"
        return HTTPError(kind: kind, description: "\(what): \(text)", connection: connection)
    }

    private func connectionFailure(
        _ code: CURLcode,
        _ text: String,
        _ request: HTTPRequest
    ) -> ConnectionFailure? {
        let hasResponse = unsafe ccurl_status(handle) != 0
        return switch code {
        case CURLE_COULDNT_RESOLVE_HOST: .noSuchName
        case CURLE_COULDNT_CONNECT: unsafe ccurl_was_refused(handle) ? .refused : nil
        case CURLE_OPERATION_TIMEDOUT: unsafe ccurl_is_connecting(handle) ? .timedOut : nil
        case CURLE_PEER_FAILED_VERIFICATION, CURLE_SSL_CONNECT_ERROR:
            ConnectionFailure(handshake: text)
        // libcurl takes a TLS alert for HTTP/0.9, which it does not support.
        case CURLE_GOT_NOTHING, CURLE_RECV_ERROR, CURLE_UNSUPPORTED_PROTOCOL:
            request.url.hasPrefix("http:") && !hasResponse ? .closedPlaintext : nil
        default: nil
        }
    }

    /// Buffers or streams one response body.
    @safe
    fileprivate final class ResponseBodySink {
        private let handle: UnsafeMutableRawPointer
        private let receive: Receiver?
        var head = ResponseHead()
        private(set) var body: [UInt8] = []
        private(set) var isTooLarge = false
        var isCanceled: () -> Bool = { false }

        init(_ handle: UnsafeMutableRawPointer, _ receive: Receiver?) {
            unsafe self.handle = handle
            self.receive = receive
        }

        func take(_ piece: [UInt8]) -> Bool {
            // Buffer the body of an error response for the caller: it is not the requested data.
            let status = unsafe ccurl_status(handle)
            if let receive, (200..<300).contains(status) { return receive(piece, status) }
            isTooLarge = body.count + piece.count > HTTPConnection.bodyLimit
            if !isTooLarge { body += piece }
            return !isTooLarge
        }
    }

    /// Tracks how much of a request body has been sent.
    fileprivate final class RequestBodySource {
        private let body: HTTPBody
        private var offset: Int64 = 0
        private(set) var failure: String?

        init(_ body: HTTPBody) { self.body = body }

        /// The next chunk, which is empty at the end. Nil if the body fails or ends early.
        func next(_ maxCount: Int) -> [UInt8]? {
            guard offset < body.count else { return [] }
            do {
                let piece = try body.read(offset, Int(min(Int64(maxCount), body.count - offset)))
                offset += Int64(piece.count)
                if !piece.isEmpty { return piece }
                failure = "unexpected end of data after \(offset) of \(body.count) bytes"
            } catch {
                failure = "\(error)"
            }
            return nil
        }

        func seek(to offset: Int64) -> Bool {
            guard (0...body.count).contains(offset) else { return false }
            self.offset = offset
            return true
        }
    }

    private let give: ccurl_sender = { bytes, size, count, context in
        guard let bytes = unsafe bytes, let context = unsafe context else { return 0 }
        let transmission = unsafe Unmanaged<RequestBodySource>.fromOpaque(context)
            .takeUnretainedValue()
        guard let piece = transmission.next(size * count) else { return Int(CURL_READFUNC_ABORT) }
        let buffer = unsafe UnsafeMutableRawBufferPointer(start: bytes, count: size * count)
        unsafe buffer.copyBytes(from: piece)
        return piece.count
    }

    /// curl rewinds when a reused connection turns out to be closed. The offset is absolute.
    private let seek: ccurl_seeker = { context, offset, _ in
        guard let context = unsafe context else { return CURL_SEEKFUNC_FAIL }
        let transmission = unsafe Unmanaged<RequestBodySource>.fromOpaque(context)
            .takeUnretainedValue()
        return transmission.seek(to: Int64(offset)) ? CURL_SEEKFUNC_OK : CURL_SEEKFUNC_FAIL
    }

    private let progress: ccurl_progress = { context, _, _, _, _ in
        guard let context = unsafe context else { return 0 }
        let reception = unsafe Unmanaged<ResponseBodySink>.fromOpaque(context).takeUnretainedValue()
        return reception.isCanceled() ? 1 : 0
    }

    private let takeHeader: ccurl_receiver = { bytes, size, count, context in
        guard let bytes = unsafe bytes, let context = unsafe context else { return 0 }
        let line = unsafe UnsafeRawBufferPointer(start: bytes, count: size * count)
        let reception = unsafe Unmanaged<ResponseBodySink>.fromOpaque(context).takeUnretainedValue()
        reception.head.add(unsafe Array(line))
        return line.count
    }

    private let take: ccurl_receiver = { bytes, size, count, context in
        guard let bytes = unsafe bytes, let context = unsafe context else { return 0 }
        let piece = unsafe UnsafeRawBufferPointer(start: bytes, count: size * count)
        let reception = unsafe Unmanaged<ResponseBodySink>.fromOpaque(context).takeUnretainedValue()
        return unsafe reception.take(Array(piece)) ? piece.count : 0
    }
}
