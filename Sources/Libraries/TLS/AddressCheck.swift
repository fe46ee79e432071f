import CTLS
import Dispatch
import NIOCore

/// etcd's check that a peer connects from a host that its certificate lists.
struct AddressCheck: Sendable {
    let address: String
    let hosts: [String]

    var refusal: TLSError {
        let list: String = hosts.joined(separator: " ")
        return TLSError(
            "the client's address \(address) is not among its certificate's hosts: \(list)"
        )
    }

    /// Completes at once unless names have to be resolved. A certificate without hosts passes.
    func run(on loop: any EventLoop) -> EventLoopFuture<Bool> {
        let names = hosts.filter { !isIPAddress($0) }
        let isListed = hosts.isEmpty || hosts.filter(isIPAddress).contains(where: hasAddress)
        if isListed || names.isEmpty { return loop.makeSucceededFuture(isListed) }
        let promise = loop.makePromise(of: Bool.self)
        // Unlike the global queues, a new serial queue gets a thread however many are blocked.
        DispatchQueue(label: "address-check").async { promise.succeed(self.resolves(names)) }
        return promise.futureResult
    }

    /// Blocks. A wildcard can match only through the reverse lookup.
    private func resolves(_ names: [String]) -> Bool {
        if names.contains(where: { !$0.hasPrefix("*.") && hasAddress($0) }) { return true }
        let reverse = unsafe takeText(ctls_address_name(address))
        return names.contains { name in
            name.hasPrefix("*.") ? reverse.hasSuffix(String(name.dropFirst())) : name == reverse
        }
    }

    private func hasAddress(_ host: String) -> Bool { unsafe ctls_host_has_address(host, address) }

    private func isIPAddress(_ host: String) -> Bool { unsafe ctls_is_ip_address(host) }
}
