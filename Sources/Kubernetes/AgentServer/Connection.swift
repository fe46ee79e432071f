import CTLS

/// Reads HTTP/1 requests from one client and writes responses, blocking the thread that created it.
///
/// A result of nil or false means that the connection is finished.
@safe
final class Connection {
    private static let headLimit = 16 << 10
    private static let chunkSize = 16 << 10

    private let stream: OpaquePointer
    /// Received and not yet consumed.
    private var buffer: [UInt8] = []

    /// Plaintext if there is no context. The caller closes the descriptor afterwards.
    init?(descriptor: Int32, context: TLSContext?) {
        guard let stream = unsafe ctls_stream_create(descriptor, context?.pointer) else {
            return nil
        }
        unsafe self.stream = stream
    }

    deinit { unsafe ctls_stream_free(stream) }

    /// Limits the total time of the following calls.
    func setDeadline(seconds: Int32) {
        unsafe ctls_set_deadline(stream, seconds)
    }

    func handshake() -> Bool {
        unsafe ctls_handshake(stream)
    }

    func readHead() -> RequestHead? {
        let blankLine: [UInt8] = [13, 10, 13, 10]
        while true {
            if let end = buffer.firstRange(of: blankLine) {
                let text = String(decoding: buffer[..<end.lowerBound], as: UTF8.self)
                buffer.removeFirst(end.upperBound)
                let head = RequestHead(text)
                if head == nil { refuse(400, "the request is not valid HTTP/1") }
                return head
            }
            guard buffer.count < Connection.headLimit else {
                refuse(431, "the request's headers are too large")
                return nil
            }
            guard receive() else { return nil }
        }
    }

    func readBody(count: Int) -> [UInt8]? {
        while buffer.count < count {
            guard receive() else { return nil }
        }
        let body = Array(buffer[..<count])
        buffer = Array(buffer[count...])
        return body
    }

    func respond(_ status: Int, _ body: [UInt8], keepAlive: Bool) -> Bool {
        var head = "HTTP/1.1 \(status) \r\nContent-Length: \(body.count)\r\n"
        head += keepAlive ? "\r\n" : "Connection: close\r\n\r\n"
        return send(Array(head.utf8)) && send(body)
    }

    /// Sends the connection's last response.
    func refuse(_ status: Int, _ message: String) {
        _ = respond(status, Array("\(message)\n".utf8), keepAlive: false)
    }

    func send(_ bytes: [UInt8]) -> Bool {
        unsafe ctls_write(stream, bytes, bytes.count)
    }

    private func receive() -> Bool {
        var chunk = [UInt8](repeating: 0, count: Connection.chunkSize)
        let count = unsafe ctls_read(stream, &chunk, Int32(Connection.chunkSize))
        buffer.append(contentsOf: chunk.prefix(Int(count)))
        return count > 0
    }
}
