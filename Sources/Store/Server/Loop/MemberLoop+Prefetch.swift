import GRPC
import Keyspace
import Member
import NIOCore
import NIOPosix

/// The waits for pages of the database, which the loop leaves to other threads.
extension MemberLoop {
    /// Applying has a thread of its own, so that it never queues behind clients' reads.
    private static let applyPool = {
        let pool = NIOThreadPool(numberOfThreads: 1)
        pool.start()
        return pool
    }()

    /// The paused entry needs only the first record, so it waits no longer than this for the rest.
    private static let lookAheadTime = TimeAmount.milliseconds(20)

    func prefetchForApplying(_ prefetch: Prefetch) {
        let (asker, deadline) = (member, NIODeadline.now() + Self.lookAheadTime)
        let run = { @Sendable (view: any BackendView) throws(BackendError) in
            try prefetch.run(on: view) { NIODeadline.now() >= deadline }
        }
        readView(on: Self.applyPool, run) { result in
            // After a failure, the process exits.
            guard case .success(let done) = result, !self.isIdle, self.member === asker else {
                return
            }
            asker.finishPrefetch(done)
            self.wake()
        }
    }

    /// Runs a prefetch in the party's turn, and then `read` on the loop.
    func prefetch(
        _ prefetch: Prefetch,
        for party: Authenticator.QueueTenant,
        unless isCanceled: @escaping () -> Bool = { false },
        then read: @escaping () -> Void
    ) {
        let run = { @Sendable (view: any BackendView) throws(BackendError) in
            try prefetch.run(on: view)
        }
        coldReads.acquire(for: party, records: prefetch.count) {
            self.perform {
                guard !isCanceled() else { return self.coldReads.release() }
                self.readView(on: self.coldReads.pool, run) { _ in
                    self.coldReads.release()
                    self.perform(read)
                }
            }
        }
    }
}

extension ServiceCalls {
    func prefetch(_ prefetch: Prefetch, for call: ServerCall, then read: @escaping () -> Void) {
        loop.prefetch(prefetch, for: auth.party(of: call), unless: { call.isOver }, then: read)
    }
}
