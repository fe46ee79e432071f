package import NIOCore

extension SocketAddress {
    /// The IPv4 address that a dual-stack socket reports as `::ffff:a.b.c.d`; any other as it is.
    package var unmapped: SocketAddress {
        let prefix = "::ffff:"
        guard case .v6 = self, let text = ipAddress, text.hasPrefix(prefix), let port,
            let plain = try? SocketAddress(
                ipAddress: String(text.dropFirst(prefix.count)),
                port: port
            )
        else { return self }
        return plain
    }
}
