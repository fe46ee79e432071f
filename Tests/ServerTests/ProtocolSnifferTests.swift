import NIOCore
import NIOEmbedded
import Server
import Testing

/// One port, two protocols.
@Suite struct ProtocolSnifferTests {
    @Test(arguments: ["PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n", "PRI", "PRI * H"])
    func `HTTP2 is detected by its preface`(text: String) {
        #expect(ProtocolSniffer.judge(text.utf8) == .http2)
    }

    @Test(arguments: ["GET / HTTP/1.1", "POST /v3/kv/put", "PUT ", "G", "PRX", "\u{16}\u{3}\u{1}"])
    func `a connection without the HTTP2 preface is treated as HTTP1`(text: String) {
        #expect(ProtocolSniffer.judge(text.utf8) == .http1)
    }

    @Test(arguments: ["", "P", "PR"])
    func `protocol detection waits for more bytes after a partial preface`(text: String) {
        #expect(ProtocolSniffer.judge(text.utf8) == nil)
    }

    private func connect(_ delay: HandshakeDelay, sending text: String) throws -> EmbeddedChannel {
        let channel = EmbeddedChannel(handler: ProtocolSniffer(delay: delay) { _, _ in })
        try channel.connect(to: SocketAddress(ipAddress: "127.0.0.1", port: 1)).wait()
        try channel.writeInbound(ByteBuffer(string: text))
        return channel
    }

    private func passed(_ channel: EmbeddedChannel, after milliseconds: Int64) throws -> String? {
        channel.embeddedEventLoop.advanceTime(by: .milliseconds(milliseconds))
        return try channel.readInbound(as: ByteBuffer.self).map { String(buffer: $0) }
    }

    @Test func `an unready member delays an HTTP2 handshake by half a second`() throws {
        let channel = try connect(HandshakeDelay(), sending: "PRI")
        try channel.writeInbound(ByteBuffer(string: " * HTTP"))
        #expect(try passed(channel, after: 490) == nil)
        #expect(try passed(channel, after: 10) == "PRI * HTTP")
    }

    @Test func `the delay of a handshake ends when the member has caught up`() throws {
        let delay = HandshakeDelay()
        let waiting = try connect(delay, sending: "PRI")
        delay.end()
        #expect(try passed(waiting, after: 10) == "PRI")
        #expect(try passed(try connect(delay, sending: "PRI"), after: 0) == "PRI")
    }

    @Test func `an unready member does not delay an HTTP probe`() throws {
        #expect(try passed(try connect(HandshakeDelay(), sending: "GET"), after: 0) == "GET")
    }
}
