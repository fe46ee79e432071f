import GRPC
import Keyspace
import Member
import NIOCore
import NIOPosix

/// Runs bcrypt off the event loop, on at most half of the cores. Anonymous clients can ask for
/// this work, so the queue is fair and bounded, and the jobs of canceled calls are dropped.
final class PasswordHasher {
    private struct Job {
        let call: ServerCall
        let start: () -> Void
        let refuse: () -> Void
    }

    private let loop: MemberLoop
    private let auth: Authenticator
    private let cost: Int
    private var queue = FairQueue<Authenticator.QueueTenant, Job>()
    private var running = 0

    private static let maxRunning = max(1, ThreadCounts.blocking / 2)
    private static let maxQueued = 4_096

    init(loop: MemberLoop, auth: Authenticator, cost: Int) {
        self.auth = auth
        self.loop = loop
        self.cost = cost
    }

    func hash(_ password: String, for call: ServerCall, _ done: @escaping Done<[UInt8]>) {
        let cost = cost
        submit(call, done) { try Bcrypt.hash(password, cost: cost) }
    }

    func verify(
        _ password: String,
        against hash: [UInt8],
        for call: ServerCall,
        _ done: @escaping Done<Bool>
    ) {
        submit(call, done) { Bcrypt.verify(password, against: hash) }
    }

    typealias Done<Value> = (Result<Value, EtcdError>) -> Void

    private func submit<Value: Sendable>(
        _ call: ServerCall,
        _ done: @escaping Done<Value>,
        _ work: @escaping @Sendable () throws -> Value
    ) {
        let job = Job(
            call: call,
            start: { self.run(work, done) },
            refuse: { done(.failure(.tooManyRequests)) }
        )
        queue.append(job, of: auth.party(of: call))
        if queue.count > Self.maxQueued { queue.popLast()?.refuse() }
        startJobs()
    }

    private func startJobs() {
        while running < Self.maxRunning, let job = queue.popFirst() {
            if !job.call.isOver { job.start() }
        }
    }

    private func run<Value: Sendable>(
        _ work: @escaping @Sendable () throws -> Value,
        _ done: @escaping Done<Value>
    ) {
        running += 1
        NIOThreadPool.singleton.runIfActive(eventLoop: loop.eventLoop, work)
            .assumeIsolated()
            .whenComplete { result in
                self.running -= 1
                if self.loop.isStopped {
                    done(.failure(.stopped))
                } else {
                    done(result.mapError { ($0 as? EtcdError) ?? EtcdError.stopped })
                }
                self.startJobs()
            }
    }
}
