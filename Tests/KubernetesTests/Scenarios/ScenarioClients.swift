import EtcdClient
import EtcdProto
import Foundation
import NIOCore
import NIOPosix
import Synchronization
import TLS
import TestKit

/// A counting writer, a watcher and a lease holder. Like etcd's clients, each moves on to the next
/// endpoint when a request fails.
final class ScenarioClients: Sendable {
    struct Access: Sendable {
        var endpoints: [String]
        var user: EtcdUser?
        var tls: TLSSettings?
    }

    private struct State {
        /// The revision of each acknowledged write.
        var revisions: [Int64] = []
        var longestWait = Duration.zero
        /// Every revision up to this one was seen in order.
        var watched: Int64 = 0
        var failures: [String] = []
        var connections = 0
    }

    private static let leasedKey = Data("/scenario/leased".utf8)
    private let access: Access
    private let state = Mutex(State())

    init(_ access: Access) {
        self.access = access
    }

    /// Runs `body` under the clients. Throws if they lost anything, or a write waited over 3 s.
    ///
    /// - Returns: A summary for the log.
    func during(_ body: () async throws -> Void) async throws -> String {
        let client = connect()
        var put = PutRequest()
        put.key = Self.leasedKey
        put.lease = try await client.leaseGrant(ttl: 10).id
        let (lease, first) = (put.lease, try await client.put(put).header.revision)
        await client.close()
        state.withLock { $0.watched = first }
        let writer = Task { await write() }
        let others = [Task { await watch() }, Task { await renew(lease) }]
        defer { for task in others + [writer] { task.cancel() } }
        try await body()
        let count = state.withLock { $0.revisions.count }
        try await eventually("more writes succeed") {
            state.withLock { $0.revisions.count } > count + 20
        }
        writer.cancel()
        await writer.value
        try await eventually("the watcher has every event") {
            state.withLock { $0.watched >= $0.revisions.last ?? 0 || !$0.failures.isEmpty }
        }
        return try await verify()
    }

    private func verify() async throws -> String {
        let result = state.withLock { $0 }
        if let failure = result.failures.first { throw ScenarioFailure(failure) }
        var request = RangeRequest()
        request.key = Data("/scenario/".utf8)
        request.rangeEnd = Data("/scenario0".utf8)
        let response: RangeResponse = try await firstAnswer("the keys can be read") {
            let client = connect()
            defer { Task { await client.close() } }
            return try await client.range(request)
        }
        let keys = Set(response.kvs.map(\.key))
        guard keys.contains(Self.leasedKey) else { throw ScenarioFailure("the lease has expired") }
        if let lost = result.revisions.indices.first(where: { !keys.contains(Self.key($0)) }) {
            throw ScenarioFailure("acknowledged write \(lost) is lost")
        }
        let wait = "the longest waited \(Int(result.longestWait / .milliseconds(1))) ms"
        guard result.longestWait <= .seconds(3) else {
            throw ScenarioFailure("of the writes, \(wait)")
        }
        return "\(result.revisions.count) writes kept; \(wait)"
    }

    private static func key(_ number: Int) -> Data { Data("/scenario/\(number)".utf8) }

    private func connect() -> EtcdClient {
        let number = state.withLock { state in
            state.connections += 1
            return state.connections
        }
        return EtcdClient(
            endpoint: access.endpoints[number % access.endpoints.count],
            group: MultiThreadedEventLoopGroup.singleton,
            user: { [access] in access.user },
            tls: { [access] in access.tls }
        )
    }

    /// Calls `request` until the task is canceled, with a new connection after each failure.
    private func repeating(
        every interval: Duration,
        _ request: (EtcdClient) async throws -> Void
    ) async {
        var client = connect()
        while !Task.isCancelled {
            do {
                try await request(client)
                try await Task.sleep(for: interval)
            } catch {
                // The other end may never respond.
                Task { [client] in await client.close() }
                client = connect()
                try? await Task.sleep(for: .milliseconds(50))
            }
        }
        await client.close()
    }

    private func write() async {
        var since: ContinuousClock.Instant?
        await repeating(every: .milliseconds(50)) { client in
            let start = since ?? .now
            since = start
            var request = PutRequest()
            request.key = Self.key(state.withLock { $0.revisions.count })
            let revision = try await client.put(request, timeout: .seconds(1)).header.revision
            since = nil
            state.withLock { state in
                state.revisions.append(revision)
                state.longestWait = max(state.longestWait, .now - start)
            }
        }
    }

    private func watch() async {
        await repeating(every: .milliseconds(50)) { client in
            let next = state.withLock { $0.watched + 1 }
            var stream = try await client.watchEverything(from: next).get()
            while let responses = try await stream.next().get() {
                for revision in responses.flatMap(\.events).map(\.kv.modRevision) {
                    state.withLock { state in
                        if revision != state.watched, revision != state.watched + 1 {
                            state.failures.append("event \(revision) followed \(state.watched)")
                        }
                        state.watched = revision
                    }
                }
            }
            throw ScenarioFailure("the watch has ended")
        }
    }

    private func renew(_ lease: Int64) async {
        var request = LeaseKeepAliveRequest()
        request.id = lease
        await repeating(every: .seconds(3)) { client in
            let response: LeaseKeepAliveResponse = try await client.call(
                "Lease/LeaseKeepAlive",
                request,
                timeout: .seconds(1)
            )
            if response.ttl <= 0 { state.withLock { $0.failures.append("the lease has expired") } }
        }
    }
}
