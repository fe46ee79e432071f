import EtcdProto
import GRPC
import Keyspace
import Member
import NIOCore

/// Answers a range, or the ranges of a read-only transaction, as of the revision at the start. The
/// member's loop walks the index in slices and reads the first records; `RangeThreads` reads the
/// others.
final class RangeReadCall {
    enum Request {
        case range(RangeRequest)
        case transaction(KeyRequest.Txn)
    }

    private let request: Request
    private let calls: ServiceCalls
    private let threads: RangeThreads
    private let call: ServerCall
    private var reader = AuthIdentity.anonymous
    private let fail: (EtcdError) -> Void
    private var walk: RangeWalk?
    private var keyspace: Keyspace
    /// Nil for a plain range.
    private var transaction: TxnEncoder?
    /// Keeps other reads from taking the room for this response while it is built.
    private var reservation: ResponseBudget.Charge?

    private var expansion: Int {
        call.metadata["grpcgateway-accept"] == nil ? 1 : GatewayCall.expansion
    }

    private var hasRoom: Bool { calls.largeResponses.budget.hasRoom(besides: reservation) }

    init(
        _ request: Request,
        _ calls: ServiceCalls,
        _ threads: RangeThreads,
        _ call: ServerCall,
        fail: @escaping (EtcdError) -> Void
    ) {
        self.request = request
        self.calls = calls
        self.threads = threads
        self.call = call
        self.fail = fail
        keyspace = calls.member.keyspace
    }

    func begin(isPrefetched: Bool = false) {
        do throws(EtcdError) {
            keyspace = calls.member.keyspace
            reader = try calls.auth.reader(of: call)
            walk = nil
            switch request {
            case .range(let range):
                try keyspace.authorize(range, by: reader)
                walk = try RangeWalk(range, keyspace)
            case .transaction(let txn):
                try keyspace.authorize(.txn(txn), by: reader)
                if !isPrefetched, let prefetch = keyspace.prefetch(for: .txn(txn)) {
                    return calls.prefetch(prefetch, for: call) { self.begin(isPrefetched: true) }
                }
                let (succeeded, ranges) = try keyspace.ranges(of: txn)
                let header = calls.header(revision: keyspace.revision)
                transaction = TxnEncoder(header: header, succeeded: succeeded, ranges: ranges)
            }
            continueWalk()
        } catch {
            fail(error)
        }
    }

    private func continueWalk() {
        // Stop for a canceled call: the client will retry, and the two reads would slow each other
        // down.
        guard !call.isOver else { return }
        // A snapshot has replaced the keyspace with one that is at least as new.
        guard keyspace === calls.member.keyspace else { return begin() }
        do throws(EtcdError) {
            if walk == nil, let transaction {
                guard let range = transaction.nextRange else { return send(transaction.message) }
                walk = try RangeWalk(range, keyspace)
            }
            guard let records = try walk?.step(keyspace, keys: MemberLoop.keysPerSlice) else {
                return calls.loop.perform { self.continueWalk() }
            }
            walk = nil
            let encoder = RangeEncoder(
                consume records,
                header: transaction?.rangeHeader ?? calls.bareHeader,
                mostBytes: calls.largeResponses.budget.largest / expansion - 2
                    * (transaction?.size ?? 0)
            )
            // A read that will wait holds its first records meanwhile, so it takes few.
            let isUnhindered = self.threads.isIdle && hasRoom
            let bytes = isUnhindered ? RangeThreads.bytesOnLoop : LargeResponses.threshold
            if let outcome = encoder.start(keyspace, bytes: bytes) {
                guard encoder.size + (transaction?.size ?? 0) <= LargeResponses.threshold || hasRoom
                else { return restartWhenBudgetAllows() }
                return respond(outcome)
            }
            guard hasRoom else { return restartWhenBudgetAllows() }
            let threads = keyspace.isCold ? calls.loop.coldReads : self.threads
            queue(encoder, for: threads)
        } catch {
            // A compaction has passed the transaction's revision. If it has also passed one that
            // the client asked for, the next start fails.
            guard case .compacted = error, transaction != nil else { return fail(error) }
            calls.loop.perform { self.begin() }
        }
    }

    /// - Parameter hasFitted: Its reservation has been waited for.
    private func queue(_ encoder: RangeEncoder, for threads: RangeThreads, hasFitted: Bool = false)
    {
        threads.acquire(for: calls.auth.party(of: call), records: encoder.unreadRecords) {
            self.calls.loop.perform {
                guard !self.call.isOver, hasFitted || self.reserve(for: encoder, threads) else {
                    return threads.release()
                }
                self.handOver(encoder, to: threads)
            }
        }
    }

    /// Returns false if the read has to wait for room.
    private func reserve(for encoder: RangeEncoder, _ threads: RangeThreads) -> Bool {
        let responses = calls.largeResponses
        let hadRoom = hasRoom
        reservation = nil
        let size = encoder.estimatedSize + (transaction?.size ?? 0)
        let room = responses.budget.reserve(size * expansion + encoder.expectedHeldBytes)
        reservation = room
        if hadRoom, responses.budget.fits(room) { return true }
        if hadRoom, responses.mayAwaitFit {
            responses.awaitFit(of: room, for: call) {
                self.queue(encoder, for: threads, hasFitted: true)
            }
        } else {
            restartWhenBudgetAllows()
        }
        return false
    }

    /// Drops what was read, and restarts once the large-response budget allows it.
    private func restartWhenBudgetAllows() {
        transaction = nil
        reservation = nil
        calls.largeResponses.awaitRoom(for: call) { self.calls.loop.perform { self.begin() } }
    }

    private func handOver(_ encoder: RangeEncoder, to threads: RangeThreads) {
        guard keyspace === calls.member.keyspace, encoder.detach(from: keyspace) else {
            threads.release()
            return begin()
        }
        // Without a sample, the reservation is a guess, and is made again after the first records.
        let read = {
            @Sendable (view: any BackendView) throws(BackendError) -> RangeEncoder.Outcome? in
            if encoder.hasRead { return try encoder.finish(from: view) }
            return try encoder.start(from: view, bytes: LargeResponses.threshold)
        }
        calls.loop.readView(on: threads.pool, read) { result in
            threads.release()
            switch result {
            case .success(let outcome?): self.respond(outcome)
            case .success(nil): self.queue(encoder, for: threads)
            case .failure(let error): self.fail(error)
            }
        }
    }

    private func respond(_ outcome: RangeEncoder.Outcome) {
        guard case .message(let message) = outcome else { return fail(.responseTooLarge) }
        guard let transaction else { return send(OutgoingMessage(message)) }
        guard transaction.add(message) else { return fail(.responseTooLarge) }
        // The last range is sent at once, so that it is counted before another read starts.
        guard transaction.nextRange != nil else { return send(transaction.message) }
        if transaction.size > LargeResponses.threshold {
            reservation = calls.largeResponses.budget.reserve(transaction.size * expansion)
        }
        calls.loop.perform { self.continueWalk() }
    }

    private func send(_ message: OutgoingMessage) {
        reservation = nil
        do throws(EtcdError) {
            try calls.member.keyspace.auth.checkUnchanged(since: reader)
            calls.respond(to: call, encoded: message)
        } catch {
            fail(error)
        }
    }
}
