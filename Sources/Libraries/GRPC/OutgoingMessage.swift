package import NIOCore

/// A message in one or two parts. Many messages can end in the same tail without copying it.
package struct OutgoingMessage: Sendable {
    let head: ByteBuffer
    let tail: ByteBuffer?
    var charge: ResponseBudget.Charge?

    package init(_ head: ByteBuffer, tail: ByteBuffer? = nil) {
        self.head = head
        self.tail = tail
    }

    package var size: Int { head.readableBytes + (tail?.readableBytes ?? 0) }

    /// The whole message in one buffer; a copy if it has a tail.
    package var joined: ByteBuffer {
        guard let tail else { return head }
        var whole = ByteBufferAllocator().buffer(capacity: size)
        whole.writeImmutableBuffer(head)
        whole.writeImmutableBuffer(tail)
        return whole
    }
}
