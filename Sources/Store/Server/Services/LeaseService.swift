import EtcdProto
import GRPC
import Keyspace
import Member
import NIOCore
import SwiftProtobuf

/// `etcdserverpb.Lease`. Grants and revocations go through the Raft log; keep-alives and TTL
/// queries go directly to the leader.
final class LeaseService {
    private let calls: ServiceCalls
    private let asker: LeaseForwarder
    private let accounting: ClientAccounting

    init(_ calls: ServiceCalls, _ accounting: ClientAccounting) {
        self.accounting = accounting
        self.calls = calls
        asker = LeaseForwarder(loop: calls.loop)
    }

    private var member: Member { calls.member }

    func method(_ name: Substring) -> GRPCMethod? {
        switch name {
        case "LeaseGrant": calls.unary(requiring: .login, grant)
        case "LeaseRevoke": calls.unary(requiring: .login, revoke)
        case "LeaseKeepAlive": calls.streaming(keepAlive)
        case "LeaseTimeToLive": calls.unary(requiring: .login, timeToLive)
        case "LeaseLeases": calls.unary(requiring: .login, leases)
        default: nil
        }
    }

    private func grant(
        _ request: LeaseGrantRequest,
        _ call: ServerCall,
        _ reply: @escaping ServiceCalls.Reply<LeaseGrantResponse>
    ) {
        var command = InternalRaftRequest()
        command.leaseGrant = request
        calls.propose(command, for: call, reply) { response in
            guard case .leaseGrant(var grant) = response else { return nil }
            self.accounting.leaseGranted(LeaseID(grant.id), to: call)
            grant.header = self.calls.header(revision: grant.header.revision)
            return grant
        }
    }

    private func revoke(
        _ request: LeaseRevokeRequest,
        _ call: ServerCall,
        _ reply: @escaping ServiceCalls.Reply<LeaseRevokeResponse>
    ) {
        var command = InternalRaftRequest()
        command.leaseRevoke = request
        calls.propose(command, for: call, reply) { response in
            guard case .leaseRevoke(var revocation) = response else { return nil }
            revocation.header = self.calls.header(revision: revocation.header.revision)
            return revocation
        }
    }

    private func timeToLive(
        _ request: LeaseTimeToLiveRequest,
        _ call: ServerCall,
        _ reply: @escaping ServiceCalls.Reply<LeaseTimeToLiveResponse>
    ) {
        let id = LeaseID(request.id)
        if request.keys, let error = denial(.read, keysOf: [id], call) {
            return reply(.failure(error))
        }
        let authRevision = member.keyspace.auth.revision
        let question = LeaderLeaseRequest.timeToLive(of: id, keys: request.keys)
        asker.ask(question, isWanted: { true }) { result in
            let auth = self.member.keyspace.auth
            if request.keys, auth.isEnabled, auth.revision != authRevision {
                return reply(.failure(.authOldRevision))
            }
            reply(
                result.map { answer in
                    var response = answer ?? LeaseTimeToLiveResponse()
                    if answer == nil {
                        response.id = request.id
                        response.ttl = -1
                    }
                    response.header = self.calls.header()
                    return response
                }
            )
        }
    }

    private func leases(
        _ request: LeaseLeasesRequest,
        _ call: ServerCall,
        _ reply: @escaping ServiceCalls.Reply<LeaseLeasesResponse>
    ) {
        let ids = member.leaseIDs
        if let error = denial(.read, keysOf: ids, call) { return reply(.failure(error)) }
        var response = LeaseLeasesResponse()
        response.header = calls.header()
        response.leases = ids.map { id in
            var status = LeaseStatus()
            status.id = id.rawValue
            return status
        }
        reply(.success(response))
    }

    /// Why the caller lacks this access to some key of the leases; nil if it has it for all.
    private func denial(
        _ access: AuthStore.Access,
        keysOf ids: [LeaseID],
        _ call: ServerCall
    ) -> EtcdError? {
        guard calls.auth.isEnabled else { return nil }
        do throws(EtcdError) {
            let identity = try calls.auth.login(of: call)
            for id in ids { try member.keyspace.authorize(access, keysOf: id, by: identity) }
            return nil
        } catch {
            return error
        }
    }

    // MARK: Keep-alive

    private func keepAlive(_ stream: ServerStream) {
        let responses = KeepAliveResponses(asker)
        stream.onMessage = { [weak stream] message in
            guard let stream else { return }
            self.renew(message, stream, responses.reserve(on: stream))
        }
        stream.onEnd = { [weak stream] in
            guard let stream else { return }
            let reply = responses.reserve(on: stream)
            reply(.end(.ok))
        }
    }

    private func renew(
        _ message: ByteBuffer,
        _ stream: ServerStream,
        _ reply: @escaping (KeepAliveResponses.Response) -> Void
    ) {
        let request: LeaseKeepAliveRequest
        do {
            request = try LeaseKeepAliveRequest(clientRequest: message)
        } catch {
            return reply(.end(ServiceCalls.status(malformed: error)))
        }
        if let error = denial(.write, keysOf: [LeaseID(request.id)], stream) {
            return reply(.end(ServiceCalls.status(error)))
        }
        // Take the header before the renewal, so that a client may rely on the lease at the
        // header's revision.
        let (header, id) = (calls.header(), request.id)
        asker.renew(LeaseID(id), isWanted: { !stream.isOver }) { result in
            switch result {
            case .success(let ttl):
                var response = ByteBufferAllocator().buffer(
                    capacity: 2 * ByteBuffer.responseOverhead
                )
                response.writeHeader(header)
                response.writeField(2, varint: UInt64(bitPattern: id))
                response.writeField(3, varint: UInt64(bitPattern: ttl ?? 0))
                reply(.message(response))
            case .failure(let error): reply(.end(ServiceCalls.status(error)))
            }
        }
    }
}
