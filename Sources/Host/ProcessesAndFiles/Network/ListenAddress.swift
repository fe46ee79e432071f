import ClusterAPI
package import Controller
import Glibc

/// Members advertise a host name as it is, but etcd listens only on IP addresses.
package enum ListenAddress {
    static func isName(_ host: String) -> Bool {
        (try? NetworkAddress(parsing: host))?.isName == true
    }

    /// A member's arguments with an IP address in place of the host name in its listen URLs. It is
    /// resolved at every start and never stored, so that members follow a change in DNS.
    package static func resolve(
        in arguments: [String],
        host: String
    ) throws(OperatorError) -> [String] {
        guard isName(host) else { return arguments }
        let address = try of(host)
        let flags = ["--listen-client-urls=", "--listen-peer-urls=", "--listen-metrics-urls="]
        let literal = address.contains(":") ? "[\(address)]" : address
        return arguments.map { argument in
            guard flags.contains(where: argument.hasPrefix) else { return argument }
            // A port that serves both schemes has two URLs.
            return argument.replacing("://\(host):", with: "://\(literal):")
        }
    }

    /// The first of a name's addresses that belongs to this machine, preferring IPv4 as etcd does
    /// for `localhost`. An IP address is returned unchanged.
    static func of(_ host: String) throws(OperatorError) -> String {
        guard isName(host) else { return host }
        let all = try addresses(of: host)
        let ordered = all.filter { !$0.contains(":") } + all.filter { $0.contains(":") }
        // A blocked name often resolves to the wildcard, which would expose every interface.
        for address in ordered where (try? NetworkAddress(parsing: address)) != nil {
            if PortCheck.of(address, port: 0) == .free { return address }
        }
        let found = all.joined(separator: ", ")
        throw failure("\(host) resolves to \(found), not to a usable address of this machine")
    }

    /// Whether a lookup of the name succeeds and returns this IP address.
    package static func resolves(_ host: String, to address: String) -> Bool {
        (try? addresses(of: host))?.contains(address) == true
    }

    private static func addresses(of host: String) throws(OperatorError) -> [String] {
        var hints = unsafe addrinfo()
        unsafe hints.ai_socktype = Int32(SOCK_STREAM.rawValue)
        var list: UnsafeMutablePointer<addrinfo>?
        let code = unsafe getaddrinfo(host, nil, &hints, &list)
        guard code == 0 else {
            let reason = unsafe String(cString: gai_strerror(code))
            throw failure("cannot resolve \(host): \(reason)")
        }
        defer { unsafe freeaddrinfo(list) }
        var found: [String] = []
        var next = unsafe list
        while let entry = unsafe next {
            var buffer = [CChar](repeating: 0, count: 128)
            let address = unsafe entry.pointee.ai_addr
            let length = unsafe entry.pointee.ai_addrlen
            if unsafe getnameinfo(address, length, &buffer, 128, nil, 0, NI_NUMERICHOST) == 0 {
                let bytes = buffer.prefix(while: { $0 != 0 }).map(UInt8.init(bitPattern:))
                found.append(String(decoding: bytes, as: UTF8.self))
            }
            unsafe next = entry.pointee.ai_next
        }
        return found
    }

    private static func failure(_ what: String) -> OperatorError {
        OperatorError(.portInUse, what, remedy: "correct spec.network.address")
    }
}
