import Libc

/// The system's blocking name lookup.
enum HostLookup {
    struct Failure: Error, CustomStringConvertible {
        let description: String
    }

    /// The IP addresses of a name, in the system's order of preference.
    static func addresses(of host: String) throws(Failure) -> [String] {
        var hints = unsafe addrinfo()
        unsafe hints.ai_socktype = streamSocketType
        var list: UnsafeMutablePointer<addrinfo>?
        let code = unsafe getaddrinfo(host, nil, &hints, &list)
        guard code == 0 else {
            let reason = unsafe String(cString: gai_strerror(code))
            throw Failure(description: "cannot resolve \(host): \(reason)")
        }
        defer { unsafe freeaddrinfo(list) }
        var found: [String] = []
        var next = unsafe list
        while let entry = unsafe next {
            var text = [CChar](repeating: 0, count: 128)
            let size = unsafe entry.pointee.ai_addrlen
            let flags = NI_NUMERICHOST
            if unsafe getnameinfo(entry.pointee.ai_addr, size, &text, 128, nil, 0, flags) == 0 {
                let bytes = text.prefix(while: { $0 != 0 }).map(UInt8.init(bitPattern:))
                found.append(String(decoding: bytes, as: UTF8.self))
            }
            unsafe next = entry.pointee.ai_next
        }
        return found
    }
}
