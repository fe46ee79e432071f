// The only file that touches libcurl.
private import CLibCurl

/// Sends requests one after the other, over connections that stay open in between.
///
/// It blocks the thread that calls it, and serves one at a time.
@safe
package final class HTTPConnection {
    /// What holds for all requests.
    package struct Configuration: Hashable, Sendable {
        /// A file with the certificates that are trusted; nil: the system's.
        package var trustedCertificates: String?
        package var connectTimeout = Duration.seconds(10)
        /// How long not a single byte may move before a request is given up.
        package var stallTimeout = Duration.seconds(60)
        /// The limit for a whole request, in whole seconds; nil: none.
        package var requestTimeout: Duration?
        /// False: `http_proxy` and related environment variables are ignored.
        package var usesProxy = true

        package init() {}
    }

    /// More than any answer that is wanted whole.
    private static let bodyLimit = 16 << 20

    private let handle: UnsafeMutableRawPointer
    private let configuration: Configuration

    package init(_ configuration: Configuration = Configuration()) {
        // Safe to call again; it fails only where there is no memory.
        curl_global_init(Int(CURL_GLOBAL_DEFAULT))
        guard let handle = unsafe curl_easy_init() else { fatalError("cannot initialize libcurl") }
        unsafe self.handle = handle
        self.configuration = configuration
    }

    deinit { unsafe curl_easy_cleanup(handle) }

    /// Takes a piece of an answer's body, with the answer's status; false ends the request with
    /// `.stopped`.
    package typealias Receiver = (_ piece: [UInt8], _ status: Int) -> Bool

    /// Sends a request and waits for the whole answer.
    package func send(_ request: HTTPRequest) throws(HTTPError) -> HTTPResponse {
        try unsafe send(request, Reception(handle, nil))
    }

    /// The same, with the body of a successful answer handed over piece by piece instead of being
    /// in memory.
    package func send(
        _ request: HTTPRequest,
        _ receive: Receiver
    ) throws(HTTPError) -> HTTPResponse {
        try withoutActuallyEscaping(receive) { receive in
            Result { () throws(HTTPError) in try unsafe send(request, Reception(handle, receive)) }
        }.get()
    }

    private func send(
        _ request: HTTPRequest,
        _ reception: Reception
    ) throws(HTTPError) -> HTTPResponse {
        // curl sends header values unchecked, so a line break would start another header.
        for header in request.headers where header.value.contains(where: \.isNewline) {
            throw HTTPError(
                kind: .other,
                description: "\(request.address): the value of \(header.name) has a line break"
            )
        }
        // It forgets the options and keeps the connections.
        unsafe curl_easy_reset(handle)
        var headers: UnsafeMutablePointer<curl_slist>?
        defer { unsafe curl_slist_free_all(headers) }
        for header in request.headers {
            unsafe headers = curl_slist_append(headers, "\(header.name): \(header.value)")
        }
        unsafe ccurl_set_pointer(handle, CURLOPT_HTTPHEADER, headers)
        setCommonOptions(request)
        let transmission = Transmission(request.body)
        if request.method == .put || request.method == .post {
            unsafe ccurl_set_sender(
                handle,
                give,
                seek,
                Unmanaged.passUnretained(transmission).toOpaque()
            )
        }
        var reason = [CChar](repeating: 0, count: Int(CURL_ERROR_SIZE))
        let code = unsafe reason.withUnsafeMutableBytes { reason in
            unsafe ccurl_set_pointer(handle, CURLOPT_ERRORBUFFER, reason.baseAddress)
            unsafe ccurl_set_receiver(
                handle,
                take,
                Unmanaged.passUnretained(reception).toOpaque()
            )
            return withExtendedLifetime((reception, transmission)) {
                unsafe curl_easy_perform(handle)
            }
        }
        guard code == CURLE_OK else {
            throw failure(code, reception, transmission.failure, reason, request)
        }
        return HTTPResponse(
            status: unsafe ccurl_status(handle),
            headers: answeredHeaders(),
            body: reception.body
        )
    }

    private func setCommonOptions(_ request: HTTPRequest) {
        set(request.method, bodyCount: request.body.count)
        unsafe ccurl_set_text(handle, CURLOPT_URL, request.url)
        unsafe ccurl_set_text(handle, CURLOPT_USERAGENT, "etcd-operator")
        unsafe ccurl_set_text(handle, CURLOPT_PROTOCOLS_STR, "http,https")
        unsafe ccurl_set_number(handle, CURLOPT_NOSIGNAL, 1)
        unsafe ccurl_set_number(
            handle,
            CURLOPT_CONNECTTIMEOUT,
            Int(configuration.connectTimeout.components.seconds)
        )
        unsafe ccurl_set_number(handle, CURLOPT_LOW_SPEED_LIMIT, 1)
        unsafe ccurl_set_number(
            handle,
            CURLOPT_LOW_SPEED_TIME,
            Int(configuration.stallTimeout.components.seconds)
        )
        if let file = configuration.trustedCertificates {
            unsafe ccurl_set_text(handle, CURLOPT_CAINFO, file)
            // Else the system's would do as well.
            unsafe ccurl_set_pointer(handle, CURLOPT_CAPATH, nil)
        }
        if let timeout = configuration.requestTimeout {
            unsafe ccurl_set_number(handle, CURLOPT_TIMEOUT, Int(timeout.components.seconds))
        }
        if !configuration.usesProxy { unsafe ccurl_set_text(handle, CURLOPT_PROXY, "") }
        guard request.followsRedirects else { return }
        unsafe ccurl_set_number(handle, CURLOPT_FOLLOWLOCATION, 1)
        unsafe ccurl_set_number(handle, CURLOPT_MAXREDIRS, 5)
        // Never from an encrypted connection to one that is not.
        let allowed = request.url.hasPrefix("https:") ? "https" : "http,https"
        unsafe ccurl_set_text(handle, CURLOPT_REDIR_PROTOCOLS_STR, allowed)
    }

    private func set(_ method: HTTPRequest.Method, bodyCount: Int64) {
        switch method {
        case .get: unsafe ccurl_set_number(handle, CURLOPT_HTTPGET, 1)
        case .head: unsafe ccurl_set_number(handle, CURLOPT_NOBODY, 1)
        case .delete: unsafe ccurl_set_text(handle, CURLOPT_CUSTOMREQUEST, method.rawValue)
        case .put, .post:
            // What curl itself calls an upload would ask the server first, however small it is.
            unsafe ccurl_set_number(handle, CURLOPT_POST, 1)
            unsafe ccurl_set_size(handle, CURLOPT_POSTFIELDSIZE_LARGE, curl_off_t(bodyCount))
            unsafe ccurl_set_text(handle, CURLOPT_CUSTOMREQUEST, method.rawValue)
        }
    }

    private func answeredHeaders() -> [String: String] {
        var headers: [String: String] = [:]
        var header = unsafe curl_easy_nextheader(handle, UInt32(CURLH_HEADER), -1, nil)
        while let found = unsafe header {
            let name = unsafe String(cString: found.pointee.name).lowercased()
            headers[name] = unsafe String(cString: found.pointee.value)
            unsafe header = curl_easy_nextheader(handle, UInt32(CURLH_HEADER), -1, found)
        }
        return headers
    }

    private func failure(
        _ code: CURLcode,
        _ reception: Reception,
        _ unread: String?,
        _ reason: [CChar],
        _ request: HTTPRequest
    ) -> HTTPError {
        let kind: HTTPError.Kind =
            switch code {
            case CURLE_WRITE_ERROR: reception.isTooLarge ? .tooLarge : .stopped
            case CURLE_OPERATION_TIMEDOUT: .timeout
            case CURLE_PEER_FAILED_VERIFICATION, CURLE_SSL_CACERT_BADFILE,
                CURLE_SSL_ISSUER_ERROR:
                .untrusted
            case CURLE_COULDNT_RESOLVE_HOST, CURLE_COULDNT_RESOLVE_PROXY, CURLE_COULDNT_CONNECT,
                CURLE_SSL_CONNECT_ERROR, CURLE_SEND_ERROR, CURLE_RECV_ERROR, CURLE_GOT_NOTHING,
                CURLE_PARTIAL_FILE, CURLE_HTTP2, CURLE_HTTP2_STREAM:
                .unreachable
            default: .other
            }
        let bytes = reason.prefix { $0 != 0 }.map(UInt8.init(bitPattern:))
        var text = String(decoding: bytes, as: UTF8.self)
        if text.isEmpty { text = unsafe String(cString: curl_easy_strerror(code)) }
        if reception.isTooLarge { text = "the response body is too large" }
        if let unread { text = "cannot read the request body: \(unread)" }
        let what = "\(request.method.rawValue) \(request.address)"
        return HTTPError(kind: kind, description: "\(what): \(text)")
    }

    /// What arrives of one answer's body.
    @safe
    private final class Reception {
        private let handle: UnsafeMutableRawPointer
        private let receive: Receiver?
        private(set) var body: [UInt8] = []
        private(set) var isTooLarge = false

        init(_ handle: UnsafeMutableRawPointer, _ receive: Receiver?) {
            unsafe self.handle = handle
            self.receive = receive
        }

        func take(_ piece: [UInt8]) -> Bool {
            // What a refusal says is for whoever asked, and not what was asked for.
            let status = unsafe ccurl_status(handle)
            if let receive, (200..<300).contains(status) { return receive(piece, status) }
            isTooLarge = body.count + piece.count > HTTPConnection.bodyLimit
            if !isTooLarge { body += piece }
            return !isTooLarge
        }
    }

    /// How far a request's body is sent.
    private final class Transmission {
        private let body: HTTPBody
        private var offset: Int64 = 0
        private(set) var failure: String?

        init(_ body: HTTPBody) { self.body = body }

        /// Nil where there should be more and is not.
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
        let transmission = unsafe Unmanaged<Transmission>.fromOpaque(context).takeUnretainedValue()
        guard let piece = transmission.next(size * count) else { return Int(CURL_READFUNC_ABORT) }
        let buffer = unsafe UnsafeMutableRawBufferPointer(start: bytes, count: size * count)
        unsafe buffer.copyBytes(from: piece)
        return piece.count
    }

    /// curl goes back when a kept connection turns out to be closed. It counts from the start.
    private let seek: ccurl_seeker = { context, offset, _ in
        guard let context = unsafe context else { return CURL_SEEKFUNC_FAIL }
        let transmission = unsafe Unmanaged<Transmission>.fromOpaque(context).takeUnretainedValue()
        return transmission.seek(to: Int64(offset)) ? CURL_SEEKFUNC_OK : CURL_SEEKFUNC_FAIL
    }

    private let take: ccurl_receiver = { bytes, size, count, context in
        guard let bytes = unsafe bytes, let context = unsafe context else { return 0 }
        let piece = unsafe UnsafeRawBufferPointer(start: bytes, count: size * count)
        let reception = unsafe Unmanaged<Reception>.fromOpaque(context).takeUnretainedValue()
        return unsafe reception.take(Array(piece)) ? piece.count : 0
    }
}
