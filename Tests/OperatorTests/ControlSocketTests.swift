import NIOCore
import ProcessesAndFiles
import Testing

@Suite struct ControlSocketTests {
    @Test func `a state directory of any length has a socket path that can be bound`() throws {
        for length in 80...120 {
            let root = "/" + String(repeating: "a", count: length - 1)
            let path = ControlSocket.path(for: root)
            #expect(path.hasPrefix(root) == (length < 90))
            _ = try SocketAddress(unixDomainSocketPath: path)
        }
    }
}
