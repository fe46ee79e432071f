import NIOCore
import Synchronization

/// A check that runs when a probe asks for it, so that nothing runs between probes.
package final class OnDemandCheck: Sendable {
    private struct State {
        var result = false
        var freshUntil = NIODeadline.distantPast
        var isRunning = false
        var waiters: [EventLoopPromise<Bool>] = []
    }

    private let patience: TimeAmount
    private let lifetime: TimeAmount
    private let state = Mutex(State())
    private let requests: AsyncStream<Void>
    private let requester: AsyncStream<Void>.Continuation

    /// - Parameters:
    ///   - patience: How long a probe waits for the check before it gets the previous result.
    ///   - lifetime: How long a result is reused, which bounds the work that clients can cause.
    package init(patience: Duration = .milliseconds(200), lifetime: Duration = .milliseconds(250)) {
        self.patience = TimeAmount(patience)
        self.lifetime = TimeAmount(lifetime)
        (requests, requester) = AsyncStream.makeStream(of: Void.self)
    }

    /// Calls `check` on demand, until the task is canceled. Call it only once.
    package func run(_ check: () async -> Bool) async {
        for await _ in requests {
            let result = await check()
            let next = State(result: result, freshUntil: NIODeadline.now() + lifetime)
            let waiters = state.withLock { state -> [EventLoopPromise<Bool>] in
                let waiters = state.waiters
                state = next
                return waiters
            }
            for waiter in waiters { waiter.succeed(result) }
        }
    }

    func result(on loop: any EventLoop) -> EventLoopFuture<Bool> {
        let waiter = loop.makePromise(of: Bool.self)
        let fresh = state.withLock { state -> Bool? in
            if NIODeadline.now() < state.freshUntil { return state.result }
            state.waiters.append(waiter)
            if !state.isRunning { requester.yield() }
            state.isRunning = true
            return nil
        }
        if let fresh {
            waiter.succeed(fresh)
        } else {
            let timer = loop.scheduleTask(in: patience) { self.stopWaiting(waiter) }
            waiter.futureResult.whenSuccess { _ in timer.cancel() }
        }
        return waiter.futureResult
    }

    private func stopWaiting(_ waiter: EventLoopPromise<Bool>) {
        let previous = state.withLock { state -> Bool in
            state.waiters.removeAll { $0.futureResult === waiter.futureResult }
            return state.result
        }
        waiter.succeed(previous)
    }
}
