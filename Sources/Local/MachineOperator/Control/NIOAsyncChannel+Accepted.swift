package import NIOCore

extension NIOAsyncChannel {
    /// Wraps a connection that a server has accepted.
    ///
    /// NIO traps if the wrapper of an open connection is released unused, yet a server that stops
    /// drops the connections that it has not handed out. So the connection retains its wrapper.
    package init(accepted channel: any Channel) throws {
        try self.init(wrappingChannelSynchronously: channel)
        channel.closeFuture.whenComplete { [self] _ in withExtendedLifetime(self) {} }
    }
}
