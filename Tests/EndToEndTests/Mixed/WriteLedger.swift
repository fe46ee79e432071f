import EtcdClient
import EtcdProto
import Foundation
import NIOCore
import NIOPosix
import SwiftProtobuf
import Synchronization
import TLS
import TestKit
import Testing

/// What clients write while a cluster changes, and what of it was acknowledged.
final class WriteLedger: Sendable {
    struct Write: Hashable, Sendable {
        let key: String
        let value: String
    }

    /// Who writers are where a cluster asks for it, as `etcdctl --user` takes it.
    static let root = "root:secret"

    private struct State {
        var acknowledged: [Int64: Write] = [:]
        /// That were given to two writes.
        var reused: Set<Int64> = []
        var endpoints: [String] = []
        var longestWait = Duration.zero
    }

    /// Between a writer's writes; none with `EVERY_ENGINE`, as by `.ci/nightly`.
    private static let pause = Duration.milliseconds(environment("EVERY_ENGINE") == nil ? 20 : 0)

    private let state = Mutex(State())
    /// For https endpoints.
    let tls: TLSSettings.Source

    init(tls: TLSSettings? = nil) {
        self.tls = { tls }
    }

    /// By the revision that the answer named.
    var acknowledged: [Int64: Write] { state.withLock { $0.acknowledged } }
    /// Revisions that were given twice: the cluster began anew in between.
    var reused: Set<Int64> { state.withLock { $0.reused } }
    var count: Int { state.withLock { $0.acknowledged.count } }

    /// Where writers write: members come and go.
    var endpoints: [String] {
        get { state.withLock { $0.endpoints } }
        set { state.withLock { $0.endpoints = newValue } }
    }

    /// Fails if, since `forgetWaits`, a writer waited for longer than several elections take.
    func expectNoOutage(sourceLocation: SourceLocation = #_sourceLocation) {
        let longestWait = state.withLock { $0.longestWait }
        #expect(longestWait < .seconds(15), sourceLocation: sourceLocation)
    }

    func forgetWaits() { state.withLock { $0.longestWait = .zero } }

    /// What was acknowledged at these revisions is not expected to stay.
    func forget(_ revisions: Range<Int64>) {
        state.withLock { state in
            state.acknowledged = state.acknowledged.filter { !revisions.contains($0.key) }
        }
    }

    private func note(_ write: Write, at revision: Int64, after wait: Duration) {
        state.withLock { state in
            let old = state.acknowledged.updateValue(write, forKey: revision)
            if let old, old != write { state.reused.insert(revision) }
            state.longestWait = max(state.longestWait, wait)
        }
    }

    /// Writes until the task is cancelled, through one endpoint after the other: to the next when
    /// one fails or is not to be used any more. No key is written twice, so what is lost at any
    /// time is missing at the end.
    func write(as writer: Int) async {
        var turn = writer
        var count = 0
        var last = ContinuousClock.now
        while !Task.isCancelled {
            let all = endpoints
            let endpoint = all[turn % all.count]
            let client = EtcdClient(
                endpoint: endpoint,
                group: MultiThreadedEventLoopGroup.singleton,
                user: { EtcdUser(parsing: Self.root) },
                tls: tls
            )
            while !Task.isCancelled, endpoints.contains(endpoint) {
                count += 1
                let write = Write(key: "w/\(writer)/\(count)", value: "\(writer):\(count)")
                guard await put(write, through: client, since: last) else { break }
                last = .now
                // As fast as it goes, members and writers would leave the processors to nobody.
                _ = try? await Task.sleep(for: Self.pause)
            }
            await client.close()
            turn += 1
            // A member that is down answers at once.
            _ = try? await Task.sleep(for: .milliseconds(20))
        }
    }

    /// Writes so many keys at once, of so many bytes each.
    func fill(_ count: Int, bytes: Int, through client: EtcdClient) async throws {
        let padding = String(repeating: "x", count: bytes)
        try await withThrowingTaskGroup(of: Void.self) { group in
            let width = bytes > 10_000 ? 4 : 64
            for lane in 0..<width {
                group.addTask {
                    for number in stride(from: lane, to: count, by: width) {
                        let request = PutRequest.with {
                            $0.key = Data("fill/\(number % 50)".utf8)
                            $0.value = Data("\(number) \(padding)".utf8)
                        }
                        _ = try await client.put(request, timeout: .seconds(20))
                    }
                }
            }
            try await group.waitForAll()
        }
    }

    private func put(
        _ write: Write,
        through client: EtcdClient,
        since last: ContinuousClock.Instant
    ) async -> Bool {
        let request = PutRequest.with {
            $0.key = Data(write.key.utf8)
            $0.value = Data(write.value.utf8)
        }
        guard let answer = try? await client.put(request, timeout: .seconds(3)) else {
            return false
        }
        note(write, at: answer.header.revision, after: .now - last)
        return true
    }
}
