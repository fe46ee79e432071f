import EtcdProto
import GRPC
import Keyspace
import Member
import NIOCore
import SwiftProtobuf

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
        case "Put": calls.unary(put)
        case "DeleteRange": calls.unary(deleteRange)
        case "Txn": calls.unary(txn)
        case "Compact": calls.unary(requiring: .root, compact)
        default: nil
        }
    }

    private func range(
        _ request: RangeRequest,
        _ call: ServerCall,
        _ reply: @escaping ServiceCalls.Reply<RangeResponse>
    ) {
        guard passes({ () throws(EtcdError) in try self.member.keyspace.check(request) }, reply)
        else { return }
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

    private func put(
        _ request: PutRequest,
        _ call: ServerCall,
        _ reply: @escaping ServiceCalls.Reply<PutResponse>
    ) {
        guard passes({ () throws(EtcdError) in try self.member.keyspace.check(request) }, reply)
        else { return }
        var command = InternalRaftRequest()
        command.put = request
        let respond: ServiceCalls.Reply<PutResponse> = { [calls] result in
            guard case .success(let put) = result, !put.hasPrevKv else { return reply(result) }
            var message = ByteBufferAllocator().buffer(capacity: ByteBuffer.responseOverhead)
            message.writeHeader(put.header)
            calls.respond(to: call, encoded: message)
        }
        calls.propose(consume command, for: call, respond) { response in
            guard case .put(var put) = response else { return nil }
            put.header = self.calls.header(revision: put.header.revision)
            return put
        }
    }

    private func deleteRange(
        _ request: DeleteRangeRequest,
        _ call: ServerCall,
        _ reply: @escaping ServiceCalls.Reply<DeleteRangeResponse>
    ) {
        guard passes({ () throws(EtcdError) in try self.member.keyspace.check(request) }, reply)
        else { return }
        var command = InternalRaftRequest()
        command.deleteRange = request
        calls.propose(consume command, for: call, replying(to: call, reply)) { response in
            guard case .deleteRange(var deletion) = response else { return nil }
            deletion.header = self.calls.header(revision: deletion.header.revision)
            return deletion
        }
    }

    private func txn(
        _ request: TxnRequest,
        _ call: ServerCall,
        _ reply: @escaping ServiceCalls.Reply<TxnResponse>
    ) {
        let limit = maxOperations
        guard
            passes(
                { () throws(EtcdError) in try self.member.keyspace.check(request, maxOps: limit) },
                reply
            )
        else { return }
        if request.isReadOnly {
            let operations = request.success + request.failure
            if operations.contains(where: { !$0.requestRange.rangeEnd.isEmpty }) {
                return behindBarrier(isNeeded: !request.isSerializable, reply) {
                    self.read(.transaction(request), call) { reply(.failure($0)) }
                }
            }
            return behindBarrier(isNeeded: !request.isSerializable, reply) {
                self.readSingleKeys(request, call, reply)
            }
        }
        var command = InternalRaftRequest()
        command.txn = request
        calls.propose(consume command, for: call, replying(to: call, reply)) { response in
            guard case .txn(var txn) = response else { return nil }
            txn.header = self.calls.header(revision: txn.header.revision)
            return txn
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
        _ request: TxnRequest,
        _ call: ServerCall,
        _ reply: @escaping ServiceCalls.Reply<TxnResponse>,
        isPrefetched: Bool = false
    ) {
        do throws(EtcdError) {
            let reader = try calls.auth.reader(of: call)
            try member.keyspace.authorize(request, by: reader)
            try member.keyspace.auth.checkUnchanged(since: reader)
            guard var response = try member.keyspace.read(request, mayPause: !isPrefetched) else {
                let again = { self.readSingleKeys(request, call, reply, isPrefetched: true) }
                guard let prefetch = member.keyspace.prefetch(for: request) else { return again() }
                return calls.prefetch(prefetch, for: call, then: again)
            }
            response.header = calls.header(revision: response.header.revision)
            // Redo a large response with `RangeReadCall`, which waits for the memory budget and
            // charges it.
            guard response.isLarge else { return reply(.success(response)) }
            read(.transaction(request), call) { reply(.failure($0)) }
        } catch {
            reply(.failure(error))
        }
    }

    private func retryWithRoom(_ call: ServerCall, _ read: @escaping () -> Void) {
        calls.largeResponses.awaitRoom(for: call) { self.calls.loop.perform(read) }
    }

    /// Like `reply`, but a large response is encoded on another thread.
    private func replying<Response: KeysResponse & SwiftProtobuf.Message>(
        to call: ServerCall,
        _ reply: @escaping ServiceCalls.Reply<Response>
    ) -> ServiceCalls.Reply<Response> {
        { [calls] result in
            guard case .success(let response) = result, response.isLarge else {
                return reply(result)
            }
            calls.respond(to: call, withLarge: response)
        }
    }

    /// Whether the request is valid. If not, the error has been sent.
    private func passes<Response>(
        _ check: () throws(EtcdError) -> Void,
        _ reply: ServiceCalls.Reply<Response>
    ) -> Bool {
        do throws(EtcdError) {
            try check()
            return true
        } catch {
            reply(.failure(error))
            return false
        }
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
