package import NIOCore

extension SocketAddress {
    /// Converts an IPv4-mapped address (`::ffff:a.b.c.d`) to IPv4. Others are returned unchanged.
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
