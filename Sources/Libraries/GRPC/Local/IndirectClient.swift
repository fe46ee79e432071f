import NIOCore

/// The client of a call that has no connection on this event loop.
protocol IndirectClient: AnyObject {
    var path: String { get }
    var origin: CallOrigin { get }
    var maxRequestSize: Int { get }
    /// Response bytes not yet delivered to the client.
    var bufferedBytes: Int { get }

    func enqueue(_ response: OutgoingMessage)
    func end(_ status: GRPCStatus)
    func drainConnection()
    /// Reports that the stream has read `count` more bytes of framed requests.
    func consumed(_ count: Int)
}

extension ServerCall {
    /// Passes a request framed as on the wire, so that all kinds of call get the same checks.
    final func received(message: ByteBuffer) {
        var frame = ByteBuffer()
        frame.writeInteger(0 as UInt8)
        frame.writeInteger(UInt32(clamping: message.readableBytes))
        frame.writeImmutableBuffer(message)
        received(frame)
    }
}
