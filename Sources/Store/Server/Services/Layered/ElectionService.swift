import EtcdProto
import FoundationEssentials
import GRPC
import SwiftProtobuf

/// `v3electionpb.Election`.
struct ElectionService {
    let calls: LayeredCalls

    private static let notLeader = GRPCStatus(.unknown, "election: not leader")
    private static let noLeader = GRPCStatus(.unknown, "election: no leader")
    private static let missingKey = GRPCStatus(.unknown, "\"leader\" field must be provided")

    func method(_ name: Substring) -> GRPCMethod? {
        switch name {
        case "Campaign": calls.unary(campaign)
        case "Proclaim": calls.unary(proclaim)
        case "Leader": calls.unary(leader)
        case "Observe": calls.serverStreaming(observe)
        case "Resign": calls.unary(resign)
        default: nil
        }
    }

    private func campaign(
        _ request: V3ElectionCampaignRequest,
        _ inner: InnerCalls,
        _ reply: @escaping LayeredCalls.Reply<V3ElectionCampaignResponse>
    ) {
        let queue = KeyQueue(name: request.name)
        let candidacy = OwnershipAttempt(
            queue,
            value: request.value,
            keyLost: Self.notLeader,
            inner
        ) {
            result in
            reply(
                result.map { won in
                    var response = V3ElectionCampaignResponse()
                    response.header = won.firstHeader
                    response.leader.name = request.name
                    response.leader.key = won.entry.key
                    response.leader.rev = won.entry.revision
                    response.leader.lease = won.entry.lease
                    return response
                }
            )
        }
        candidacy.start(lease: request.lease)
    }

    private func proclaim(
        _ request: V3ElectionProclaimRequest,
        _ inner: InnerCalls,
        _ reply: @escaping LayeredCalls.Reply<V3ElectionProclaimResponse>
    ) {
        guard request.hasLeader else { return reply(.failure(Self.missingKey)) }
        let written: InnerCalls.Reply<TxnResponse> = { result in
            switch result {
            case .failure(let status): reply(.failure(status))
            case .success(let txn):
                guard txn.succeeded else { return reply(.failure(Self.notLeader)) }
                reply(.success(V3ElectionProclaimResponse.with { $0.header = txn.header }))
            }
        }
        inner.lease(request.leader.lease) { result in
            switch result {
            case .failure(let status): reply(.failure(status))
            case .success(let id):
                let entry = QueueEntry(
                    key: request.leader.key,
                    revision: request.leader.rev,
                    lease: id
                )
                inner.txn(entry.writing(request.value), written)
            }
        }
    }

    private func leader(
        _ request: V3ElectionLeaderRequest,
        _ inner: InnerCalls,
        _ reply: @escaping LayeredCalls.Reply<V3ElectionLeaderResponse>
    ) {
        inner.range(KeyQueue(name: request.name).owner) { result in
            switch result {
            case .failure(let status): reply(.failure(status))
            case .success(let range):
                guard let owner = range.kvs.first else { return reply(.failure(Self.noLeader)) }
                reply(.success(V3ElectionLeaderResponse(leader: owner, range.header)))
            }
        }
    }

    private func observe(
        _ request: V3ElectionLeaderRequest,
        _ inner: InnerCalls,
        _ stream: ServerStream
    ) {
        ElectionObserver(KeyQueue(name: request.name), inner, stream).start()
    }

    /// Succeeds also if the key is gone already.
    private func resign(
        _ request: V3ElectionResignRequest,
        _ inner: InnerCalls,
        _ reply: @escaping LayeredCalls.Reply<V3ElectionResignResponse>
    ) {
        guard request.hasLeader else { return reply(.failure(Self.missingKey)) }
        let entry = QueueEntry(key: request.leader.key, revision: request.leader.rev)
        inner.txn(entry.deleting) { result in
            reply(result.map { txn in V3ElectionResignResponse.with { $0.header = txn.header } })
        }
    }
}

extension V3ElectionLeaderResponse {
    init(leader: KeyValue, _ header: ResponseHeader) {
        self.init()
        self.header = header
        kv = leader
    }
}
