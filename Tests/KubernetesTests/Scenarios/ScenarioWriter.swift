import EtcdClient
import EtcdProto
import Foundation
import NIOCore
import SwiftProtobuf
import Synchronization
import TestKit

/// Writes numbered keys through a cluster's Service and remembers which were acknowledged.
final class ScenarioWriter: Sendable {
    /// How the writer connects.
    enum Access {
        case plaintext
        /// With the certificate and password that the cluster's Secrets hold by then.
        case secrets
        /// In both ways by turns, for a cluster whose TLS is being turned on.
        case both
    }

    private let namespace: Mutex<ScenarioNamespace>
    private let access: Access
    private let lastSecrets = Mutex<(value: ScenarioSecrets, read: ContinuousClock.Instant)?>(nil)
    private let user: String?
    private let connections = Mutex(0)
    private let isRestartDue = Atomic(false)
    private let attempts = Mutex(0)
    private let acknowledged = Mutex<[String]>([])

    /// - Parameter user: An EtcdUser to log in as, every few seconds, with its Secret of that time.
    init(in namespace: ScenarioNamespace, access: Access = .plaintext, user: String? = nil) {
        self.namespace = Mutex(namespace)
        self.access = access
        self.user = user
    }

    /// The next connection goes to the cluster in this namespace.
    func move(to other: ScenarioNamespace) { namespace.withLock { $0 = other } }

    /// Reconnects with the current Secrets, as a restarted application would.
    func restart() { isRestartDue.store(true, ordering: .relaxed) }

    var count: Int { acknowledged.withLock { $0.count } }

    /// The keys that were acknowledged, in order.
    var keys: [String] { acknowledged.withLock { $0 } }

    /// When each key was acknowledged.
    let times = Mutex<[String: ContinuousClock.Instant]>([:])

    /// When each write began whose login was rejected for a wrong name or password.
    let rejections = Mutex<[ContinuousClock.Instant]>([])

    /// Stops expecting these writes.
    func forget(_ lost: Set<String>) {
        acknowledged.withLock { keys in keys.removeAll { lost.contains($0) } }
    }

    /// Stops expecting the writes that were acknowledged after the first `count`, up to now.
    func forget(after count: Int) {
        acknowledged.withLock { $0.removeLast($0.count - count) }
    }

    /// Writes about 20 keys per second until the task is canceled. Another run continues the count.
    func run() async {
        var client = await connect()
        while !Task.isCancelled {
            let number = attempts.withLock { count -> Int in
                count += 1
                return count
            }
            let restarts = isRestartDue.exchange(false, ordering: .relaxed)
            if restarts || (user != nil && number % 40 == 0) {
                discard(client)
                client = await connect()
            }
            let start = ContinuousClock.now
            let key = "key-\(number)"
            var request = PutRequest()
            request.key = Data(key.utf8)
            request.value = request.key
            do {
                _ = try await client.put(request, timeout: .seconds(2))
                times.withLock { $0[key] = .now }
                acknowledged.withLock { $0.append(key) }
            } catch {
                if "\(error)".contains("authentication failed") {
                    rejections.withLock { $0.append(start) }
                }
                // A connection to a dead node stays open, so let the Service choose again.
                discard(client)
                client = await connect()
            }
            try? await Task.sleep(for: .milliseconds(50))
        }
        discard(client)
    }

    /// Waits until another write is acknowledged, then throws if any acknowledged write is missing.
    func verify() async throws {
        let before = count
        try await eventually("a write is acknowledged", within: .seconds(60)) { count > before }
        let expected = acknowledged.withLock { $0 }
        let found = try await storedKeys()
        let lost = expected.filter { !found.contains($0) }
        if let first = lost.first {
            throw ScenarioFailure("\(lost.count) acknowledged writes are lost, first \(first)")
        }
    }

    /// The keys that the cluster has with the value that was written.
    func storedKeys() async throws -> Set<String> {
        var request = RangeRequest()
        request.key = Data("key-".utf8)
        request.rangeEnd = Data("key.".utf8)
        let response: RangeResponse = try await firstAnswer("the keys can be read") {
            let client = await connect()
            defer { discard(client) }
            return try await client.range(request)
        }
        var found: Set<String> = []
        for pair in response.kvs where pair.value == pair.key {
            found.insert(String(decoding: pair.key, as: UTF8.self))
        }
        return found
    }

    private func connect() async -> EtcdClient {
        let namespace: ScenarioNamespace = self.namespace.withLock { $0 }
        if let user, let login = try? await ScenarioLogin(of: user, in: namespace) {
            return login.client()
        }
        let number = connections.withLock { count -> Int in
            count += 1
            return count
        }
        if access == .plaintext || (access == .both && number % 3 == 0) {
            return ScenarioSecrets().client(in: namespace)
        }
        return await secrets(in: namespace).client(in: namespace)
    }

    /// Runs kubectl at most once a second, or an outage would keep a core busy.
    private func secrets(in namespace: ScenarioNamespace) async -> ScenarioSecrets {
        let last = lastSecrets.withLock { $0 }
        if let last, ContinuousClock.now - last.read < .seconds(1) { return last.value }
        let current = try? await ScenarioSecrets(in: namespace)
        let value: ScenarioSecrets = current ?? last?.value ?? ScenarioSecrets()
        lastSecrets.withLock { $0 = (value: value, read: ContinuousClock.now) }
        return value
    }

    /// Closes in the background, because the other end may never respond.
    private func discard(_ client: EtcdClient) {
        Task { await client.close() }
    }
}
