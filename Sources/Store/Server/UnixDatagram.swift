import Glibc

/// Messages to systemd's Unix datagram sockets.
enum UnixDatagram {
    /// Sends without waiting, and returns zero or the error number. A path that begins with `@` is
    /// in the abstract namespace.
    static func send(_ message: [UInt8], to socket: String) -> Int32 {
        var path = Array(socket.utf8)
        if path.first == UInt8(ascii: "@") { path[0] = 0 }
        var address = sockaddr_un()
        address.sun_family = sa_family_t(AF_UNIX)
        guard path.count < MemoryLayout.size(ofValue: address.sun_path) else { return ENAMETOOLONG }
        unsafe withUnsafeMutableBytes(of: &address.sun_path) { unsafe $0.copyBytes(from: path) }
        let kind = Int32(SOCK_DGRAM.rawValue) | Int32(SOCK_CLOEXEC.rawValue)
        let descriptor = Glibc.socket(AF_UNIX, kind, 0)
        guard descriptor >= 0 else { return errno }
        defer { close(descriptor) }
        let length = socklen_t(MemoryLayout<sa_family_t>.size + path.count)
        let sent = unsafe withUnsafePointer(to: &address) { pointer in
            unsafe pointer.withMemoryRebound(to: sockaddr.self, capacity: 1) { generic in
                let flags = Int32(MSG_DONTWAIT | MSG_NOSIGNAL)
                return unsafe sendto(descriptor, message, message.count, flags, generic, length)
            }
        }
        return sent < 0 ? errno : 0
    }
}
