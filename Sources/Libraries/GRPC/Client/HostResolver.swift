import Dispatch
package import NIOCore
package import NIOPosix
import Synchronization

/// Resolves host names so that a slow name delays only the connections to that name.
///
/// NIO's own resolver runs all lookups of an event loop on one queue and cannot cancel them, so
/// the retries for one dead peer would starve the others. Here each name has its own thread, and
/// at most one lookup in flight.
package final class HostResolver: Sendable {
    /// Blocks until it has the IP addresses of a name.
    package typealias Lookup = @Sendable (_ name: String) throws -> [String]

    package static let shared = HostResolver(lookup: { try HostLookup.addresses(of: $0) })

    private struct State {
        /// The callers of each lookup in flight.
        var waiting: [String: [EventLoopPromise<[String]>]] = [:]
        var recent: [String: (addresses: [String], expiry: NIODeadline)] = [:]
    }

    private let state = Mutex(State())
    private let now: @Sendable () -> NIODeadline
    private let lookup: Lookup

    package init(
        now: @escaping @Sendable () -> NIODeadline = { NIODeadline.now() },
        lookup: @escaping Lookup
    ) {
        self.now = now
        self.lookup = lookup
    }

    /// The IP addresses of a host. An IP address is returned without a lookup.
    package func addresses(of host: String, on loop: any EventLoop) -> EventLoopFuture<[String]> {
        if (try? SocketAddress(ipAddress: host, port: 0)) != nil {
            return loop.makeSucceededFuture([host])
        }
        let start = now()
        let promise = loop.makePromise(of: [String].self)
        let (known, isFirst) = state.withLock { state -> ([String]?, Bool) in
            if let recent = state.recent[host], start < recent.expiry {
                return (recent.addresses, false)
            }
            state.waiting[host, default: []].append(promise)
            return (nil, state.waiting[host]?.count == 1)
        }
        if let known { promise.succeed(known) }
        if isFirst {
            // Unlike the global queues, a new serial queue gets a thread however many are blocked.
            DispatchQueue(label: "host-lookup").async { self.resolve(host, since: start) }
        }
        return promise.futureResult
    }

    private func resolve(_ host: String, since start: NIODeadline) {
        let result = Result<[String], any Error> { try lookup(host) }
        let end = now()
        let waiting = state.withLock { state -> [EventLoopPromise<[String]>] in
            state.recent = state.recent.filter { end < $0.value.expiry }
            if case .success(let addresses) = result {
                // The callers of a slow lookup may have timed out. Keeping the result for as long
                // as it took lets their retries connect, and hardly caches a fast lookup at all.
                let elapsed: TimeAmount = end - start
                state.recent[host] = (addresses: addresses, expiry: end + elapsed)
            }
            return state.waiting.removeValue(forKey: host) ?? []
        }
        for promise in waiting { promise.completeWith(result) }
    }
}

extension ClientBootstrap {
    /// Use this instead of `connect(host:port:)`. The connect timeout includes the lookup.
    package func connect(
        resolving host: String,
        port: Int,
        on loop: any EventLoop,
        with hosts: HostResolver = .shared
    ) -> EventLoopFuture<any Channel> {
        let answer = PendingAddresses(found: hosts.addresses(of: host, on: loop))
        return resolver(answer).connect(host: host, port: port)
    }
}

/// Presents one lookup as the two queries that NIO makes for a connection.
private struct PendingAddresses: Resolver, Sendable {
    let found: EventLoopFuture<[String]>

    func initiateAQuery(host: String, port: Int) -> EventLoopFuture<[SocketAddress]> {
        addresses(port: port, isIPv6: false)
    }

    func initiateAAAAQuery(host: String, port: Int) -> EventLoopFuture<[SocketAddress]> {
        addresses(port: port, isIPv6: true)
    }

    /// Other connections may be waiting for the same lookup.
    func cancelQueries() {}

    private func addresses(port: Int, isIPv6: Bool) -> EventLoopFuture<[SocketAddress]> {
        found.flatMapThrowing { (all: [String]) throws -> [SocketAddress] in
            let family = all.filter { $0.contains(":") == isIPv6 }
            return try family.map { try SocketAddress(ipAddress: $0, port: port) }
        }
    }
}
