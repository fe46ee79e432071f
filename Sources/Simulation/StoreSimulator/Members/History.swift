import Keyspace
import SimulationKit

/// The clients' requests and responses.
package final class History {
    enum Outcome {
        case done(Operation.Response)
        /// The request had no effect.
        case failed(EtcdError)
        /// The request may take effect, now or later. The error is nil if the member's process
        /// exited or the client timed out.
        case unknown(EtcdError?)
    }

    /// The operations in order of completion; see `Operation`. Excludes definite failures and
    /// unanswered reads.
    package private(set) var operations: [Operation] = []
    /// The positions in `operations`, and the tokens, of those with an unknown outcome.
    private var unknown: [(position: Int, token: Int)] = []
    package private(set) var readCount = 0
    package private(set) var answerCount = 0
    private(set) var acknowledgedWrites = AcknowledgedWritesChecker()
    private(set) var revisions = RevisionChecker()

    private struct PendingOperation {
        let token: Int
        let operation: Operation
        let machine: Int
        /// The highest revision observed when the operation began.
        let floor: Int64
        let finish: (Outcome) -> Void
    }

    private var open: [PendingOperation] = []
    private var nextToken = 0

    package var acknowledged: [(key: String, value: String, revision: Int64)] {
        acknowledgedWrites.writes
    }

    /// Operations begun and not answered.
    package var pending: Int { open.count }

    /// Begins an operation and returns the token with which to complete it.
    func begin(
        _ request: Operation.Request,
        by client: Int,
        on machine: Int,
        at time: Int,
        finish: @escaping (Outcome) -> Void
    ) -> Int {
        nextToken += 1
        let operation = Operation(client: client, invoked: time, request: request)
        open.append(
            PendingOperation(
                token: nextToken,
                operation: operation,
                machine: machine,
                floor: revisions.seen,
                finish: finish
            )
        )
        return nextToken
    }

    /// Records an acknowledged put that is not among `operations`.
    func acknowledge(_ key: String, _ value: String, at revision: Int64) {
        acknowledgedWrites.note(key, value, at: revision)
    }

    func isOpen(_ token: Int) -> Bool {
        open.contains { $0.token == token }
    }

    /// Completes an operation with its response. Ignored if the operation was abandoned.
    func answer(_ token: Int, _ response: Operation.Response, at time: Int) -> Violation? {
        guard let ended = take(token) else { return nil }
        var operation = ended.operation
        operation.returned = time
        operation.response = response
        operations.append(operation)
        answerCount += 1
        if case .range = operation.request { readCount += 1 }
        for (key, value) in operation.request.writes(of: response) {
            acknowledgedWrites.note(key, value, at: response.revision)
        }
        let violation = revisions.note(
            response.revision,
            isChange: operation.request.changes(with: response.result),
            begunAt: ended.floor,
            client: operation.client,
            machine: ended.machine
        )
        ended.finish(.done(response))
        return violation
    }

    func fail(_ token: Int, _ error: EtcdError) {
        guard let ended = take(token) else { return }
        let request = ended.operation.request
        if request.isRead || Self.hadNoEffect(error) {
            ended.finish(.failed(error))
        } else {
            leaveOpen(ended)
            ended.finish(.unknown(error))
        }
    }

    /// Records that the client stopped waiting.
    func abandon(_ token: Int) {
        guard let ended = take(token) else { return }
        if !ended.operation.request.isRead { leaveOpen(ended) }
        ended.finish(.unknown(nil))
    }

    private func leaveOpen(_ ended: PendingOperation) {
        unknown.append((operations.count, ended.token))
        operations.append(ended.operation)
    }

    /// The operations without those of unknown outcome that turned out to have no effect, which a
    /// checker then need not try.
    func operations(ofWhich hadEffect: (_ token: Int) -> Bool) -> [Operation] {
        var kept = Array(repeating: true, count: operations.count)
        for (position, token) in unknown { kept[position] = hadEffect(token) }
        return zip(operations, kept).filter(\.1).map(\.0)
    }

    /// Abandons the open operations of a machine whose process exited.
    func processEnded(_ machine: Int) {
        for ended in open.filter({ $0.machine == machine }) { abandon(ended.token) }
    }

    func abandonAll() {
        for ended in open { abandon(ended.token) }
    }

    private func take(_ token: Int) -> PendingOperation? {
        open.firstIndex { $0.token == token }.map { open.remove(at: $0) }
    }

    /// Whether the error guarantees that the change was not and will not be applied. A timeout does
    /// not, nor does `noSpace`, which is also returned for applied writes.
    private static func hadNoEffect(_ error: EtcdError) -> Bool {
        [
            .tooManyRequests, .requestTooLarge, .compacted, .futureRev, .notSupportedForLearner,
            World.sentAway, .indexFull, .deletionTooLarge, .rewriteTooLarge,
        ].contains(error)
    }
}

extension Operation.Request {
    /// Whether the result reports a change.
    func changes(with result: Operation.Result) -> Bool {
        switch result {
        case .put: return true
        case .range: return false
        case .delete(let count): return count > 0
        case .txn(let succeeded, let results):
            return zip(operations(succeeded), results).contains { request, result in
                request.changes(with: result)
            }
        }
    }

    /// The puts that were executed.
    func writes(of response: Operation.Response) -> [(key: String, value: String)] {
        switch self {
        case .put(let key, let value): return [(key, value)]
        case .range, .delete: return []
        case .txn:
            guard case .txn(let succeeded, _) = response.result else { return [] }
            return operations(succeeded).compactMap { request in
                guard case .put(let key, let value) = request else { return nil }
                return (key, value)
            }
        }
    }

    private func operations(_ succeeded: Bool) -> [Operation.Request] {
        guard case .txn(_, let success, let failure) = self else { return [] }
        return succeeded ? success : failure
    }
}
