import GRPC
import NIOCore
import TestKit
import Testing

struct GzipTests {
    /// 40,000 times `a`, from Python's `gzip.compress`.
    private static let letters: [UInt8] = {
        let start: [UInt8] = [
            31, 139, 8, 0, 0, 0, 0, 0, 2, 3, 237, 193, 49, 1, 0, 0, 0, 194, 160, 172, 235, 95, 194,
            203, 22, 64, 1,
        ]
        let end: [UInt8] = [55, 247, 184, 221, 243, 64, 156, 0, 0]
        return start + [UInt8](repeating: 0, count: 38) + end
    }()

    private func framed(_ body: [UInt8]) -> [UInt8] {
        [1] + Frames.big(UInt32(body.count)) + body
    }

    private func read(_ bytes: [UInt8], limit: Int = 40_000) throws -> ByteBuffer? {
        var reader = MessageReader(limit: limit)
        reader.encoding = "gzip"
        var chunk = ByteBuffer(bytes: bytes)
        return try reader.next(&chunk)
    }

    @Test
    func `a gzip message is rejected if it decompresses to more than the size limit`() throws {
        let message = try read(framed(Self.letters))
        #expect(message == ByteBuffer(repeating: 97, count: 40_000))
        let error = #expect(throws: GRPCStatus.self) {
            try read(framed(Self.letters), limit: 39_999)
        }
        let text = "grpc: received message after decompression larger than max 39999"
        #expect(error == GRPCStatus(.resourceExhausted, text))
    }

    @Test func `empty, truncated and damaged gzip data is rejected`() {
        var damaged = Self.letters
        damaged[damaged.count - 6] ^= 1
        let bodies: [[UInt8]] = [[], Array(Self.letters.dropLast(3)), damaged, [1, 2, 3, 4]]
        for body in bodies {
            let error = #expect(throws: GRPCStatus.self) { try read(framed(body)) }
            #expect(error?.code == .internalError)
        }
    }

    @Test func `the response to a gzip request is compressed`() async throws {
        let server = try await TestServer.start()
        let client = try await RawClient.connect(server.port)
        let head = Frames.request("/test.Echo/Unary", extra: [("grpc-encoding", "gzip")])
        try await client.send(Frames.preface + Frames.settings())
        try await client.send(Frames.headers(1, head))
        try await client.send(Frames.frame(0, 1, 1, framed(Self.letters)))
        try await eventually("the trailers arrive") {
            client.frames.filter { $0.type == 1 }.count == 2
        }
        let headers = HeaderDecoder().decode(client.frames.filter { $0.type == 1 })
        #expect(headers.first?["grpc-encoding"] == "gzip")
        let data: [UInt8] = client.frames.filter { $0.type == 0 }.flatMap(\.payload)
        #expect(data.count < 1_000)
        let message = try read(data)
        #expect(message == ByteBuffer(repeating: 97, count: 40_000))
        await client.close()
        await server.stop()
    }
}
