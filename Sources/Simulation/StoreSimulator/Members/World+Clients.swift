import EtcdProto
import FoundationEssentials
package import Keyspace
package import Member
import Raft
import SimulationKit
import SwiftProtobuf

extension World {
    package final class Answer<Value> {
        package var result: Swift.Result<Value, EtcdError>?

        package var isSuccess: Bool {
            if case .success = result { true } else { false }
        }

        package var error: EtcdError? {
            if case .failure(let error) = result { error } else { nil }
        }
    }

    /// Puts a value through the member of a machine, which must be running.
    @discardableResult
    package func put(_ key: String, _ value: String, on index: Int) -> Answer<Int64> {
        let answer = Answer<Int64>()
        perform(.put(key: key, value: value), by: -1, on: index) { outcome in
            switch outcome {
            case .done(let response): answer.result = .success(response.revision)
            case .failed(let error), .unknown(let error?): answer.result = .failure(error)
            case .unknown(nil): break
            }
        }
        return answer
    }

    /// Reads a key linearizably through the member of a machine, which must be running.
    @discardableResult
    package func get(_ key: String, on index: Int) -> Answer<String?> {
        let answer = Answer<String?>()
        perform(.range(Operation.KeyRange(key)), by: -1, on: index) { outcome in
            switch outcome {
            case .done(let response):
                if case .range(let rows) = response.result {
                    answer.result = .success(rows.first?.value)
                }
            case .failed(let error), .unknown(let error?): answer.result = .failure(error)
            case .unknown(nil): break
            }
        }
        return answer
    }

    /// Sends a client's request to a machine's member. Returns the operation's token in the
    /// history, or nil if no member runs there.
    @discardableResult
    func perform(
        _ request: Operation.Request,
        by client: Int,
        on index: Int,
        finish: @escaping (History.Outcome) -> Void
    ) -> Int? {
        guard let member = machines[index].member else { return nil }
        let token = history.begin(
            request,
            by: client,
            on: index,
            at: stage.now,
            finish: finish
        )
        stage.note(.ask, index, UInt64(token)) { "client \(client) requests \(request.summary)" }
        if stage.isPaused(index) {
            // The request waits in a socket while the process is paused.
            stage.plan(for: index, in: 0) { [unowned self] in
                if history.isOpen(token) { take(request, token, member, index) }
            }
        } else {
            take(request, token, member, index)
        }
        return token
    }

    private func take(
        _ request: Operation.Request,
        _ token: Int,
        _ member: Member,
        _ index: Int
    ) {
        admit(.ordinary, on: index) { [unowned self] refusal in
            if let refusal { return conclude(token, index, .failure(refusal)) }
            if history.isOpen(token) { serve(request, token, member, index) }
        }
    }

    private func serve(_ request: Operation.Request, _ token: Int, _ member: Member, _ index: Int) {
        if request.isRead {
            read(request, token, member, index)
        } else {
            var command = request.raftRequest
            command.header.id = World.requestID(token)
            member.propose(
                command,
                timeoutTicks: options.requestTimeoutTicks,
                author: .client(user: "", address: "")
            ) { [unowned self] result in
                if case .success(.put(let put)) = result {
                    writeLog.acknowledged.append(put.header.revision)
                }
                if case .failure(let error) = result,
                    [.indexFull, .deletionTooLarge].contains(error)
                {
                    stage.count(.proposalLackedMemory)
                }
                conclude(token, index, result.map { Operation.Response($0, to: request) })
            }
        }
        wake(index)
    }

    /// The request ID that identifies a client's command in the log.
    private static func requestID(_ token: Int) -> UInt64 {
        0x0101 << 48 | UInt64(token)
    }

    /// The history to check, once the members have converged.
    var finalOperations: [Operation] {
        var applied: Set<UInt64> = []
        for entry in committed.entries where entry.kind == .normal && !entry.data.isEmpty {
            guard let command = try? InternalRaftRequest(serializedBytes: entry.data) else {
                continue
            }
            applied.insert(command.header.id)
        }
        return history.operations { applied.contains(World.requestID($0)) } + leaseOperations
    }

    /// Stand-in operations for the revisions that changed only leased keys, which the lease checker
    /// covers. Each becomes a put of one extra key that may take effect at any time.
    private var leaseOperations: [Operation] {
        var isLeases: [Int64: Bool] = [:]
        for row in reference.rows {
            let isLeased = row.key.first == UInt8(ascii: "l")
            isLeases[row.revision.main] = isLeased && isLeases[row.revision.main] ?? true
        }
        return (0...reference.revision).filter { isLeases[$0] == true }.map { revision in
            Operation(
                client: -2,
                invoked: 0,
                returned: .max,
                request: .put(key: "leases", value: "\(revision)"),
                response: Operation.Response(revision: revision, result: .put)
            )
        }
    }

    private func read(
        _ request: Operation.Request,
        _ token: Int,
        _ member: Member,
        _ index: Int
    ) {
        let finish = { [unowned self, weak member] (error: EtcdError?) in
            guard let member else { return }
            if let error { return conclude(token, index, .failure(error)) }
            conclude(token, index, request.answer(from: member.keyspace))
        }
        if options.bugs.contains(.readsWithoutQuorum), member.isLeader {
            finish(nil)
        } else {
            member.read(timeoutTicks: options.requestTimeoutTicks, finish)
        }
    }

    private func conclude(
        _ token: Int,
        _ index: Int,
        _ result: Swift.Result<Operation.Response?, EtcdError>
    ) {
        guard history.isOpen(token) else { return }
        switch result {
        case .success(let response?):
            stage.note(.answer, index, UInt64(token), UInt64(bitPattern: response.revision)) {
                "responds \(response)"
            }
            report(history.answer(token, response, at: stage.now))
        case .success(nil):
            stage.report(
                "answers fit their requests",
                "operation \(token) got a response of the wrong type"
            )
        case .failure(let error):
            stage.note(.answer, index, UInt64(token), 0, 1) { "responds with error: \(error)" }
            history.fail(token, error)
        }
    }
}

extension Member {
    /// The value of a key in this member's own state.
    package func value(of key: String) -> String? {
        var request = RangeRequest()
        request.key = Data(key.utf8)
        return (try? keyspace.range(request))?.kvs.first.map {
            String(decoding: $0.value, as: UTF8.self)
        }
    }
}
