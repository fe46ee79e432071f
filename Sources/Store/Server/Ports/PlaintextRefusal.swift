import NIOCore

/// Tells a plaintext client that the port requires TLS. The client is not authenticated, so the
/// response is fixed, and its bytes reach no HTTP parser.
///
/// A gRPC client shows a message only as the status of a call, so its first call gets one. The code
/// is Unavailable, as for a closed connection, so clients and probes take the member for absent.
struct PlaintextRefusal {
    private static let message =
        "this port requires TLS; see Troubleshooting.md#a-client-lacks-tls in the operator's manual"
    /// Far more than a client sends before its first call.
    private static let maxBytes = 4_096

    private var received = ByteBuffer()
    private var hasSentSettings = false
    /// The offset of the next HTTP/2 frame. The first follows the client's preface.
    private var offset = 24
    /// Nothing more will be sent.
    private(set) var isFinished = false

    /// Returns what to send in response to the client's next bytes, which may be nothing.
    mutating func respond(to bytes: ByteBuffer) -> ByteBuffer {
        received.writeImmutableBuffer(bytes)
        guard let found = ProtocolSniffer.judge(received.readableBytesView) else {
            return ByteBuffer()
        }
        if found == .http1 {
            isFinished = true
            let fields = "Connection: close\r\nContent-Length: \(Self.message.utf8.count + 1)\r\n"
            return ByteBuffer(string: "HTTP/1.1 400 Bad Request\r\n\(fields)\r\n\(Self.message)\n")
        }
        var output = ByteBuffer()
        if !hasSentSettings { output.writeBytes([0, 0, 0, 4, 0, 0, 0, 0, 0] as [UInt8]) }
        hasSentSettings = true
        // A frame begins with a length of 24 bits, a type, flags, and a stream. Type 1 is HEADERS.
        while let head = received.getInteger(at: offset, as: UInt32.self),
            let stream = received.getInteger(at: offset + 5, as: UInt32.self)
        {
            if head & 0xFF == 1 {
                Self.writeStatus(on: stream, to: &output)
                isFinished = true
                return output
            }
            offset += 9 + Int(head >> 8)
        }
        isFinished = received.readableBytes > Self.maxBytes
        return output
    }

    private static func writeStatus(on stream: UInt32, to output: inout ByteBuffer) {
        let fields: [(String, String)] = [
            (":status", "200"), ("content-type", "application/grpc"), ("grpc-status", "14"),
            ("grpc-message", message),
        ]
        // HPACK literals without indexing. A length below 127 takes one byte.
        var block: [UInt8] = []
        for (name, value) in fields {
            block.append(0)
            for text in [name, value] {
                block.append(UInt8(text.utf8.count))
                block.append(contentsOf: text.utf8)
            }
        }
        let head: UInt32 = (UInt32(block.count) << 8) | 1
        output.writeInteger(head)
        output.writeInteger(UInt8(5))  // END_STREAM and END_HEADERS
        output.writeInteger(stream)
        output.writeBytes(block)
    }
}
