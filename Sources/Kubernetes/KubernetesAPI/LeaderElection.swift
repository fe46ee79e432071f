import ClusterAPI
import Essentials
package import Logging
import Synchronization

/// Elects one process through a Lease: call `acquire`, then `hold`, and `release` at shutdown.
///
/// An election is no fence: a paused process can still send a request after its term.
package final class LeaderElection: Sendable {
    private let server: any APIServer
    private let namespace: String
    private let name: String
    private let identity: String
    private let timing: LeaseCandidate.Timing
    private let logger: Logger
    private let origin = ContinuousClock.now
    private let candidate: Mutex<LeaseCandidate>

    /// No two running processes may share an `identity`.
    package init(
        server: any APIServer,
        namespace: String,
        name: String,
        identity: String,
        timing: LeaseCandidate.Timing = LeaseCandidate.Timing(),
        logger: Logger
    ) {
        self.server = server
        self.namespace = namespace
        self.name = name
        self.identity = identity
        self.timing = timing
        self.logger = logger
        candidate = Mutex(LeaseCandidate(identity: identity, timing: timing))
    }

    /// Whether this process leads now, by the monotonic clock. Check it before every write.
    package var isHeld: Bool { remaining > .zero }

    /// Waits until this process leads. Returns false if the task is canceled first.
    package func acquire() async -> Bool {
        while !Task.isCancelled {
            await withTimeout(timing.retryPeriod * 2) { await self.acquireOrRenew() }
            if candidate.withLock({ $0.wasElected }) { return true }
            try? await Task.sleep(for: timing.retryPeriod)
        }
        return false
    }

    /// Renews the Lease, and returns when it is lost or the task is canceled. A loss is final.
    package func hold() async {
        while true {
            try? await Task.sleep(for: min(timing.retryPeriod, remaining))
            guard isHeld, !Task.isCancelled else { return }
            // The limit leaves time to retry on another connection if this one hangs.
            let limit = min(timing.retryPeriod * 2, remaining)
            await withTimeout(limit) { await self.acquireOrRenew() }
        }
    }

    /// Lets a standby take over at once. Call it after `hold` and all other work have ended.
    package func release() async {
        let now = self.now
        candidate.withLock { $0.resign(at: now) }
        // A new task, because the caller's is usually canceled by now.
        let task = Task {
            await self.withTimeout(self.timing.retryPeriod) { await self.clearHolder() }
        }
        await task.value
    }

    private var now: Duration { origin.duration(to: .now) }

    private var remaining: Duration {
        let now = self.now
        return candidate.withLock { $0.remaining(at: now) }
    }

    private func acquireOrRenew() async {
        do {
            let stored = try await server.get(.leases, namespace: namespace, name: name)
            let current: Object? = stored.map { $0["spec"] }
            let sentAt = now
            let time = Timestamp(milliseconds: Int64(Date().timeIntervalSince1970 * 1000))
            let next: Object? = candidate.withLock { $0.observe(current, now: sentAt, time: time) }
            guard let next else { return }
            var lease = stored ?? .named(name, in: namespace)
            lease["spec"] = next
            if stored == nil {
                try await server.create(.leases, lease)
            } else {
                try await server.update(.leases, lease)
            }
            candidate.withLock { $0.confirm(sentAt: sentAt, now: self.now) }
        } catch {
            // A conflict means that another candidate wrote first, which the next read shows.
            if !error.isConflict { logger.warning("leader election: \(error.description)") }
        }
    }

    private func clearHolder() async {
        do {
            let stored = try await server.get(.leases, namespace: namespace, name: name)
            guard var lease = stored, lease["spec", "holderIdentity"].stringValue == identity else {
                return
            }
            lease["spec", "holderIdentity"] = .null
            try await server.update(.leases, lease)
        } catch {
            logger.warning("the lease was not released and will expire: \(error.description)")
        }
    }

    private func withTimeout(_ limit: Duration, _ body: @escaping @Sendable () async -> Void) async
    {
        await withTaskGroup(of: Void.self) { group in
            group.addTask { await body() }
            group.addTask { _ = try? await Task.sleep(for: limit) }
            _ = await group.next()
            group.cancelAll()
        }
    }
}
