import EtcdProto
import FoundationEssentials
import NIOCore
import Server
import SwiftProtobuf
import Testing

@Suite struct MessageBufferTests {
    @Test(arguments: [0, 1, 300, 70_000])
    func `a protobuf request has the same encoding in a ByteBuffer as in an array`(size: Int) throws
    {
        var put = PutRequest()
        put.value = Data(repeating: 7, count: size)
        let expected: [UInt8] = try put.serializedBytes()
        let encoded = try put.serializedBuffer()
        #expect(Array(buffer: encoded) == expected)

        var framed = ByteBuffer(repeating: 0xFF, count: 5)
        framed.writeBytes(expected)
        framed.moveReaderIndex(forwardBy: 5)
        let decoded = try PutRequest(clientRequest: framed)
        #expect(decoded == put)
    }

    @Test func `a truncated protobuf request fails to decode`() {
        let bytes: [UInt8] = [0x0A, 5, 1]
        let decoded = try? PutRequest(clientRequest: ByteBuffer(bytes: bytes))
        #expect(decoded == nil)
    }
}
