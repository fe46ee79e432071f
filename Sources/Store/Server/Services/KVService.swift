import EtcdProto
import FoundationEssentials
import GRPC
import Keyspace
import Member
import NIOCore

/// `etcdserverpb.KV`. Reads use the local state after a read barrier; writes go through the Raft
/// log.
final class KVService {
    private let calls: ServiceCalls
    private let maxOperations: Int
    private let rangeThreads = RangeThreads(waitsForDisk: false)

    init(_ calls: ServiceCalls, maxOperations: Int) {
        self.calls = calls
        self.maxOperations = maxOperations
    }

    private var member: Member { calls.member }

    func method(_ name: Substring) -> GRPCMethod? {
        switch name {
        case "Range": calls.unary(range)
        case "RangeStream" where member.configuration.serverVersion >= .firstWithRangeStream:
            calls.streaming { RangeStreamCall($0, self.calls).start() }
        case "Put": calls.unary(.put, serve)
        case "DeleteRange": calls.unary(.delete, serve)
        case "Txn": calls.unary(.txn, serve)
        case "Compact": calls.unary(requiring: .root, compact)
        default: nil
        }
    }

    private func range(
        _ request: RangeRequest,
        _ call: ServerCall,
        _ reply: @escaping ServiceCalls.Reply<RangeResponse>
    ) {
        do throws(EtcdError) {
            try member.keyspace.check(request)
        } catch {
            return reply(.failure(error))
        }
        behindBarrier(isNeeded: !request.serializable, reply) {
            guard request.rangeEnd.isEmpty else {
                return self.read(.range(request), call) { reply(.failure($0)) }
            }
            self.getSingleKey(request, call, reply)
        }
    }

    private func getSingleKey(
        _ request: RangeRequest,
        _ call: ServerCall,
        _ reply: @escaping ServiceCalls.Reply<RangeResponse>,
        isPrefetched: Bool = false
    ) {
        do throws(EtcdError) {
            let keyspace = member.keyspace
            let reader = try calls.auth.reader(of: call)
            try keyspace.authorize(request, by: reader)
            try keyspace.auth.checkUnchanged(since: reader)
            if !isPrefetched, let prefetch = keyspace.prefetch(for: request) {
                return calls.prefetch(prefetch, for: call) {
                    self.getSingleKey(request, call, reply, isPrefetched: true)
                }
            }
            let message = try RangeEncoder.get(request, keyspace, header: calls.bareHeader)
            guard calls.largeResponses.hasRoom(for: message.readableBytes) else {
                return retryWithRoom(call) { self.getSingleKey(request, call, reply) }
            }
            calls.respond(to: call, encoded: message)
        } catch {
            reply(.failure(error))
        }
    }

    /// A put, a deletion or a transaction.
    private func serve(
        _ request: KeyRequest,
        _ entry: Result<LogRequest, EtcdError>,
        _ call: UnaryCall
    ) {
        do throws(EtcdError) {
            try member.keyspace.check(request, maxOps: maxOperations)
            if case .txn(let txn) = request, txn.isReadOnly { return read(txn, call) }
            calls.propose(try entry.get(), for: call)
        } catch {
            calls.fail(call, error)
        }
    }

    private func read(_ txn: KeyRequest.Txn, _ call: UnaryCall) {
        let reply: ServiceCalls.Reply<TxnResponse> = { [calls] in calls.finish(call, $0) }
        behindBarrier(isNeeded: !txn.isSerializable, reply) {
            if txn.hasOnlyRanges(where: \.rangeEnd.isEmpty) {
                return self.readSingleKeys(txn, call, reply)
            }
            self.read(.transaction(txn), call) { reply(.failure($0)) }
        }
    }

    private func compact(
        _ request: CompactionRequest,
        _ call: ServerCall,
        _ reply: @escaping ServiceCalls.Reply<CompactionResponse>
    ) {
        var command = InternalRaftRequest()
        command.compaction = request
        let answer: ServiceCalls.Reply<CompactionResponse> = { result in
            guard request.physical, case .success = result else { return reply(result) }
            self.calls.loop.awaitCompaction(request.revision) { reply(result) }
        }
        calls.propose(command, for: call, answer) { response in
            guard case .compaction(var compaction) = response else { return nil }
            compaction.header = self.calls.header(revision: compaction.header.revision)
            return compaction
        }
    }

    // MARK: Reading

    private func read(
        _ request: RangeReadCall.Request,
        _ call: ServerCall,
        fail: @escaping (EtcdError) -> Void
    ) {
        RangeReadCall(request, calls, rangeThreads, call, fail: fail).begin()
    }

    private func readSingleKeys(
        _ request: KeyRequest.Txn,
        _ call: ServerCall,
        _ reply: @escaping ServiceCalls.Reply<TxnResponse>,
        isPrefetched: Bool = false
    ) {
        do throws(EtcdError) {
            let reader = try calls.auth.reader(of: call)
            try member.keyspace.authorize(.txn(request), by: reader)
            try member.keyspace.auth.checkUnchanged(since: reader)
            let most = LargeResponses.threshold
            let found = try member.keyspace.read(request, mayPause: !isPrefetched, mostBytes: most)
            guard var response = found else {
                let again = { self.readSingleKeys(request, call, reply, isPrefetched: true) }
                guard let prefetch = member.keyspace.prefetch(for: .txn(request)) else {
                    return again()
                }
                return calls.prefetch(prefetch, for: call, then: again)
            }
            response.header = calls.header(revision: response.header.revision)
            reply(.success(response))
        } catch  where error == .responseTooLarge {
            // `RangeReadCall` waits for the memory budget, and charges it.
            read(.transaction(request), call) { reply(.failure($0)) }
        } catch {
            reply(.failure(error))
        }
    }

    private func retryWithRoom(_ call: ServerCall, _ read: @escaping () -> Void) {
        calls.largeResponses.awaitRoom(for: call) { self.calls.loop.perform(read) }
    }

    /// Runs `body` on the loop. If `isNeeded`, first waits for a ReadIndex barrier, so that the
    /// local state includes all acknowledged writes.
    private func behindBarrier<Response>(
        isNeeded: Bool,
        _ reply: @escaping ServiceCalls.Reply<Response>,
        _ body: @escaping () -> Void
    ) {
        let loop = calls.loop
        guard isNeeded else { return loop.perform(body) }
        member.read { error in
            if let error { return reply(.failure(error)) }
            loop.perform(body)
        }
    }
}
