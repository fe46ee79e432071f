import Dispatch
import GRPC
import NIOCore
import NIOPosix
import Synchronization
import Testing

/// A name service in which names that start with "slow" block until they are released.
private final class FakeNames: Sendable {
    struct Unknown: Error {}

    let release = DispatchSemaphore(value: 0)
    private let asked = Mutex<[String]>([])
    private let seconds = Mutex<UInt64>(0)

    var lookups: [String] { asked.withLock { $0 } }

    func advance(by time: UInt64) { seconds.withLock { $0 += time } }

    func resolver() -> HostResolver {
        HostResolver(now: { self.now() }, lookup: { try self.lookUp($0) })
    }

    private func now() -> NIODeadline {
        let elapsed = seconds.withLock { $0 }
        return NIODeadline.uptimeNanoseconds(elapsed * 1_000_000_000)
    }

    private func lookUp(_ name: String) throws -> [String] {
        asked.withLock { $0.append(name) }
        if name == "unknown" { throw Unknown() }
        if name.hasPrefix("slow") { release.wait() }
        return ["127.0.0.1"]
    }
}

@Suite(.timeLimit(.minutes(1))) struct HostResolverTests {
    private let loop: any EventLoop = MultiThreadedEventLoopGroup.singleton.next()
    private let names = FakeNames()

    @Test func `slow DNS lookups do not delay a connection to another host`() async throws {
        let resolver = names.resolver()
        let slow = (0..<16).map { resolver.addresses(of: "slow\($0)", on: loop) }
        let server = try await ServerBootstrap(group: loop).bind(host: "127.0.0.1", port: 0).get()
        let port = try #require(server.localAddress?.port)
        let client = try await ClientBootstrap(group: loop)
            .connect(resolving: "fast", port: port, on: loop, with: resolver).get()
        #expect(client.remoteAddress?.port == port)
        try await client.close().get()
        try await server.close().get()
        for _ in slow { names.release.signal() }
        for lookup in slow { _ = try await lookup.get() }
    }

    @Test
    func `concurrent DNS lookups share one query, whose result is cached for the time it took`()
        async throws
    {
        let resolver = names.resolver()
        let first = resolver.addresses(of: "slow", on: loop)
        let second = resolver.addresses(of: "slow", on: loop)
        names.advance(by: 5)
        // Once more than the test needs, so that a surplus lookup fails it instead of hanging.
        for _ in 0..<3 { names.release.signal() }
        let found = try await [first.get(), second.get()]
        #expect(found == [["127.0.0.1"], ["127.0.0.1"]])
        names.advance(by: 4)
        _ = try await resolver.addresses(of: "slow", on: loop).get()
        #expect(names.lookups == ["slow"])
        names.advance(by: 1)
        _ = try await resolver.addresses(of: "slow", on: loop).get()
        #expect(names.lookups == ["slow", "slow"])
    }

    @Test func `a failed DNS lookup fails the connection and is not cached`() async throws {
        let resolver = names.resolver()
        for _ in 0..<2 {
            let attempt = ClientBootstrap(group: loop)
                .connect(resolving: "unknown", port: 1, on: loop, with: resolver)
            let error = await #expect(throws: NIOConnectionError.self) {
                _ = try await attempt.get()
            }
            #expect(error?.dnsAError != nil)
            let message = advisedMessage(of: try #require(error))
            #expect(message.hasSuffix("; check the host's name, and DNS"))
        }
        #expect(names.lookups == ["unknown", "unknown"])
    }

    @Test(arguments: ["10.0.0.1", "::1", "fd00::1"])
    func `an IP address is not looked up`(host: String) async throws {
        let found = try await names.resolver().addresses(of: host, on: loop).get()
        #expect(found == [host])
        #expect(names.lookups.isEmpty)
    }
}
