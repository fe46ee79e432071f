import MachineOperator
import NIOCore
import NIOPosix
import Testing

@Suite struct UnservedConnectionTests {
    /// Guards `init(accepted:)`, without which the operator crashes if a client connects while it
    /// stops.
    @Test func `an accepted connection that is never served can be dropped without a crash`()
        async throws
    {
        let group = MultiThreadedEventLoopGroup.singleton
        let accepted = group.next().makePromise(of: (any Channel).self)
        let server = try await ServerBootstrap(group: group).childChannelInitializer { channel in
            channel.eventLoop.makeCompletedFuture {
                _ = try NIOAsyncChannel<ByteBuffer, ByteBuffer>(accepted: channel)
                accepted.succeed(channel)
            }
        }.bind(host: "127.0.0.1", port: 0).get()
        let address = try #require(server.localAddress)
        let client = try await ClientBootstrap(group: group).connect(to: address).get()
        let connection = try await accepted.futureResult.get()

        try await client.close()
        try await connection.closeFuture.get()
        #expect(!connection.isActive)
        try await server.close()
    }
}
